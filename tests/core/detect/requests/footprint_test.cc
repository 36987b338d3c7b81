// When Fettle may send an inference, and what users' responses say in the place of a canary.
#include <gtest/gtest.h>

#include "core/detect/depth_check.h"
#include "core/detect/footprint/bypass_watch.h"
#include "core/detect/footprint/inference_policy.h"
#include "core/detect/footprint/response_watch.h"
#include "core/detect/requests/slowness.h"

namespace fettle::core {
namespace {

using namespace std::chrono_literals;

/// A healthy node with one slot behind the gateway, whose canary is proposed every 30 s.
class Footprint : public ::testing::Test {
 public:
  using Is = InferencePolicy::Decision::Is;

  Footprint() {
    node.users.outcome = Outcome::Nothing;
    node.users.activity.is_checked = true;
    EXPECT_EQ(canaries_in(90s), InferencePolicy::kFirstCanaries);
  }

  /// `each` runs before each turn. It also counts the tests anew.
  int canaries_in(Duration span, const std::function<void()>& each = [] {}) {
    int sent = comparisons = depth_checks = 0;
    for (const Time end = node.now + span; node.now < end; node.now = node.now + 30s) {
      each();
      if (policy.canary(canary, node).is != Is::Send) continue;
      const InferencePolicy::Tests tests = policy.send(canary, evicts, node);
      policy.probed(kCanary,
                    {.probe = canary.probe, .at = node.now, .canary = true, .sent = node.now},
                    result, counters, node.now);
      ++sent;
      comparisons += tests.compares ? 1 : 0;
      depth_checks += tests.checks_depth ? 1 : 0;
    }
    return sent;
  }
  int canaries_with_users(Duration span) {
    return canaries_in(span, [this] { node.users.activity.used_at = node.now; });
  }

  InferencePolicy policy;
  CounterRecord counters;
  InferencePolicy::Canary canary{"canary", "model"};
  NodeSituation node{.now = Time{} + 1h, .hints = {.may_skip = true}};
  Judgement result{.counted = Outcome::Pass, .seen = Outcome::Pass};
  bool evicts = true;
  int comparisons = 0, depth_checks = 0;
};

TEST_F(Footprint, AConversationMeetsOnlyTheDailyComparison) {
  EXPECT_EQ(canaries_with_users(23h), 0);
  EXPECT_EQ(canaries_with_users(2h), 1);
  EXPECT_EQ(std::pair(comparisons, depth_checks), std::pair(1, 0));
  EXPECT_EQ(canaries_in(9min), 0);
  EXPECT_EQ(canaries_in(2min), 1);
  EXPECT_EQ(depth_checks, 1);
}

TEST_F(Footprint, EachSuspicionSendsOneCanary) {
  canaries_with_users(1min);
  policy.call();
  EXPECT_EQ(canaries_with_users(5min), 1);
  node.users.activity.doubted_at = node.now;
  EXPECT_TRUE(policy.take_hurry(node.users));
  EXPECT_FALSE(policy.take_hurry(node.users));
  EXPECT_EQ(canaries_with_users(5min), 1);
  policy.probed(kProgress, {}, {.counted = Outcome::NoProgress}, counters, node.now);
  EXPECT_EQ(canaries_with_users(5min), 1);
  EXPECT_EQ(comparisons, 0);
}

TEST_F(Footprint, TroubleSendsACanaryOnlyToItsModel) {
  node.users.activity.trouble = {node.now, stable_hash("other")};
  EXPECT_EQ(canaries_with_users(5min), 0);
  node.users.activity.trouble = {node.now, stable_hash("model")};
  EXPECT_EQ(canaries_with_users(5min), 1);
}

TEST_F(Footprint, OneLateHealthCheckIsNoSuspicion) {
  const Question health{.from = From::Each};
  policy.probed(health, {}, {.confirm = true, .counted = Outcome::Timeout}, counters, node.now);
  EXPECT_EQ(canaries_with_users(5min), 0);
  policy.probed(health, {}, {.counted = Outcome::Timeout}, counters, node.now);
  EXPECT_EQ(canaries_with_users(5min), 1);
}

TEST_F(Footprint, ASlowOrFailingCanaryKeepsItsPace) {
  policy.call();
  result.speed_check.is_slow = true;
  EXPECT_EQ(canaries_with_users(5min), 10);
  result = {.counted = Outcome::Timeout, .seen = Outcome::Timeout};
  EXPECT_EQ(canaries_with_users(5min), 10);
}

TEST_F(Footprint, TheCanaryGoesOnWhereNobodyReadsTheResponses) {
  node.users.activity.is_checked = false;
  EXPECT_EQ(canaries_with_users(1h), 120);
  EXPECT_EQ(comparisons, 0);
  node.users = {};
  EXPECT_EQ(canaries_in(1h), 120);
}

TEST_F(Footprint, AnEngineWithAPagedCacheKeepsAllItsTests) {
  evicts = false;
  canaries_in(1min);
  EXPECT_EQ(canaries_with_users(1h), 120);
  EXPECT_EQ(depth_checks, 120);
}

TEST_F(Footprint, AnotherHostsGatewayStandsInToo) {
  node.hints.users = CanaryHints::Users::Checked;
  EXPECT_EQ(canaries_in(1h), 0);
  node.hints.in_doubt = true;
  EXPECT_EQ(canaries_in(1min), 2);
}

TEST_F(Footprint, AnIdleNodeGetsOneCanaryInFiveMinutesUnlessItIsAStandby) {
  canaries_in(10min);
  EXPECT_EQ(canaries_in(48h), 48 * 12);
  EXPECT_EQ(comparisons, 2);
  node.observers = 3;
  EXPECT_EQ(canaries_in(1h), 4);
  node.hints.may_skip = false;
  EXPECT_EQ(canaries_in(1h), 120);
}

TEST_F(Footprint, CountersShowUsersWhoPassByTheGateway) {
  double steps = 0, users_steps = 0;
  const auto read = [&] {
    for (const Duration ago : {20s, 10s}) {
      steps += ago == 20s && comparisons > 0 ? 8 : users_steps;  // the first follows a canary
      const Sample sample{.outcome = Outcome::Pass,
                          .at = node.now - ago,
                          .readings = {{kHeartbeat, steps}, {kRunning, 0.0}, {kWaiting, 0.0}}};
      counters.take(sample);
      policy.probed(kProgress, sample, result, counters, node.now);
    }
  };
  canaries_in(8min, read);
  canaries_in(1min);
  EXPECT_EQ(canaries_in(1h, read), 12);
  users_steps = 100;
  EXPECT_EQ(canaries_in(1h, read), 120);
}

TEST_F(Footprint, ANodeWithUnknownFlagsGetsOneChanceToSleep) {
  node.may_sleep = true;
  canaries_in(10min);
  EXPECT_EQ(canaries_in(1h), 0);
  EXPECT_FALSE(policy.may_read_counters(false, node));
  canaries_in(5min);
  EXPECT_EQ(canaries_in(1h), 12);
  EXPECT_TRUE(policy.may_read_counters(false, node));
  node.sleeps = true;
  EXPECT_EQ(canaries_in(48h), 0);
}

TEST_F(Footprint, OnlyAMissingProofRunsBetweenUsersRequests) {
  canaries_with_users(1min);
  policy.await_proof("model", true, node.now);
  EXPECT_EQ(canaries_with_users(2min), 1);
  EXPECT_TRUE(policy.may_prove("model", true, true, node));
  EXPECT_FALSE(policy.may_prove("model", false, true, node));
  canaries_in(11min);
  EXPECT_TRUE(policy.may_prove("model", false, true, node));
  node.users.running = 1;
  EXPECT_FALSE(policy.may_prove("model", true, true, node));
}

TEST_F(Footprint, TheProofPausesWhileARolloutMeasuresTheNode) {
  EXPECT_TRUE(policy.may_prove("model", true, false, node));
  node.users.activity.is_compared = true;
  EXPECT_FALSE(policy.may_prove("model", true, false, node));
}

TEST_F(Footprint, AllYieldToAChangeOfModel) {
  node.changes_model = true;
  policy.call();
  EXPECT_EQ(policy.canary(canary, node).is, Is::Rest);
  EXPECT_FALSE(policy.may_prove("model", true, false, node));
  EXPECT_FALSE(policy.may_read_counters(true, node));
}

TEST_F(Footprint, TheDepthChecksPromptExcusesSilenceUntilAUserWaits) {
  policy.reads_own_prompt(node.now + 1min);
  EXPECT_TRUE(policy.excuses_silence(node));
  node.users.running = 1;
  EXPECT_FALSE(policy.excuses_silence(node));
}

TEST(CanaryYields, UnlessAnOperatorAsksForMore) {
  ProbeSpec canary{.interval = 30s};
  EXPECT_TRUE(canary_yields(canary));
  canary.interval = 5s;
  EXPECT_FALSE(canary_yields(canary));
  canary.options["yields"] = true;
  EXPECT_TRUE(canary_yields(canary));
}

TEST(DepthPrompt, IsSizedByTheMeasuredSpeed) {
  const auto first_length = [](Duration token) {
    DepthCheck check({});
    return check.next({.now = Time{} + 1h, .timeout = 60s, .token_time = token}, 1) ? check.tokens()
                                                                                    : 0;
  };
  EXPECT_EQ(first_length(1ms), 1024);
  EXPECT_EQ(first_length(50ms), 256);
  EXPECT_EQ(first_length(140ms), 0);
  DepthCheck check({});
  ASSERT_TRUE(check.next({.now = Time{} + 1h, .timeout = 60s}, 1));
  check.answered({.cold = true, .cached = true, .prompt_tokens = 224, .latency = 31s});
  EXPECT_FALSE(check.next({.now = Time{} + 61min, .timeout = 60s}, 2));
}

class UsersResponses : public ::testing::Test {
 public:
  int doubts_in(int responses, Duration took, bool looks_wrong = false) {
    int doubts = 0;
    for (; responses > 0; --responses) {
      now = now + took;
      const EndedRequest request{.ending = Ending::Whole,
                                 .speaks = true,
                                 .took = took,
                                 .streamed = first_token > 0s,
                                 .is_attempt = true,
                                 .first_token = first_token,
                                 .model = model,
                                 .looks_wrong = looks_wrong,
                                 .tokens = tokens};
      watch.ended(request, now);
      slowness.timed(timing_of(request, now), {}, 3);
      watch.writes_slower(slowness.writes_slower(), now);
      doubts += watch.activity().doubted_at == now ? 1 : 0;
    }
    return doubts;
  }

  ResponseWatch watch;
  SlownessTest slowness;
  Duration first_token{0};
  std::uint64_t model = 1, tokens = 100;
  Time now = Time{} + 2h;
};

TEST_F(UsersResponses, ShowTheLoadOptionsOfTheNewestRequestUnlessItFailed) {
  const auto& known = watch.activity().load_options;
  const RequestLook runs{.speaks = true, .model = 1, .load_options = R"({"num_gpu":99})"};
  watch.polled(1, std::array{&runs}, now);
  EXPECT_EQ(known.at(1), runs.load_options);
  EndedRequest request{.speaks = true, .is_attempt = true, .model = 1};
  request.load_options = runs.load_options;
  for (const Ending ending : {Ending::Failed, Ending::Whole}) {
    request.ending = ending;
    watch.ended(request, now);
    EXPECT_EQ(known.contains(1), ending == Ending::Whole);
  }
  doubts_in(1, 1s);
  EXPECT_TRUE(known.empty());
}

TEST_F(UsersResponses, SlownessIsDoubtedOnceAndAgainIfItGrowsByHalf) {
  EXPECT_EQ(doubts_in(5, 1s), 0);
  EXPECT_EQ(doubts_in(1, 20s), 0);  // a long prompt
  EXPECT_EQ(doubts_in(1, 1s), 0);
  EXPECT_EQ(doubts_in(100, 4s), 1);
  EXPECT_EQ(doubts_in(5, 5s), 0) << "a deep context";
  EXPECT_EQ(doubts_in(2, 10s), 1);
  watch.restarted();
  EXPECT_EQ(doubts_in(2, 10s), 1);
}

TEST_F(UsersResponses, MoreTokensAnotherModelOrALateFirstTokenAreNoSlowness) {
  tokens = 32;
  doubts_in(5, 1s);
  tokens = 127;
  EXPECT_EQ(doubts_in(5, 4s), 0);
  model = 2;
  EXPECT_EQ(doubts_in(5, 40s), 0);
  first_token = 100ms;
  doubts_in(5, 1s);
  first_token = 9s;
  EXPECT_EQ(doubts_in(5, 10s), 0);
  first_token = 100ms;
  EXPECT_EQ(doubts_in(2, 10s), 1);
}

TEST(UsualText, EachComparisonNeedsTwiceTheEvidence) {
  UsualText text;
  const auto calls_at = [&](TextKind kind) {
    for (int count = 1; count <= 1000; ++count) {
      if (text.calls_after(kind, Time{} + 1h)) return count;
    }
    return 0;
  };
  EXPECT_EQ(calls_at(TextKind::OtherScript), 0);
  EXPECT_EQ(calls_at(TextKind::Jumble), 3);
  EXPECT_EQ(calls_at(TextKind::Jumble), 0);
  EXPECT_EQ(calls_at(TextKind::Words), 0);
  EXPECT_EQ(calls_at(TextKind::Jumble), 6);
  EXPECT_EQ(calls_at(TextKind::Signs), 36);
}

TEST(UsualText, Base64NowAndThenCallsForNothing) {
  UsualText text;
  for (int i = 0; i < 100; ++i)
    EXPECT_FALSE(text.calls_after(i % 2 == 0 ? TextKind::Jumble : TextKind::Words, Time{} + 1h));
}

TEST(BypassWatch, OnlyWorkThatNobodyHasAskedForShowsIt) {
  BypassWatch watch;
  CounterRecord before;
  Time now = Time{} + 1h;
  double tokens = 0;
  const auto shows = [&](int readings, double more, Time known_until) {
    bool shown = false;
    for (; readings > 0; --readings) {
      now = now + 5s;
      const Sample sample{.outcome = Outcome::Pass,
                          .at = now,
                          .readings = {{kHeartbeat, tokens += more}, {kRunning, 0.0}}};
      shown |= watch.read(EngineCounters::in(sample.readings), before, known_until, true, now);
      before.take(sample);
    }
    return shown;
  };
  EXPECT_FALSE(shows(20, 9, kNever));
  EXPECT_FALSE(shows(20, 9, {})) << "it goes on with a request whose client has left";
  EXPECT_FALSE(shows(1, 0, {}) || shows(2, 9, {}));
  EXPECT_TRUE(shows(1, 9, {}));
  EXPECT_EQ(watch.discount({Outcome::Nothing}, now).outcome, Outcome::CannotProbe);
  EXPECT_EQ(watch.discount({Outcome::Nothing}, now + 10min).outcome, Outcome::Nothing);
}

TEST_F(UsersResponses, LoopsNowAndThenAreDoubtedOnceAndLoopsInARowAgain) {
  EXPECT_EQ(doubts_in(1, 1s, true), 1);
  for (int i = 0; i < 10; ++i) {
    doubts_in(1, 1s);
    EXPECT_EQ(doubts_in(1, 1s, true), 0);
  }
  EXPECT_EQ(doubts_in(1, 1s, true), 1);
}

TEST_F(UsersResponses, ARequestBehindAnotherModelMeansAChangeBack) {
  doubts_in(1, 1s);
  RequestLook running{.model = 2}, waiting{.model = 1};
  running.age = 2min;
  waiting.age = 1min;
  watch.polled(2, std::array<const RequestLook*, 2>{&waiting, &running}, now);
  EXPECT_EQ(watch.activity().next_model, 1U);
}

TEST_F(UsersResponses, AChangeOfModelHasALimit) {
  doubts_in(1, 1s);
  RequestLook request{.model = 2};
  const std::array<const RequestLook*, 1> list{&request};
  watch.polled(1, list, now);
  EXPECT_EQ(watch.activity().next_model, 2U);
  request.age = ResponseWatch::kChangeOfModelTakes;
  watch.polled(1, list, now);
  EXPECT_FALSE(watch.activity().next_model);
}

}  // namespace
}  // namespace fettle::core
