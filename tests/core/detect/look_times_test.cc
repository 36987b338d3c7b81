// Stories of a member whose director has very many nodes behind it.
#include "core/detect/look_times.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace fettle::core {
namespace look_times_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

class BehindADirector : public testing::Test {
 protected:
  void there_are(int nodes) {
    std::vector<Watch> watches(static_cast<std::size_t>(nodes));
    for (std::size_t i = 0; i < watches.size(); ++i) {
      watches[i].node = "n" + std::to_string(i);
      watches[i].probes = {probe("traffic", From::Director), probe("port", From::Each)};
    }
    for (std::size_t i = 0; i < slow; ++i) watches[i].probes[0].interval = seconds(2);
    times.watch(watches, now);
    live(seconds(1));  // the first looks come at once
    looks.clear();
    most_at_once = 0;
  }
  static ProbeSpec probe(const std::string& name, From from) {
    ProbeSpec spec;
    spec.name = name;
    spec.from = from;
    spec.interval = milliseconds(from == From::Director ? 100 : 600);
    return spec;
  }
  void live(Duration length) {
    const Time end = now.at + length;
    for (; now.at < end; now.at = now.at + LookTimes::kSlot) {
      int at_once = 0;
      for (const auto& [target, late] : times.begin(now).begin) {
        ++looks[target->spec.name][target->node];
        at_once += target->spec.from == From::Director;
        times.finished(*target, {.counted = Outcome::Pass}, now);
      }
      most_at_once = std::max(most_at_once, at_once);
    }
  }
  /// How many nodes had how many looks of that probe.
  std::map<int, int> counted(const std::string& name) {
    std::map<int, int> nodes;
    for (const auto& [node, count] : looks[name]) ++nodes[count];
    return nodes;
  }

  using Counted = std::map<int, int>;
  std::size_t slow = 0;  // the probe `traffic` of so many nodes, the first, has an interval of 2 s
  LookTimes times;
  LookTimes::Now now{.at = Time{} + seconds(10), .wall = seconds(1'700'000'000)};
  std::map<std::string, std::map<std::string, int>> looks;  // by probe and node
  int most_at_once = 0;
};

using CanaryAtAnEngineThatMaySleep = BehindADirector;

TEST_F(CanaryAtAnEngineThatMaySleep, WaitsForTheEnginesResponseBeyondItsOwnNextSlot) {
  Watch watch{.node = "a", .probes = {probe("canary", From::Turn), probe("engine", From::Turn)}};
  watch.probes[0].fault_class = kCanary.fault_class;
  watch.probes[1].fault_class = FaultClass::Progress;
  watch.probes[1].options["asleep"] = std::vector<std::string>{"rests"};
  times.watch({watch}, now);
  const auto first = times.begin(now).begin;
  ASSERT_EQ(first.size(), 1U);
  ASSERT_EQ(first[0].target->spec.name, "engine");
  live(seconds(2));
  EXPECT_EQ(looks["canary"]["a"], 0);
  times.finished(*first[0].target, {.counted = Outcome::Pass}, now);
  live(LookTimes::kSlot);
  EXPECT_EQ(looks["canary"]["a"], 1);
}

struct SlowScript : BehindADirector, ::testing::WithParamInterface<Outcome> {};

INSTANTIATE_TEST_SUITE_P(ExitCodes, SlowScript,
                         ::testing::Values(Outcome::Warned, Outcome::BadBody));

TEST_P(SlowScript, ThatHasFailedLooksAsOftenAsItMustPassOnceTheNodeIsBack) {
  Watch watch{.node = "a", .probes = {probe("live", From::Each), probe("own", From::Host)}};
  watch.probes[0].fault_class = FaultClass::Service;
  watch.probes[0].affects = Affects::Down;
  watch.probes[1].interval = std::chrono::hours(1);
  watch.probes[1].rise = 3;
  times.watch({watch}, now);
  for (const auto& [target, late] : times.begin(now).begin) {
    const bool is_script = target->spec.from == From::Host;
    times.finished(*target, {.counted = is_script ? GetParam() : Outcome::Refused}, now);
  }
  live(seconds(10));
  EXPECT_EQ(looks["own"]["a"], 3);
}

using PausedCanary = BehindADirector;

TEST_F(PausedCanary, IsNotSentEvenIfHurriedAndFollowsAtOnceAfterwards) {
  Watch watch{.node = "a", .probes = {probe("canary", From::Turn)}, .hints = {.paused = true}};
  watch.probes[0].fault_class = kCanary.fault_class;
  watch.probes[0].affects = Affects::Down;
  times.watch({watch}, now);
  times.hurry("a", {}, now);
  live(seconds(5));
  EXPECT_EQ(looks["canary"]["a"], 0);
  watch.hints.paused = false;
  times.watch({watch}, now);
  live(LookTimes::kSlot);
  EXPECT_EQ(looks["canary"]["a"], 1);
}

TEST_F(BehindADirector, EachNodeIsAskedAboutAsItsProbeSaysUpToTheBound) {
  there_are(500);
  live(milliseconds(1200));
  EXPECT_EQ(counted("traffic"), (Counted{{12, 500}}));
  there_are(501);
  live(milliseconds(1200));
  EXPECT_EQ(counted("traffic"), (Counted{{6, 501}}));
}

TEST_F(BehindADirector, ThousandsAreAskedAboutLessOftenUntilTheyAreFewAgain) {
  there_are(3000);
  live(milliseconds(1200));
  EXPECT_EQ(counted("traffic"), (Counted{{2, 3000}}));
  EXPECT_EQ(counted("port"), (Counted{{2, 3000}})) << "other probes keep their pace";
  EXPECT_LT(most_at_once, 150) << "the looks are spread";
  there_are(100);
  live(milliseconds(1200));
  EXPECT_EQ(counted("traffic"), (Counted{{12, 100}}));
}

TEST_F(BehindADirector, AProbeThatIsSlowAlreadyKeepsItsPace) {
  slow = 1;
  there_are(3000);
  live(seconds(6));
  EXPECT_EQ(looks["traffic"]["n0"], 3);
  EXPECT_EQ(looks["traffic"]["n1"], 10);
}

TEST_F(BehindADirector, SlowProbesTakeOnlyTheirOwnShareOfTheBound) {
  slow = 2000;  // 1,000 looks in a second: 400 quick ones have room beside them
  there_are(2400);
  live(seconds(2));
  EXPECT_EQ(counted("traffic"), (Counted{{1, 2000}, {20, 400}}));
  there_are(2401);
  live(seconds(2));
  EXPECT_EQ(counted("traffic"), (Counted{{1, 2000}, {10, 401}}));
}

TEST(SpeedCheck, BringsACanaryForwardAndReadsTheGaugesOnlyWhileThatRuns) {
  const auto probe = [](const char* name, const Question& question) {
    return ProbeSpec{.name = name,
                     .from = question.from,
                     .fault_class = question.fault_class,
                     .interval = std::chrono::hours(24)};
  };
  LookTimes times;
  LookTimes::Now now{.at = Time{} + seconds(10)};
  times.watch({{.node = "a", .probes = {probe("canary", kCanary), probe("gauges", kProgress)}}},
              now);
  const LookTimes::Target* canary = nullptr;
  const auto readings_in = [&](Duration length) {
    int readings = 0;
    for (const Time end = now.at + length; now.at < end; now.at = now.at + LookTimes::kSlot) {
      for (const auto& [target, late] : times.begin(now).begin) {
        if (target->spec.name == "canary") {
          canary = target;
          continue;
        }
        ++readings;
        times.finished(*target, {.counted = Outcome::Pass}, now);
      }
    }
    return readings;
  };
  EXPECT_EQ(readings_in(seconds(1)), 1);
  times.finished(*canary, {.speed_check = {seconds(5), milliseconds(100)}}, now);
  EXPECT_EQ(readings_in(seconds(5)), 0);
  EXPECT_EQ(readings_in(seconds(1)), 10);
  times.finished(*canary, {}, now);
  EXPECT_LE(readings_in(seconds(60)), 1);
}

}  // namespace look_times_test
}  // namespace fettle::core
