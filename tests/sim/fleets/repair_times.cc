#include "tests/sim/fleets/repair_times.h"

#include <algorithm>
#include <string>

#include "core/repair/next/restart_policy.h"

namespace fettle::sim::fleets {
namespace {

/// For probes to notice what a rule needs, and for its order to arrive.
constexpr Instant kReactsWithin = seconds(20);
/// The limit of a hang is the whole wait, so its restart follows at once.
constexpr Instant kRestartsWithin = seconds(3);
constexpr Instant kIdleLimit = seconds(20), kSpinLimit = seconds(40), kLongLimit = minutes(2);

}  // namespace

void RepairTimes::check() {
  // The rules `panic` and `one_at_a_time`: after several nodes have failed, Fettle waits for a
  // minute without a new failure, and then repairs one at a time.
  const bool take_turns = several_failed();
  const Instant panic = take_turns ? minutes(1) : Instant{0};
  const Instant now = play_.clock.now();
  for (const auto& node : nodes_) {
    const bool is_down = engine_.state().nodes.contains(node->name()) &&
                         engine_.state().nodes.at(node->name()).verdict == core::Verdict::Down;
    if (is_down && fallen_.insert(node->name()).second) fell_at_ = now;
  }
  const bool is_calm = fallen_.size() < 2 || now - fell_at_ > panic + kReactsWithin;
  for (const auto& node : nodes_) {
    const auto has_turn = [&node](const auto& peer) {
      return peer != node && (peer->is_starting() || peer->is_restarting() || peer->reads_disk());
    };
    const std::optional<Limit> limit = limit_of(*node);
    Timer& timer = timers_.at(node_index(node->name()));
    if (!limit || (take_turns && std::ranges::any_of(nodes_, has_turn))) {
      timer = {};
    } else if (timer.fault != limit->fault || timer.life != node->life()) {
      timer = {limit->fault, node->life(), now};
    } else if (now - timer.since > limit->length + panic && is_calm) {
      play_.violate("repair: " + std::string(limit->fault) + " gets no restart within " +
                    seconds_text(limit->length + panic) + ": " + node->name());
    }
  }
}

std::optional<RepairTimes::Limit> RepairTimes::limit_of(const Node& node) const {
  if (node.is_restarting()) return limit_of_stop(node);
  if (const Node* worker = node.worker()) {
    if (worker->is_off() || worker->is_restarting()) return std::nullopt;
    if (const auto limit = limit_of_parts(node)) return limit;
  }
  if (!node.has_process()) return limit_of_exit(node);
  if (node.fault() == Fault::HungStart) {
    // A GPU that cannot be read may be working, so such a start keeps its `start_period`.
    const bool is_read = play_.scenario.host != HostKind::UnreadableLoad;
    // A worker's host reports only that it has worked within the last 20 s.
    const Instant slack = is_read && node.worker() == nullptr ? kRestartsWithin : kReactsWithin;
    return Limit{"a hung start", (is_read ? seconds(60) : minutes(18)) + slack};
  }
  if (node.fault() == Fault::SpinningStart) return limit_of_spinning_start();
  if (node.stands() && node.has_work()) return limit_of_hang(node);
  if (node.fault() == Fault::DeadModel) return limit_of_dead_model(node);
  return node.fault() == Fault::StaysSlow ? limit_of_slowness(node) : std::nullopt;
}

/// A hang that the node's own host has confirmed gets no time to stop by itself. A planned restart
/// does give a head that time, also once its worker has stopped, since it may be saving its state.
std::optional<RepairTimes::Limit> RepairTimes::limit_of_stop(const Node& node) const {
  const Scenario& scenario = play_.scenario;
  if (!node.stands() || !scenario.sees_processes || scenario.fault == Fault::Restart)
    return std::nullopt;
  return Limit{"a hung process that ignores its stop", seconds(1)};
}

/// The time counts while its requests wait and the node does no other user's work.
std::optional<RepairTimes::Limit> RepairTimes::limit_of_dead_model(const Node& node) const {
  const bool is_idle = play_.clock.now() - node.worked_for_users_at() >= seconds(1) &&
                       play_.scenario.host != HostKind::UnreadableLoad;
  if (!is_idle || !node.ignores_since()) return std::nullopt;
  return Limit{"a dead model", kLongLimit + kReactsWithin};
}

/// Any other fault has the limits of a node on one host.
std::optional<RepairTimes::Limit> RepairTimes::limit_of_parts(const Node& head) const {
  const Node& worker = *head.worker();
  if (worker.is_frozen()) return Limit{"a stopped worker", kIdleLimit + kRestartsWithin};
  if (play_.scenario.fault == Fault::FailingStarts && head.has_had_fault() && !head.is_sound() &&
      !head.start_works()) {
    // The patience doubles with each restart, so it grows by the time that the earlier ones had.
    const Instant earlier = std::max(Instant{0}, head.started_at() - play_.scenario.fault_at);
    return Limit{"a part that does not start", minutes(5) + earlier + kReactsWithin};
  }
  if (!head.stands() || !play_.scenario.crashes()) return std::nullopt;
  if (play_.scenario.loses_power()) return Limit{"the return of the worker's host", kReactsWithin};
  return Limit{"the end of a worker", seconds(10)};
}

/// Only a canary that runs alone confirms slowness, so this time counts while no user is there.
std::optional<RepairTimes::Limit> RepairTimes::limit_of_slowness(const Node& node) const {
  constexpr Instant kCanaryInterval = seconds(30), kSlowCanaryMin = milliseconds(250);
  const Scenario& scenario = play_.scenario;
  // Where the host shows another cause, Fettle names that instead.
  if (node.has_neighbour() || scenario.host == HostKind::SharedGpu) return std::nullopt;
  const Machine& machine = scenario.machines.at(node_index(node.name()));
  const auto slowed = [&](double time) { return from_seconds(time * scenario.severity); };
  const double steps = scenario.traffic == Traffic::Embeddings ? 1 : kCanaryTokens;
  const Instant request = slowed((kCanaryPrompt / machine.reads) + (steps * machine.step));
  if (request < kSlowCanaryMin || !node.canaries_show_fault() || has_users(node))
    return std::nullopt;
  // An Ollama that nobody uses gets no canaries, so that its model can expire.
  const bool rests = !node.has_work() && play_.clock.now() > node.used_at() + (2 * kCanaryInterval);
  if (scenario.is_ollama() && rests) return std::nullopt;
  // The engine first ends the last user's step. Each of three canaries has two requests.
  const Instant work = slowed(machine.chunk / machine.reads) + (6 * request);
  return Limit{"a slow node", kCanaryInterval + minutes(2) + work + kReactsWithin};
}

RepairTimes::Limit RepairTimes::limit_of_hang(const Node& node) const {
  const Scenario& scenario = play_.scenario;
  if (scenario.sees_processes && node.is_frozen())
    return {"a stopped process", kIdleLimit + kRestartsWithin};
  // vLLM does not show whether its step prepares a picture.
  const bool shows_step =
      scenario.slots == Slots::AtOnce || (scenario.is_vllm() && !scenario.has_pictures());
  // A hung node's web server still decodes pictures.
  const bool is_idle =
      !scenario.spins && !scenario.has_pictures() && scenario.host != HostKind::UnreadableLoad;
  // The time of a busy node counts from when the CPUs are free.
  if (scenario.sees_processes && shows_step && node.only_writes() && !is_idle &&
      !node.has_neighbour())
    return limit_of_spin(node);
  if (scenario.sees_processes && is_idle) {
    if (node.fault() == Fault::StuckLoad) return {"a stuck load", kLongLimit + kRestartsWithin};
    return {"an idle hang", kIdleLimit + kRestartsWithin};
  }
  // `hang_after` may count only from the second canary that timed out.
  constexpr Instant kTwoCanaries = seconds(150);
  return {"a hang", kTwoCanaries + minutes(10) + kReactsWithin};
}

RepairTimes::Limit RepairTimes::limit_of_spin(const Node& node) const {
  const Scenario& scenario = play_.scenario;
  // A head that only relays has no GPU, and its worker gets no work.
  const bool starves_worker = node.only_relays() && !scenario.parts->worker_fails;
  if (scenario.spins_without_gpu || (starves_worker && scenario.has_gpu()))
    return {"a spin beside an idle GPU", kLongLimit + kRestartsWithin};
  if (scenario.host == HostKind::UnreadableLoad)
    return {"a hang beside an unreadable GPU", kLongLimit + kRestartsWithin};
  const bool is_unclear = scenario.hides_gpu_owner() || scenario.host == HostKind::SharedGpu;
  return {"a hang in a response", (is_unclear ? seconds(100) : kSpinLimit) + kRestartsWithin};
}

/// The good start ended with its first served request, for which Ollama loaded a model.
RepairTimes::Limit RepairTimes::limit_of_spinning_start() const {
  const Scenario& scenario = play_.scenario;
  const Instant good = scenario.start_takes + kReactsWithin +
                       (scenario.is_ollama() ? scenario.load_takes : Instant{0});
  const Instant busy = scenario.busy_host.until - scenario.busy_host.from;
  // Beside a neighbour on its GPU, a healthy start may be slower than the good one.
  const Instant least = seconds(scenario.host == HostKind::SharedGpu ? 180 : 60);
  return {"a spinning start", std::max<Instant>(2 * good, least) + busy + kRestartsWithin};
}

std::optional<RepairTimes::Limit> RepairTimes::limit_of_exit(const Node& node) const {
  // Restarts may end after two starts that came with a neighbour's failure.
  const core::State& state = engine_.state();
  if (several_failed() && node.starts() >= 2 && state.nodes.at(node.name()).incident &&
      core::why_no_own_restart(state, node.name()) == core::NoRestart::DidHarm) {
    return std::nullopt;
  }
  const Instant doubled = seconds(30) * (1U << (std::clamp(node.starts(), 2U, 10U) - 2));
  const auto serves = [](const auto& peer) {
    return peer->is_sound() || peer->fault() == Fault::Slow || peer->fault() == Fault::Errors;
  };
  const Instant longest = std::ranges::any_of(nodes_, serves) ? minutes(60) : minutes(5);
  // A host that does not see the processes cannot tell for a minute whether another one has begun.
  const Instant unseen = play_.scenario.sees_processes ? seconds(0) : seconds(65);
  if (node.starts() == 0)
    return Limit{"a crash", kReactsWithin + (several_failed() ? unseen : seconds(0))};
  // The rule `back_off`: after starts that have served, the pause is one step longer.
  if (play_.scenario.has_fatal_request())
    return Limit{"a repeated crash", unseen + std::min(2 * doubled, longest) + kReactsWithin};
  return Limit{"a failed start", unseen + std::min(doubled, longest) + kReactsWithin};
}

bool RepairTimes::several_failed() const {
  return std::ranges::count_if(nodes_, &Node::has_had_fault) > 1;
}

bool RepairTimes::has_users(const Node& node) const {
  return std::ranges::any_of(play_.fates, [index = node_index(node.name())](const auto& fate) {
    return fate.connections.at(index) > 0;
  });
}

}  // namespace fettle::sim::fleets
