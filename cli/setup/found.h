// The inputs of a proposal: the options of `fettle setup`, and the facts about this host.
#pragma once

#include <map>

#include "cli/setup/engines.h"
#include "cli/setup/haproxy.h"
#include "core/model/ports.h"

namespace fettle::cli::setup {

inline constexpr const char* kMemberPath = "/etc/fettle/fettled.yaml";
inline constexpr const char* kSpecPattern = "/etc/fettle/conf.d/*.yaml";
inline constexpr const char* kSpecPath = "/etc/fettle/conf.d/services.yaml";
inline constexpr const char* kSecretPath = "/etc/fettle/secrets/oncall_url";
inline constexpr const char* kTlsFolder = "/etc/fettle/tls/";

/// docs/reference/commands.md explains each option.
struct Options {
  bool yes = false;
  bool dry_run = false;
  bool replace = false;
  std::string name;
  std::string receiver;
  std::string receiver_kind;
  std::string cluster;
  std::string address;
  Words haproxy_configs;
  std::string haproxy_socket;
  Words backends;
  Words nodes;
};

/// A server that was asked what it is.
struct Asked {
  Identity identity;
  bool local = false;      // it listens on this host
  std::string unit;        // that exists to run it
  std::string other_unit;  // that it merely runs in
};

struct Found {
  std::string host_name;
  std::map<std::string, std::string> files;  // Fettle's files that exist, by path
  Words haproxy_files;
  Haproxy haproxy;
  std::string socket;  // HAProxy's admin socket; empty: none
  std::map<core::Address, Asked> servers;
  std::vector<core::Address> loose;  // the servers that are in no backend
  Words gpus;                        // the model of each
  Words notes;                       // problems while looking
};

}  // namespace fettle::cli::setup
