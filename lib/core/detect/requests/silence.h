// The test for silence: have a node's requests made no progress for far longer than they usually
// do? Only time in which a request waits counts. The usual pause is the longest of late, at this
// node or at most peers. The more requests stand still, the lower the limit. What a long prompt
// explains of a pause (prompt_time.h) is neither tested nor learned. Pure.
//
// The next pause exceeds the longest of N with a chance of 1 in N + 1, and the limit is at least
// twice that. `./dev sim --profile traffic` measures how often a healthy node reaches it.
//
// Silence only diverts, for a healthy engine is often silent. All else needs a stall, which the
// node's assessment decides from the pauses that this test enters in the record.
#pragma once

#include <algorithm>
#include <cmath>

#include "core/detect/activity/assess_requests.h"
#include "core/detect/requests/finding.h"

namespace fettle::core {

struct SilenceFinding : TestFinding {
  std::uint64_t requests = 0;  // that stand still or were given up; a canary that timed out is one
  double seconds = 0, in_all = 0;  // of this pause; of all waiting since the last work
  bool overdue = false;            // work is overdue now, if only at one model or rank
  bool stalled = false;            // Assessment::Requests::stall
  double usual = 0, limit = 0;     // seconds of a pause
};

class SilenceTest {
 public:
  /// After N responses the usual pause is at least this, divided by N: little is known at first.
  static constexpr Duration kUnknownPause = std::chrono::seconds(15);
  /// Proof takes this long, and twice the limit.
  static constexpr Duration kProofAfter = std::chrono::seconds(20);

  struct Pause {
    double seconds = 0;    // the present one, since Progress::excuse()
    double explained = 0;  // the seconds of it that a long prompt may take
    Time progress;
    Longest longest;

    [[nodiscard]] double unexplained() const { return std::max(seconds - explained, 0.0); }
  };

  /// To be called whenever `record` shows what waits, and for all nodes before find().
  void update(WorkRecord& record, Time now);
  /// Any probe of this host.
  void probed(const Sample& sample, Outcome counted, BalancerRecord& requests);
  /// A reading of the engine's counters was called for, and will have begun by then.
  void expect_counters(RequestPauses& pauses, Time by) const {
    pauses.counters_due = readable_ ? std::min(pauses.counters_due, by) : kNever;
  }
  /// `responses`: of the node and its peers so far. `canary`: one will give the engine work.
  /// `returned_at`: when the node last came back into traffic. It updates the record's
  /// pauses, and with that its assessment.
  SilenceFinding find(WorkRecord& record, const Peers<SilenceTest>& peers, double responses,
                      const BalancerSetting& setting, bool canary, Time returned_at, Time now);
  /// The pause in any sign of work.
  [[nodiscard]] const Pause& in_work() const { return work_; }
  /// The pause in what users receive. Counters and canaries do not end it.
  [[nodiscard]] const Pause& for_users() const { return users_; }

 private:
  void count_wait(RequestPauses& pauses, double seconds, Time until);

  Pause work_;  // the node's clock, which any work sets back
  Pause users_, streams_;
  Time counted_until_, updated_;
  /// The present pause has reached this limit. It is learned as no longer, or one hang would make
  /// the node patient. Zero: requests have left in a stall.
  double limit_ = HUGE_VAL;
  bool readable_ = false;  // its counters were there at the newest probe
};

}  // namespace fettle::core
