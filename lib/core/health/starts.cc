#include "core/health/starts.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "base/text.h"
#include "core/health/assignment.h"
#include "core/health/host_reports.h"
#include "core/health/part_reports.h"
#include "core/health/shared_gpus.h"
#include "core/health/votes.h"
#include "core/model/start_times.h"
#include "core/replay/start_hangs.h"
#include "core/state/planned_facts.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace starts {
namespace {

using Phase = NodeStart::Phase;

/// By then the health probes have noticed a new process that does not serve.
constexpr Duration kProbesNoticeWithin = std::chrono::seconds(30);
/// Harm may be reported a little later than the failure of the restart that caused it.
constexpr Duration kHarmShowsWithin = std::chrono::seconds(10);

std::set<std::string> hosts_of(const NodeSpec& spec) {
  std::set<std::string> hosts{spec.host};
  for (const PartSpec& part : spec.parts) hosts.insert(part.host);
  hosts.erase("");
  return hosts;
}

template <typename Wanted>
bool any_host_says(const NodeState& node, Wanted wanted) {
  return std::ranges::any_of(lookers_from(node, From::Host), [&](const std::string& host) {
    const ClassOpinion* said = said_by(node, host, kProcess);
    return said != nullptr && wanted(*said);
  });
}

/// What all hosts of a node report together.
struct Processes {
  std::uint64_t life = 0;  // 0: a part has no process, or its host is silent
  Sight sight = Sight::None;
  bool idle = false;
  bool served = false, advances = false;
  Duration took{0}, spun{0}, loaded{0};
  StartRecipe recipe;
  std::optional<StartStall> stall;  // nothing: a host reports none
};

/// The stall of two hosts' processes together. It is a hang once both are.
std::optional<StartStall> joint_stall(const std::optional<StartStall>& one,
                                      const std::optional<StartStall>& other) {
  if (!one || !other) return std::nullopt;
  return StartStall{.limit = std::min(one->limit, other->limit),
                    .left = std::max(one->left, other->left),
                    .rests = one->rests && other->rests};
}

Processes processes_of(const State& state, const NodeState& node, const NodeSpec& spec) {
  Processes all{.idle = true};
  bool all_seen = true;
  for (const std::string& host : hosts_of(spec)) {
    const ClassOpinion* said = said_by(node, host, kProcess);
    if (said == nullptr || said->host.life == 0) return {};
    const StartReport& start = said->host.start;
    all.spun = all.life == 0 ? start.spun : std::min(all.spun, start.spun);
    all.stall = all.life == 0 ? start.stall : joint_stall(all.stall, start.stall);
    // A worker may be left from an earlier start.
    if (host == spec.host || !has_several_parts(state, spec)) {
      all.took = std::max(all.took, start.took);
      all.loaded = std::max(all.loaded, start.loaded);
      all.served = all.served || start.served;
    }
    all.advances = all.advances || start.advances;
    all.recipe.command += start.recipe.command;
    all.recipe.arguments += start.recipe.arguments;
    all.life += said->host.life;
    all.idle = all.idle && said->host.start.idle;
    all.sight = std::max(all.sight, said->host.start.sight);
    all_seen = all_seen && said->host.start.sight != Sight::None;
  }
  if (!all_seen) all.sight = Sight::None;
  return all;
}

/// A quorum's health probes fail, in a way that `wanted` accepts.
template <typename Wanted>
bool health_fails(const NodeState& node, Wanted wanted) {
  return std::ranges::any_of(node.answers, [&](const auto& entry) {
    const auto& [question, answer] = entry;
    return question.from == From::Each && answer.verdict == Verdict::Down &&
           wanted(question, answer.cause);
  });
}

/// The port is closed, or a process that has not served returns 503.
bool shows_loading(const NodeState& node) {
  return health_fails(node, [&](const Question& question, Outcome cause) {
    return is_death(cause) || count_finding(node, question, &Findings::unavailable) >
                                  count_finding(node, question, &Findings::has_served);
  });
}

bool is_unready(const NodeState& node) {
  return health_fails(node, [](const Question& /*any*/, Outcome cause) {
    return is_death(cause) || cause == Outcome::Timeout || cause == Outcome::BadStatus;
  });
}

void take_turn(const ServiceSpec& service, NodeStart& start) {
  start.turn_until = start.began + gpu_turn_length(start.longest, start_period_of(service));
}

void begin(Applying& ap, const ServiceSpec& service, NodeState& node, std::uint64_t life) {
  NodeStart& start = node.start;
  // A supervisor may replace a failed start before its end is reported.
  const bool follows_failure = start.turn_until.ns != 0 && !start.ordered;
  // No verdict has seen the end of the process before, as when Fettle was stopped with it.
  if (ap.state.level >= kGateTrueReports && start.life != 0 && node.verdict == Verdict::Healthy)
    node.since = ap.state.wall;
  start.phase = Phase::New;
  start.life = life;
  start.began = ap.state.now;
  start.idle_since = kNever;
  start.hangs = start.memory_kill = start.served = false;
  start.advanced_at = start.settles_at = Time{};
  end_gpu_turn(ap, node);
  if (!follows_failure) take_turn(service, start);
}

void confirm_loading(const State& state, const ServiceSpec& service, NodeState& node) {
  NodeStart& start = node.start;
  if (start.phase != Phase::New) return;
  if (state.now > start.began + kProbesNoticeWithin) {
    start.phase = Phase::Over;
  } else if (shows_loading(node)) {
    start.phase = Phase::Loading;
    // It has given its turn away while it seemed to serve.
    if (node.verdict != Verdict::Down) take_turn(service, start);
  }
}

void remember_gpus(NodeState& node, const NodeSpec& spec) {
  std::set<std::string> gpus;
  for (const std::string& host : hosts_of(spec)) {
    const ClassOpinion* said = said_by(node, host, kHardware);
    if (said == nullptr) continue;
    for (const NodeGpu& gpu : said->host.gpus) {
      gpus.insert(host + "/" + std::to_string(gpu.index));
      if (!gpu.uuid.empty()) gpus.insert(host + "/" + lower_case(gpu.uuid));
    }
  }
  if (!gpus.empty()) node.start.gpus = std::move(gpus);  // else it may only have unloaded its model
}

void note_service(const State& state, const ServiceSpec& service, NodeState& node) {
  NodeStart& start = node.start;
  if (start.phase == Phase::Loading) {
    // A node may also wait for an operator or a leader, which says nothing of its next start.
    const Duration plausible = std::max(start_period_of(service), kRestartBackOffMax);
    start.longest = std::max(start.longest, std::min(state.now - start.began, plausible));
    start.phase = Phase::Over;
  }
  start.hung_restarts = 0;
  start.is_uneven = false;
}

/// A start ends with its first served request, even if the verdict has not changed by then.
void follow_headway(const State& state, const ServiceSpec& service, NodeState& node,
                    const Processes& processes) {
  NodeStart& start = node.start;
  if (state.level < kGateActivity) return;
  start.advanced_at = processes.advances ? kNever : std::min(start.advanced_at, state.now);
  if (processes.served && !start.served) {
    if (node.verdict == Verdict::Down) start.settles_at = state.now + kProbesNoticeWithin;
    note_service(state, service, node);
    start.phase = Phase::Over;
    start.good_took = processes.took;
    if (!start.ordered) node.start_until = Time{};
  }
  // A host may read the start's time from its log only later.
  if (processes.served && state.level >= kGateShownStarts)
    start.good_took = std::min(start.good_took, processes.took);
  start.served = processes.life != 0 && (start.served || processes.served);
  if (processes.served && processes.recipe != StartRecipe{}) start.good_recipe = processes.recipe;
  if (!processes.served || state.level < kGateAssessment) return;
  start.good_loaded = processes.loaded;
  start.good_boots = start.boots;
}

/// A new version has not served before, and an operator's work may hold a start up on purpose.
bool is_usual_start(const State& state, const NodeState& node) {
  const bool seen = node.start.sight != Sight::None;
  return node.proven && seen && !node.work && !needs_more_than_restart(node) &&
         open_rollout(state, node.service) == nullptr;
}

/// A start script may spin before it has started the engine, whose arguments are then unknown.
bool is_same_recipe(const StartRecipe& now, const StartRecipe& good) {
  return now != StartRecipe{} && now.command == good.command &&
         (now.arguments == 0 || now.arguments == good.arguments);
}

/// The node has not served yet. Ollama's health path passes before it loads a model, so a canary
/// that waits counts too.
bool awaits_first_response(const NodeState& node) {
  const HeldAnswer canary = answer_to(node, kCanary);
  return node.start.phase == Phase::Loading && !has_no_process(node) &&
         (is_unready(node) || canary.verdict == Verdict::Unknown ||
          canary.cause == Outcome::Timeout);
}

/// Other starts on the node's GPUs may be waiting for this one.
bool loads_now(const NodeStart& start) {
  return start.phase == Phase::Loading && start.advanced_at == kNever;
}

bool waits_for_gpu(const State& state, const NodeSpec& spec) {
  return std::ranges::any_of(state.nodes, [&](const auto& entry) {
    const NodeSpec* other = loads_now(entry.second.start) ? spec_of(state, entry.first) : nullptr;
    return other != nullptr && (other->host != spec.host || other->unit != spec.unit) &&
           share_a_gpu(state, spec, *other);
  });
}

Duration stall_limit(const NodeStart& start, Duration least) {
  const Duration usual =
      start_stall_limit(std::max(start.longest, start.good_took), start.good_loaded, least);
  return start_patience(start.is_uneven ? std::min(usual, kSpinningStartFor) : usual,
                        start.hung_restarts);
}

/// `recipe`: of the node's present processes.
StartLimits limits_for(const State& state, const NodeState& node, const StartRecipe& recipe) {
  const NodeStart& start = node.start;
  StartLimits limits;
  if (start_may_hang(state, node)) {
    limits.idle = start_patience(kIdleStartFor, start.hung_restarts);
    limits.idle_age = start_patience(2 * start.longest, start.hung_restarts);
  }
  if (is_usual_start(state, node) && awaits_first_response(node) &&
      is_same_recipe(recipe, start.good_recipe)) {
    limits.stall = spinning_start_limit(start);
    limits.shared_gpu = stall_limit(start, kSpinningStartFor);
  }
  return limits;
}

/// The limits that the hosts of a node that is down are to apply.
StartLimits limits_for_hosts(const State& state, const NodeSpec& spec, const StartRecipe& recipe) {
  const NodeState& node = state.nodes.at(spec.name);
  StartLimits limits = limits_for(state, node, recipe);
  if (limits == StartLimits{}) return limits;
  // The restart of a hung start doubles the limits, but only for the next one.
  if (node.start.hangs && node.start.limits != StartLimits{}) return node.start.limits;
  limits.waits = waits_for_gpu(state, spec);
  return limits;
}

/// Takes over what the node's hosts have found. `processes` is empty unless the node is down.
void follow_stall(Applying& ap, const NodeSpec& spec, NodeState& node, const Processes& processes) {
  NodeStart& start = node.start;
  const StartLimits limits =
      processes.life == 0 ? StartLimits{} : limits_for_hosts(ap.state, spec, processes.recipe);
  if (std::exchange(start.limits, limits) != limits) ap.watches_changed = true;
  std::optional<StartStall> stall = processes.stall;
  // A host may not have heard yet that its limit no longer applies.
  const bool has_limit =
      limits.stall > Duration{0} || (stall && stall->rests && limits.idle > Duration{0});
  if (!has_limit || limits.waits) stall.reset();
  const bool hung_before = std::exchange(start.hangs, stall && stall->left == Duration{0});
  if (hung_before && start.hangs) return;
  start.spins = stall && !stall->rests;
  start.hangs_at = stall ? ap.state.now + stall->left : kNever;
  if (!stall || !start.hangs) return;
  node.start_until = Time{};
  node.fault = {.text = (start.spins ? "its start loaded nothing more for "
                                     : "its start showed no work for ") +
                        in_words(stall->limit),
                .remedy = Remedy::Restart};
  if (node.incident) note(ap, *node.incident, "verdict.changed", node.fault.text);
}

void follow_harm(Applying& ap, NodeState& node, const NodeSpec& spec) {
  NodeStart& start = node.start;
  const std::set<std::string> hosts = hosts_of(spec);
  std::erase_if(start.boots, [&](const auto& boot) { return !hosts.contains(boot.first); });
  for (const std::string& host : hosts) {
    const ClassOpinion* said = said_by(node, host, kProcess);
    if (said == nullptr || said->host.start.boot == 0) continue;
    const StartReport& report = said->host.start;
    const std::uint64_t before = std::exchange(start.boots[host], report.boot);
    if (before != 0 && before != report.boot) {
      note_start_harm(ap, spec.name, StartHarm::Reboot);
      if (node.stop) node.stop->rebooted = true;
    }
    if (report.memory_kill && start.phase == Phase::Loading &&
        !std::exchange(start.memory_kill, true)) {
      note_start_harm(ap, spec.name, StartHarm::MemoryKill);
    }
  }
}

}  // namespace
}  // namespace starts

void follow_start(Applying& ap, const ServiceSpec& service, const std::string& name,
                  Verdict verdict) {
  using namespace starts;
  const NodeSpec* spec = ap.node_spec(name);
  if (ap.state.level < kGateKeepTrying || spec == nullptr) return;
  NodeState& node = ap.state.nodes.at(name);
  NodeStart& start = node.start;
  if (spec->unit.empty()) {
    start = {};
    return;
  }
  const Processes processes = processes_of(ap.state, node, *spec);
  const bool lives = processes.life != 0;
  const bool loaded_before = loads_now(start);
  if (lives && processes.life != start.life) begin(ap, service, node, processes.life);
  if (lives) confirm_loading(ap.state, service, node);
  follow_harm(ap, node, *spec);

  // Responses may outweigh a health path that waits (health/backlog.h).
  const bool ready =
      !is_unready(node) || (verdict == Verdict::Healthy && node.backlog_until != Time{});
  const bool serves = ready && (verdict == Verdict::Healthy || verdict == Verdict::Degraded);
  if (serves) {
    note_service(ap.state, service, node);
    remember_gpus(node, *spec);
    // After a boot the verdict is that from before, and the host has seen nothing yet.
    if (lives && (start.phase == Phase::Over || processes.sight > start.sight))
      start.sight = processes.sight;
  }
  follow_headway(ap.state, service, node, processes);
  const Processes failing = verdict == Verdict::Down ? processes : Processes{};
  if (ap.state.level >= kGateAssessment) {
    follow_stall(ap, *spec, node, failing);
    if (loads_now(start) != loaded_before) ap.watches_changed = true;  // StartLimits::waits
  } else {
    replay::derive_start_hang(ap, node, limits_for(ap.state, node, failing.recipe), failing.idle,
                              failing.spun);
  }

  const bool wrong = ready && verdict == Verdict::Down && node.cause_of != kProcess &&
                     is_bad(answer_to(node, node.cause_of).verdict);
  if (!start.ordered && (serves || wrong || !lives || start.hangs)) end_gpu_turn(ap, node);
}

bool is_loading(const NodeState& node) {
  return node.start.phase == NodeStart::Phase::Loading && starts::is_unready(node) &&
         !has_no_process(node);
}

bool start_may_hang(const State& state, const NodeState& node) {
  return is_loading(node) && starts::is_usual_start(state, node);
}

Duration spinning_start_limit(const NodeStart& start) {
  // After a boot the caches of files and compilers may be empty.
  const bool is_same_boot = !start.good_boots.empty() && start.good_boots == start.boots;
  return starts::stall_limit(start, is_same_boot ? kIdleStartFor : kSpinningStartFor);
}

std::optional<StartLimits> start_limits_of(const State& state, const NodeSpec& spec) {
  if (state.level < kGateAssessment) return std::nullopt;
  const NodeState& node = state.nodes.at(spec.name);
  if (node.verdict != Verdict::Down || node.start.phase != NodeStart::Phase::Loading)
    return StartLimits{};
  return starts::limits_for_hosts(state, spec, starts::processes_of(state, node, spec).recipe);
}

Time start_outlasts_until(const State& state, const NodeState& node) {
  constexpr Duration kStartMax = std::chrono::hours(24);
  // The spec does not record who wrote a value. These are the ones that the profiles have.
  constexpr std::array<Duration, 2> kDefaults{std::chrono::seconds(30), std::chrono::minutes(15)};
  const NodeStart& start = node.start;
  if (start.advanced_at == Time{} || start.hangs || !starts::awaits_first_response(node)) return {};
  const Duration period = start_period_of(*find_service(state.spec, node.service));
  if (std::ranges::count(kDefaults, period) == 0 || state.now < start.began + period) return {};
  // A model that has been downloaded must still be loaded.
  return std::min(start.advanced_at, start.began + kStartMax - period) + period;
}

bool has_no_process(const NodeState& node) {
  return node.start.life != 0 && starts::any_host_says(node, [](const ClassOpinion& said) {
           return said.host.life == 0 &&
                  (said.outcome == Outcome::Exited || said.host.stop == StopSign::ByItself ||
                   said.host.start.port_taken);
         });
}

bool runtime_reports_exit(const State& state, const NodeState& node) {
  return state.level >= kGateKeepTrying &&
         starts::any_host_says(node, [](const ClassOpinion& said) {
           return said.host.life == 0 && said.host.stop == StopSign::ByItself;
         });
}

bool is_port_taken(const NodeState& node) {
  const auto taken = [](const ClassOpinion& said) { return said.host.start.port_taken; };
  return node.start.sight == Sight::Port && starts::any_host_says(node, taken);
}

bool needs_start_reports(const NodeState& node) {
  return node.verdict == Verdict::Down && node.start.life != 0 &&
         (node.start.phase == NodeStart::Phase::Loading || node.cause != Outcome::Timeout);
}

void end_gpu_turn(Applying& ap, NodeState& node) {
  node.start.ordered = false;
  if (std::exchange(node.start.turn_until, Time{}) <= ap.state.now) return;
  for (const Run& run : open_runs(ap.state)) ap.touched.insert(run.service);
}

void note_start_harm(Applying& ap, const std::string& name, StartHarm harm) {
  const auto node = ap.state.nodes.find(name);
  if (ap.state.level < kGateKeepTrying || node == ap.state.nodes.end()) return;
  if (!node->second.incident || node->second.verdict != Verdict::Down) return;
  Incident& incident = ap.state.incidents.at(*node->second.incident);
  OwnRestarts& own = incident.own_restarts;
  // A reboot is known only once the host is back. The restart may then be carried out again.
  const bool reboot = harm == StartHarm::Reboot;
  const bool under_way = own.failed.ns == 0 ||
                         ap.state.now <= own.failed + starts::kHarmShowsWithin ||
                         (reboot && !own.exited);
  if (restarts_in_vain(incident) == 0 || !under_way) return;
  if (own.harm != StartHarm::None && !(reboot && own.harm == harm)) {
    if (reboot) own.harm = harm;  // it explains what was counted
    return;
  }
  own.harm = harm;
  ++own.harmful;
  ap.news.nodes.insert(name);
}

void blame_starting_neighbours(Applying& ap, const std::string& name) {
  const NodeSpec* failed = ap.node_spec(name);
  if (ap.state.level < kGateKeepTrying || failed == nullptr) return;
  const std::set<std::string> hosts = starts::hosts_of(*failed);
  const auto is_there = [&](const auto& part) { return hosts.contains(part.host); };
  for (const ServiceSpec& service : ap.state.spec.services) {
    for (const NodeSpec& other : service.nodes) {
      if (other.unit == failed->unit && other.host == failed->host) continue;
      if (is_there(other) || std::ranges::any_of(other.parts, is_there))
        note_start_harm(ap, other.name, StartHarm::Neighbour);
    }
  }
}

}  // namespace fettle::core
