// PartRole: what a process does in a model on several hosts, by the `parts` of the built-in
// profiles. Setup and `join` propose a node's parts from it, and fettled finds those that the spec
// lacks. It touches the host only through the command's functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/model.h"
#include "core/model/running_command.h"

namespace fettle::spec {

struct PartRole {
  enum class Kind : std::uint8_t {
    Server,  // it has the API, also of a model on one host
    Rank,    // it runs the server's command, but has no API
    Worker,  // a program of its own, to which the server connects
    Ray,     // the server may compute in it, and so may other jobs
  };
  Kind kind = Kind::Server;
  std::string engine;
  std::size_t ranks = 0;  // of a Server or Rank; 0: it has no others, or does not say how many
  /// Of a Server, its workers. Of a Rank, its head. Of a Worker, its clients. Of Ray, its head, or
  /// at the head all others. This host is left out.
  std::set<std::string> other_hosts;
  std::set<std::uint16_t> ports;  // of a Worker, or of a Server's workers on this host
  bool uses_ray = false;          // a Server's command says so
  bool shares_ranks = false;      // a Server runs only some of its data-parallel ranks
};

/// Nothing: it is no engine's process.
std::optional<PartRole> role_of(const core::RunningCommand& command);

/// Whether the server computes with this other process of its host.
bool works_with(const PartRole& server, const PartRole& other);

/// What shows that a node has more parts than `listed`, as a clause. Empty: nothing does. `roles`:
/// of the processes in the listed parts on this host.
std::string unlisted_parts(const std::vector<PartRole>& roles,
                           const std::vector<core::PartSpec>& listed);

}  // namespace fettle::spec
