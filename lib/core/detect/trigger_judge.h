// TriggerJudge: evaluates the triggers `when`, `log` and `schedule` of one node. Pure.
#pragma once

#include <chrono>

#include "core/model/expression.h"
#include "core/model/firing.h"
#include "core/model/sample.h"

namespace fettle::core {

/// What `when` can name beside `PROBE.READING`.
const std::vector<ValueSpec>& derived_readings();

class TriggerJudge {
 public:
  /// A matching line waits so long for its playbook, and a missed schedule so long for its member.
  static constexpr std::int64_t kFiringLastsMs = 600'000;
  /// That time begins only when the node's start is over, or after so long.
  static constexpr std::int64_t kStartLastsMs = 3'600'000;
  /// A trigger fires at most once in this time, which bounds the entries of the replicated log.
  static constexpr std::int64_t kFiresEveryMs = 10'000;
  using Zones = std::map<std::string, const std::chrono::time_zone*>;

  /// A trigger that stays the same keeps its state.
  void watch(const TriggerWatches& watches);
  /// Replaces the readings of one source, which are unknown after `until`.
  void read(const std::string& source, Values values, Time until);
  void probed(const Sample& sample, Time until);
  /// Once for a line that was written `at`, however long ago.
  void matched(const std::string& playbook, const std::string& line, WallTime at);
  /// The node's newest process began then.
  void started(WallTime at) { started_ = std::max(started_, at); }
  [[nodiscard]] WallTime started() const { return started_; }

  /// To be called about once a second. A schedule whose zone is missing does not fire.
  Firings judge(Time now, WallTime wall, const Zones& zones);
  /// By playbook, how each `when` stands, with its values.
  [[nodiscard]] Texts explain(Time now) const;
  /// By playbook, the readings in its `when` that have never had a value, unless it asks has().
  [[nodiscard]] Texts missing_readings() const;

 private:
  struct Watched {
    TriggerWatch watch;
    std::optional<Expression> condition;
    Time holds_since = kNever;
    WallTime fired_at;
    WallTime waits_since;  // a line, for its playbook
    std::set<std::string> unread;
    std::optional<Firing> firing;
    std::optional<Firing> next;  // of a line, until kFiresEveryMs have passed
    /// Of a condition that has held since an earlier process. Its firing keeps this time, so a
    /// restart that did not help is not repeated.
    std::optional<WallTime> first_fired_at;
  };

  [[nodiscard]] Lookup readings(Time now) const;
  void await_conditions_anew();
  void judge_condition(Watched& one, const Expression& condition, Time now, WallTime wall) const;

  std::map<std::string, Watched> triggers_;  // by playbook
  std::map<std::string, std::pair<Values, Time>> sources_;
  WallTime started_;
  std::optional<Time> process_began_;
  std::uint64_t life_ = 0;  // HostReport::life
  bool starts_ = false;
};

}  // namespace fettle::core
