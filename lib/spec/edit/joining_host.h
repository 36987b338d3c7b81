// What a joining host adds to the spec files: its servers as nodes, and its own gateway. The host
// chooses no YAML and no names, and changes nothing that belongs to another member. The same offer
// a second time adds nothing. Pure.
#pragma once

#include <cstdint>
#include <set>

#include "spec/edit/yaml_edit.h"

namespace fettle::spec::edit {

inline constexpr std::size_t kOfferedServersMax = 64;

struct OfferedServer {
  core::Address address;  // at which other hosts reach it
  std::string engine;     // empty: not known
  std::string model;      // empty: not known, or several
  std::string unit;
  std::string container;
  bool tls = false;
};

struct HostOffer {
  std::string member;
  std::vector<OfferedServer> servers;
  std::string service;  // for a server that fits several
  bool gateway = false;
  std::set<std::uint16_t> ports_in_use;  // on that host, other than by its gateway
};

struct PlacedNode {
  std::string service;
  std::string name;
  OfferedServer server;
};

struct Admission {
  Files files;      // all, edited or not
  core::Spec spec;  // of these
  std::vector<PlacedNode> nodes;
  std::set<std::string> listeners;  // of the host's gateway
  std::vector<std::string> notes;   // what is left out and why, as sentences
};

/// `voters`: the names of all but the joining one. Invalid: the offer or the files are.
/// Conflict: a file cannot be edited.
Result<Admission> admit_host(Files files, const HostOffer& offer,
                             const std::vector<std::string>& voters);

}  // namespace fettle::spec::edit
