// What a joining host offers for the spec, and what a voter makes of it. Neither is replicated.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/model.h"
#include "core/model/spec/server_traits.h"

namespace fettle::core {

struct OfferedServer {
  Address address;  // at which other hosts reach it
  ServerTraits traits;
  std::string unit;
  std::string container;
  bool tls = false;
  /// By service: whether it has the same model, as far as the host could compare them.
  std::map<std::string, bool> same_model;
  std::string secret;  // the name of the API key that it accepts; empty: none is needed or known
  bool has_parts = false;                  // it is the head of a model in several parts
  std::vector<std::string> further_parts;  // on its host, as PartSpec::unit
};

/// A part of a model whose head is on another host.
struct OfferedWorker {
  std::string engine;
  std::string unit;             // as PartSpec::unit
  std::set<std::string> heads;  // the IP addresses at which it knows its head
  std::size_t ranks = 0;        // of the whole model; 0: not known
};

struct HostOffer {
  std::string member;
  std::vector<OfferedServer> servers;
  std::string service;      // for a server that fits several, or whose model could not be compared
  std::string new_service;  // the servers become this service, whichever other they fit
  bool gateway = false;
  std::set<std::uint16_t> ports_in_use;  // on that host, other than by its gateway
  std::vector<OfferedWorker> workers;
  std::string part_of;            // the node of these workers; empty: it is sought
  std::optional<Address> listen;  // for its gateway, if the operator has named one
};

struct PlacedNode {
  std::string service;
  std::string name;
  OfferedServer server;
};

struct PlacedPart {
  std::string service;
  std::string node;
  std::string unit;
};

struct Admission {
  std::vector<SourceFile> files;  // all, edited or not
  Spec spec;                      // of these
  std::vector<PlacedNode> nodes;
  std::set<std::string> listeners;  // of the host's gateway
  std::vector<std::string> notes;   // what is left out and why, as sentences
  std::vector<PlacedPart> parts;    // of the host, but for the units of its `nodes`
};

}  // namespace fettle::core
