// OutageJudge: are the users of one service served, as this host sees them? It reads the service's
// record. It knows no verdict, run or plan, so no other rule can silence it
// (docs/guide/alerting.md#outages). Pure; it has no clock.
//
//   finding                                                    read by        is
//   most requests of a minute fail, or wait at stalled nodes   assess()       an outage
//   one request waits at a node that rests, or for any node    assess()       an outage
//   most requests get nothing, although the nodes work         Starvation     an outage
//   three requests in a row are lost, over a minute or more    the ledger     an outage
//   the same, over several load balancers                      JointStreak    an outage
//   jobs wait in the queues of nodes that rest                 the record     an outage
//   some users fail or starve                                  LesserLosses   a warning
//
// An outage ends when requests are served again. It lapses once nothing has failed or waited for
// kLapsesAfter while the probes pass, since nothing shows that it goes on.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/detect/outage/lesser_losses.h"
#include "core/detect/outage/starvation.h"
#include "core/detect/record/service_record.h"

namespace fettle::core {

class OutageJudge {
 public:
  /// Failures are no outage if Fettle has ended them within this time.
  static constexpr Duration kTimeToRepair = std::chrono::seconds(30);
  /// What waits at a node counts once that has given no sign of life for this time.
  static constexpr Duration kSilenceCountsAfter = std::chrono::seconds(45);
  /// An outage is over once requests have been served for so long since the last failure.
  static constexpr Duration kOverAfter = std::chrono::seconds(10);
  static constexpr Duration kLapsesAfter = std::chrono::minutes(5);

  /// To be called about once a second. Returns what began the outage, as a clause that stays the
  /// same until it is over. Empty: there is none. It settles in the record the losses that are
  /// over.
  const std::string& judge(ServiceRecord& service, Time now);
  /// An outage from before this member's restart lasts until it is over or lapses.
  void resume(std::string outage, Time now) {
    outage_ = {.harm = {std::move(outage)}};
    bad_at_ = failed_at_ = now;
  }

  /// Starvation::advice() as of the outage's beginning.
  [[nodiscard]] const std::string& advice() const { return outage_.advice; }
  /// How long the present outage had lasted when judge() found it.
  [[nodiscard]] Duration age_when_found() const { return outage_.age; }
  [[nodiscard]] const UserHarm& outage() const { return outage_.harm; }
  /// Just after an outage has lapsed: how long ago its last failure then was.
  [[nodiscard]] std::optional<Duration> lapsed_after(Time now) const;
  /// As of judge().
  [[nodiscard]] const std::map<std::string, UserHarm>& warnings() const {
    return lesser_.warnings();
  }

 private:
  struct Outage {
    enum class By : std::uint8_t { Majority, Starvation, Streak, JointStreak, Queue };
    UserHarm harm;
    By by = By::Majority;
    Duration age{0};
    std::string advice;
  };
  /// The last minute, as judge() reads it from the record.
  struct Tally {
    std::int64_t served = 0;
    std::int64_t failed = 0;
    std::int64_t still = 0;
    bool is_hopeless = false;  // one of `still` is enough
    Duration failing_for{0};
    std::optional<Duration> still_for;  // of the node that was the last to stand still
    Time canary_failed_at;

    void add_failed(const RequestLedger& ledger, RequestLedger::Entry entry, Time now);
    void add_still(const WorkRecord& node, bool at_gateway, bool with_canaries, Time now);
  };

  Tally tally(const ServiceRecord& service, Time now);
  void add_held(const ServiceRecord& service, Tally& all, Time now);
  [[nodiscard]] Outage find_outage(const ServiceRecord& service, const Tally& all, Time now) const;
  [[nodiscard]] bool is_over(const ServiceRecord& service, const Tally& all, Time now) const;
  [[nodiscard]] Time last_trouble(const ServiceRecord& service) const;
  void lapse(ServiceRecord& service, Time now);
  void end(ServiceRecord& service);

  Starvation starvation_;
  LesserLosses lesser_;
  Outage outage_;
  Time served_at_, failed_at_;  // the newest request of a user
  Time bad_at_;                 // when anything last failed or stood still
  Time in_doubt_at_;            // a request last waited, or a probe failed
  Time hold_usual_until_;
  Time lapsed_at_;
  Duration lapsed_after_{0};
};

}  // namespace fettle::core
