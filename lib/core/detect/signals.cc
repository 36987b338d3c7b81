#include "core/detect/signals.h"

#include <algorithm>
#include <set>
#include <utility>

namespace fettle::core {
namespace {

/// Since when it is so, look after look.
void follow(std::optional<Time>& since, bool is_so, Time at) {
  if (!is_so) {
    since.reset();
  } else if (!since) {
    since = at;
  }
}

}  // namespace

void Signals::watch(const std::vector<Watch>& watches) {
  std::set<std::string> nodes;
  std::map<std::string, std::map<std::string, std::uint64_t>> versions;  // by service and node
  options_.clear();
  for (const Watch& watch : watches) {
    const auto reader = std::ranges::find(watch.probes, kProgress, &ProbeSpec::question);
    if (reader != watch.probes.end()) options_[watch.node] = reader->options;
    nodes.insert(watch.node);
    if (std::ranges::count(watch.probes, "process", &ProbeSpec::kind) > 0)
      activities_[watch.node].watch(watch);
    // While a node is in doubt its observers take no turns, so the watch lacks their number.
    std::uint32_t& observers = observers_[watch.node];
    observers = watch.turn.called ? std::max(observers, watch.turn.of) : watch.turn.of;
    versions[watch.service][watch.node] = watch.version;
  }
  std::erase_if(engines_, [&](const auto& engine) { return !nodes.contains(engine.first); });
  std::erase_if(activities_, [&](const auto& node) { return !nodes.contains(node.first); });
  std::erase_if(observers_, [&](const auto& node) { return !nodes.contains(node.first); });
  std::erase_if(in_vain_, [&](const auto& canary) { return !nodes.contains(canary.first); });
  std::erase_if(speeds_, [&](const auto& speed) { return !versions.contains(speed.first); });
  for (const auto& [service, of_nodes] : versions) speeds_[service].keep(of_nodes);
}

Outcome Signals::outcome(const std::string& service, const Question& question, const Sample& sample,
                         Outcome seen) {
  if (!sample.untimed) speeds_[service].observe(question, sample);
  if (const auto local = activities_.find(sample.node); local != activities_.end())
    local->second.probed(question, sample, seen);
  if (is_progress(question) && seen == Outcome::Pass) {
    if (const auto counters = EngineCounters::in(sample.readings); counters.running) {
      speeds_[service].loaded(sample.node, counters.requests(), observers_[sample.node]);
    }
    return progress(sample);
  }
  if (is_progress(question)) engines_[sample.node].asleep = false;  // it is not known any more
  if (is_progress(question) && seen == Outcome::Nothing) {
    counters_unread(sample);
    if (still_stands(sample.node)) return Outcome::NoProgress;
  }
  if (question.from == From::Each && seen == Outcome::Timeout) {
    const auto engine = engines_.find(sample.node);
    if (engine != engines_.end()) engine->second.health_late = sample.at + sample.latency;
  }
  const bool gone = is_death(seen);
  // The queue of a hung engine fills up, so a refusal is no good news.
  if (gone || (is_canary(question) && seen != Outcome::Timeout && seen != Outcome::Full)) {
    const auto engine = engines_.find(sample.node);
    if (engine != engines_.end()) {
      engine->second.stood = engine->second.owes_canary = false;
      if (gone) engine->second.still_since.reset();
      if (gone && !is_canary(question)) engine->second.steps = {};
      if (seen == Outcome::Pass) engine->second.steps.canary(sample);
    }
  }
  return is_canary(question) ? canary(service, sample, seen) : seen;
}

/// llama.cpp serves its counters between two steps, so they hang when it does. But where the health
/// path is late too, all requests share one queue, and a late response shows only that it is long.
void Signals::counters_unread(const Sample& sample) {
  Engine& engine = engines_.at(sample.node);
  const bool queued = engine.health_late && sample.at - *engine.health_late < kWorksFor;
  if (queued || !engine.moved || sample.latency < kStill / 2 || !asked_in_vain(sample.node)) return;
  follow(engine.still_since, true, sample.at);
  engine.looked = sample.at + sample.latency;
  engine.stood = engine.stood || engine.looked - *engine.still_since >= kStuck;
}

Outcome Signals::canary(const std::string& service, const Sample& sample, Outcome seen) {
  // A queue that is full while the counters stand only spares the canary its timeout.
  if (seen == Outcome::Full && still_stands(sample.node)) seen = Outcome::Timeout;
  in_vain_[sample.node] = seen == Outcome::Timeout;
  if (sample.untimed) return seen;
  if (seen == Outcome::Pass) return speeds_[service].crawls(sample) ? Outcome::Crawls : seen;
  if (seen != Outcome::CannotProbe && sleeps(sample.node)) return Outcome::Nothing;
  if (seen != Outcome::Timeout) return seen;
  if (const auto engine = engines_.find(sample.node); engine != engines_.end()) {
    engine->second.owes_canary = engine->second.moves_since < sample.at;
  }
  if (!moves(sample)) return seen;
  // Behind other requests it shows nothing of the node's speed. Slots do not show their queue.
  const Engine& engine = engines_.at(sample.node);
  const bool queued = engine.waiting > 1 || engine.steps.has_slots();
  return !queued && speeds_[service].crawls(sample) ? Outcome::Crawls : Outcome::Full;
}

Outcome Signals::progress(const Sample& sample) {
  const EngineCounters now = EngineCounters::in(sample.readings);
  const double given = reading_in<double>(sample.readings, kGiven).value_or(0);
  const auto [found, fresh] = engines_.try_emplace(sample.node);
  Engine& engine = found->second;

  follow(engine.stuck_since, now.waiting > 0.0 && now.running.value_or(0) == 0 && now.memory == 0.0,
         sample.at);
  bool still = false;
  bool rests = false;
  if (now.heartbeat) {
    still = !now.moved_since(engine.counters);
    const bool moved = !fresh && !still && now.heartbeat >= engine.counters.heartbeat;
    if (moved) {
      engine.moves_since = engine.looked;
      engine.moved = sample.at;
    } else if (!still) {
      engine.moves_since.reset();
    }
    const bool has_work = now.requests() > 0 || given > 0;
    if (!still) engine.still_since.reset();
    engine.owes_canary = engine.owes_canary && still;
    follow(engine.still_since, has_work || engine.owes_canary, sample.at);
    rests = still && !has_work;
    engine.counters = now;
  } else {
    engine.still_since.reset();
    engine.moves_since.reset();
    engine.counters.running = now.running;
    rests = sample.step.from_slots;
  }
  engine.looked = sample.at;
  engine.read_before = std::exchange(engine.read_at, sample.at);
  engine.waiting = now.waiting.value_or(0);
  follow_ranks(engine, sample);
  engine.asleep = reading_in<double>(sample.readings, kAsleep).value_or(0) > 0;
  if (engine.asleep) engine.still_since.reset();
  engine.steps.counters(sample, engine.still_since);
  engine.hung = engine.hung && still;
  if (engine.asleep) {
    engine.stuck_since.reset();
    engine.ranks.clear();
    engine.stood = engine.owes_canary = false;
    return Outcome::Asleep;
  }
  const auto lasts = [&](const std::optional<Time>& since, Duration length) {
    return since && sample.at - *since >= length;
  };
  engine.stood = lasts(engine.still_since, engine.steps.stalls_after(kStill)) || engine.hung ||
                 lasts(engine.stuck_since, kStuck) || a_rank_stands(engine, kStill) ||
                 (still && still_stands(sample.node));
  if (engine.stood) return Outcome::NoProgress;
  return rests && asked_in_vain(sample.node) ? Outcome::Nothing : Outcome::Pass;
}

void Signals::follow_ranks(Engine& engine, const Sample& sample) {
  std::map<std::string, Rank> ranks;
  for (const auto& [name, readings] : sample.ranks) {
    Rank rank{.counters = EngineCounters::in(readings)};
    if (!rank.counters.heartbeat) continue;
    const auto before = engine.ranks.find(name);
    if (before != engine.ranks.end()) {
      const Rank& was = before->second;
      const bool still = !rank.counters.moved_since(was.counters);
      rank.moved = still ? was.moved : sample.at;
      if (still) rank.still_since = was.still_since;
    }
    follow(rank.still_since, rank.counters.requests() > 0, sample.at);
    ranks.emplace(name, rank);
  }
  engine.ranks = std::move(ranks);
}

/// One rank has stood still with work for so long, and another one has moved meanwhile.
bool Signals::a_rank_stands(const Engine& engine, Duration length) {
  std::optional<Time> moved;
  for (const auto& [name, rank] : engine.ranks) moved = std::max(moved, rank.moved);
  return std::ranges::any_of(engine.ranks, [&](const auto& rank) {
    const std::optional<Time>& since = rank.second.still_since;
    return since && engine.looked - *since >= length && moved > since;
  });
}

const Options& Signals::options_of(const std::string& node) const {
  static const Options kDefaults;
  return options_.contains(node) ? options_.at(node) : kDefaults;
}

Findings Signals::frozen(const std::string& node) const {
  const auto found = engines_.find(node);
  if (found == engines_.end()) return {};
  const Engine& engine = found->second;
  const auto [row, prefill] = engine.steps.fixed_limit(options_of(node));
  if (row == HangLimit::Silence) return {};
  return {.frozen = engine.still_since && engine.looked - *engine.still_since >= prefill,
          .rank_frozen = a_rank_stands(engine, prefill)};
}

std::optional<AppliedLimit> Signals::limit(const std::string& node) const {
  const auto engine = engines_.find(node);
  if (engine == engines_.end() || !options_.contains(node)) return std::nullopt;
  const Options& options = options_.at(node);
  // Each change costs a log entry, so the limit of the present step is reported only in a stall.
  const StepLimit& steps = engine->second.steps;
  const AppliedLimit limit =
      engine->second.stood ? steps.limit(options) : steps.usual_limit(options);
  const Duration fixed = longest_prefill_in(options).value_or(kHangsAfterNoProgress);
  if (limit == AppliedLimit{HangLimit::Counters, fixed}) return std::nullopt;
  return limit;
}

ActivityNeeds Signals::processes(Sample& sample) {
  NodeActivity& activity = activities_[sample.node];
  const auto found = engines_.find(sample.node);
  if (found == engines_.end() || !options_.contains(sample.node)) return activity.read(sample, {});
  Engine& engine = found->second;
  const std::uint64_t life = sample.host.life != 0 ? sample.host.life : engine.life;
  if (engine.life != 0 && engine.life != life) engine = {};
  engine.life = life;
  const ActivityNeeds needs = activity.read(sample, facts_of(sample.node, sample.at));
  engine.steps.host(activity.sees_engine(), activity.excused());
  engine.hung = activity.hangs_by_counters();
  return needs;
}

CounterFacts Signals::facts_of(const std::string& node, Time now) const {
  const Engine& engine = engines_.at(node);
  const StepLimit& steps = engine.steps;
  const Options& options = options_.at(node);
  // A gauge may be out of date, and a grammar holds up only its own request. A canary shows both.
  return {.exist = engine.counters.heartbeat || steps.has_slots(),
          .are_fresh = steps.is_fresh(now),
          .read_at = engine.read_at,
          .read_before = engine.read_before,
          .moved_after = engine.moves_since.value_or(Time{}),
          .still_since = engine.still_since.value_or(kNever),
          .has_work = steps.has_slots() ? engine.counters.running > 0.0 : engine.owes_canary,
          .reads_prompt = steps.reads_prompt(),
          .limit = steps.limit(options),
          .knows_steps = steps.usual_limit(options).row == HangLimit::Steps};
}

std::optional<Measurement> Signals::measurement(const std::string& service, const std::string& node,
                                                Outcome outcome) const {
  if (outcome == Outcome::Crawls && speeds_.contains(service)) {
    return speeds_.at(service).measurement(node);
  }
  const auto found = engines_.find(node);
  if (outcome != Outcome::NoProgress || found == engines_.end()) return std::nullopt;
  const Engine& engine = found->second;
  if (!engine.still_since || engine.looked - *engine.still_since < kStill) return std::nullopt;
  const bool hangs = frozen(node).frozen;
  const Duration prefill = engine.steps.fixed_limit(options_of(node)).length;
  return Measurement{.of = Measurement::Of::Pause,
                     .measured = seconds_in(engine.looked - *engine.still_since),
                     .limit = seconds_in(hangs ? prefill : engine.steps.stalls_after(kStill)),
                     .key = hangs ? "longest_prefill" : ""};
}

bool Signals::works(const std::string& node, Time at) const {
  const auto engine = engines_.find(node);
  return engine != engines_.end() && engine->second.moved &&
         at - *engine->second.moved <= kWorksFor;
}

/// Without a canary nothing would end this at a node that is out of traffic.
bool Signals::still_stands(const std::string& node) const {
  const auto engine = engines_.find(node);
  return engine != engines_.end() && engine->second.stood && in_vain_.contains(node);
}

bool Signals::asked_in_vain(const std::string& node) const {
  const auto canary = in_vain_.find(node);
  return canary != in_vain_.end() && canary->second;
}

bool Signals::sleeps(const std::string& node) const {
  const auto engine = engines_.find(node);
  return engine != engines_.end() && engine->second.asleep;
}

/// Its counters moved between two looks after the canary had been sent, and have not stood for long
/// since: the newest looks may both fall into one step.
bool Signals::moves(const Sample& canary) const {
  const auto found = engines_.find(canary.node);
  if (found == engines_.end() || !found->second.moves_since) return false;
  const Engine& engine = found->second;
  // Few canaries see a long step end, and none of them may be missed.
  if (engine.steps.observed() >= kStill && engine.moved >= canary.at && !engine.stood) return true;
  const Duration step = engine.steps.has_slots() && !engine.stood ? kStill : kStill / 4;
  return *engine.moves_since >= canary.at && engine.looked - *engine.moved < step;
}

std::map<std::string, std::string> Signals::warnings() const {
  std::map<std::string, std::string> all;
  for (const auto& [service, speed] : speeds_) {
    for (auto& [node, text] : speed.warnings(service))
      all[slow_key(service, node)] = std::move(text);
    for (auto& [node, why] : speed.restarts()) all[slow_restart_key(node)] = std::move(why);
  }
  return all;
}

}  // namespace fettle::core
