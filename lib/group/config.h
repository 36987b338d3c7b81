// Config: what a voter is told at its start, by its files and by whoever drives it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/driver/contact.h"
#include "group/agent_rights.h"
#include "group/network.h"
#include "raft/step.h"

namespace fettle::group {

struct Config {
  core::MemberFacts facts;  // of this member
  std::string cluster;
  core::Address address;               // where this one listens for the others
  bool alone = false;                  // it cannot have links
  std::vector<Peer> members;           // the first voters; this one may be none of them
  std::optional<raft::Timing> timing;  // as a person set it; nullopt: measured
  std::optional<core::Spec> spec;      // from this member's own files
  bool files_are_spec = false;  // where it stands alone; else they are for a group without one
  AgentRights agent_rights;
  std::uint64_t seed = 1;
  /// False: nothing is durable here, so it has no links, holds no election and saves nothing.
  bool stores = true;
  std::string why_absent;  // an alert's text, if its own data keeps it out of the cluster

  // Bounds, which the simulator draws small.
  raft::Config raft;  // name, timing and seed are filled in
  core::Contact contact = core::Contact();
  /// The log is compacted after so much of it; a snapshot of a small state then costs little.
  /// It grows to twice as much at most while the voters have not agreed on their state.
  std::uint64_t compact_entries = 10'000;
  /// Entries that run Fettle's rules take longer to replay than keys and leases do. After so many
  /// of them, the next hashed state becomes a snapshot.
  std::uint64_t compact_decisions = 500;
  std::size_t compact_bytes = std::size_t{16} * 1024 * 1024;
};

}  // namespace fettle::group
