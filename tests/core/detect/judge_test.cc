#include "core/detect/judge.h"

#include <gtest/gtest.h>

#include "core/model/host_probes.h"

namespace fettle::core {
namespace judge_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

ProbeSpec tcp_probe() {
  ProbeSpec probe;
  probe.name = "port";
  probe.kind = "tcp";
  probe.fault_class = FaultClass::Reachability;
  probe.fall = 2;
  probe.rise = 2;
  return probe;
}

ProbeSpec http_probe() {
  ProbeSpec probe;
  probe.name = "live";
  probe.kind = "http";
  probe.fall = 3;
  probe.rise = 2;
  return probe;
}

Watch watch_of(const std::string& node, std::vector<ProbeSpec> probes, std::uint64_t revision = 1) {
  Watch watch;
  watch.service = "chat";
  watch.node = node;
  watch.address = {"host-of-" + node, 8000};
  watch.revision = revision;
  watch.probes = std::move(probes);
  return watch;
}

/// A judge under virtual time: each look begins 100 ms after the one before and takes 1 ms.
class Observer {
 public:
  explicit Observer(const std::vector<Watch>& watches) { judge_.watch(watches); }
  explicit Observer(std::vector<ProbeSpec> probes)
      : Observer({watch_of("chat-a", std::move(probes))}) {}

  Judgement sees(Outcome outcome, const std::string& probe = "port",
                 const std::string& node = "chat-a", Duration loop_lag = {}) {
    now_ = now_ + milliseconds(100);
    Sample sample;
    sample.node = node;
    sample.probe = probe;
    sample.outcome = outcome;
    sample.at = now_;
    sample.latency = milliseconds(1);
    return judge_.observe(sample, loop_lag);
  }
  /// The opinion that the last of `count` equal looks led to.
  std::optional<Opinion> sees_often(int count, Outcome outcome, const std::string& probe = "port",
                                    const std::string& node = "chat-a") {
    std::optional<Opinion> opinion;
    for (int i = 0; i < count; ++i) opinion = sees(outcome, probe, node).opinion;
    return opinion;
  }
  void wait(Duration length) { now_ = now_ + length; }
  Time now() const { return now_; }
  Judge& judge() { return judge_; }

 private:
  Judge judge_;
  Time now_;
};

Verdict grade_of(const std::optional<Opinion>& opinion, FaultClass fault_class) {
  if (!opinion) return Verdict::Unknown;
  for (const ClassOpinion& c : opinion->classes) {
    if (c.question.fault_class == fault_class) return c.grade;
  }
  return Verdict::Unknown;
}

TEST(Judge, NonsenseIsAsOldAsTheLastGoodResult) {
  for (const Outcome outcome : {Outcome::Nonsense, Outcome::BadStatus}) {
    Observer observer({http_probe()});
    observer.sees_often(2, Outcome::Pass, "live");
    observer.wait(seconds(30));
    const Opinion opinion = observer.sees_often(3, outcome, "live").value();
    EXPECT_EQ(opinion.classes.at(0).age > seconds(30), outcome == Outcome::Nonsense);
  }
}

TEST(Judge, ABurstOfPassesDoesNotMakeANewProcessHealthy) {
  // While the old process ends, its probe may have nothing to see.
  for (const Outcome meanwhile : {Outcome::Exited, Outcome::Nothing}) {
    Observer observer({default_host_probes().front()});
    const auto grade_after = [&](Outcome outcome) {
      observer.sees(outcome, "process");
      return grade_of(observer.judge().table(observer.now()).at(0), kProcess.fault_class);
    };
    for (const Outcome outcome : {Outcome::NoProgress, meanwhile, Outcome::Pass, Outcome::Pass})
      EXPECT_EQ(grade_after(outcome), Verdict::Down);
    observer.wait(milliseconds(700));
    EXPECT_EQ(grade_after(Outcome::Pass), Verdict::Healthy);
  }
}

TEST(Judge, NamesTheProbeWhoseLooksLedToABadGrade) {
  ProbeSpec ready = http_probe();
  ready.name = "ready";
  Observer observer({http_probe(), ready});
  observer.sees_often(2, Outcome::Pass, "live");
  const auto well = observer.sees_often(2, Outcome::Pass, "ready");
  ASSERT_TRUE(well.has_value());
  EXPECT_EQ(well->classes[0].probe, "");
  const auto ill = observer.sees_often(3, Outcome::BadStatus, "ready");
  ASSERT_TRUE(ill.has_value());
  EXPECT_EQ(ill->classes[0].probe, "ready");
}

TEST(Judge, AFailureInItsTurnCallsTheOthersAtOnce) {
  ProbeSpec canary = http_probe();
  canary.from = From::Turn;
  Observer observer({canary});
  observer.sees_often(2, Outcome::Pass, "live");
  const auto call = observer.sees(Outcome::BadStatus, "live").opinion;
  ASSERT_TRUE(call.has_value());
  EXPECT_TRUE(call->classes[0].calls);
  EXPECT_EQ(call->classes[0].grade, Verdict::Healthy) << "it decides nothing by itself";
  const auto well = observer.sees(Outcome::Pass, "live").opinion;
  ASSERT_TRUE(well.has_value());
  EXPECT_FALSE(well->classes[0].calls);
}

TEST(Judge, RiseInARowMakesItHealthyOnce) {
  Observer observer({tcp_probe()});
  EXPECT_FALSE(observer.sees(Outcome::Pass).opinion);
  const auto opinion = observer.sees(Outcome::Pass).opinion;
  EXPECT_EQ(grade_of(opinion, FaultClass::Reachability), Verdict::Healthy);
  EXPECT_FALSE(observer.sees(Outcome::Pass).opinion);
}

TEST(Judge, OneLookThatTimesOutIsToldAndSoIsItsEnd) {
  Observer observer({http_probe()});
  observer.sees_often(2, Outcome::Pass, "live");
  const auto late = observer.sees(Outcome::Timeout, "live").opinion;
  ASSERT_TRUE(late && late->classes.size() == 1);
  EXPECT_EQ(late->classes[0].grade, Verdict::Healthy) << "it decides nothing by itself";
  EXPECT_TRUE(late->classes[0].late);
  EXPECT_FALSE(observer.sees(Outcome::Timeout, "live").opinion);
  const auto in_time = observer.sees(Outcome::Pass, "live").opinion;
  ASSERT_TRUE(in_time && in_time->classes.size() == 1);
  EXPECT_FALSE(in_time->classes[0].late);
  EXPECT_FALSE(observer.sees(Outcome::Refused, "live").opinion) << "a refusal is not late";
}

TEST(Judge, FallInARowMakesItDownAndTellsWhySince) {
  Observer observer({http_probe()});
  observer.sees_often(2, Outcome::Pass, "live");
  EXPECT_FALSE(observer.sees_often(2, Outcome::BadStatus, "live"));
  const auto opinion = observer.sees(Outcome::Refused, "live").opinion;
  ASSERT_TRUE(opinion);
  ASSERT_EQ(opinion->classes.size(), 1U);
  EXPECT_EQ(opinion->classes[0].grade, Verdict::Down);
  EXPECT_EQ(opinion->classes[0].outcome, Outcome::Refused);
  EXPECT_EQ(opinion->classes[0].age, milliseconds(201));  // since the first failure began
}

TEST(Judge, APassEndsTheStreak) {
  Observer observer({tcp_probe()});
  observer.sees_often(2, Outcome::Pass);
  EXPECT_FALSE(observer.sees(Outcome::Reset).opinion);
  EXPECT_FALSE(observer.sees(Outcome::Pass).opinion);
  EXPECT_FALSE(observer.sees(Outcome::Reset).opinion);
  EXPECT_EQ(grade_of(observer.sees(Outcome::Reset).opinion, FaultClass::Reachability),
            Verdict::Down);
}

TEST(Judge, RiseBringsItBack) {
  Observer observer({tcp_probe()});
  observer.sees_often(2, Outcome::Refused);
  EXPECT_FALSE(observer.sees(Outcome::Pass).opinion);
  const auto opinion = observer.sees(Outcome::Pass).opinion;
  EXPECT_EQ(grade_of(opinion, FaultClass::Reachability), Verdict::Healthy);
  EXPECT_EQ(opinion->classes[0].outcome, Outcome::Pass);
}

TEST(Judge, AFailureIsConfirmedUntilFallOrAPass) {
  Observer observer({http_probe()});
  observer.sees_often(2, Outcome::Pass, "live");
  EXPECT_TRUE(observer.sees(Outcome::Reset, "live").confirm);
  EXPECT_TRUE(observer.sees(Outcome::Refused, "live").confirm);
  EXPECT_FALSE(observer.sees(Outcome::Pass, "live").confirm);
  EXPECT_TRUE(observer.sees(Outcome::Refused, "live").confirm);
  EXPECT_TRUE(observer.sees(Outcome::Refused, "live").confirm);
  EXPECT_FALSE(observer.sees(Outcome::Refused, "live").confirm);
  EXPECT_FALSE(observer.sees(Outcome::Refused, "live").confirm);
}

TEST(Judge, NotBeingAbleToLookCountsNeitherWay) {
  Observer observer({tcp_probe()});
  observer.sees_often(2, Outcome::Pass);
  observer.sees_often(10, Outcome::CannotProbe);
  EXPECT_EQ(grade_of(observer.sees(Outcome::Refused).opinion, FaultClass::Reachability),
            Verdict::Healthy)
      << "it can look again, which is told; one failure is no fall";
  EXPECT_FALSE(observer.sees(Outcome::CannotProbe).confirm);
  const auto opinion = observer.sees(Outcome::Refused).opinion;
  EXPECT_EQ(grade_of(opinion, FaultClass::Reachability), Verdict::Down);
}

TEST(Judge, ABlindObserverSaysSoOnce) {
  Observer observer({tcp_probe()});
  EXPECT_FALSE(observer.sees(Outcome::CannotProbe).opinion);
  const auto opinion = observer.sees(Outcome::CannotProbe).opinion;
  ASSERT_TRUE(opinion);
  ASSERT_EQ(opinion->classes.size(), 1U);
  EXPECT_EQ(opinion->classes[0].grade, Verdict::Unknown);
  EXPECT_EQ(opinion->classes[0].outcome, Outcome::CannotProbe);
  EXPECT_FALSE(observer.sees_often(5, Outcome::CannotProbe));
}

TEST(Judge, AClassIsUnknownWhileOneOfItsProbesHasNoGradeYet) {
  ProbeSpec second = http_probe();
  second.name = "ready";
  Observer observer({http_probe(), second});
  EXPECT_FALSE(observer.sees_often(2, Outcome::Pass, "live"));
  EXPECT_FALSE(observer.sees(Outcome::Pass, "ready").opinion);
  const auto opinion = observer.sees(Outcome::Pass, "ready").opinion;
  EXPECT_EQ(grade_of(opinion, FaultClass::Service), Verdict::Healthy);
}

TEST(Judge, AClassIsAsBadAsItsWorstProbe) {
  ProbeSpec second = http_probe();
  second.name = "slowness";
  second.affects = Affects::Degraded;
  Observer observer({http_probe(), second});
  EXPECT_EQ(grade_of(observer.sees_often(3, Outcome::BadBody, "slowness"), FaultClass::Service),
            Verdict::Degraded);
  EXPECT_EQ(grade_of(observer.sees_often(3, Outcome::BadStatus, "live"), FaultClass::Service),
            Verdict::Down);
  EXPECT_EQ(grade_of(observer.sees_often(2, Outcome::Pass, "live"), FaultClass::Service),
            Verdict::Degraded);
}

TEST(Judge, ClassesAreGradedOnTheirOwn) {
  Observer observer({http_probe(), tcp_probe()});
  observer.sees_often(2, Outcome::Pass, "port");
  const auto opinion = observer.sees_often(3, Outcome::BadStatus, "live");
  EXPECT_EQ(grade_of(opinion, FaultClass::Reachability), Verdict::Healthy);
  EXPECT_EQ(grade_of(opinion, FaultClass::Service), Verdict::Down);
}

TEST(Judge, AProbeThatAffectsNothingHasNoPart) {
  ProbeSpec idle = tcp_probe();
  idle.affects = Affects::None;
  Observer observer({idle, http_probe()});
  EXPECT_FALSE(observer.sees_often(5, Outcome::Refused));
  EXPECT_FALSE(observer.sees(Outcome::Refused).confirm);
  EXPECT_EQ(observer.sees_often(2, Outcome::Pass, "live")->classes.size(), 1U);
}

TEST(Judge, SlowIsNeverDown) {
  Observer observer({tcp_probe()});
  EXPECT_EQ(grade_of(observer.sees_often(2, Outcome::Slow), FaultClass::Reachability),
            Verdict::Degraded);
  EXPECT_FALSE(observer.sees(Outcome::Refused).opinion);
  EXPECT_EQ(grade_of(observer.sees(Outcome::Refused).opinion, FaultClass::Reachability),
            Verdict::Down);
  EXPECT_EQ(grade_of(observer.sees_often(2, Outcome::Slow), FaultClass::Reachability),
            Verdict::Down);
}

TEST(Judge, AnotherCauseIsToldOnceItLasts) {
  Observer observer({tcp_probe()});
  observer.sees_often(2, Outcome::Reset);
  EXPECT_FALSE(observer.sees(Outcome::Refused).opinion);
  EXPECT_FALSE(observer.sees(Outcome::Reset).opinion);
  EXPECT_FALSE(observer.sees(Outcome::Refused).opinion);
  const auto opinion = observer.sees(Outcome::Refused).opinion;
  ASSERT_TRUE(opinion);
  EXPECT_EQ(opinion->classes[0].outcome, Outcome::Refused);
  EXPECT_EQ(opinion->classes[0].age, milliseconds(501));  // still since the first failure
}

TEST(Judge, TheFirstPassEndsTheStartPeriodAndHidesNoFailure) {
  ProbeSpec probe = http_probe();
  probe.start_period = seconds(30);
  Observer observer({probe});
  const auto down = observer.sees_often(3, Outcome::Refused, "live");
  EXPECT_EQ(grade_of(down, FaultClass::Service), Verdict::Down);
  EXPECT_FALSE(down->classes[0].ends_start);
  const auto first_pass = observer.sees(Outcome::Pass, "live").opinion;
  ASSERT_TRUE(first_pass);
  EXPECT_TRUE(first_pass->classes[0].ends_start);
}

TEST(Judge, WithoutAStartPeriodNothingEndsIt) {
  Observer observer({http_probe()});
  EXPECT_FALSE(observer.sees_often(2, Outcome::Pass, "live")->classes[0].ends_start);
}

TEST(Judge, ALaggingObserverDoesNotTrustItsFailures) {
  Observer observer({tcp_probe()});
  observer.sees_often(2, Outcome::Pass);
  for (int i = 0; i < 5; ++i) {
    const auto judged = observer.sees(Outcome::Timeout, "port", "chat-a", milliseconds(251));
    EXPECT_FALSE(judged.opinion);
    EXPECT_FALSE(judged.confirm);
  }
  observer.sees(Outcome::Timeout, "port", "chat-a", milliseconds(250));
  EXPECT_TRUE(observer.sees(Outcome::Timeout, "port", "chat-a", milliseconds(250)).opinion);
}

/// Four healthy nodes, each on a host of its own.
Observer four_healthy(const std::vector<std::string>& hosts) {
  std::vector<Watch> watches;
  for (std::size_t i = 0; i < hosts.size(); ++i) {
    watches.push_back(watch_of("n" + std::to_string(i), {tcp_probe()}));
    watches.back().address.host = hosts[i];
  }
  Observer observer(watches);
  for (const Watch& watch : watches) observer.sees_often(2, Outcome::Pass, "port", watch.node);
  return observer;
}

TEST(Judge, WhenMostTargetsFailAtOnceItDoubtsItself) {
  Observer observer = four_healthy({"a", "b", "c", "d"});
  EXPECT_TRUE(observer.sees_often(2, Outcome::Timeout, "port", "n0"));
  EXPECT_TRUE(observer.sees(Outcome::Timeout, "port", "n1").confirm);
  EXPECT_FALSE(observer.sees(Outcome::Timeout, "port", "n2").confirm);
  EXPECT_FALSE(observer.sees_often(5, Outcome::Timeout, "port", "n1"));
  EXPECT_FALSE(observer.sees_often(5, Outcome::Timeout, "port", "n2"));
}

TEST(Judge, ATrueMassFailureIsOnlyDelayed) {
  Observer observer = four_healthy({"a", "b", "c", "d"});
  for (const char* node : {"n0", "n1", "n2", "n3"}) observer.sees(Outcome::Refused, "port", node);
  EXPECT_FALSE(observer.sees_often(3, Outcome::Refused, "port", "n3"));
  observer.wait(seconds(2));
  EXPECT_TRUE(observer.sees_often(2, Outcome::Refused, "port", "n3"));
}

TEST(Judge, OneHostThatDiesIsNoReasonForSelfDoubt) {
  Observer observer = four_healthy({"a", "a", "a", "b"});
  EXPECT_TRUE(observer.sees_often(2, Outcome::Refused, "port", "n0"));
  EXPECT_TRUE(observer.sees_often(2, Outcome::Refused, "port", "n1"));
  EXPECT_TRUE(observer.sees_often(2, Outcome::Refused, "port", "n2"));
}

TEST(Judge, ThreeNodesAreTooFewForSelfDoubt) {
  Observer observer = four_healthy({"a", "b", "c"});
  EXPECT_TRUE(observer.sees_often(2, Outcome::Refused, "port", "n0"));
  EXPECT_TRUE(observer.sees_often(2, Outcome::Refused, "port", "n1"));
  EXPECT_TRUE(observer.sees_often(2, Outcome::Refused, "port", "n2"));
}

TEST(Judge, TheTableTellsEverythingWithItsAgeNow) {
  Observer observer({watch_of("chat-a", {tcp_probe()}), watch_of("chat-b", {tcp_probe()})});
  const auto told = observer.sees_often(2, Outcome::Refused);
  observer.wait(seconds(3));
  const auto table = observer.judge().table(observer.now());
  ASSERT_EQ(table.size(), 1U);  // nothing is known about chat-b
  EXPECT_EQ(table[0].node, "chat-a");
  EXPECT_EQ(table[0].sequence, told->sequence);
  EXPECT_EQ(table[0].classes[0].age, seconds(3) + milliseconds(100));
}

TEST(Judge, ANewRevisionStartsAnewWithHigherSequences) {
  Observer observer({watch_of("chat-a", {tcp_probe()}), watch_of("chat-b", {tcp_probe()})});
  const auto first = observer.sees_often(2, Outcome::Refused);
  observer.sees(Outcome::Refused, "port", "chat-b");
  observer.judge().watch({watch_of("chat-a", {tcp_probe()}, 2), watch_of("chat-b", {tcp_probe()})});
  EXPECT_TRUE(observer.judge().table(observer.now()).empty());
  EXPECT_TRUE(observer.sees(Outcome::Refused, "port", "chat-b").opinion);
  EXPECT_FALSE(observer.sees(Outcome::Refused).opinion);
  const auto second = observer.sees(Outcome::Refused).opinion;
  ASSERT_TRUE(second);
  EXPECT_EQ(second->watch_revision, 2U);
  EXPECT_GT(second->sequence, first->sequence);
}

TEST(Judge, WhatIsNotWatchedIsIgnored) {
  Observer observer({tcp_probe()});
  EXPECT_FALSE(observer.sees_often(5, Outcome::Refused, "port", "chat-z"));
  EXPECT_FALSE(observer.sees_often(5, Outcome::Refused, "canary"));
  EXPECT_FALSE(observer.sees(Outcome::Refused, "canary").confirm);
}

ProbeSpec canary() {
  ProbeSpec probe;
  probe.name = "canary";
  probe.from = From::Turn;
  probe.fault_class = FaultClass::Quality;
  probe.fall = 2;
  probe.rise = 1;
  return probe;
}

TEST(Judge, ANodeThatCrawlsMustDoSoForHalfAMinute) {
  Observer one({canary()});
  one.sees(Outcome::Pass, "canary");
  EXPECT_EQ(grade_of(one.sees_often(5, Outcome::Crawls, "canary"), FaultClass::Quality),
            Verdict::Unknown)
      << "a batch of long requests looks the same";
  EXPECT_TRUE(one.sees(Outcome::Crawls, "canary").confirm);
  one.wait(Judge::kCrawlsFor);
  EXPECT_EQ(grade_of(one.sees(Outcome::Crawls, "canary").opinion, FaultClass::Quality),
            Verdict::Degraded);
}

TEST(Judge, ANodeThatIsFullDegradesIfItSaysNothingElseForAMinute) {
  Observer one({canary()});
  const auto opinion = one.sees(Outcome::Full, "canary").opinion;
  ASSERT_TRUE(opinion);
  EXPECT_EQ(opinion->classes.front().outcome, Outcome::Nothing);
  one.sees_often(2, Outcome::Timeout, "canary");
  EXPECT_FALSE(one.sees_often(5, Outcome::Full, "canary")) << "it takes no fault back";
  one.sees(Outcome::Pass, "canary");
  EXPECT_FALSE(one.sees_often(5, Outcome::Full, "canary"));
  one.wait(Judge::kFullMax);
  EXPECT_EQ(grade_of(one.sees_often(2, Outcome::Full, "canary"), FaultClass::Quality),
            Verdict::Degraded);
}

TEST(Judge, WhatCanariesFoundIsForgottenOnceTheNodeIsGone) {
  Observer one({tcp_probe(), canary()});
  one.sees_often(2, Outcome::Pass);
  one.sees(Outcome::Pass, "canary");
  const auto gone = one.sees_often(2, Outcome::Refused);
  ASSERT_TRUE(gone);
  EXPECT_EQ(gone->classes.size(), 1U) << "the next process has to show what it serves";
  const auto back = one.sees_often(2, Outcome::Pass);
  EXPECT_EQ(grade_of(back, FaultClass::Quality), Verdict::Unknown);
  EXPECT_EQ(grade_of(one.sees(Outcome::Pass, "canary").opinion, FaultClass::Quality),
            Verdict::Healthy);
}

TEST(Judge, ACanaryThatFailedCallsNobodyOnceItsNodeIsDeadOrCannotBeAsked) {
  for (const bool dead : {true, false}) {
    Observer one({tcp_probe(), canary()});
    one.sees_often(2, Outcome::Pass);
    const auto call = one.sees(Outcome::BadStatus, "canary").opinion;
    ASSERT_TRUE(call && call->classes.back().calls);
    const auto quiet = dead ? one.sees_often(2, Outcome::Refused)
                            : one.sees_often(2, Outcome::CannotProbe, "canary");
    ASSERT_TRUE(quiet);
    for (const ClassOpinion& said : quiet->classes) EXPECT_FALSE(said.calls) << dead;
  }
}

TEST(Judge, ACanaryThatFindsNoModelIsRepeatedAtOnceSoThatNoRestartWaitsForIt) {
  Observer one({canary()});
  Sample sample{.node = "chat-a", .probe = "canary", .outcome = Outcome::CannotProbe};
  sample.cause.obstacle = Obstacle::NoModel;
  EXPECT_TRUE(one.judge().observe(sample, {}).confirm);
  const Judgement second = one.judge().observe(sample, {});
  EXPECT_FALSE(second.confirm);
  EXPECT_TRUE(second.opinion);
}

TEST(Judge, ACanaryThatKeepsFailingCallsTheOthersForAMinute) {
  Observer one({canary()});
  one.sees(Outcome::Pass, "canary");
  ASSERT_TRUE(one.sees_often(2, Outcome::BadStatus, "canary")->classes.front().calls);
  one.wait(Judge::kCallsFor);
  const auto alone = one.sees(Outcome::BadStatus, "canary").opinion;
  ASSERT_TRUE(alone);
  EXPECT_FALSE(alone->classes.front().calls);
}

TEST(Judge, ADirectorThatSeesNoProgressCallsOthersAndSaysNothingOfTheNode) {
  ProbeSpec traffic = canary();
  traffic.name = "traffic";
  traffic.from = From::Director;
  Observer one({traffic});
  one.sees(Outcome::Pass, "traffic");
  const auto doubts = one.sees(Outcome::NoProgress, "traffic").opinion;
  ASSERT_TRUE(doubts);
  EXPECT_EQ(doubts->classes.front().grade, Verdict::Healthy);
  EXPECT_TRUE(doubts->classes.front().calls);
  EXPECT_FALSE(one.sees_often(50, Outcome::NoProgress, "traffic"));
  const auto moves = one.sees(Outcome::Pass, "traffic").opinion;
  ASSERT_TRUE(moves);
  EXPECT_FALSE(moves->classes.front().calls);
}

TEST(Judge, AFaultIsAsOldAsTheWorkThatHasWaited) {
  for (const From from : {From::Host, From::Director}) {
    ProbeSpec probe = http_probe();
    probe.from = from;
    probe.fall = 1;
    Judge judge;
    judge.watch({watch_of("chat-a", {probe})});
    const Judgement judgement = judge.observe({.node = "chat-a",
                                               .probe = "live",
                                               .outcome = Outcome::NoProgress,
                                               .at = Time{} + seconds(100),
                                               .readings = {{"waited", Duration(seconds(20))}},
                                               .from = from},
                                              {});
    EXPECT_EQ(judgement.opinion.value().classes.at(0).age, seconds(20));
  }
}

}  // namespace judge_test
}  // namespace fettle::core
