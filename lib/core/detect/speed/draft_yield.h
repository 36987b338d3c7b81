// DraftYield: how many tokens a node writes in one step, against how many it usually does. With
// speculative decoding a step writes several, and an engine that accepts no more drafts is slow
// although its steps are as quick as ever. Pure.
//
// A canary has few steps, and at a healthy engine their number differs from one to the next. So the
// usual yield is a mean, not a best, and a loss counts only as far as kCanaries in a row show it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace fettle::core {

class DraftYield {
 public:
  static constexpr std::size_t kCanaries = 8;
  /// The usual yield is a mean of about kMeanOf canaries, and known after kKnownAfter.
  static constexpr double kMeanOf = 50, kKnownAfter = 5;
  /// Nothing is learned while the yield, or the time of a step, is worse by this factor.
  static constexpr double kLearnsBelow = 2;

  /// Takes a canary with so many tokens in a step. `step_times`: the time of its steps, as a
  /// multiple of the usual one. Returns the factor that makes this the multiple for a token: above
  /// 1 if drafts are lost, below 1 if its steps had more tokens than usual.
  double take(std::uint64_t model, double tokens_in_step, double step_times);

  template <typename Archive>
  friend void fields(Archive& ar, DraftYield& v) {
    ar(v.model_, v.recent_, v.usual_, v.squares_, v.known_);
  }

 private:
  [[nodiscard]] double lasting_loss() const;

  std::uint64_t model_ = 0;
  std::vector<double> recent_;  // steps for a token, of the canaries that are not yet in the mean
  double usual_ = 1;            // steps for a token
  double squares_ = 1;          // the mean of their squares
  double known_ = 0;            // canaries in those means
};

}  // namespace fettle::core
