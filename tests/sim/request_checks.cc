#include "tests/sim/request_checks.h"

#include <algorithm>

#include "core/health/host_reports.h"
#include "core/health/serving.h"
#include "core/health/standing.h"
#include "core/repair/weigh.h"

namespace fettle::sim {
namespace {

constexpr core::Duration kSparedByOperator = std::chrono::minutes(10);

const core::ServiceSpec& only_service(const core::State& state) {
  return state.spec.services.front();
}

/// Else some decisions wait for the next entry.
bool is_all_weighed(const core::State& state) { return state.queues.empty(); }

bool is_frozen(const core::State& state) { return !state.freezes.empty(); }

/// The limit that these diversions together pass; empty: none.
std::string limit_passed(const core::State& state, const std::set<std::string>& diverted) {
  if (diverted.empty()) return "";
  const core::ServiceSpec& service = only_service(state);
  std::size_t active = 0;
  std::size_t serving = 0;
  for (const core::NodeSpec& node : service.nodes) {
    if (node.role != core::NodeRole::Active) continue;
    ++active;
    if (core::serves(state, node.name) && !diverted.contains(node.name)) ++serving;
  }
  const std::string of = " of " + std::to_string(active) + " nodes";
  if (diverted.size() > 1 && diverted.size() * 3 > active) {
    return std::to_string(diverted.size()) + of + " are diverted";
  }
  const bool few = serving * 2 < active || serving < service.min_healthy || serving == 0;
  return few ? "diversions leave " + std::to_string(serving) + of + " serving" : "";
}

/// The entry begins a diversion, and then a step that may take another node's traffic.
bool acts_after_diversion(const core::Applied& applied) {
  bool begun = false;
  for (const core::Effect& effect : applied.effects) {
    const auto* told = std::get_if<core::effect::Happened>(&effect);
    if (told == nullptr) continue;
    if (begun && told->event.kind == "step.started") return true;
    begun = begun || told->event.kind == "node.diverted";
  }
  return false;
}

bool is_down_for_users(const core::NodeState& node) {
  return node.verdict == core::Verdict::Down && node.cause_of == core::kUsers &&
         node.cause != core::Outcome::NoProgress;
}

bool refuses(const core::NodeState& node) {
  return node.verdict == core::Verdict::Down && core::is_death(node.cause) &&
         node.cause_of != core::kCanary;
}

/// It is down for timeouts of its health path, and no observer has anything else against that path.
bool is_down_for_blocking(const core::NodeState& node) {
  if (node.verdict != core::Verdict::Down || node.cause != core::Outcome::Timeout ||
      node.cause_of.from != core::From::Each)
    return false;
  return std::ranges::none_of(node.opinions, [](const auto& held) {
    return std::ranges::any_of(held.second.classes, [](const core::ClassOpinion& said) {
      return said.question.from == core::From::Each && (is_bad(said.grade) || said.late) &&
             !said.findings.accepted;
    });
  });
}

/// The engine takes the results of its tasks first, and may begin a step before it reads the rest.
bool has_results_and_reports(const core::LogEntry* entry) {
  const auto* heard =
      entry == nullptr ? nullptr : std::get_if<core::command::Heard>(&entry->command);
  return heard != nullptr && !heard->answers.empty() &&
         !(heard->opinions.empty() && heard->directors.empty());
}

/// One report of the entry takes the node down for this reason. A later one may change the cause.
bool falls_by(const core::Applied& applied, const std::string& name, std::string_view reason) {
  return std::ranges::any_of(applied.effects, [&](const core::Effect& effect) {
    const auto* told = std::get_if<core::effect::Happened>(&effect);
    return told != nullptr && told->event.node == name && told->event.kind == "verdict.changed" &&
           told->event.value == "down" && told->event.reason.starts_with(reason);
  });
}

/// Its restart waits for its requests.
bool waits_for_requests(const core::State& state, const std::string& name) {
  const auto repair = core::next_repair(state, name);
  return repair &&
         std::ranges::count(repair->holds, core::Rule::LastAnswers, &core::Hold::rule) > 0;
}

}  // namespace

void RequestChecks::broken(const std::string& what) {
  if (violation_.empty()) violation_ = what + ", at index " + std::to_string(index_.value);
}

RequestChecks::Reports RequestChecks::reports_of(const core::State& state,
                                                 const std::string& name) {
  const core::ServiceSpec& service = only_service(state);
  Reports all;
  std::size_t counted = 0;
  std::size_t idle = 0;
  for (const std::string& host : service.traffic.hosts) {
    const auto views = state.directors.find(host);
    if (views == state.directors.end() || state.lost.contains(host)) continue;
    const auto view = views->second.find(service.name);
    if (view == views->second.end() || !view->second.servers.contains(name)) continue;
    const core::ServerView& server = view->second.servers.at(name);
    ++all.views;
    if (server.suspected != core::DivertCause::None) all.suspecting.insert(host);
    all.by_canary = all.by_canary || server.suspected == core::DivertCause::Canary;
    all.errors = all.errors || server.convicted == core::Conviction::Errors;
    all.convicted =
        all.convicted || all.errors || server.convicted == core::Conviction::Unavailable;
    all.serving = all.serving || server.serving;
    all.running = all.running || server.pending == core::Pending::Running;
    all.hung = all.hung || server.pending == core::Pending::Hung;
    if (server.pending != core::Pending::Unknown) ++counted;
    if (server.idle && view->second.seen >= state.nodes.at(name).traffic_index) ++idle;
  }
  const auto sending =
      std::size_t(std::ranges::count_if(service.traffic.hosts, [&](const std::string& host) {
        return !core::is_host_gone(state, service, host);
      }));
  all.counted = counted == sending;
  all.idle = idle == sending;
  all.hung = all.hung && all.counted && !all.running;
  return all;
}

void RequestChecks::applied(const core::Engine& engine, const core::Applied& applied,
                            const core::LogEntry* entry) {
  const core::State& state = engine.state();
  if (state.spec.services.empty()) return;
  index_ = state.applied;
  std::erase_if(past_, [&](const auto& node) { return !state.nodes.contains(node.first); });
  std::erase_if(diverted_, [&](const std::string& name) { return !state.nodes.contains(name); });
  reports_.clear();
  for (const auto& [name, node] : state.nodes) {
    reports_[name] = reports_of(state, name);
    Past& past = past_[name];
    const bool down = node.verdict == core::Verdict::Down;
    if (down && past.verdict != core::Verdict::Down) past.down_since = state.now;
    if (past.verdict == core::Verdict::Healthy || reports_[name].running) {
      past.waits_since = state.now;
    }
  }
  if (entry != nullptr && applied.answer.ok) {
    take_order(state, *entry);
    const bool retry = std::holds_alternative<core::command::Retry>(entry->command);
    if (retry) retried_.insert(RunId{applied.answer.number});
  }
  Names diverted;
  for (const auto& [name, one] : state.diversions) {
    if (one.active) diverted.insert(name);
  }
  check_diversions(state, applied, diverted);
  check_events(applied);
  check_weights(engine, applied, diverted);
  for (const auto& [name, node] : state.nodes) {
    check_conviction(state, name);
    check_hang(state, applied, name);
  }
  for (const core::Effect& effect : applied.effects) {
    const auto* perform = std::get_if<core::effect::Perform>(&effect);
    const auto* told = std::get_if<core::effect::Happened>(&effect);
    if (perform != nullptr && perform->task.action == "unit.restart") {
      const RunId run = perform->task.key.run;
      const std::string& node = state.runs.at(run).node;
      // A restart is judged by the reports that the engine had read when it decided.
      const bool was_allowed = has_results_and_reports(entry) && past_.at(node).may_restart;
      if (!retried_.contains(run) && !was_allowed && !may_restart(state, node)) {
        broken(node + " is restarted without proof of a hang, while a request " +
               (reports_.at(node).running ? "runs there" : "may run there"));
      }
    } else if (told != nullptr && told->event.kind == "run.started") {
      check_repair(state, state.runs.at(told->event.run.value()));
    }
  }
  diverted_ = std::move(diverted);
  for (const auto& [name, node] : state.nodes) {
    past_.at(name).verdict = node.verdict;
    past_.at(name).refused = refuses(node);
    past_.at(name).may_restart = may_restart(state, name);
  }
}

/// A command that is asked again under its key has no second effect.
void RequestChecks::take_order(const core::State& state, const core::LogEntry& entry) {
  const auto* restore = std::get_if<core::command::Restore>(&entry.command);
  if (restore == nullptr || !clients_.insert(entry.client).second) return;
  if (!diverted_.contains(restore->node)) return;
  past_.at(restore->node).spared_until = state.now + kSparedByOperator;
  ++counts_[Count::DiversionsOverruled];
}

/// What forbids it, apart from freezes and limits; empty: nothing does.
std::string RequestChecks::why_no_diversion(const core::State& state,
                                            const std::string& name) const {
  if (!state.nodes.contains(name)) return "it has left the spec";
  const core::NodeState& node = state.nodes.at(name);
  if (only_service(state).divert == core::Divert::Off) return "`divert` is off";
  if (reports_.at(name).suspecting.empty()) return "no live host suspects it";
  if (node.admin != core::Admin::InService) return "it is out of traffic";
  if (node.owner == core::Owner::Person) return "an operator has put it into traffic";
  if (past_.at(name).spared_until > state.now) return "an operator has ended its diversion";
  const bool leaves = core::find_node(state.spec, name)->role == core::NodeRole::Leaving;
  return leaves ? "it is leaving the spec" : "";
}

void RequestChecks::check_diversions(const core::State& state, const core::Applied& applied,
                                     const Names& diverted) {
  // Where room is lost after a diversion began, either of them may have to end.
  Names kept = acts_after_diversion(applied) ? diverted : Names{};
  for (const std::string& name : diverted) {
    const bool begins = !diverted_.contains(name);
    if (begins) ++counts_[Count::DiversionsBegun];
    if (!begins) kept.insert(name);
    if (begins && is_frozen(state)) broken("a diversion of " + name + " begins in a freeze");
    std::string why = why_no_diversion(state, name);
    if (!why.empty() && is_all_weighed(state)) broken(name + " is diverted, but " + std::move(why));
  }
  if (!is_all_weighed(state)) return;
  if (const std::string limit = limit_passed(state, diverted); !limit.empty()) broken(limit);
  for (const auto& [name, node] : state.nodes) {
    const bool held = !diverted.contains(name) && why_no_diversion(state, name).empty();
    if (!std::exchange(past_.at(name).held, held) && held) ++counts_[Count::DiversionsHeld];
    if (!held) continue;
    // One that was in force comes before those that begin, and a freeze does not end it.
    const bool ended = diverted_.contains(name);
    Names with = ended ? kept : diverted;
    with.insert(name);
    if (!limit_passed(state, with).empty()) continue;
    if (ended)
      broken("the diversion of " + name + " ends, but it is suspected and within the limits");
    if (!is_frozen(state)) broken(name + " is suspected and not diverted, but no rule forbids it");
  }
}

/// A diversion that began again and again would also keep the engine from weighing all nodes.
void RequestChecks::check_events(const core::Applied& applied) {
  Names begun;
  for (const core::Effect& effect : applied.effects) {
    const auto* told = std::get_if<core::effect::Happened>(&effect);
    if (told == nullptr || told->event.kind != "node.diverted") continue;
    if (!begun.insert(told->event.node).second) {
      broken("a diversion of " + told->event.node + " begins twice in one entry");
    }
  }
}

/// Each load balancer diverts on its own evidence, or on a canary's; and is told of each change.
void RequestChecks::check_weights(const core::Engine& engine, const core::Applied& applied,
                                  const Names& diverted) {
  if (diverted.empty() && weights_.empty()) return;
  const core::State& state = engine.state();
  std::map<std::string, Names> weights;
  for (const std::string& host : only_service(state).traffic.hosts) {
    const Names told = engine.director_watches(host).at(0).diverted;
    if (!told.empty()) weights[host] = told;
    Names due = diverted;
    std::erase_if(due, [&](const std::string& name) {
      return !reports_.at(name).by_canary && !reports_.at(name).suspecting.contains(host);
    });
    if (told != due && is_all_weighed(state)) {
      broken(host + " is to divert other nodes than its own evidence and the canaries call for");
    }
  }
  const bool announced = std::ranges::any_of(applied.effects, [](const core::Effect& effect) {
    return std::holds_alternative<core::effect::WatchesChanged>(effect);
  });
  if (weights != weights_ && !announced) broken("the hosts are not told that diversions changed");
  weights_ = std::move(weights);
}

void RequestChecks::check_conviction(const core::State& state, const std::string& name) {
  const core::NodeState& node = state.nodes.at(name);
  const Reports& said = reports_.at(name);
  Past& past = past_.at(name);
  // It stands while no load balancer can be asked, until the node's process ends.
  const bool stands = past.convicted && !(past.refused && state.level >= core::kGateNoHarm);
  const bool convicted = said.views == 0 ? stands : said.convicted && !said.serving;
  if (!std::exchange(past.convicted, convicted) && convicted) ++counts_[Count::Convictions];
  const bool overruled = said.convicted && said.serving;
  if (!std::exchange(past.overruled, overruled) && overruled) ++counts_[Count::ConvictionsDenied];
  // A quorum's timeouts come first: the node is stalled or busy, and the rules for hangs decide.
  const bool waits = node.verdict == core::Verdict::Degraded &&
                     node.cause == core::Outcome::Timeout && (core::is_stalled(node) || node.busy);
  const bool due = is_all_weighed(state) && (said.views > 0 || past.verdict == core::Verdict::Down);
  if (convicted && due && !waits && node.verdict != core::Verdict::Down) {
    broken(name + " is convicted and serves no load balancer, but is " +
           std::string(to_string(node.verdict)));
  }
  if (!convicted && is_down_for_users(node) && past.verdict != core::Verdict::Down) {
    broken(name + " is down by its users' requests, but " +
           (overruled ? "it serves another load balancer" : "no live host convicts it"));
  }
}

/// Nothing has moved for `hang_after`: by all load balancers, or else by the group's own clock. Or
/// its host finds its processes idle.
bool RequestChecks::has_proof_of_hang(const core::State& state, const std::string& name) const {
  if (core::has_idle_processes(state.nodes.at(name))) return true;
  const core::Duration hang_after = only_service(state).hang_after;
  const core::Duration needed = hang_after > core::Duration{0} ? hang_after : core::kHangAfter;
  const bool times_out = state.nodes.at(name).cause == core::Outcome::Timeout;
  return reports_.at(name).hung || (times_out && state.now - past_.at(name).waits_since >= needed);
}

void RequestChecks::check_hang(const core::State& state, const core::Applied& applied,
                               const std::string& name) {
  const core::NodeState& node = state.nodes.at(name);
  const Reports& said = reports_.at(name);
  Past& past = past_.at(name);
  const bool stalled = core::is_stalled(node);
  if (!std::exchange(past.stalled, stalled) && stalled) ++counts_[Count::Stalls];
  const bool down = node.verdict == core::Verdict::Down;
  const bool by_users = node.cause_of == core::kUsers && node.cause == core::Outcome::NoProgress;
  if (down && by_users && past.verdict != core::Verdict::Down && !said.hung &&
      !falls_by(applied, name, "connection refused")) {
    broken(name + " is down because its users wait, without proof of a hang");
  }
  const bool passes = node.canary.how == core::CanaryStand::How::Passes;
  if (stalled && by_users && said.hung && !passes && state.level >= core::kGateNoDeadEnd &&
      is_all_weighed(state)) {
    broken(name + " is proven to hang by its users' requests, and is only stalled");
  }
  const bool silent = node.cause_of == core::kCanary && node.cause == core::Outcome::Timeout;
  const bool needs_proof = state.level >= core::kGateProofOfHang;
  if (needs_proof && down && silent && past.verdict != core::Verdict::Down) {
    ++counts_[Count::HangsProven];
    const bool no_request = said.counted && !said.running;
    if (!no_request && !has_proof_of_hang(state, name) &&
        !falls_by(applied, name, "users' requests fail")) {
      broken(name + " is down because its canary waits, without proof of a hang");
    }
  }
  if (state.level >= core::kGateNoHarm && past.verdict != core::Verdict::Down && said.running &&
      is_down_for_blocking(node)) {
    broken(name + " is down because its health path blocks, while a request runs there");
  }
  if (stalled && silent && said.hung) broken(name + " is proven to hang, and is only stalled");
  const bool drains = down && waits_for_requests(state, name);
  if (!std::exchange(past.drains, drains) && drains) ++counts_[Count::Drains];
  if (drains && said.hung) broken(name + " is proven to hang, and its restart waits for requests");
}

bool RequestChecks::may_restart(const core::State& state, const std::string& name) const {
  const core::NodeState& node = state.nodes.at(name);
  const Reports& said = reports_.at(name);
  const bool down = node.verdict == core::Verdict::Down;
  if (refuses(node) || has_proof_of_hang(state, name)) return true;
  const bool in_traffic = node.admin == core::Admin::InService;
  if (!said.running && (in_traffic ? said.counted : said.idle)) return true;
  // The rule `last_answers`: only health calls a repair off, so a drained node that has become
  // degraded or unknown is still restarted. That cuts no request: beside `idle`, Running only means
  // that a probe is still awaited.
  if (!down && !in_traffic && said.idle) return true;
  const bool may_be_writing = in_traffic && node.cause == core::Outcome::Timeout;
  const core::Time drained = past_.at(name).down_since + only_service(state).traffic.drain_timeout;
  return (down || !in_traffic) && !may_be_writing && drained <= state.now;
}

void RequestChecks::check_repair(const core::State& state, const core::Run& run) {
  // Fettle begins no repair for 503 alone. `fettle retry` is an operator's order, and may.
  if (run.origin != core::Origin::Repair || retried_.contains(run.id)) return;
  const Reports& said = reports_.at(run.node);
  if (is_down_for_users(state.nodes.at(run.node)) && said.convicted && !said.errors) {
    broken(run.node + " is restarted, but it has only returned 503");
  }
}

}  // namespace fettle::sim
