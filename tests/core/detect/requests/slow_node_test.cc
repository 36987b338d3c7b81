// An only node against its own baseline: when its host warns, and when it asks for a restart.
#include <gtest/gtest.h>

#include <functional>

#include "base/rng.h"
#include "core/detect/signals.h"

namespace fettle::core::slow_node_test {

using namespace std::chrono_literals;

class SlowNode : public ::testing::Test {
 protected:
  static constexpr Duration kToken = 20ms;
  static constexpr int kTokens = 8;

  SlowNode() {
    signals.watch({{.service = "chat", .node = "a"}});
    live(2min);
  }

  void see(const Question& question, Sample sample) {
    sample.node = "a";
    signals.outcome("chat", question, sample, sample.outcome);
  }
  /// The other probes run once, and time passes. `own`: 1 while the canary runs.
  void pass(Duration time, double own) {
    now = now + time;
    if (has_gauges)
      see(kProgress, {.outcome = Outcome::Pass, .at = now, .readings = {{kRunning, users + own}}});
    if (has_gateway) see(kUsers, {.at = now, .running = static_cast<std::uint64_t>(users)});
    see(kProcess, {.outcome = Outcome::Pass, .at = now, .readings = host, .host = {.life = life}});
  }
  /// A canary follows each 10 s after the previous one.
  void live(Duration length) {
    for (const Time end = now + length; now < end;) {
      const Duration token = in_duration(seconds_in(kToken) * slower);
      Sample sample = canary;
      sample.at = now;
      pass(queue + token, 1);
      for (int i = 1; i < kTokens; ++i) {
        if (user_comes_at > 0) users = i >= user_comes_at ? 1 : 0;
        pass(token, 1);
      }
      pass(token * kTokens, 1);  // the unstreamed request
      sample.latency = now - sample.at;
      (sample.outcome == Outcome::Timeout ? sample.partial : sample.readings) = Values{
          {"ttft", queue + token}, {"tpot", token}, {"tokens", double{kTokens}}, {"model", model}};
      if (const double tokens = drafts(); tokens > 0) {
        sample.readings["tpot"] = in_duration(seconds_in(token) / tokens);
        sample.readings["tokens"] = 1 + (tokens * (kTokens - 1));
        sample.readings[kTokensPerEvent] = tokens;
      }
      see(kCanary, sample);
      for (int i = 0; i < 10; ++i) pass(1s, 0);
      ever_asked = ever_asked || asks();
      ever_warned = ever_warned || !warning().empty();
    }
  }
  [[nodiscard]] bool asks() const { return signals.warnings().restarts.contains("a"); }
  [[nodiscard]] std::string warning() const { return signals.warnings().slow[{"chat", "a"}]; }
  void expect_restart_after_two_minutes() {
    live(100s);
    EXPECT_FALSE(ever_asked);
    live(40s);
    EXPECT_TRUE(asks());
  }

  Signals signals;
  Time now = Time{} + 1h;
  double slower = 1;
  std::function<double()> drafts = [] { return 0.0; };  // tokens in a step; 0: not reported
  double users = 0;
  int user_comes_at = 0;  // a token of each canary
  Duration queue{0};
  std::string model = "m";
  Sample canary{.outcome = Outcome::Pass};
  Values host{{kContention, 0.02}, {"cpu", 0.0}};
  std::uint64_t life = 1;
  bool has_gauges = true;
  bool has_gateway = false;
  bool ever_asked = false;
  bool ever_warned = false;
};

TEST_F(SlowNode, ThreeTimesWarnsAndFiveTimesRestarts) {
  slower = 2.5;
  live(10min);
  EXPECT_EQ(warning(), "");
  slower = 4;
  live(10min);
  EXPECT_NE(warning(), "");
  slower = 6;
  expect_restart_after_two_minutes();
}

TEST_F(SlowNode, IsFoundAlsoIfItsFirstCanariesWaitedInAQueue) {
  signals = Signals();
  signals.watch({{.service = "chat", .node = "a"}});
  queue = 15s;
  live(4min);
  queue = {};
  slower = 10;
  expect_restart_after_two_minutes();
}

TEST_F(SlowNode, ACanaryThatOnlyLoadedItsModelIsNoBaseline) {
  signals = Signals();
  signals.watch({{.service = "chat", .node = "a"}});
  has_gateway = true;
  const auto embeds = [this](Duration latency) {
    pass(10s, 0);
    see(kCanary, {.outcome = Outcome::Pass, .at = now, .latency = latency});
  };
  embeds(0s);
  for (int i = 0; i < 30; ++i) embeds(400ms);
  EXPECT_EQ(warning(), "");
  EXPECT_FALSE(asks());
  for (int i = 0; i < 30; ++i) embeds(4s);
  EXPECT_NE(warning(), "");
}

TEST_F(SlowNode, ANewProcessEndsTheRequestAndOnlySpeedEndsTheWarning) {
  slower = 10;
  expect_restart_after_two_minutes();
  ++life;
  live(1min);
  EXPECT_FALSE(asks());
  EXPECT_NE(warning(), "");
  slower = 1;
  live(20s);
  EXPECT_EQ(warning(), "");
}

TEST_F(SlowNode, ItsBaselineAndItsWarningOutliveTheDaemon) {
  slower = 10;
  live(1min);
  const std::string saved = encode(signals.speeds().at("chat"));
  signals = Signals();
  now = Time{} + 1s;  // a reboot
  signals.speeds()["chat"].restore(*decode<CanarySpeed>(saved), now);
  signals.watch({{.service = "chat", .node = "a"}});
  EXPECT_NE(warning(), "");
  expect_restart_after_two_minutes();
}

TEST_F(SlowNode, LostDraftsWarnAlsoAfterARestartOfTheDaemonAndRestartNothing) {
  drafts = [] { return 7.0; };
  live(1min);
  drafts = [] { return 1.0; };
  live(1min);
  EXPECT_FALSE(ever_warned);
  live(1min);
  EXPECT_NE(warning(), "");
  const std::string saved = encode(signals.speeds().at("chat"));
  signals = Signals();
  signals.speeds()["chat"].restore(*decode<CanarySpeed>(saved), now);
  signals.watch({{.service = "chat", .node = "a"}});
  live(1h);
  EXPECT_NE(warning(), "");
  EXPECT_FALSE(ever_asked);
  drafts = [] { return 7.0; };
  live(30s);
  EXPECT_EQ(warning(), "");
}

TEST_F(SlowNode, DraftsThatAreAcceptedNowAndThenAreNoSlowness) {
  for (const std::uint64_t percent : {20U, 50U, 80U, 95U}) {
    model = std::to_string(percent);
    Rng rng(1);
    int lucky = 3;
    drafts = [&] { return lucky-- > 0 || rng.between(1, 100) <= percent ? 7.0 : 1.0; };
    live(1h);
  }
  EXPECT_FALSE(ever_warned);
}

TEST_F(SlowNode, RarerEventsWithMoreTokensAreNoSlowness) {
  drafts = [] { return 1.0; };
  live(1min);
  drafts = [] { return 8.0; };
  slower = 8;
  live(1h);
  EXPECT_FALSE(ever_warned || ever_asked);
  slower = 80;
  expect_restart_after_two_minutes();
}

TEST_F(SlowNode, ABaselineOfTheFirstFormatGoesOnAtAnEngineWithDrafts) {
  const std::string saved = encode(signals.speeds().at("chat"), 1);
  signals = Signals();
  signals.speeds()["chat"].restore(*decode<CanarySpeed>(saved, 1), now);
  signals.watch({{.service = "chat", .node = "a"}});
  drafts = [] { return 4.0; };
  slower = 10;
  expect_restart_after_two_minutes();
  slower = 1;
  live(30s);
  EXPECT_EQ(warning(), "");
}

TEST_F(SlowNode, CanariesBesideUsersDoNotRefuteThoseThatRanAlone) {
  slower = 3.5;
  for (int i = 0; i < 3; ++i) {
    users = 0;
    live(1s);
    users = 1;
    live(20s);
  }
  EXPECT_NE(warning(), "");
}

TEST_F(SlowNode, ALateCanaryWithQuickTokensEndsASpellOnlyIfItLasts) {
  for (int i = 0; i < 4; ++i) {
    slower = 10, queue = 0s;
    live(20s);
    slower = 1, queue = 3s;
    live(1s);
  }
  EXPECT_TRUE(asks());
  live(2min);
  EXPECT_FALSE(asks());
  EXPECT_EQ(warning(), "");
}

TEST_F(SlowNode, ACanaryThatTimesOutOrIsAloneOnlyAtFirstConfirmsIt) {
  slower = 30;
  canary.outcome = Outcome::Timeout;
  user_comes_at = 5;
  expect_restart_after_two_minutes();
}

TEST_F(SlowNode, WithoutGaugesTheGatewayCountsIfTheProcessesRest) {
  has_gauges = false;
  slower = 10;
  live(1s);
  host["cpu"] = 1.0;  // requests pass by the gateway
  live(5min);
  has_gateway = true;
  live(5min);
  EXPECT_FALSE(ever_asked);
  host["cpu"] = 0.0;
  live(1min);
  EXPECT_TRUE(asks());
}

TEST_F(SlowNode, AnOverloadOrALongPromptBringsNoRestart) {
  slower = 40;
  for (const double requests : {1, 60}) {
    users = requests;
    live(20min);
  }
  EXPECT_FALSE(ever_asked);
}

TEST_F(SlowNode, ALongPromptDoesNotProlongABriefSlowness) {
  slower = 10;
  live(40s);
  users = 1;
  live(10min);
  EXPECT_FALSE(ever_asked);
}

TEST_F(SlowNode, OneQuickCanaryOfANewProcessEndsTheWarning) {
  slower = 10;
  live(3min);
  ++life;
  slower = 1;
  live(1s);
  EXPECT_EQ(warning(), "");
}

TEST_F(SlowNode, AnUnseenQueueAtOneSlotIsNoSlowness) {
  queue = 40s;
  live(20min);
  EXPECT_FALSE(ever_asked);
  EXPECT_EQ(warning(), "");
}

TEST_F(SlowNode, AnotherModelHasItsOwnBaseline) {
  model = "large";
  slower = 10;
  live(10min);
  EXPECT_FALSE(ever_asked);
  EXPECT_EQ(warning(), "");
}

TEST_F(SlowNode, ACauseOnItsHostIsNamedInstead) {
  slower = 10;
  const std::map<std::string, Values> causes{
      {"wait for a CPU", {{kContention, 0.5}}},
      {"another program is on its GPU", {{kContention, 0.0}, {kGpuContended, true}}},
      {"too hot", {{kContention, 0.0}, {kGpuHot, true}}},
      {"reads from disk", {{kContention, 0.0}, {kPreparing, true}}},
      {"than usual", {}}};
  for (const auto& [words, readings] : causes) {
    host = readings;
    live(10min);
    EXPECT_FALSE(ever_asked) << words;
    EXPECT_TRUE(warning().contains(words)) << warning();
  }
}

TEST_F(SlowNode, ACauseOnTheHostOfAWorkerIsNamedToo) {
  Watch watch{.service = "chat", .node = "a"};
  watch.other_parts = {.role = PartsWatch::Role::Head, .signs = {ActivitySign::CpuNeighbour}};
  signals.watch({watch});
  slower = 10;
  live(10min);
  EXPECT_FALSE(ever_asked);
  EXPECT_TRUE(warning().contains("wait for a CPU")) << warning();
}

TEST_F(SlowNode, RequestsThatPileUpDoNotEndTheWarning) {
  slower = 9;
  live(1min);
  users = 30;
  live(10min);
  EXPECT_NE(warning(), "");
}

TEST_F(SlowNode, ADecayThatRaisesTheLoadIsNotLearned) {
  for (int times = 2; times <= 20; ++times) {
    slower = times;
    users = times - 1;
    live(30s);
  }
  EXPECT_NE(warning(), "");
}

TEST_F(SlowNode, NorIsADecayAtASteadyRateOfManyUsers) {
  users = 4;
  live(5min);
  while (slower < 10) {
    slower *= 1.05;
    users = 4 * slower;
    live(30s);
  }
  live(1min);
  EXPECT_NE(warning(), "");
}

TEST_F(SlowNode, Only503RestartsANodeThatIsIdleAndHasServed) {
  canary = {.outcome = Outcome::Full, .cause = {.status = 429}};
  live(5min);
  canary.cause.status = 503;
  users = 4;
  live(5min);
  has_gauges = false;
  has_gateway = true;
  live(1min);
  users = 0;
  expect_restart_after_two_minutes();
  ++life;
  live(5min);
  EXPECT_FALSE(asks()) << "this process may still load";
}

TEST_F(SlowNode, AFallbackToTheCpuRestartsUnlessAnotherProgramHasTheGpu) {
  canary = {.outcome = Outcome::Warned, .left_gpu = true};
  host[kGpuShared] = true;
  live(5min);
  EXPECT_TRUE(warning().contains("another program"));
  host[kGpuShared] = false;
  expect_restart_after_two_minutes();
}

}  // namespace fettle::core::slow_node_test
