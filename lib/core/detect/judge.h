// Judge: one observer's samples of its watched nodes → opinions after rise and fall.
// Owns the counters of every watched (node, probe). Never looks, sends or waits; the scheduler of
// the work loop feeds it and follows its wish to look again soon. Nearly every sample ends here.
//
// A probe: `rise` passes in a row make it Healthy. `fall` failures in a row make it bad: Down or
// Degraded as the probe affects; Slow, Warned, Crawls, Full and Asleep never count towards Down.
// CannotProbe counts neither way and ends no streak. A probe that affects nothing (Affects::None)
// has no part in any opinion. What a look means beside others of the same node is for
// core/detect/signals.h. After Down, the passes of a `process` probe must also span some time
// (rises_too_soon).
//
// Nothing takes back the grade: there is nothing to say. Full counts neither way, until the node
// has given nothing else for kFullMax: then it is a failure, which degrades. That a director sees
// no progress at a node is no failure, for its requests may just be long: it calls the others, who
// ask the node themselves. What canaries found is forgotten once a probe that each observer sends
// finds the node down.
//
// Load: while probes wait at half of a node's peers too (SharedLoad), the node does not begin to
// crawl, Full is no failure if its engine works, and a timeout is reported as `queued`: users'
// requests then decide (health/hangs.h).
//
// A question (a class of fault, seen from one place): the worst of its probes, Unknown while none
// is bad and one has no grade yet. An opinion holds the questions that have a grade, and as Unknown
// those of which a probe could not look `fall` times in a row (`blind`, said beside a grade too),
// or found nothing to see (its outcome). A missing question is one that nothing is known about.
//
// The outcome behind a bad grade is the latest when it was reached; a different one replaces it
// once seen `fall` times in a row, so alternating outcomes cost no message each. start_period hides
// nothing here: the engine does that.
//
// Self-doubt: these failures count as CannotProbe, for it may be the observer that is ill:
// - one seen while the observer's own loop lagged more than kLoopLagMax;
// - mass failure: of at least kMassNodesMin watched nodes more than half, on at least two address
//   hosts, turned from passing to failing within the last kMassWindow of sample time. A node turns
//   once until it passes again, so a true mass failure is only delayed: its failures count again
//   kMassWindow after the nodes turned.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/detect/shared_load.h"
#include "core/detect/signals.h"
#include "core/model/look_rules.h"
#include "core/model/model.h"
#include "core/model/sample.h"
#include "core/model/time.h"

namespace fettle::core {

/// What one sample led to.
struct Judgement {
  /// The node's whole opinion, if anything in it but its age changed.
  std::optional<Opinion> opinion;
  /// Look again after confirm_gap, ahead of the slot: this sample failed, and the grade is not
  /// decided yet. Of a node that crawls that takes kCrawlsFor. Or a check after the canary got no
  /// response.
  bool confirm = false;
  /// What the sample counts as: CannotProbe if the observer doubts itself, or the probe affects
  /// nothing.
  Outcome counted = Outcome::CannotProbe;
  /// What it is by the probe's own rules, for people.
  Outcome seen = Outcome::CannotProbe;
  /// Why the probe's `pass` or `warn` decided against the node, for people (LookRules::why).
  std::string why{};
  /// Of a canary.
  SpeedCheck speed_check{};
  /// Of the probe `process`: its sample with the reading of activity, which replaces the one taken.
  std::optional<Sample> read{};
  ActivityNeeds needs{};
};

class Judge {
 public:
  /// A late loop makes late looks: above this lag a failed look counts as "could not look".
  static constexpr Duration kLoopLagMax = std::chrono::milliseconds(250);
  static constexpr Duration kMassWindow = std::chrono::seconds(2);
  static constexpr std::size_t kMassNodesMin = 4;
  static constexpr Duration kFullMax = std::chrono::seconds(60);
  static constexpr Duration kCrawlsFor = Signals::kCrawlsFor;
  /// One whose canaries fail calls the others for so long; what they see by then stands beside it.
  static constexpr Duration kCallsFor = std::chrono::seconds(60);
  /// A node that dies so soon after a canary may have died of it.
  static constexpr Duration kDiesWithin = std::chrono::seconds(5);

  /// `records`: see Signals.
  explicit Judge(std::shared_ptr<WorkRecords> records = std::make_shared<WorkRecords>())
      : signals_(std::move(records)) {}

  /// Replaces what is watched. The counters of a (node, revision) that stays are kept.
  void watch(const std::vector<Watch>& watches);

  /// Counts one sample; samples come in the order in which the looks ended. `loop_lag` is the
  /// observer's own recent lag (self-doubt). What is not watched is ignored.
  Judgement observe(const Sample& taken, Duration loop_lag);

  /// Every opinion as it stands, with the sequence it was returned under, ages taken at `now`; for
  /// a new leader or a new link; by node. Nodes that nothing was returned about are left out.
  std::vector<Opinion> table(Time now) const;

  /// The node's opinion under a new sequence, for news that travels with it. Nothing: it has none.
  std::optional<Opinion> reissue(const std::string& name, Time now);
  /// See ActivityRecorder::gpu_failed().
  void gpu_failed(const std::string& node) { signals_.gpu_failed(node); }
  /// See Signals::warnings().
  MemberReport warnings() const { return signals_.warnings(); }
  /// By service, to be saved and restored.
  std::map<std::string, CanarySpeed>& speeds() { return signals_.speeds(); }

 private:
  struct ProbeState {
    ProbeSpec spec;
    LookRules rules;
    std::uint32_t passes = 0;         // in a row
    std::uint32_t failures = 0;       // in a row
    std::uint32_t hard_failures = 0;  // those of the row that do more than degrade
    std::uint32_t blind = 0;          // CannotProbe in a row
    std::uint32_t same = 0;           // failures in a row with `latest`
    Outcome latest = Outcome::Pass;
    Verdict grade = Verdict::Unknown;
    Outcome outcome = Outcome::CannotProbe;
    std::optional<Time> full_since;  // and nothing else since then
    Time looked;                     // its newest look
    Time streak_began;               // first sample of the current streak of passes or failures
    Time grade_began;                // first sample of the streak that led to the grade
    Time doubts_began;               // users' requests have stood still since then, if `doubts`
    Time clear_since = kNever;       // its first sample after the newest failure
    std::optional<Time> passed;      // its newest sample that did
    bool ever_passed = false;
    bool process_passed = false;  // since the node was last seen dead
    bool doubts = false;          // a director saw no progress: canaries are to tell
    bool looks_bad = false;       // the last look that could look failed, doubted or not
    Findings findings{};          // of its newest failure
    HostReport host{};            // of its newest sample; the fault of its newest failure
    AgreementReport agreement{};
    std::optional<double> usual_seconds{};     // of its passes, the newest weighing most
    std::optional<Measurement> measurement{};  // of the sample that led to `grade` and `outcome`
  };
  struct NodeState {
    std::string service;
    std::string host;
    std::uint64_t revision = 0;
    std::uint64_t sequence = 0;
    std::vector<ProbeState> probes;
    std::set<Question> questions;        // of the probes that affect something
    std::vector<ClassOpinion> reported;  // ages left at zero
    std::optional<Time> canary_at;       // when the newest canary ended
    bool canary_passed = false;
    ResultTest broke = ResultTest::None;  // the newest check that did, and when
    Time broke_at;
    UnansweredCheck unanswered;  // and no canary has had a response since
  };
  struct Turned {  // from passing to failing
    Time at;
    std::string node;
    std::string host;
  };

  bool doubts_itself(const std::string& name, const NodeState& node, ProbeState& probe,
                     const Sample& sample);
  bool is_under_load(const NodeState& node, const ProbeState& probe, const Sample& sample,
                     Outcome seen, Duration loop_lag);
  static Outcome under_load(const ProbeState& probe, Outcome ruled, Outcome seen);
  static void follow_process(NodeState& node, ProbeState& probe, Outcome outcome);
  bool note_findings(NodeState& node, ProbeState& probe, const Sample& sample, Outcome outcome,
                     bool loaded);
  void measure(const NodeState& node, ProbeState& probe, const Sample& sample) const;
  static bool note_host(ProbeState& probe, const Sample& sample, Outcome outcome);
  static bool note_agreement(NodeState& node, ProbeState& probe, const Sample& sample);
  static bool note_unanswered(NodeState& node, const ProbeState& probe, const Sample& sample,
                              Outcome outcome);
  static bool forget_canaries(NodeState& node, const ProbeState& health);
  bool count(ProbeState& probe, const Sample& sample, Outcome seen, Outcome outcome,
             bool may_be_full);
  static bool rises_too_soon(const ProbeState& probe);
  static bool count_nothing(ProbeState& probe);
  static bool count_pass(ProbeState& probe, const Sample& sample);
  static bool count_failure(ProbeState& probe, const Sample& sample, Outcome outcome);
  static bool is_late(const ProbeState& probe);
  static bool calls(const ProbeState& probe);
  static bool may_pass_by(const ProbeState& probe, const Sample& sample);
  static std::vector<ClassOpinion> grade(const NodeState& node, Time now);
  Opinion opinion_of(const std::string& name, const NodeState& node, Time now) const;
  static std::optional<ClassOpinion> answer(const NodeState& node, const Question& question,
                                            Time now);

  std::unordered_map<std::string, NodeState> nodes_;  // found at every sample
  Signals signals_;
  SharedLoad load_;
  std::deque<Turned> turns_;  // the last kMassWindow's, one a node at most
  std::uint64_t sequence_ = 0;
};

}  // namespace fettle::core
