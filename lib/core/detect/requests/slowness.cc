#include "core/detect/requests/slowness.h"

#include <algorithm>

#include "base/check.h"

namespace fettle::core {

void Slowness::loaded(double requests, Others peers, Time at) {
  constexpr std::size_t kLoadsKept = 512;
  requests_ = requests;
  const double load = explaining_load(
      requests, most_peers_reach(peers, [](const Slowness& peer) { return peer.requests_; }));
  if (!loads_.empty() && loads_.back().second == load) return;
  if (loads_.size() == kLoadsKept) loads_.pop_front();
  loads_.emplace_back(at, load);
}

/// The higher of the counts before and after that time, for a burst may have come between them.
double Slowness::load_at(Time began) const {
  const auto after = std::ranges::upper_bound(loads_, began, {}, &std::pair<Time, double>::first);
  const bool soon = after != loads_.end() && after->first - began <= std::chrono::seconds(1);
  const double before =
      after == loads_.begin() ? (loads_.empty() ? 0 : after->second) : std::prev(after)->second;
  return soon ? std::max(before, after->second) : before;
}

bool Slowness::timed(const Timing& timing, Others peers, double slow_at, bool decides, bool ended) {
  const double load = load_at(timing.began);
  const double took = seconds_in(timing.took);
  const double least = timing.work == 1 ? seconds_in(kJitter) : 0;
  const double own = std::max(usual_.expected(timing, load).value_or(took), least);
  const double theirs =
      most_peers_reach(peers, [](const Slowness& peer) { return peer.slowdown(); }).value_or(1);
  const double excess = took - (slow_at * own * std::max(theirs, 1.0));
  if (ended && took <= slow_at * own) usual_.learn(timing, load);
  if (!decides || (!ended && excess <= 0)) return excess > 0;

  constexpr double kFades = 1 - (1.0 / kTimingsMin);
  took_ = (took_ * kFades) + took;
  expected_ = (expected_ * kFades) + own;
  newest_ = timing.began + timing.took;
  newest_slow_ = excess > 0;
  if (!spell_ && !newest_slow_) return false;
  if (!spell_) spell_ = Spell{.began = timing.began};
  spell_->debt = std::min(spell_->debt + excess, seconds_in(kDebtMax));
  spell_->seconds = std::min(spell_->seconds + took, seconds_in(newest_ - spell_->began));
  if (newest_slow_) ++spell_->slow;
  if (spell_->debt > 0) return newest_slow_;
  longest_.add(spell_->limit.value_or(spell_->seconds), newest_);
  spell_.reset();
  return false;
}

SlownessFinding Slowness::find(Others peers, double seen, double slow_at, Time now) {
  if (!spell_ || spell_->slow < kTimingsMin) return {};
  const std::optional<double> theirs =
      most_peers_reach(peers, [](const Slowness& peer) { return peer.slowdown(); });
  SlownessFinding found;
  found.times = slowdown() / std::max(theirs.value_or(1), 1.0);
  found.common = !theirs || (*theirs >= slow_at && found.times < slow_at);
  // Long prompts are rare and go to any node, so each peer's spells count.
  double usual = std::max(longest_.at(now), seconds_in(kUnknownSpell) / (seen + 1));
  for (const Slowness* peer : peers) usual = std::max(usual, peer->longest_.at(now));
  const double limit =
      std::max(seconds_in(kLimitMin), FETTLE_MUTANT(judge_no_usual_spell) ? 0 : kFactor * usual);
  if (spell_->seconds < limit) return found;
  spell_->limit = spell_->limit.value_or(limit);
  const bool proven = spell_->seconds >= std::max(2 * limit, seconds_in(kProofAfter));
  found.level = proven ? TestFinding::Proof : TestFinding::Suspect;
  return found;
}

}  // namespace fettle::core
