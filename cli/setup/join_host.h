// `fettle join` with this host's servers: looks at the host (look.h), shows what the voter would
// add to the spec, and after a yes joins, has the voter add it, and starts fettled. Each step
// can be repeated, so the same command finishes an interrupted run.
#pragma once

#include "cli/commands/access.h"
#include "cli/setup/words.h"

namespace fettle::cli::setup {

/// docs/reference/commands.md explains each option.
struct HostOptions {
  bool yes = false;
  bool dry_run = false;
  bool no_gateway = false;
  Words urls;
  std::string service;
  std::string new_service;
  std::string part_of;
  bool with_ray = false;
  std::string receiver;
  std::string container_socket;
  std::string listen;

  bool operator==(const HostOptions&) const = default;
};

/// Without `options`, it only joins, unless an operator at a terminal can be asked. Returns the
/// exit code.
int join_host(const Common& common, const JoinOptions& join, const HostOptions& options);

}  // namespace fettle::cli::setup
