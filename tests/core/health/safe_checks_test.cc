// Stories of how Fettle's own requests do no harm: one node goes first, a hang stops a check, and
// maintenance pauses the canary.
#include <gtest/gtest.h>

#include "core/driver/level_policy.h"
#include "core/health/canary_hints.h"
#include "tests/core/health/agreement_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::agreement_test {

class SafeChecks : public Agreeing {
 protected:
  SafeChecks() {
    for (const char* node : {"a", "b", "c"}) passes(story, node);
  }
  void hangs_after(const std::string& node, UnansweredCheck check) {
    passes(story, node, {.unanswered = check});
    story.dies(node);
  }
  /// The text of the one warning of a stopped check; empty: there is none.
  [[nodiscard]] std::string stopped() const {
    for (const auto& [about, id] : story.engine.state().troubles) {
      if (about.trouble == Trouble::Canary) return story.engine.state().incidents.at(id).reason;
    }
    return "";
  }
  [[nodiscard]] bool paused(const std::string& node) const {
    return hints_for(story.engine.state(), node).paused;
  }
  void maintains(const std::string& node) {
    ASSERT_TRUE(story.tell(command::Maintain{node, minutes(10), "ann", ""}).ok);
    story.live(seconds(1));
  }
};

TEST_F(SafeChecks, TheOthersGetTheQuestionsAMinuteAfterTheFirstNode) {
  story.live(minutes(5));
  EXPECT_TRUE(hints("a").enabled);
  EXPECT_FALSE(hints("b").enabled) << "a has not responded yet";
  passes(story, "a", {.result = result_at(0)});
  story.live(seconds(59));
  EXPECT_FALSE(hints("b").enabled);
  story.live(seconds(1));
  EXPECT_TRUE(hints("b").enabled && hints("c").enabled);
}

TEST_F(SafeChecks, EachLongerPromptHasItsOwnMinute) {
  all_agree(story);
  EXPECT_TRUE(hints("a").goes_first);
  EXPECT_FALSE(hints("b").goes_first);
  passes(story, "a", {.tried_tokens = 1024}, 1);
  passes(story, "c", {.tried_tokens = 9000});
  story.live(seconds(59));
  EXPECT_EQ(hints("b").cleared_tokens, 0U);
  story.live(seconds(1));
  EXPECT_EQ(hints("b").cleared_tokens, 1024U);
  passes(story, "a", {.tried_tokens = 2048}, 1);
  story.live(seconds(30));
  passes(story, "a", {.tried_tokens = 4096}, 1);
  story.live(seconds(59));
  EXPECT_EQ(hints("b").cleared_tokens, 1024U);
  story.live(seconds(1));
  EXPECT_EQ(hints("b").cleared_tokens, 4096U);
}

TEST_F(SafeChecks, TheMinuteCountsOnlyWhileTheFirstNodeIsHealthy) {
  passes(story, "a", {.result = result_at(0)});
  story.live(seconds(50));
  story.dies("a");
  story.live(minutes(2));
  EXPECT_FALSE(hints("b").enabled);
  story.returns("a");
  story.live(seconds(59));
  EXPECT_FALSE(hints("b").enabled);
  story.live(seconds(1));
  EXPECT_TRUE(hints("b").enabled);
}

TEST_F(SafeChecks, OneHangStopsTheDepthCheckAndTheWarningNamesThePrompt) {
  all_agree(story);
  hangs_after("a", {ResultTest::Depth, 8192});
  EXPECT_TRUE(hints("b").enabled);
  EXPECT_FALSE(hints("b").depth);
  EXPECT_EQ(stopped(),
            "a hung or died after Fettle's prompt of 8192 tokens. chat gets no depth check until "
            "the spec changes: set `depth.tokens_per_hour` at the canary to 32768 or less");
}

TEST_F(SafeChecks, OneHangStopsQuestionsThatTheNodeHasNeverAnswered) {
  hangs_after("a", {ResultTest::Questions});
  EXPECT_TRUE(stopped().starts_with("a hung or died after Fettle's agreement questions"));
  story.returns("a");
  passes(story, "a");
  story.live(minutes(5));
  EXPECT_FALSE(hints("a").enabled || hints("b").enabled);
}

TEST(SafeChecksInADrill, TheDrillsOwnFaultIsBlamedOnNoQuestion) {
  Spec spec = with_canary(unit_spec({"a", "b", "c"}));
  spec.drills = {{.name = "kill-one", .service = "chat"}};
  EngineStory story = units_healthy(spec);
  for (const char* node : {"a", "b", "c"}) passes(story, node);
  story.shows("m1", {});
  const ClientAnswer begun =
      story.tell(command::SteerDrill{.drill = "kill-one", .node = "a", .by = "ann"});
  ASSERT_TRUE(begun.ok) << begun.text;
  passes(story, "a", {.unanswered = {.check = ResultTest::Questions}});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_TRUE(agreement_of(story.engine.state(), "a").death_counted);
  EXPECT_FALSE(story.engine.state().agreements.services.at("chat").questions.stopped);
}

TEST_F(SafeChecks, TheRestartOfANodeWithWrongResultsIsBlamedOnNoCheck) {
  all_agree(story);
  fails(story, "b");
  ASSERT_FALSE(in_traffic("b"));
  story.dies("b");
  canaries(story, "b", {.agreement = {.unanswered = {ResultTest::Depth, 1024}}});
  EXPECT_TRUE(agreement_of(story.engine.state(), "b").death_counted);
  EXPECT_EQ(stopped(), "");
  story.returns("b");
  EXPECT_TRUE(hints("b").depth && hints("b").required);
}

TEST_F(SafeChecks, ACheckThatWasOnlySlowGoesOn) {
  all_agree(story);
  passes(story, "a", {.unanswered = {ResultTest::Depth, 8192}});
  passes(story, "a");
  story.dies("a");
  EXPECT_TRUE(hints("b").depth);
  EXPECT_EQ(stopped(), "");
}

TEST_F(SafeChecks, MaintenancePausesTheCanaryUntilItsTimeEnds) {
  maintains("a");
  EXPECT_TRUE(paused("a"));
  EXPECT_FALSE(paused("b"));
  EXPECT_TRUE(hints("b").goes_first);
  story.live(minutes(10));
  EXPECT_FALSE(paused("a"));
}

TEST_F(SafeChecks, ARestartEndsThePause) {
  maintains("a");
  story.dies("a");
  EXPECT_FALSE(paused("a"));
}

TEST_F(SafeChecks, AnEngineThatReportsItsSleepNeedsNoPause) {
  maintains("a");
  story.all_say("a", Verdict::Degraded, Outcome::Asleep);
  story.returns("a");
  EXPECT_TRUE(story.node("a").work);
  EXPECT_FALSE(paused("a"));
}

TEST_F(SafeChecks, ObserveOnlyWarnsAndHoldsNoGate) {
  all_agree(story);
  applies([](ServiceSpec& service) { service.agreement = Agreement::Observe; });
  canaries(story, "b", {.grade = Verdict::Down, .outcome = Outcome::Nonsense});
  passes(story, "c", difference());
  EXPECT_FALSE(hints("b").enforced || hints("b").required);
  EXPECT_TRUE(hints("c").only_warns);
  EXPECT_EQ(warnings(), Names{"c"});
  const State& state = story.engine.state();
  EXPECT_FALSE(is_held_by_warning(state, state.spec.services[0], "c"));
}

TEST(SafeChecksAtLevel2, ObserveIsRefused) {
  const EngineStory story(with_canary(story_spec({"a", "b"})), {"m1", "m2", "m3"}, 2);
  Spec spec = story.engine.state().spec;
  spec.services[0].agreement = Agreement::Observe;
  EXPECT_FALSE(check_level(story.engine.state(), spec));
}

}  // namespace fettle::core::agreement_test
