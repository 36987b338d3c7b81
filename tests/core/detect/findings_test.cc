// What an observer reports beside the outcome of a failing probe.
#include <gtest/gtest.h>

#include "core/detect/judge.h"

namespace fettle::core::findings_test {

using std::chrono::seconds;

constexpr Question kHealth{FaultClass::Service, From::Each};

class Finds : public ::testing::Test {
 protected:
  Finds() {
    const auto probe = [](const char* name, Question question) {
      return ProbeSpec{.name = name,
                       .from = question.from,
                       .fault_class = question.fault_class,
                       .fall = 1,
                       .rise = question == kHealth ? 2U : 1U,
                       .options = {{"longest_prefill", Duration(seconds(30))}}};
    };
    judge_.watch({{.node = "a",
                   .probes = {probe("live", kHealth), probe("progress", kProgress),
                              probe("canary", kCanary)}}});
  }
  void sees(Sample sample, Duration later = seconds(5)) {
    sample.node = "a";
    sample.at = now_ = now_ + later;
    judge_.observe(sample, {});
  }
  /// Two ranks with these heartbeats; only the second one has work.
  void reads(double first, double second) {
    const auto rank = [](double beat, double running) {
      return Values{{kHeartbeat, beat}, {kRunning, running}};
    };
    sees({.probe = "progress",
          .outcome = Outcome::Pass,
          .readings = rank(first + second, 1),
          .ranks = {{"0", rank(first, 0)}, {"1", rank(second, 1)}}});
  }
  [[nodiscard]] ClassOpinion of(Question question) const {
    const auto classes = judge_.table(now_).at(0).classes;
    const auto found = std::ranges::find(classes, question, &ClassOpinion::question);
    return found == classes.end() ? ClassOpinion{} : *found;
  }

 private:
  Judge judge_;
  Time now_{1};
};

TEST_F(Finds, ARankThatStandsStillBesideOneThatMoves) {
  for (int i = 0; i < 6; ++i) reads(i, 7);
  EXPECT_EQ(of(kProgress).outcome, Outcome::NoProgress);
  EXPECT_EQ(of(kProgress).findings, Findings{}) << "25 s may be a prefill";
  reads(6, 7);
  EXPECT_EQ(of(kProgress).findings, Findings{.rank_frozen = true});
  reads(6, 8);
  EXPECT_EQ(of(kProgress).grade, Verdict::Healthy);
}

TEST_F(Finds, NoHangOnceCountersMoveBehindAWaitingCanary) {
  reads(1, 1);
  sees({.probe = "canary", .outcome = Outcome::Timeout});
  EXPECT_EQ(of(kCanary).grade, Verdict::Down);
  reads(2, 2);
  reads(3, 3);
  sees({.probe = "canary", .outcome = Outcome::Timeout, .latency = seconds(10)}, seconds(-10));
  EXPECT_EQ(of(kCanary).grade, Verdict::Degraded);
}

TEST_F(Finds, NothingAtARankWithoutWork) {
  for (int i = 0; i < 20; ++i) reads(7, i);
  EXPECT_EQ(of(kProgress).grade, Verdict::Healthy);
}

TEST_F(Finds, AWholeEngineThatIsFrozen) {
  for (int i = 0; i < 6; ++i) reads(3, 7);
  EXPECT_EQ(of(kProgress).findings, Findings{});
  reads(3, 7);
  EXPECT_EQ(of(kProgress).findings, Findings{.frozen = true});
}

TEST_F(Finds, Status503ApartFromOtherErrors) {
  for (const double status : {503.0, 500.0}) {
    sees({.probe = "live", .outcome = Outcome::BadStatus, .readings = {{"status", status}}});
    EXPECT_EQ(of(kHealth).findings.unavailable, status == 503.0);
  }
}

TEST_F(Finds, Status503UntilTheNodeCountsAsHealthyAgain) {
  sees({.probe = "live", .outcome = Outcome::BadStatus, .readings = {{"status", 503.0}}});
  sees({.probe = "live", .outcome = Outcome::Pass});
  EXPECT_EQ(of(kHealth).grade, Verdict::Down);
  EXPECT_TRUE(of(kHealth).findings.unavailable);
}

TEST_F(Finds, Status503OfAProcessThatHasServed) {
  const auto has_served = [this] {
    sees({.probe = "live", .outcome = Outcome::BadStatus, .readings = {{"status", 503.0}}});
    return of(kHealth).findings.has_served;
  };
  EXPECT_FALSE(has_served());
  sees({.probe = "live", .outcome = Outcome::Pass});
  EXPECT_TRUE(has_served());
  sees({.probe = "live", .outcome = Outcome::Refused});
  EXPECT_FALSE(has_served()) << "a new process loads";
}

TEST_F(Finds, WhetherAHealthPathThatTimesOutHasAcceptedTheConnection) {
  sees({.probe = "live", .outcome = Outcome::Timeout, .unconnected = true});
  EXPECT_FALSE(of(kHealth).findings.accepted);
  sees({.probe = "live", .outcome = Outcome::Timeout});
  sees({.probe = "live", .outcome = Outcome::Pass});
  EXPECT_TRUE(of(kHealth).findings.accepted) << "as long as its grade is bad";
  sees({.probe = "live", .outcome = Outcome::Pass});
  EXPECT_FALSE(of(kHealth).findings.accepted);
}

TEST_F(Finds, AnErrorInsideAResponse) {
  sees({.probe = "canary", .outcome = Outcome::BadBody});
  EXPECT_EQ(of(kCanary).findings, Findings{.bad_response = true});
  sees({.probe = "canary", .outcome = Outcome::BadBody, .broken_stream = true});
  EXPECT_TRUE(of(kCanary).findings.broken_stream);
}

TEST_F(Finds, ADeathWithinFiveSecondsOfACanaryThatHasNeverPassed) {
  const auto dies_after = [this](Outcome canary, Duration later) {
    sees({.probe = "live", .outcome = Outcome::Pass});
    sees({.probe = "canary", .outcome = canary});
    sees({.probe = "live", .outcome = Outcome::Refused}, later);
    return of(kHealth).findings.after_canary;
  };
  EXPECT_TRUE(dies_after(Outcome::Reset, seconds(4)));
  EXPECT_FALSE(dies_after(Outcome::Reset, seconds(6)));
  EXPECT_FALSE(dies_after(Outcome::Refused, seconds(1))) << "it was dead before";
  EXPECT_FALSE(dies_after(Outcome::Pass, seconds(1)));
  EXPECT_FALSE(dies_after(Outcome::Reset, seconds(1))) << "it has passed once";
}

TEST_F(Finds, ADeathWithinFiveSecondsOfACheckThatBroke) {
  const auto dies_after = [this](ResultTest broke, Duration later) {
    sees({.probe = "live", .outcome = Outcome::Pass});
    sees({.probe = "canary", .outcome = Outcome::Pass, .agreement = {.broke = broke}});
    sees({.probe = "live", .outcome = Outcome::Refused}, later);
    return of(kHealth).agreement.broke;
  };
  EXPECT_EQ(dies_after(ResultTest::Depth, seconds(4)), ResultTest::Depth);
  EXPECT_EQ(dies_after(ResultTest::None, seconds(1)), ResultTest::None);
  EXPECT_EQ(dies_after(ResultTest::Questions, seconds(6)), ResultTest::None);
}

TEST_F(Finds, AnUnansweredCheckUntilACanaryPassesAgain) {
  const UnansweredCheck check{ResultTest::Depth, 8192};
  sees({.probe = "live", .outcome = Outcome::Pass});
  sees({.probe = "canary", .outcome = Outcome::Pass, .agreement = {.unanswered = check}});
  sees({.probe = "canary", .outcome = Outcome::Timeout});
  EXPECT_EQ(of(kCanary).agreement.unanswered, check);
  sees({.probe = "live", .outcome = Outcome::Refused}, seconds(65));
  EXPECT_EQ(of(kHealth).agreement.unanswered, check) << "it froze before it died";
  sees({.probe = "canary", .outcome = Outcome::Pass});
  EXPECT_EQ(of(kHealth).agreement.unanswered, UnansweredCheck{});
}

TEST_F(Finds, OnlyTheFirstReportOfADifferenceIsNews) {
  const auto reports = [this](AgreementReport report) {
    sees({.probe = "canary", .outcome = Outcome::Pass, .agreement = std::move(report)});
    return of(kCanary).agreement.text;
  };
  EXPECT_EQ(reports({.differs = true, .text = "0.30"}), "0.30");
  EXPECT_EQ(reports({.differs = true, .text = "0.31"}), "0.30");
  EXPECT_EQ(reports({}), "");
}

}  // namespace fettle::core::findings_test
