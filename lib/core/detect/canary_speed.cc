#include "core/detect/canary_speed.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "core/detect/engine_reading.h"

namespace fettle::core {
namespace {

/// A restart needs so many confirmations. Each canary with a cause on the host takes one back.
constexpr std::uint32_t kSpellConfirmations = 2;
/// What a canary has shown is out of date after this time.
constexpr Duration kSpellStandsFor = std::chrono::minutes(15);

/// The part of a canary that shows the node's speed: from its first token to its last, which leaves
/// out the wait in a queue. Without tokens it is the whole request, as one step.
struct TimedSteps {
  explicit TimedSteps(const Sample& canary) : sent(canary.sent.value_or(canary.at)) {
    const auto time = [&](const char* name) { return reading_in<Duration>(canary.readings, name); };
    are_tokens = time("tpot").has_value();
    mean = step_time_in(canary.readings).value_or(canary.latency);
    longest = std::max(time("gap").value_or(mean), mean);
    tokens_in_step = reading_in<double>(canary.readings, kTokensPerEvent);
    const double tokens = reading_in<double>(canary.readings, "tokens").value_or(2) - 1;
    count = are_tokens ? tokens / tokens_in_step.value_or(1) : 1;
    span.from = sent + (are_tokens ? time("ttft").value_or(Duration{0}) : Duration{0});
    span.to = span.from + in_duration(seconds_in(mean) * count);
  }

  /// The least that a step can have taken, in seconds, within a part of the span of this length.
  [[nodiscard]] double least_within(Duration part) const {
    const Duration rest = span.to - span.from - part;
    if (rest <= Duration{0}) return seconds_in(mean);
    if (part < 2 * longest) return 0;  // it may hold no whole step
    return seconds_in(part) / (count - (seconds_in(rest) / seconds_in(longest)));
  }

  Time sent;
  bool are_tokens = false;
  Duration mean{0}, longest{0};
  double count = 1;
  std::optional<double> tokens_in_step;
  NodeConditions::Span span;
};

/// A batch shares its steps, so a token's time grows far less than the number of requests.
double batch_load(double requests) { return std::sqrt(std::max(requests, 0.0) + 1) - 1; }

std::string slowness_in_words(HostCause cause, const std::string& name) {
  const std::string slower = "has become at least three times slower";
  switch (cause) {
    case HostCause::CpuNeighbour:
      return slower + ": its threads wait for a CPU. Check other programs on its host";
    case HostCause::GpuNeighbour:
      return slower + ", and another program is on its GPU. Check `nvidia-smi`";
    case HostCause::Heat:
      return slower + ": its GPU is too hot. Check the cooling";
    case HostCause::Loading:
      return slower + ": it compiles, or reads from disk. Check its memory";
    default:
      return slower + " than usual at this load. If that is right: `fettle accept " + name + "`";
  }
}

}  // namespace

void CanarySpeed::keep(const std::map<std::string, std::uint64_t>& versions) {
  std::erase_if(nodes_, [&](const auto& node) {
    const auto stays = versions.find(node.first);
    return stays == versions.end() || stays->second != node.second.version;
  });
  for (const auto& [name, version] : versions) nodes_[name].version = version;
}

std::vector<const CanarySpeed::Node*> CanarySpeed::peers_of(const std::string& node) const {
  std::vector<const Node*> peers;
  auto next = nodes_.upper_bound(node);
  for (std::size_t left = std::min(nodes_.size() - 1, kPeersMax); left > 0; --left, ++next) {
    if (next == nodes_.end()) next = nodes_.begin();
    if (next->second.passed > 0) peers.push_back(&next->second);
  }
  return peers;
}

void CanarySpeed::loaded(const std::string& name, double requests, std::uint32_t observers) {
  Node& node = nodes_[name];
  node.load = std::max(0.0, node.slowdown >= kCrawlsAt ? requests - observers : requests);
}

bool CanarySpeed::crawls(const Sample& sample, const NodeConditions& conditions) {
  Node& node = nodes_[sample.node];
  Timing timing = timing_of(sample);
  const bool passed = timing.complete;
  if (passed) node.work = timing.of;
  timing.of = node.work;  // one that timed out does not name its model
  const std::vector<const Node*> peers = peers_of(sample.node);
  const double load = explaining_load(
      node.load.value_or(0), most_peers_reach(peers, [](const Node& peer) { return peer.load; }));
  const double took = seconds_in(sample.latency);
  const auto slowdown_at = [&](double at) {
    return took / std::max(node.usual.expected(timing, at).value_or(took), 1e-3);
  };
  const double unexplained = slowdown_at(load);
  node.slowdown = slowdown_at(0);
  if (passed) {
    if (unexplained < kSlowAt && !node.spell.warns) node.usual.learn(timing, load);
    node.fastest = node.passed++ == 0 ? took : std::min(node.fastest, took);
  }
  const std::optional<double> theirs =
      most_peers_reach(peers, [](const Node& peer) { return peer.slowdown; });
  const double times = std::min(unexplained, node.slowdown / std::max(theirs.value_or(1), 1.0));
  node.judged = {Measurement::Of::Slowdown, times, 1, node.crawls ? kSlowAt : kCrawlsAt};
  node.crawls = theirs && sample.latency >= kCrawlsFrom && times >= node.judged.limit;
  const NodeConditions::Span span{sample.at - NodeConditions::kHostLag, sample.at + sample.latency};
  if (theirs && sample.latency >= kCrawlsFrom && times >= kSlowAt &&
      conditions.host_cause(span) >= HostCause::Loading) {
    node.host_cause_until = span.to + kSlowRestartsAfter;
  }
  return node.crawls;
}

bool CanarySpeed::has_host_cause(const std::string& node) const {
  return newest_ < nodes_.at(node).host_cause_until;
}

std::optional<Measurement> CanarySpeed::measurement(const std::string& node) const {
  const auto found = nodes_.find(node);
  if (found == nodes_.end() || !found->second.crawls) return std::nullopt;
  return found->second.judged;
}

void CanarySpeed::observe(const Question& question, const Sample& sample,
                          const NodeConditions& conditions) {
  Node& node = nodes_[sample.node];
  Spell& spell = node.spell;
  if (is_canary(question)) {
    newest_ = sample.at + sample.latency;
    node.stuck.take(sample, conditions);
    // The model was not asked, and may be unloaded.
    if (sample.outcome == Outcome::Nothing) spell.confirmations = std::min(spell.confirmations, 1U);
    return time_tokens(node, sample, conditions);
  }
  const std::uint64_t life = question == kProcess ? sample.host.life : 0;
  const bool replaced = life != 0 && node.life != 0 && life != node.life;
  if (life != 0) node.life = life;
  const bool starts = question.from == From::Each &&
                      (sample.outcome == Outcome::Refused || sample.outcome == Outcome::BadStatus);
  if (replaced || starts || reading_in<double>(sample.readings, kAsleep) > 0.0) {
    // The warning stays until one canary is quick.
    spell.score = std::min(spell.score, 1U);
    spell.severe_since = kNever;
    spell.unchecked.reset();
    spell.cause = HostCause::Unseen;
    node.stuck = {};
  }
  if (question == kProcess) check_host(spell, conditions, sample.at);
}

void CanarySpeed::time_tokens(Node& node, Sample sample, const NodeConditions& conditions) {
  sample.readings.merge(sample.partial);
  const TimedSteps steps(sample);
  const bool passed = sample.outcome == Outcome::Pass;
  const auto load = conditions.load(steps.span);
  const Duration alone = conditions.alone_for(steps.span, !steps.are_tokens);
  const Timing whole = timing_of(sample);
  // Beside other requests, a timeout or a whole time may show only a long prompt or a queue.
  const bool shows_speed = steps.are_tokens
                               ? passed || sample.outcome == Outcome::Timeout
                               : whole.complete && load == 0.0 && !conditions.had_users(steps.span);
  if (!shows_speed) return;

  // Below these times, the observer's own delays count for too much.
  constexpr Duration kTokenMin = std::chrono::milliseconds(2);
  constexpr Duration kSlowFrom = std::chrono::milliseconds(250);
  Timing step{.of = {Work::CanarySteps, whole.of.id, steps.are_tokens ? 1 : 0},
              .began = sample.at,
              .took = std::max(steps.mean, kTokenMin)};
  const auto usual_at = [&](double requests) {
    return node.usual.expected(step, batch_load(requests)).value_or(seconds_in(step.took));
  };
  const double took = seconds_in(sample.latency);
  const double usual_whole = node.usual.expected(whole, 0).value_or(took);
  Timed timed{.model = whole.of.id,
              .span = {steps.sent, steps.span.to},
              .load = passed || alone > Duration{0} ? load : std::nullopt,
              .step = steps.are_tokens ? steps.mean : Duration{0}};
  // Requests pile up at a slow node, so those that came after the warning excuse nothing.
  const double excused =
      node.spell.warns ? std::min(load.value_or(0), node.spell.load_at_warning) : load.value_or(0);
  const double at_load = seconds_in(step.took) / usual_at(excused);
  const double yield =
      steps.tokens_in_step ? node.drafts.take(timed.model, *steps.tokens_in_step, at_load) : 1;
  // Tokens also seem slow if those of the baseline came through a buffer. Only then does the whole
  // time have to confirm them, for its baseline may include a queue.
  constexpr Duration kBufferedBelow = std::chrono::milliseconds(5);
  const bool is_unbuffered = steps.are_tokens && usual_at(0) >= seconds_in(kBufferedBelow);
  if (sample.latency >= kSlowFrom && (is_unbuffered || took >= 2 * usual_whole || !passed)) {
    timed.times = seconds_in(step.took) / usual_at(0);
    timed.at_load = at_load;
    timed.alone = steps.least_within(alone) / usual_at(0);
    timed.yield = yield;
  }
  follow_spell(node, timed, took >= kSlowRestartsAt * usual_whole);
  if (timed.load) node.timed_at = sample.at;
  if (!passed || timed.is_slow(timed.at_load) || node.spell.warns) return;
  // A decline raises the load, and must not become the baseline of each new load on its way.
  // More users differ from a decline in that the node writes more tokens in all.
  const double known = node.usual.known_load(step, batch_load(load.value_or(0))).value_or(0);
  const double known_requests = ((known + 1) * (known + 1)) - 1;
  const double slower = seconds_in(step.took) / usual_at(known_requests);
  const bool writes_more = load >= kSlowAt * timed.times && load >= 1.5 * slower * known_requests;
  if (load > 0.0 && !writes_more) step.took = std::min(step.took, in_duration(usual_at(*load)));
  node.usual.learn(step, batch_load(load.value_or(0)));
}

/// `late`: the whole canary took kSlowRestartsAt times as long as usual.
void CanarySpeed::follow_spell(Node& node, const Timed& canary, bool late) {
  constexpr std::uint32_t kWarnsAtScore = 3;
  constexpr Duration kWarnsAfter = std::chrono::seconds(30);
  Spell& spell = node.spell;
  const Duration pause = canary.span.from - node.newest.span.to;
  if (pause > kSpellStandsFor) spell.severe_since = kNever;
  if (canary.model != spell.model) {
    // A node may serve several models in turn, and be slow with only one.
    spell.confirmations = std::min(spell.confirmations, 1U);
    if ((spell.severe_since != kNever || spell.score > 0) && pause <= kSpellStandsFor) return;
    spell = {.model = canary.model};
  }
  const bool severe = canary.is_severe(canary.times);
  // An engine that runs in bursts may write all tokens of a late canary in one.
  if (late && !severe && spell.severe_since != kNever && pause < kSlowRestartsAfter / 2) return;
  node.newest = canary;
  if (spell.severe_since == kNever) spell.confirmations = 0;
  spell.severe_since = severe ? std::min(spell.severe_since, canary.span.from) : kNever;
  // Canaries may follow each other faster than the host's readings come.
  const bool shows_more = !spell.unchecked || (spell.unchecked->alone == 0 && canary.alone > 0);
  if (canary.is_slow(canary.times) && shows_more) spell.unchecked = canary;

  if (!canary.load) return;
  if (!canary.is_slow(std::max(canary.at_load, canary.alone))) {
    // A load that may explain this canary does not refute one that ran alone.
    if (spell.was_alone && !spell.warns && canary.is_slow(canary.times)) return;
    spell.score /= 2;
    if (spell.score == 0) spell.warns = spell.was_alone = false;
    return;
  }
  if (spell.score == 0) spell.began = canary.span.from;
  // A very slow node completes few canaries.
  const bool is_clear = canary.is_severe(canary.at_load) && canary.load <= 1.0;
  spell.score = std::min(spell.score + (is_clear ? 2 : 1), kWarnsAtScore);
  spell.was_alone = spell.was_alone || canary.is_slow(canary.alone);
  if (spell.score < kWarnsAtScore || canary.span.to - spell.began < kWarnsAfter) return;
  if (!std::exchange(spell.warns, true)) spell.load_at_warning = *canary.load;
}

/// Looks for another cause of the newest slow canary, once the host's readings cover it.
void CanarySpeed::check_host(Spell& spell, const NodeConditions& conditions, Time now) {
  if (now - spell.confirmed_at > kSpellStandsFor) spell.confirmations = 0;
  if (!spell.unchecked || now < spell.unchecked->span.to + NodeConditions::kHostLag) return;
  const Timed canary = *std::exchange(spell.unchecked, std::nullopt);
  spell.checked_at = now;
  spell.cause = conditions.host_cause(canary.span);
  if (spell.cause == HostCause::Loading) spell.severe_since = kNever;
  if (spell.cause != HostCause::None) {
    spell.confirmations -= std::min(spell.confirmations, 1U);
  } else if (canary.is_severe(canary.alone) && canary.span.from >= spell.severe_since) {
    spell.confirmations = std::min(spell.confirmations + 1, kSpellConfirmations);
    spell.confirmed_at = now;
  }
}

/// A slow node is seldom free, so a confirmation in the second half of that time will do.
bool CanarySpeed::needs_restart(const Spell& spell) {
  return spell.severe_since != kNever && spell.confirmations == kSpellConfirmations &&
         spell.checked_at - spell.severe_since >= kSlowRestartsAfter &&
         spell.confirmed_at - spell.severe_since >= kSlowRestartsAfter / 2;
}

SpeedCheck CanarySpeed::check_of(const std::string& name) const {
  // At the beginning of a severe spell, canaries follow each other closely for so long.
  constexpr Duration kCanaryIn = std::chrono::seconds(5), kExaminedFor = std::chrono::minutes(5);
  constexpr Duration kGapMin = std::chrono::milliseconds(100), kGapMax = std::chrono::seconds(1);
  constexpr double kFewRequests = 2;
  const Node& node = nodes_.at(name);
  const Spell& spell = node.spell;
  const bool is_severe = spell.severe_since != kNever;
  const bool was_slow = node.newest.is_slow(node.newest.times);
  SpeedCheck check{.is_slow = was_slow || spell.score > 0};
  // Some engines' gauges are read only on demand, so an unknown load may be none.
  if (!was_slow || node.newest.load > kFewRequests) return check;
  check.gauges_every = std::clamp(node.newest.step / 2, kGapMin, kGapMax);
  // Only the node's own host can confirm a restart.
  if (node.life != 0 && is_severe && newest_ - spell.severe_since < kExaminedFor &&
      !needs_restart(spell)) {
    check.canary_in = kCanaryIn;
  }
  return check;
}

std::map<std::string, std::string> CanarySpeed::restarts() const {
  std::map<std::string, std::string> found;
  for (const auto& [name, node] : nodes_) {
    std::string why = needs_restart(node.spell)
                          ? "it is five times slower than usual, also for a canary that runs alone"
                          : node.stuck.why_restart();
    if (!why.empty() && found.size() < kReportsMax) found[name] = std::move(why);
  }
  return found;
}

bool CanarySpeed::are_all_slow() const {
  // A node that is down, asleep or of an unknown load cannot tell.
  constexpr Duration kRecent = std::chrono::minutes(5);
  std::size_t timed = 0, slow = 0;
  for (const auto& [name, node] : nodes_) {
    if (!node.timed_at || newest_ - *node.timed_at > kRecent) continue;
    ++timed;
    if (node.spell.warns) ++slow;
  }
  return slow == timed && timed * 2 > nodes_.size();
}

/// What follows the node's name; empty: there is no warning.
std::string CanarySpeed::warning_of(const std::string& name, const Node& node) const {
  if (node.stuck.is_crowded_out()) {
    return "has fallen back to the CPU, and another program is on its GPU. Check `nvidia-smi`";
  }
  // With peers, users' requests show a node that is slow only under load (requests/slowness.h).
  if (node.spell.warns && (nodes_.size() == 1 || node.spell.was_alone)) {
    return slowness_in_words(node.spell.cause, name);
  }
  constexpr std::uint32_t kKnownAfter = 9;  // canaries
  if (node.passed < kKnownAfter || node.fastest < seconds_in(kCrawlsFrom)) return "";
  const auto theirs =
      most_peers_reach(peers_of(name), [](const Node& peer) { return -peer.fastest; });
  if (!theirs || node.fastest < kCrawlsAt * -*theirs) return "";
  return "has always been over ten times slower than its peers. It keeps its traffic. Check that "
         "it uses its GPU";
}

std::map<std::string, std::string> CanarySpeed::warnings(const std::string& service) const {
  std::map<std::string, std::string> found;
  if (nodes_.size() > 1 && are_all_slow()) {
    found[""] = "every node of " + service +
                " has become at least three times slower, and load does not explain it. " +
                "Restart one to see if that helps. If the new speed is right: fettle accept " +
                service;
  }
  for (const auto& [name, node] : nodes_) {
    const std::string warning = warning_of(name, node);
    if (warning.empty() || found.size() >= kReportsMax) continue;
    found[name].append(name).append(" of ").append(service).append(" ").append(warning);
  }
  return found;
}

void CanarySpeed::restore(const CanarySpeed& saved, Time now) {
  newest_ = now;
  for (const auto& [name, old] : saved.nodes_) {
    Node& node = nodes_[name];
    if (node.passed > 0 || old.passed == 0) continue;
    node = old;
    node.usual.resume(now);
    node.newest.span.to = node.spell.began = now;
    if (node.timed_at) node.timed_at = now;
  }
}

}  // namespace fettle::core
