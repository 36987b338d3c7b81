#include "core/health/starts.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "base/text.h"
#include "core/health/assignment.h"
#include "core/health/host_reports.h"
#include "core/health/part_reports.h"
#include "core/health/votes.h"
#include "core/model/start_times.h"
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
  Duration took{0}, spun{0};
  StartRecipe recipe;
};

Processes processes_of(const State& state, const NodeState& node, const NodeSpec& spec) {
  Processes all{.idle = true};
  bool all_seen = true;
  for (const std::string& host : hosts_of(spec)) {
    const ClassOpinion* said = said_by(node, host, kProcess);
    if (said == nullptr || said->host.life == 0) return {};
    const StartReport& start = said->host.start;
    all.spun = all.life == 0 ? start.spun : std::min(all.spun, start.spun);
    // A worker may be left from an earlier start.
    if (host == spec.host || !has_several_parts(state, spec)) {
      all.took = std::max(all.took, start.took);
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

/// When the start counts as hung if it goes on spinning; kNever: that limit does not apply.
Time spin_ends_at(const State& state, const NodeState& node, const Processes& processes) {
  // The host reports a longer spin every 10 s at first, and only its report confirms the hang.
  constexpr Duration kNextReportIn = std::chrono::seconds(10);
  const NodeStart& start = node.start;
  if (state.level < kGateActivity || processes.spun == Duration{0} ||
      !is_usual_start(state, node) || !awaits_first_response(node) ||
      !is_same_recipe(processes.recipe, start.good_recipe))
    return kNever;
  const Duration left = spinning_start_limit(start) - processes.spun;
  if (left > kRestartBackOffMax) return kNever;  // an old process says nothing of its start
  return left <= Duration{0} ? state.now : state.now + std::max(left, kNextReportIn);
}

/// `processes` is empty unless the node is down.
void follow_hang(Applying& ap, NodeState& node, const Processes& processes) {
  NodeStart& start = node.start;
  const Time now = ap.state.now;
  const bool idle = processes.idle && start_may_hang(ap.state, node);
  const Time spin_ends = spin_ends_at(ap.state, node, processes);
  if (!idle) start.idle_since = kNever;
  if (start.hangs && (start.spins ? spin_ends != kNever : idle)) return;
  Time idle_ends = kNever;
  if (idle) {
    start.idle_since = std::min(start.idle_since, now - kIdleStartFor);
    idle_ends = std::max(
        now, start_hangs_at(start.began, start.idle_since, start.longest, start.hung_restarts));
  }
  start.spins = spin_ends < idle_ends;
  start.hangs_at = std::min(spin_ends, idle_ends);
  start.hangs = start.hangs_at == now;
  if (!start.hangs) return;
  node.start_until = Time{};
  node.fault = {.text = start.spins
                            ? "its start loaded nothing more for " + in_words(processes.spun)
                            : "its start showed no work for " + in_words(now - start.idle_since),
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
  if (lives && processes.life != start.life) begin(ap, service, node, processes.life);
  if (lives) confirm_loading(ap.state, service, node);
  follow_harm(ap, node, *spec);

  const bool ready = !is_unready(node);
  const bool serves = ready && (verdict == Verdict::Healthy || verdict == Verdict::Degraded);
  if (serves) {
    note_service(ap.state, service, node);
    remember_gpus(node, *spec);
    // After a boot the verdict is that from before, and the host has seen nothing yet.
    if (lives && (start.phase == Phase::Over || processes.sight > start.sight))
      start.sight = processes.sight;
  }
  follow_headway(ap.state, service, node, processes);
  follow_hang(ap, node, verdict == Verdict::Down ? processes : Processes{});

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
  const Duration twice =
      std::chrono::ceil<std::chrono::seconds>(2 * std::max(start.longest, start.good_took));
  const Duration least = kSpinningStartFor;
  return start_patience(start.is_uneven ? least : std::max(least, twice), start.hung_restarts);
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
