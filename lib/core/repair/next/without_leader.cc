#include "core/repair/next/without_leader.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/observed.h"
#include "core/health/quiet.h"
#include "core/health/standing.h"
#include "core/health/starts.h"
#include "core/model/unit_name.h"
#include "core/repair/limits.h"
#include "core/repair/restarts.h"

namespace fettle::core {
namespace without_leader {
namespace {

/// A closed port is enough only where the host has no runtime to ask.
bool has_exited(const State& state, const NodeSpec& spec) {
  const NodeState& node = state.nodes.at(spec.name);
  return node.cause == Outcome::Exited || has_no_process(node) ||
         runtime_reports_exit(state, node) ||
         (is_gone(node) && unit_kind(spec.unit) == UnitKind::ByCommand);
}

bool has_confirmed_hang(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  // What took the leader away may have taken the node's address from this host, too.
  if (is_unreachable(node) && !has_idle_processes(node)) return false;
  // HangLimit::NoClient: own_restart_holds() waits for its time.
  const bool no_client = is_canary(node.cause_of) && node.cause == Outcome::Timeout &&
                         pending_at(state, name) == Pending::None;
  return no_client || is_hung(state, *find_service(state.spec, node.service), name);
}

}  // namespace
}  // namespace without_leader

std::string why_host_leaves_alone(const State& state, const std::string& name) {
  if (!state.on_its_own) return "";
  const OnItsOwn& own = *state.on_its_own;
  if (own.left_alone.contains(name)) return own.left_alone.at(name);
  const NodeSpec& spec = *spec_of(state, name);
  if (spec.host != own.host) return "it is not a node of " + own.host;
  if (own.repairs_from == kNever) return "`cluster.repair_without_leader` is false";
  for (const auto& [other, why] : own.left_alone) {
    if (!spec.unit.empty() && spec_of(state, other)->unit == spec.unit)
      return "it shares its unit with " + other;
  }
  return "";
}

std::optional<Hold> no_leader_hold(const State& state, const std::string& name,
                                   const PlaybookSpec& playbook) {
  if (!state.on_its_own) return std::nullopt;
  if (playbook.origin == Origin::File)
    return Hold{Rule::NoLeader, "the playbook `" + playbook.name + "` needs a leader"};
  if (playbook.origin != Origin::Repair)
    return Hold{Rule::NoLeader, "only a leader isolates or restores a node"};
  if (std::string why = why_host_leaves_alone(state, name); !why.empty())
    return Hold{Rule::NoLeader, std::move(why)};
  if (!without_leader::has_exited(state, *spec_of(state, name)) &&
      !without_leader::has_confirmed_hang(state, name)) {
    const NodeState& node = state.nodes.at(name);
    const bool awaits_proof = node.hung_at > state.now && !is_unreachable(node);
    return Hold{Rule::NoLeader, "without a leader, only an exit or a confirmed hang gets a restart",
                awaits_proof ? node.hung_at : kNever};
  }
  if (state.on_its_own->repairs_from <= state.now) return std::nullopt;
  return Hold{Rule::NoLeader, "a leader may still return", state.on_its_own->repairs_from};
}

std::string own_repairs_in_words(const State& state) {
  std::vector<std::string> nodes;
  for (const auto& [name, node] : state.nodes) {
    const bool is_held = !why_host_leaves_alone(state, name).empty() ||
                         only_observes(state, node.service) || freeze_hold(state, node.service) ||
                         window_hold(state, name);
    if (node.proven && can_restart(state, name) && !is_held) nodes.push_back(name);
  }
  if (nodes.empty()) return "Fettle restarts NOTHING on " + state.on_its_own.value().host + " now.";
  return "It still restarts " + few(nodes) + " after an exit or a hang" +
         (state.spec.playbooks.empty() ? "." : " that no playbook is for.");
}

std::string hosts_not_frozen(const State& state, const std::string& service) {
  if (state.level < kGateOwnRepair || state.on_its_own) return "";
  std::set<std::string> hosts;
  for (const ServiceSpec& one : state.spec.services) {
    if (!service.empty() && one.name != service) continue;
    for (const NodeSpec& node : one.nodes) {
      if (state.lost.contains(node.host) && !node.unit.empty()) hosts.insert(node.host);
    }
  }
  if (hosts.empty()) return "";
  constexpr std::size_t kListBytesMax = 1000;
  return ". Not reached: " + shortened(joined({hosts.begin(), hosts.end()}), kListBytesMax) +
         ". A host without a leader restarts its own nodes, so run `fettle freeze` there too";
}

}  // namespace fettle::core
