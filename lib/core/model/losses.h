// Losses: what users lost at a node in its present trouble. A host counts them by the ends of the
// requests at its directors; the incident of the node adds them up. Saves: what the gateway
// saved them, counted likewise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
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

/// Requests that the gateway saved.
struct Saves {
  std::uint64_t moved = 0;      // began anew at another server, or at a restarted one
  std::uint64_t continued = 0;  // their stream went on where it had stopped
  std::uint64_t waited = 0;     // no server could take them at first
  friend bool operator==(const Saves&, const Saves&) = default;

  [[nodiscard]] std::uint64_t all() const { return moved + continued + waited; }
  Saves& operator+=(const Saves& more);
};

template <typename Archive>
void fields(Archive& ar, Saves& v) {
  ar(v.moved, v.continued, v.waited);
}

Saves more_than(const Saves& before, const Saves& now);
/// `saved 3 requests (2 continued)`
std::string saved_text(const Saves& saves);

/// Counts the saves that belong to the troubles of one node. A request is known to be saved only at
/// its end, so they count from LossCount::kKept before a bad verdict until as long after it.
class SaveCount {
 public:
  void saved(const Saves& more, Time at);
  /// Whether the node's verdict is bad now.
  void judged(bool bad, Time at);
  /// Of all its troubles so far.
  [[nodiscard]] const Saves& saves() const { return saves_; }

 private:
  void forget(Time at);

  std::deque<std::pair<Time, Saves>> recent_;  // by second
  Saves saves_;
  std::optional<Time> bad_at_;  // when it was last judged bad
  bool bad_ = false;
};

}  // namespace fettle::core
