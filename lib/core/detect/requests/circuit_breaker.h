// CircuitBreaker: the state of one node at one load balancer. docs/explain/detection.md has the
// diagram. Pure; it has no clock, and reads nothing but Signs.
#pragma once

#include <cstdint>

#include "core/model/diversion.h"
#include "core/model/time.h"

namespace fettle::core {

class CircuitBreaker {
 public:
  /// The one back-off. It doubles with each relapse, and kFailedDoublings times on Failed.
  static constexpr Duration kFirstHold = std::chrono::seconds(5);
  static constexpr Duration kHoldMax = std::chrono::minutes(10);
  static constexpr std::uint32_t kFailedDoublings = 2;
  /// HalfOpen lasts this long, and until the node has served a user.
  static constexpr Duration kProbation = std::chrono::seconds(30);

  enum class State : std::uint8_t {
    Closed,    // it gets requests
    Open,      // it is suspected, and should get none
    HalfOpen,  // it gets requests on trial
    Failed     // it is convicted, which changes its verdict
  };
  /// What a canary has found since the breaker opened.
  enum class Canary : std::uint8_t { CannotTell, Awaited, Passes, Objects };

  struct Signs {
    /// A test suspects the node, on evidence from after since().
    DivertCause suspicion = DivertCause::None;
    /// The rest matters only in Open and Failed.
    Conviction proof = Conviction::None;
    bool common = false;     // the peers have the fault too
    bool recovered = false;  // users' requests show that it is over, or the process is a new one
    Canary canary = Canary::CannotTell;
    bool gets_requests = true;  // neither diverted nor out of traffic
    Time served_at;
  };

  void review(const Signs& signs, Time now);
  /// Closes it, and keeps it closed for so long.
  void suspend(Duration length, Time now);

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] bool is_open() const { return state_ == State::Open || state_ == State::Failed; }
  [[nodiscard]] DivertCause cause() const { return cause_; }
  [[nodiscard]] Conviction conviction() const { return conviction_; }
  /// When it last opened, or stopped being open.
  [[nodiscard]] Time since() const { return since_; }
  /// The node was diverted, got requests again, and the fault came back.
  [[nodiscard]] bool failed_trial() const { return failed_trial_; }

 private:
  void open(DivertCause cause, Time now);
  void leave(State next, Time now);
  [[nodiscard]] bool may_try(const Signs& signs, Time now) const;

  State state_ = State::Closed;
  DivertCause cause_ = DivertCause::None;
  Conviction conviction_ = Conviction::None;
  Time since_;
  Time held_since_;  // in Open or Failed
  Time suspended_until_;
  std::uint32_t doublings_ = 0;
  bool was_spared_ = false;  // it got no requests at some time since it was last Closed
  bool failed_trial_ = false;
  bool canary_objected_ = false;
};

}  // namespace fettle::core
