// Losses: what users lost at a node in its present trouble. A host counts them by the ends of the
// requests at its directors; the incident of the node adds them up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "core/model/time.h"

namespace fettle::core {

enum class Loss : std::uint8_t {
  Failed,  // a request without an answer, or with an error
  Cut,     // an answer that broke off
  Late     // one that came, or was given up, far later than its peers' answers
};

struct Losses {
  std::uint64_t failed = 0;
  std::uint64_t cut = 0;
  std::uint64_t late = 0;
  friend bool operator==(const Losses&, const Losses&) = default;

  std::uint64_t all() const { return failed + cut + late; }
  Losses& operator+=(const Losses& more);
};

template <typename Archive>
void fields(Archive& ar, Losses& v) {
  ar(v.failed, v.cut, v.late);
}

/// What `now` has beyond `before`: all of it if the count began anew meanwhile.
Losses more_than(const Losses& before, const Losses& now);

/// Counts the losses at one node. A fault begins before anybody sees it: while the node counts as
/// well, they are kept for kKept.
class LossCount {
 public:
  static constexpr Duration kKept = std::chrono::minutes(2);

  void lost(Loss what, Time at);
  /// Whether the node's verdict is bad now.
  void judged(bool bad, Time at);
  /// Since its trouble began; nothing while it is well.
  const Losses& losses() const { return losses_; }

 private:
  void forget(Time at);

  std::deque<std::pair<Time, Losses>> recent_;  // by second
  Losses losses_;
  bool bad_ = false;
};

}  // namespace fettle::core
