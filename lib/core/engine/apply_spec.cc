#include "core/engine/apply_spec.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "core/engine/deletions.h"
#include "core/engine/discovery.h"
#include "core/engine/revisions.h"
#include "core/health/agreement.h"
#include "core/health/assignment.h"
#include "core/health/canary_hints.h"
#include "core/health/director_hosts.h"
#include "core/health/history.h"
#include "core/health/incidents.h"
#include "core/health/liveness.h"
#include "core/health/observed.h"
#include "core/health/panic.h"
#include "core/health/troubles.h"
#include "core/health/verdicts.h"
#include "core/paging/outbox.h"
#include "core/planned/drills.h"
#include "core/planned/rollouts.h"
#include "core/planned/strategies.h"
#include "core/repair/at_hand.h"
#include "core/repair/limits.h"
#include "core/repair/observe_mode.h"
#include "core/repair/orders.h"
#include "core/repair/rungs.h"
#include "core/repair/runs.h"
#include "core/repair/spec_files.h"
#include "core/repair/traffic.h"
#include "core/state/codec.h"
#include "core/state/ring.h"

namespace fettle::core {
namespace {

/// What an observer must know of a node; a change of it makes older opinions count no more.
std::string watch_bytes(const ServiceSpec& service, const NodeSpec& node) {
  Writer writer;
  writer(node.address, service.probes, service.confirm_gap, service.model, service.access);
  return writer.take();
}

/// The same for the probes on its hosts.
std::string host_bytes(const ServiceSpec& service, const NodeSpec& node) {
  return watch_bytes(service, node) + encode(node.unit) + encode(node.parts) + encode(node.gpus);
}

/// What its canary is; another one has to pass first.
std::string canary_bytes(const ServiceSpec& service, const NodeSpec& node) {
  Writer writer;
  writer(node.address, service.model, service.access);
  for (const ProbeSpec& probe : service.probes) {
    if (is_canary(probe.question())) writer(probe.kind, probe.options, probe.pass);
  }
  return writer.take();
}

/// What its directors showed of it goes, too: it would be taken for a look at one that is added
/// under its name later.
void remove_node(Applying& ap, const std::string& name) {
  for (auto& [host, views] : ap.state.directors) {
    for (auto& [service, view] : views) view.servers.erase(name);
  }
  std::vector<RunId> open;
  for (const Run& run : runs_at(ap.state, name)) {
    const bool its = run.node == name && !run.planned;
    if (its || concerns(run, name)) open.push_back(run.id);
  }
  for (const RunId id : open) cancel_run(ap, id, name + " was removed from the spec");
  resolve_at_once(ap, name, name + " was removed from the spec");
  ap.state.joined.erase(name);
  ap.state.newcomers.erase(name);
  for (auto& [service, queue] : ap.state.queues) queue.told.erase(name);
  for (auto& [service, panic] : ap.state.panics) panic.downs.erase(name);
  ap.state.nodes.erase(name);
}

/// It is new, or it has another address, port or path: what it passed before says nothing.
void await_first_pass(State& state, const ServiceSpec& service, NodeState& node) {
  end_for_good(state, node.last_incident);  // its next fault is none of the old address
  node.proven = false;
  if (state.level >= kGateHostReports && node.verdict_index == Index{}) node.answers.clear();
  node.watched_since = state.wall;
  const Duration start = start_period_of(service);
  if (start.count() > 0) node.start_until = state.now + start;
}

/// The node was not well since its address or probes last changed. Its incident is about the old
/// address, which was perhaps a mistake: nobody is woken for that now. While nobody of the service
/// answers, people know already.
void leave_address(Applying& ap, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  const bool at_work = std::ranges::any_of(runs_at(ap.state, name),
                                           [&](const Run& run) { return run.node == name; });
  const bool nobody = open_outage(ap.state, node.service) != nullptr;
  if (node.proven || node.admin != Admin::InService || at_work || nobody) return;
  resolve_at_once(ap, name, "the spec names another address of " + name);
  node.verdict = Verdict::Unknown;
  node.reason = kNoViewYet;
  node.stalled_at = Time{};
  node.hung_at = kNever;
  node.answers.clear();
  node.since = ap.state.wall;
  node.verdict_at = ap.state.now;
}

void add_nodes(Applying& ap) {
  renew_all(ap);
  for (const ServiceSpec& service : ap.state.spec.services) {
    std::uint32_t place = 0;
    FETTLE_ASSERT(std::ranges::is_partitioned(service.nodes, std::not_fn(is_leaving)));
    for (const NodeSpec& spec : service.nodes) {
      NodeState& node = ap.state.nodes[spec.name];
      const bool is_listed_anew = node.watch_revision == 0 || node.service != service.name;
      if (is_listed_anew && writes_list(ap.state, service)) node.traffic_index = ap.index;
      if (node.service.empty()) {
        node.since = node.admin_since = ap.state.wall;
        node.verdict_at = ap.state.now;
        node.reason = kNoViewYet;
      }
      if (node.watch_revision == 0) await_first_pass(ap.state, service, node);
      if (node.service != service.name) {
        move_incident(ap.state, node, service.name);
        move_fall(ap.state, spec.name, service.name);
      }
      node.service = service.name;
      node.place = place++;
    }
  }
}

/// What it is about is not of the spec any more.
bool has_left(const Applying& ap, const Concern& about) {
  if (about.node.empty() && about.service.empty()) return false;  // a member's, or a thing's
  const auto node = ap.state.nodes.find(about.node);
  if (!about.node.empty() && node == ap.state.nodes.end()) return true;
  const ServiceSpec* service =
      ap.service(about.node.empty() ? about.service : node->second.service);
  if (service == nullptr) return true;
  if (about.trouble == Trouble::Discovery) return service->discover.from == NodeSource::Spec;
  return !about.host.empty() && !has_director(ap.state, *service, about.host);
}

/// The spec leaves it to the members who steers, and this one was removed or has not said yet what
/// it allows. Its director may live on.
bool may_steer_again(const State& state, const ServiceSpec* service, const std::string& host) {
  if (service == nullptr || service->traffic.kind.empty()) return false;
  const auto member = state.members.find(host);
  const bool unheard = member == state.members.end() || member->second.incarnation.empty();
  return unheard && service->traffic.hosts.empty();
}

/// Nothing waits for a host that is no director. If it may become one again, the node remembers
/// that Fettle took it out there: that must not be taken for a person's act later
/// (core/repair/drift.h).
void forget_directors(const State& state, const ServiceSpec* service, NodeState& node) {
  constexpr std::size_t kFormerHostsMax = 8;
  const auto foreign = [&](const std::string& host) {
    return service == nullptr || !has_director(state, *service, host);
  };
  for (const std::string& host : node.pending_hosts) {
    if (node.admin != Admin::InService || !foreign(host)) continue;
    node.holds.try_emplace(host, ServerHold{.set = ServerAdmin::Maint});  // it missed the return
  }
  std::erase_if(node.pending_hosts, foreign);
  std::size_t kept = 0;
  std::erase_if(node.holds, [&](const auto& hold) {
    if (!foreign(hold.first)) return false;
    const bool owed = is_fettles(hold.second) && may_steer_again(state, service, hold.first);
    return !owed || ++kept > kFormerHostsMax;
  });
}

}  // namespace

void forget_what_left(Applying& ap) {
  ap.state.orphans.clear();
  for (const Run& run : open_runs(ap.state)) {
    if (!ap.state.nodes.contains(run.node)) ap.state.orphans.insert(run.id);
  }
  for (auto& [name, node] : ap.state.nodes.to_change()) {
    const ServiceSpec* service = ap.service(node.service);
    const auto foreign = [&](const std::string& host) {
      return service == nullptr || !has_director(ap.state, *service, host);
    };
    forget_directors(ap.state, service, node);
    std::erase_if(node.shares, [&](const auto& share) {
      const auto host = ap.state.members.find(share.first);
      const bool unheard = host != ap.state.members.end() && host->second.incarnation.empty();
      return !unheard && foreign(share.first);  // its first hello may name the director again
    });
  }
  end_lost_rollouts(ap);
  keep_drill_books(ap);
  forget_histories(ap);
  for (auto& [host, views] : ap.state.directors) {
    std::erase_if(views, [&](const auto& view) {
      const ServiceSpec* service = ap.service(view.first);
      return service == nullptr || !has_director(ap.state, *service, host);
    });
  }
  const auto is_gone = [&](const auto& one) { return ap.service(one.first) == nullptr; };
  std::erase_if(ap.state.queues, is_gone);
  ap.state.tales.clear();  // the route may group services in another way now
  std::vector<Concern> gone;
  for (const auto& [about, id] : ap.state.troubles) {
    if (has_left(ap, about)) gone.push_back(about);
  }
  for (const Concern& about : gone) {
    close_trouble(ap, about, "This left the spec: " + words_of(ap.state, about));
  }
  resolve_of_removed_services(ap);
}

namespace {

/// The node that takes over a server takes over what is known of it at its directors, too, what
/// people do there, and its part in the service.
void inherit(NodeState& heir, const NodeState& node, bool isolating) {
  heir.role = node.role;
  heir.stands_for = node.stands_for;
  heir.version = node.version;
  heir.drilled = node.drilled;
  heir.admin = node.admin;
  heir.owner = node.owner;
  heir.out_until = node.out_until;
  heir.halted = node.halted;
  if (node.stop && node.stop->stopped_at) {
    heir.stop = node.stop;
    heir.intended_stop = node.intended_stop;
  }
  heir.work = node.work;
  if (heir.work && !heir.work->left) heir.work->run.reset();  // that run ends with the old name
  if (node.out_by.value != 0) heir.owner = Owner::Fettle;     // so does the planned restart
  heir.holds = node.holds;
  heir.shares = node.shares;
  heir.pending_hosts = node.pending_hosts;
  heir.traffic_index = node.traffic_index;
  heir.isolation_in_doubt = node.isolation_in_doubt || isolating;
  heir.restoration_in_doubt = node.restoration_in_doubt;
}

/// Rollouts and standbys know the node by its new name.
void rename(State& state, const std::string& node, const std::string& heir) {
  for (auto& [service, rollout] : state.rollouts) {
    const auto changed = std::ranges::find(rollout.fresh, node, &ChangedNode::name);
    if (changed != rollout.fresh.end()) changed->name = heir;
    std::ranges::replace(rollout.places, node, heir);
  }
  for (auto& [name, other] : state.nodes.to_change()) {
    if (other.stands_for == node) other.stands_for = heir;
  }
}

/// The nodes of which these bytes change.
std::vector<std::string> changed_by(const State& state, const Spec& next,
                                    std::string (*bytes)(const ServiceSpec&, const NodeSpec&)) {
  std::vector<std::string> names;
  for (const ServiceSpec& service : next.services) {
    for (const NodeSpec& after : service.nodes) {
      const auto node = state.nodes.find(after.name);
      if (node == state.nodes.end()) continue;
      const ServiceSpec* old_service = find_service(state.spec, node->second.service);
      const NodeSpec* before = spec_of(state, after.name);
      if (bytes(*old_service, *before) != bytes(service, after)) {
        names.push_back(after.name);
      }
    }
  }
  return names;
}

using Roles = std::map<std::string, NodeRole>;

Roles roles_in(const ServiceSpec& service) {
  Roles roles;
  for (const NodeSpec& node : service.nodes) {
    if (node.role != NodeRole::Leaving) roles[node.name] = node.role;
  }
  return roles;
}

/// As they stand in the files until now, by the names that the nodes have from now on.
Roles roles_before(const State& state, const std::string& service, const Spec& next,
                   const NodesByName& named) {
  const ServiceSpec* old = find_service(state.spec, service);
  if (old == nullptr) return {};
  Roles roles;
  for (const auto& [name, role] : roles_in(*old)) {
    const bool stays = named.contains(name);
    const NodeSpec* heir = stays ? nullptr : heir_of(state, name, next);
    roles[heir == nullptr ? name : heir->name] = role;
  }
  return roles;
}

/// The roles that the spec gives anew. Where a node left or has another role there, what the nodes
/// took over from each other is void; nodes that are added change nothing for the others.
std::vector<Roles> new_roles(const State& state, const Spec& next) {
  std::vector<Roles> found;
  const NodesByName named = nodes_by_name(next);
  for (const ServiceSpec& service : next.services) {
    const Roles known = roles_before(state, service.name, next, named);
    Roles roles = roles_in(service);
    if (has_changed_places(state, service.name)) {  // who serves has the new version
      std::erase_if(roles, [&](const auto& one) {
        const auto before = known.find(one.first);
        return before != known.end() && before->second == one.second;
      });
      found.push_back(std::move(roles));
      continue;
    }
    const bool void_now = std::ranges::any_of(known, [&](const auto& one) {
      const auto role = roles.find(one.first);
      return role == roles.end() || role->second != one.second;
    });
    if (!void_now) std::erase_if(roles, [&](const auto& one) { return known.contains(one.first); });
    if (!roles.empty()) found.push_back(std::move(roles));
  }
  return found;
}

/// All that follows for nodes, whoever has changed the spec.
void replace_spec(Applying& ap, Spec next, bool new_revision) {
  State& state = ap.state;
  const std::vector<Roles> changed = new_roles(state, next);
  std::vector<std::string> removed;
  std::map<std::string, NodeState> heirs;
  const NodesByName named = nodes_by_name(next);
  for (const auto& [name, node] : state.nodes) {
    if (named.contains(name)) continue;
    removed.push_back(name);
    const bool isolating = node.admin == Admin::InService && is_out(state, name);
    if (const NodeSpec* heir = heir_of(state, name, next); heir != nullptr) {
      inherit(heirs[heir->name], node, isolating);
      rename(state, name, heir->name);
    }
  }
  const std::vector<std::string> rewatched =
      changed_by(state, next, state.level >= kGateHostReports ? host_bytes : watch_bytes);
  for (const std::string& name : changed_by(state, next, canary_bytes)) {
    state.nodes.at(name).canary_passed = false;
  }
  std::vector<std::string> moved = rewatched;
  std::erase_if(moved, [&](const std::string& name) {
    return spec_of(state, name)->address == named.at(name)->address;
  });
  const ServerMoves moves = server_moves(state, next);
  for (const std::string& service : begin_to_observe(state, next)) cancel_own_runs(ap, service);
  forget_results(ap, next, new_revision);
  std::erase_if(state.replicas, [&](const auto& of) {
    const ServiceSpec* service = find_service(next, of.first);
    return service == nullptr || service->discover != ap.service(of.first)->discover;
  });
  for (const std::string& name : removed) remove_node(ap, name);
  ap.counted.clear();  // each census refers to the old spec
  state.spec = std::move(next);
  if (new_revision) ++state.revision;
  for (const std::string& name : rewatched) state.nodes.at(name).watch_revision = 0;
  for (const std::string& name : moved) leave_address(ap, name);
  for (auto& [name, heir] : heirs) {
    if (!state.nodes.contains(name)) state.nodes[name] = std::move(heir);
  }
  add_nodes(ap);
  follow_servers(ap, moves);
  for (const Roles& roles : changed) {
    for (const auto& [name, role] : roles) {
      state.nodes.at(name).role = role;
      state.nodes.at(name).stands_for.clear();
    }
  }
  if (new_revision) forget_canary_deaths(ap);
  forget_what_left(ap);
  forget_observed(state);
  forget_old_marks(state);
  assign(ap);
}

void take_spec(Applying& ap, Spec next, const std::string& by) {
  const State& state = ap.state;
  const std::set<std::string> corrected = corrected_receivers(state.spec, next);
  replace_spec(ap, std::move(next), true);
  retry_alerts(ap, corrected);
  tell_lacks(ap);
  ap.happened({.kind = "spec.applied",
               .value = std::to_string(state.revision),
               .reason = "applied by " + by});
}

/// Why the command must not be followed, by what it would delete.
std::optional<std::string> why_not_delete(const State& state, const command::ApplySpec& command,
                                          const Spec& next) {
  using command::Removal;
  if (command.removal == Removal::Refuse) {
    std::string list;
    for (const std::string& one : deletions(state.spec, command.spec)) {
      list += (list.empty() ? "" : ", ") + one;
    }
    if (!list.empty()) return "this would delete " + list + ": add --prune";
  }
  if (command.removal != Removal::Refuse && command.removal != Removal::Prune) return std::nullopt;
  for (const ServiceSpec& service : next.services) {
    for (const NodeSpec& node : service.nodes) {
      const NodeSpec* before = is_leaving(node) ? spec_of(state, node.name) : nullptr;
      if (before == nullptr || is_leaving(*before)) continue;
      return why_owed(state, node.name) +
             ". Apply with --force restore: it leaves once it is back in traffic. Or with --force "
             "abandon: it stays isolated at its director";
    }
  }
  return std::nullopt;
}

/// What a person took out and `next` does not name stays so at its director: nobody puts it back.
std::string left_out(const State& state, const Spec& next) {
  const NodesByName named = nodes_by_name(next);
  std::string text;
  for (const auto& [name, node] : state.nodes) {
    const bool stays = named.contains(name) || heir_of(state, name, next) != nullptr;
    if (stays || !kept_out_by_person(node)) continue;
    text +=
        ". " + name + " stays out of traffic at its load balancer, where an operator took it out";
  }
  return text;
}

std::string see_off_node(Applying& ap, const command::ApplySpec& command, const std::string& name) {
  const auto sick = why_not_restore(ap.state, name);
  if (command.removal == command::Removal::Restore) {
    if (kept_out_by_person(ap.state.nodes.at(name))) {
      hand_to_fettle(ap, name, "restored by " + command.by + ", to leave the spec");
    } else if (!sick) {  // the repair of a sick one goes on
      restore(ap, {.node = name, .by = command.by});
    }
  }
  return ". " + name + " leaves once it is back in traffic" + (sick ? ": " + sick->reason : "");
}

/// What becomes of the nodes that wait for their traffic.
std::string see_off(Applying& ap, const command::ApplySpec& command) {
  std::string text;
  for (const ServiceSpec& service : ap.state.spec.services) {
    for (const NodeSpec& node : service.nodes) {
      if (is_leaving(node)) text += see_off_node(ap, command, node.name);
    }
  }
  return text;
}

}  // namespace

ClientAnswer apply_spec(Applying& ap, const command::ApplySpec& command) {
  State& state = ap.state;
  if (!command.any_base && command.base != state.revision) {
    return refused(Code::Conflict, "the spec moved: revision " + std::to_string(state.revision) +
                                       ", yours was based on " + std::to_string(command.base));
  }
  using command::Removal;
  Spec next = with_found_nodes(state.spec, command.spec);
  if (command.removal != Removal::Abandon) {
    next = with_owed_nodes(state, std::move(next), command.removal == Removal::Restore);
  }
  if (auto why = why_not_delete(state, command, next)) return refused(Code::Conflict, *why);
  const std::string stranded = server_moves(state, next).stranded;
  const bool may_strand = command.removal == Removal::Abandon || command.removal == Removal::Keep;
  if (!stranded.empty() && !may_strand) {
    return refused(Code::Conflict, stranded + ". Apply when the node has its traffic again, or " +
                                       "with --prune --force abandon: the server stays as it is");
  }
  const bool same = state.revision > 0 && encode(next) == encode(state.spec);
  const std::string left = left_out(state, next) + (stranded.empty() ? "" : ". " + stranded);
  if (!same) {
    take_spec(ap, std::move(next), command.by);
    keep_revision(ap, command.spec, command.by);
  }
  const std::string text = same ? "unchanged" : "revision " + std::to_string(state.revision);
  return {.text = text + left + see_off(ap, command), .number = state.revision};
}

void take_found_nodes(Applying& ap, Spec next) {
  replace_spec(ap, std::move(next), false);
  tell_lacks(ap);
}

void let_leavers_go(Applying& ap) {
  if (auto next = without_leavers(ap.state, ap.touched)) {
    take_spec(ap, std::move(*next), "Fettle: what it held out is back in traffic");
  }
}

}  // namespace fettle::core
