#include "core/repair/maintenance.h"

#include <algorithm>
#include <utility>

#include "core/health/at_directors.h"
#include "core/health/director_hosts.h"
#include "core/health/liveness.h"
#include "core/health/serving.h"
#include "core/health/standing.h"
#include "core/health/votes.h"
#include "core/repair/limits.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/restarts.h"
#include "core/repair/run_history.h"
#include "core/repair/runs.h"
#include "core/repair/traffic.h"
#include "core/state/in_place.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

/// They pause during the work (health/canary_hints.h).
void tell_canaries(Applying& ap) {
  if (ap.state.level >= kGateSafeChecks) ap.watches_changed = true;
}

/// Its service has no `traffic`, so its maintenance only holds back probes, repairs and alerts.
bool is_unsteered(const State& state, const std::string& name) {
  return state.level >= kGateStopTable && cuts_answers(state, name);
}

/// A node of its service serves, and is not in maintenance.
bool has_relief(const State& state, const std::string& name) {
  return std::ranges::any_of(state.nodes.rows(), [&](const NodeRow& other) {
    return other.service == state.nodes.at(name).service && !other.value().work &&
           serves(state, other.key);
  });
}

/// It waits for no limit and for no repair: its host goes, or no other node could ever relieve it.
bool leaves_at_once(const State& state, const std::string& name) {
  const std::optional<PlannedWork>& work = state.nodes.at(name).work;
  if (work && work->of_host && (work->at_once || has_relief(state, name))) return true;
  return state.level >= kGateStopTable && is_only_node(state, name);
}

/// The order to take it out, as a person's: it waits for no playbook.
void begin(Applying& ap, const std::string& name) {
  PlannedWork& work = *ap.state.nodes.at(name).work;
  cancel_runs_of(ap, name, work.reason);
  PlaybookSpec playbook = own_playbook(ap.state.spec, Origin::Order, Does::TakeOut);
  playbook.name = "operator-maintain";
  work.run = start_run(ap, {.playbook = std::move(playbook),
                            .node = name,
                            .initiator = Initiator::Operator,
                            .deliberate = true,
                            .waivers = {.force = work.of_host},
                            .reason = work.reason});
}

/// It returns as soon as it is healthy, and people hear of it if not. If a person had taken it out
/// before the work it is theirs again.
void end(Applying& ap, const std::string& name, const std::string& why) {
  if (end_unsteered_work(ap, name, why)) return;
  NodeState& node = ap.state.nodes.at(name);
  const std::string kept_out = node.work->kept_out;
  drop_work(ap, node);
  if (!kept_out.empty()) return set_admin(ap, name, Admin::Isolated, Owner::Person, kept_out);
  hand_to_fettle(ap, name, why);
}

/// Probes miss a reboot that takes their own member down too. The node's host knows of it.
void follow_life(Applying& ap, NodeState& node) {
  if (ap.state.level < kGateWhatIsLeft) return;
  const NodeSpec& spec = ap.service(node.service)->nodes.at(node.place);
  const ClassOpinion* said = said_by(node, spec.host, kProcess);
  if (said == nullptr || said->host.life == 0) return;
  PlannedWork& work = *node.work;
  const std::uint64_t before = std::exchange(work.life, said->host.life);
  if (before == 0 || before == work.life) return;
  work.well_since = Time{};
  if (!std::exchange(work.was_down, true)) tell_canaries(ap);
}

/// The node is out of traffic. Runs that would repair it or put it back are stopped; a planned
/// restart goes on, and leaves it out. A return that is under way ends first: if it succeeds, the
/// node is taken out anew.
void keep_for_work(Applying& ap, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  node.out_by = RunId{0};
  for (const RunId id : open_runs_of(ap.state, name)) {
    const Run& run = ap.state.runs.at(id);
    const bool only_isolates = run.steps.size() == 1 && run.steps[0].means.does == Does::TakeOut;
    if (!run.planned && !only_isolates) cancel_run(ap, id, node.work->reason);
  }
  if (!is_returning(ap.state, name)) {
    node.work->left = true;
    follow_life(ap, node);
    tell_canaries(ap);
    take_out_everywhere(node);
    set_admin(ap, name, Admin::Maintenance, Owner::Person, node.work->reason);
  } else if (node.work->until <= ap.state.now) {
    end(ap, name, "the time for the planned work is over");
  }
}

/// `fettle isolate --for`.
void end_isolation(Applying& ap, const std::string& name) {
  const NodeState& node = ap.state.nodes.at(name);
  if (!kept_out_by_person(node) || node.out_until > ap.state.now) return;
  hand_to_fettle(ap, name, "the time for which an operator took it out is over");
}

}  // namespace

void drop_work(Applying& ap, NodeState& node) {
  if (node.work) tell_canaries(ap);
  node.work.reset();
}

bool end_unsteered_work(Applying& ap, const std::string& name, const std::string& why) {
  if (!ap.state.nodes.contains(name) || !is_unsteered(ap.state, name)) return false;
  NodeState& node = ap.state.nodes.at(name);
  if (!node.work) return false;
  drop_work(ap, node);
  set_admin(ap, name, Admin::InService, Owner::Nobody, why);
  ap.touched.insert(node.service);
  return true;
}

ClientAnswer maintain(Applying& ap, const command::Maintain& command) {
  NodeState& node = ap.state.nodes.at(command.node);
  const std::string who = who_said(command.by);
  PlannedWork work{
      .by = who,
      .reason = "planned work by " + who + (command.reason.empty() ? "" : ": " + command.reason)};
  if (command.length.count() > 0) work.until = ap.state.now + command.length;
  work.until_restored = command.until_restored && ap.state.level >= kGateStopTable;
  // A node on its way back has not left, and nobody keeps it out any more.
  const bool returns = node.admin != Admin::InService && is_returning(ap.state, command.node);
  if (node.work && !returns) {
    work.left = node.work->left;
    work.run = node.work->run;
    work.kept_out = node.work->kept_out;
  } else if (kept_out_by_person(node) && !returns) {
    work.kept_out = "out by an operator before the planned work of " + who;
  }
  node.out_by = RunId{0};
  node.work = std::move(work);
  tell_canaries(ap);
  is_peoples(ap.state, command.node);
  ap.touched.insert(node.service);
  if (is_unsteered(ap.state, command.node))
    return {.text = command.node +
                    " is in maintenance. It has no `traffic`, so its clients still reach it"};
  const auto holds = why_not_order_isolation(ap.state, command.node);
  if (node.admin == Admin::InService && !holds.empty() && !leaves_at_once(ap.state, command.node)) {
    return {.text = command.node +
                    " leaves traffic as soon as the limits allow it. Now: " + holds.front().reason};
  }
  return {.text = command.node + " leaves traffic for planned work"};
}

void continue_maintenance(Applying& ap, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  if (!node.work) return end_isolation(ap, name);
  PlannedWork& work = *node.work;
  if (!work.left) {
    const bool idle = open_runs_of(ap.state, name).empty();
    // An unwatched unit gets no traffic anyway, and its gateway may be unable to take an order.
    if (node.admin != Admin::InService || is_unsteered(ap.state, name) || work.of_unwatched)
      return keep_for_work(ap, name);
    // Without the work, its run would take the node out for good.
    if (work.run && ap.state.open.contains(*work.run)) return;
    if (work.until <= ap.state.now || (idle && work.run)) {
      node.work.reset();  // its time is over, or it could not be taken out: the run tells why
      if (ap.state.level >= kGateSwitch) ap.touched.insert(node.service);  // its standby leaves
      if (ap.state.level >= kGateStopTable) ap.watches_changed = true;
    } else if (leaves_at_once(ap.state, name)
                   ? !work.run
                   : idle && why_not_order_isolation(ap.state, name).empty()) {
      begin(ap, name);
    }
    return;
  }
  if (node.admin == Admin::InService) return drop_work(ap, node);  // a person put it back
  if (node.verdict == Verdict::Down && !std::exchange(work.was_down, true)) tell_canaries(ap);
  follow_life(ap, node);
  const bool sleeps = is_bad(node.verdict) && node.cause == Outcome::Asleep;
  if (sleeps && ap.state.level >= kGateSafeChecks && !std::exchange(work.slept, true)) {
    tell_canaries(ap);
  }
  if (node.verdict != Verdict::Healthy || work.until_restored) {
    work.well_since = Time{};
  } else if (work.well_since.ns == 0) {
    work.well_since = ap.state.now;
  }
  const bool well = work.well_since.ns != 0 && ap.state.now >= work.well_since + kWellFor;
  if (well && work.was_down) {
    end(ap, name, "the planned work is done: " + name + " responds again");
  } else if (work.until <= ap.state.now) {
    end(ap, name, "the time for the planned work is over");
  }
}

Time maintenance_due(const NodeState& node) {
  if (!node.work) return kept_out_by_person(node) ? node.out_until : kNever;
  if (node.work->run && !node.work->left) return kNever;  // the end of that run takes it on
  Time due = node.work->until;
  if (node.work->was_down && node.work->well_since.ns != 0) {
    due = std::min(due, node.work->well_since + kWellFor);
  }
  return due;
}

std::optional<std::string> lost_director(const State& state, const std::string& node) {
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(node).service);
  if (service == nullptr) return std::nullopt;
  const auto hosts = director_hosts(state, *service);
  const auto lost = std::ranges::find_if(hosts, [&](const std::string& host) {
    return !is_live(state, host) && !is_host_gone(state, *service, host);
  });
  return lost == hosts.end() ? std::nullopt : std::optional(*lost);
}

bool work_can_begin(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (node.admin == Admin::InService || service == nullptr) return false;
  const auto still_acts = [&](const Run& run) { return run.cancelling && concerns(run, name); };
  if (node.work && (!node.work->left || std::ranges::any_of(runs_at(state, name), still_acts))) {
    return false;
  }
  if (is_unsteered(state, name)) return true;
  return std::ranges::all_of(director_hosts(state, *service), [&](const std::string& host) {
    if (!is_live(state, host)) return true;  // the person is told of it as of every lost member
    const DirectorView* view = fresh_view(state, host, node);
    if (view == nullptr) return false;
    const auto server = view->servers.find(name);
    return server == view->servers.end() || server->second.idle;
  });
}

}  // namespace fettle::core
