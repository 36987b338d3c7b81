#include "core/detect/requests/slowness.h"

#include <algorithm>
#include <cmath>

namespace fettle::core {

void SlownessTest::loaded(double requests, bool streams, const Peers<SlownessTest>& peers,
                          Time at) {
  constexpr std::size_t kLoadsKept = 512;
  requests_ = requests;
  streams_ = streams;
  const double load = explaining_load(requests, most_peers_reach(peers, &SlownessTest::requests_));
  if (!loads_.empty() && loads_.back().second == load) return;
  if (loads_.size() == kLoadsKept) loads_.pop_front();
  loads_.emplace_back(at, load);
}

/// The higher of the counts before and after that time, for a burst may have come between them.
double SlownessTest::load_at(Time began) const {
  if (loads_.empty()) return 0;
  const auto after = std::ranges::upper_bound(loads_, began, {}, &std::pair<Time, double>::first);
  if (after == loads_.begin()) return after->second;
  const bool soon = after != loads_.end() && after->first - began <= std::chrono::seconds(1);
  return std::max(std::prev(after)->second, soon ? after->second : 0);
}

/// Streams show the speed best, since the time of a response includes its queue. But they need a
/// past: short ones may come into view only because the node is slow.
bool SlownessTest::decides(const Timing& timing) const {
  constexpr double kKnownAfter = 10;  // seconds
  if (timing.began < resumed_at_) return false;
  const bool of_streams = timing.of.what == Work::Streams;
  const bool known = streamed_ >= kKnownAfter && (!spell_ || spell_->of_streams);
  return of_streams ? known : !(known && streams_);
}

bool SlownessTest::timed(const Timing& timing, const Peers<SlownessTest>& peers,
                         double slow_factor) {
  constexpr double kDebtMax = 5;  // seconds
  const bool of_streams = timing.of.what == Work::Streams;
  const double load = load_at(timing.began);
  const double took = seconds_in(timing.took);
  const std::optional<double> usual = usual_.expected(timing, load);
  // The first timings of a kind must not be slow ones.
  const bool is_slow = spell_ || took_ > slow_factor * expected_;
  if (!usual && is_slow) return false;
  const double least = of_streams ? 0 : kJitterSeconds;
  const double own = std::max(usual.value_or(took), least);
  const double unloaded = std::max(usual_.expected(timing, 0).value_or(took), least);
  const double theirs = most_peers_reach(peers, &SlownessTest::slowdown).value_or(1);
  // A peer may have learned its past only after all became slow.
  const double at_peers = most_peers_reach(peers, [&](const SlownessTest& peer) {
                            return peer.usual_.expected(timing, load);
                          }).value_or(took);
  const double excess = took - (slow_factor * std::max({own, unloaded * theirs, at_peers}));
  if (timing.complete && took <= slow_factor * own) usual_.learn(timing, load);
  if (of_streams && !is_slow) streamed_ += took;
  if (!decides(timing) || (!timing.complete && excess <= 0)) return excess > 0;

  // The sums follow the last five responses, or the last five seconds of streams.
  if (usual) {
    const double fades = std::exp(-(of_streams ? took : 1.0) / kTimingsMin);
    took_ = (took_ * fades) + took;
    expected_ = (expected_ * fades) + own;
    unloaded_ = (unloaded_ * fades) + unloaded;
    const double wrote = seconds_in(timing.took - timing.waited);
    if (wrote > 0) writing_ = {wrote / unloaded, writing_.front()};
  }
  newest_ = timing.began + timing.took;
  newest_slow_ = excess > 0;
  if (!spell_ && !newest_slow_) return false;
  if (!spell_) spell_ = Spell{.began = timing.began, .of_streams = of_streams};
  spell_->debt = std::min(spell_->debt + excess, kDebtMax);
  spell_->seconds = std::min(spell_->seconds + took, seconds_in(newest_ - spell_->began));
  if (newest_slow_) ++spell_->slow;
  if (spell_->debt > 0) return newest_slow_;
  longest_.add(spell_->limit.value_or(spell_->seconds), newest_);
  spell_.reset();
  return false;
}

double SlownessTest::writes_slower() const {
  return took_ - unloaded_ >= seconds_in(kLimitMin) ? std::ranges::min(writing_) : 1;
}

SlownessFinding SlownessTest::find(const Peers<SlownessTest>& peers, double responses,
                                   double slow_factor, Time now) {
  SlownessFinding found;
  (newest_slow_ ? found.slow_until : found.quick_until) = newest_;
  if (!spell_) return found;
  const std::optional<double> theirs = most_peers_reach(peers, &SlownessTest::slowdown);
  found.times = std::min(took_ / expected_, slowdown() / std::max(theirs.value_or(1), 1.0));
  if (spell_->slow < kTimingsMin) return found;
  found.common = !theirs || (*theirs >= slow_factor && found.times < slow_factor);
  // Long prompts are rare and go to any node, so each peer's spells count.
  double usual = std::max(longest_.at(now), seconds_in(kUnknownSpell) / (responses + 1));
  for (const SlownessTest* peer : peers) usual = std::max(usual, peer->longest_.at(now));
  const double limit = std::max(seconds_in(kLimitMin), kFactor * usual);
  if (spell_->seconds < limit) return found;
  spell_->limit = spell_->limit.value_or(limit);
  const double prompt = prompts_.at(now);
  const bool proven =
      spell_->seconds >= std::max(2 * limit, prompt) && newest_ - spell_->began >= kProofAfter;
  found.level = proven ? TestFinding::Proof : TestFinding::Suspect;
  return found;
}

}  // namespace fettle::core
