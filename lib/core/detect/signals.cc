#include "core/detect/signals.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/detect/activity/assess.h"

namespace fettle::core {

Signals::Node& Signals::node_of(const std::string& service, const std::string& name) {
  Node& node = nodes_[name];
  if (node.record && node.service == service) return node;
  node = {.service = service, .of_service = records_->services.join(service)};
  node.record = node.of_service->nodes.join(name);
  return node;
}

void Signals::watch(const std::vector<Watch>& watches) {
  std::set<std::string> names;
  std::map<std::string, std::map<std::string, std::uint64_t>> versions;  // by service and node
  for (const Watch& watch : watches) {
    names.insert(watch.node);
    Node& node = node_of(watch.service, watch.node);
    node.record->watch(watch);
    if (std::ranges::count(watch.probes, "process", &ProbeSpec::kind) == 0) {
      node.activity.reset();
    } else {
      (node.activity ? *node.activity : node.activity.emplace(*node.record)).watch(watch);
    }
    // While a node is in doubt its observers take no turns, so the watch lacks their number.
    node.observers = watch.turn.called ? std::max(node.observers, watch.turn.of) : watch.turn.of;
    versions[watch.service][watch.node] = watch.version;
  }
  std::erase_if(nodes_, [&](const auto& node) {
    if (!names.contains(node.first)) node.second.record->watch({});
    return !names.contains(node.first);
  });
  records_->forget_unused();
  std::erase_if(speeds_, [&](const auto& speed) { return !versions.contains(speed.first); });
  for (const auto& [service, of_nodes] : versions) speeds_[service].keep(of_nodes);
}

Outcome Signals::outcome(const std::string& service, const Question& question, const Sample& sample,
                         Outcome seen) {
  Node& node = node_of(service, sample.node);
  WorkRecord& record = *node.record;
  record.probed(question, sample, seen);
  if (!sample.untimed) speeds_[service].observe(question, sample, record.conditions);
  if (node.activity) node.activity->probed(question, sample, seen);
  record.assessment = assess(record);
  if (is_canary(question)) return canary(node, sample, seen);
  if (!is_progress(question)) return seen;
  if (seen != Outcome::Pass)
    return seen == Outcome::Nothing ? counters_unread(record, sample) : seen;
  if (const auto counters = EngineCounters::in(sample.readings); counters.running) {
    speeds_[service].loaded(sample.node, counters.requests(), node.observers);
  }
  return progress(record, sample);
}

void Signals::only_read(const Question& question, const Sample& sample) {
  if (is_progress(question)) nodes_.at(sample.node).record->counters.take(sample);
}

void Signals::counted(const Sample& sample, Outcome counted) {
  nodes_.at(sample.node).of_service->probed(sample, counted);
}

/// A user's request may be too short for any reading to catch it. So a canary that passes is
/// followed by a reading, and counters of a model that no canary has timed by a canary.
ActivityNeeds Signals::lacks(const Question& question, const Sample& sample) const {
  const Node& node = nodes_.at(sample.node);
  const CounterRecord& counters = node.record->counters;
  if (!node.activity || !node.record->settings.counters || sample.outcome != Outcome::Pass)
    return {};
  if (is_canary(question)) return {.counters = !counters.exist()};
  const bool has_new_model = is_progress(question) && counters.steps.has_just_lost_speed();
  return {.canary = has_new_model && node.record->probes.has_canary};
}

/// llama.cpp serves its counters between two steps, so they hang when it does. But where the health
/// path is late too, all requests share one queue, and a late response shows only that it is long.
Outcome Signals::counters_unread(WorkRecord& record, const Sample& sample) {
  const ProbeRecord& probes = record.probes;
  const Time late = probes.health_timed_out_at;
  const bool queued = late != Time{} && sample.at - late < kWorksFor;
  if (!queued && record.counters.exist() && sample.latency >= kStallsAfter / 2 &&
      probes.canary_timed_out) {
    record.counters.waited_in_vain(sample);
    record.assessment = assess(record);
  }
  return record.assessment.counters.stall && probes.has_canary ? Outcome::NoProgress
                                                               : Outcome::Nothing;
}

Outcome Signals::canary(Node& node, const Sample& sample, Outcome seen) {
  // A queue that is full while the counters stand only spares the canary its timeout.
  if (seen == Outcome::Full && still_stands(sample.node)) seen = Outcome::Timeout;
  CounterRecord& counters = node.record->counters;
  CanarySpeed& speed = speeds_[node.service];
  const auto crawls = [&] { return speed.crawls(sample, node.record->conditions); };
  node.record->probes.has_canary = true;
  node.record->probes.canary_timed_out = seen == Outcome::Timeout;
  if (sample.untimed) return seen;
  if (seen == Outcome::Pass) return crawls() ? Outcome::Crawls : seen;
  if (seen != Outcome::CannotProbe && counters.is_asleep()) return Outcome::Nothing;
  if (seen != Outcome::Timeout) return seen;
  counters.canary_timed_out(sample.at);
  if (!moves(*node.record, sample)) return seen;
  // Behind other requests it shows nothing of the node's speed. Slots do not show their queue.
  const bool queued = counters.waiting() > 1.0 || counters.steps.has_slots();
  return !queued && crawls() ? Outcome::Crawls : Outcome::Full;
}

Outcome Signals::progress(const WorkRecord& record, const Sample& sample) {
  const CounterRecord& counters = record.counters;
  if (counters.is_asleep()) return Outcome::Asleep;
  if (record.assessment.counters.stall) return Outcome::NoProgress;
  const bool has_work = counters.newest().requests() > 0 || sample.readings.contains(kGiven);
  const bool rests =
      counters.has_heartbeat() ? !counters.has_changed() && !has_work : sample.step.from_slots;
  return rests && record.probes.canary_timed_out ? Outcome::Nothing : Outcome::Pass;
}

std::optional<AppliedLimit> Signals::limit(const std::string& name) const {
  const WorkRecord& record = *nodes_.at(name).record;
  const std::optional<Options>& options = record.settings.counters;
  if (!options) return std::nullopt;
  // Each change costs a log entry, so the limit of the present step is reported only in a stall.
  const StepLimit& steps = record.counters.steps;
  const AppliedLimit limit =
      record.assessment.counters.stall ? steps.limit(*options) : steps.usual_limit(*options);
  const Duration fixed = longest_prefill_in(*options).value_or(kHangsAfterNoProgress);
  if (limit == AppliedLimit{HangLimit::Counters, fixed}) return std::nullopt;
  return limit;
}

ActivityNeeds Signals::processes(const std::string& service, Sample& sample) {
  Node& node = node_of(service, sample.node);
  WorkRecord& record = *node.record;
  const std::uint64_t life = sample.host.life != 0 ? sample.host.life : node.life;
  if (const std::uint64_t before = std::exchange(node.life, life); before != 0 && before != life)
    record.counters.begin_anew();
  record.elsewhere.follow(sample.at);
  const WorkFacts work = record.work();
  for (ProcessSample& one : sample.processes) {
    one.work = work;
    one.requests_run = work.runs || work.waits_since != kNever;  // at any load balancer
    one.served_at = work.served_at;
  }
  return (node.activity ? *node.activity : node.activity.emplace(record)).read(sample);
}

void Signals::gpu_failed(const std::string& name) {
  const auto node = nodes_.find(name);
  if (node != nodes_.end() && node->second.activity) node->second.activity->gpu_failed();
}

std::optional<Measurement> Signals::measurement(const std::string& service, const std::string& name,
                                                Outcome outcome) const {
  if (outcome == Outcome::Crawls && speeds_.contains(service)) {
    return speeds_.at(service).measurement(name);
  }
  const WorkRecord& record = *nodes_.at(name).record;
  const CounterRecord& counters = record.counters;
  if (outcome != Outcome::NoProgress || !counters.are_still_for(kStallsAfter)) return std::nullopt;
  const bool hangs = record.assessment.counters.frozen;
  const Duration limit = hangs ? counters.steps.fixed_limit(*record.settings.counters).length
                               : counters.steps.stalls_after(kStallsAfter);
  return Measurement{.of = Measurement::Of::Pause,
                     .measured = seconds_in(counters.probed_at() - counters.still_since()),
                     .limit = seconds_in(limit),
                     .key = hangs ? "longest_prefill" : ""};
}

bool Signals::works(const std::string& node, Time at) const {
  const Time moved_at = nodes_.at(node).record->counters.moved_at();
  return moved_at != Time{} && at - moved_at <= kWorksFor;
}

/// Without a canary nothing would end this at a node that is out of traffic.
bool Signals::still_stands(const std::string& node) const {
  return assessment(node).counters.stall && nodes_.at(node).record->probes.has_canary;
}

/// Its counters moved between two looks after the canary had been sent, and have not stood for long
/// since: the newest looks may both fall into one step.
bool Signals::moves(const WorkRecord& record, const Sample& canary) {
  const CounterRecord& counters = record.counters;
  const bool stalls = record.assessment.counters.stall;
  if (counters.moved_after() == Time{}) return false;
  // Few canaries see a long step end, and none of them may be missed.
  if (counters.steps.observed() >= kStallsAfter && counters.moved_at() >= canary.at && !stalls)
    return true;
  const Duration step = counters.steps.has_slots() && !stalls ? kStallsAfter : kStallsAfter / 4;
  return counters.moved_after() >= canary.at && counters.probed_at() - counters.moved_at() < step;
}

MemberReport Signals::warnings() const {
  MemberReport report;
  for (const auto& [service, speed] : speeds_) {
    for (auto& [node, text] : speed.warnings(service))
      report.slow[{service, node}] = std::move(text);
    for (auto& [node, why] : speed.restarts())
      report.restarts[node] = {.cause = RestartCause::Slow, .text = std::move(why)};
  }
  return report;
}

}  // namespace fettle::core
