#include "group/takeover_copy.h"

#include <algorithm>

#include "core/health/director_hosts.h"
#include "core/state/codec.h"
#include "core/state/snapshot_file.h"

namespace fettle::group {

bool gets_takeover_copy(const core::State& state, const std::string& agent, bool may_write) {
  if (state.members.size() > kAgentsWithCopyMax + state.learners.size() + 1) return false;
  const auto agents = std::ranges::count_if(state.members, [](const auto& member) {
    return member.second.role == core::MemberRole::Agent;
  });
  const auto voters = std::ssize(state.members) - agents - std::ssize(state.learners);
  if (voters != 1 || !state.members.contains(agent)) return false;
  return agents == 1 || may_write ||
         std::ranges::any_of(state.spec.services, [&](const core::ServiceSpec& service) {
           return core::has_director(state, service, agent);
         });
}

std::string takeover_copy_version(const core::State& state, core::WallTime now) {
  const std::int64_t hour = std::chrono::milliseconds(now.ms) / std::chrono::hours(1);
  Writer writer;
  writer(hour, state.generation, state.level, state.revision, state.next_incident, state.open,
         state.pages, state.freezes, state.silences, state.windows, state.rollouts,
         state.rights.guarded, state.rights.revoked);
  for (const auto& [name, facts] : state.members) writer(name);
  for (const auto& [name, node] : state.nodes) {
    writer(name, node.admin, node.owner, node.role, node.out_until, node.halted, node.work,
           node.planned_stop.cause, node.proven, node.canary_passed, node.stop);
  }
  return std::to_string(stable_hash(writer.take()));
}

std::string make_takeover_copy(core::State state, core::WallTime now) {
  state.kv = {.revision = state.kv.revision};
  state.leases.clear();
  state.clients.clear();
  state.rights.tokens.clear();
  state.audit = {};
  std::erase_if(state.revisions,
                [&](const core::Revision& one) { return one.number != state.revision; });
  return core::write_snapshot_file({.cluster = state.cluster,
                                    .generation = state.generation,
                                    .level = state.level,
                                    .index = state.applied,
                                    .taken = now,
                                    .state = encode(state)});
}

}  // namespace fettle::group
