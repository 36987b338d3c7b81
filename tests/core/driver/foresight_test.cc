// What a run would do now: told before anything is done, by the code that does it.
#include "core/driver/foresight.h"

#include "base/bytes.h"
#include "core/state/codec.h"
#include "tests/support/rule_story.h"

namespace fettle::core {
namespace foresight_test {

/// `id: what would become of it`.
Names told(const Result<Foreseen>& foreseen) {
  if (!foreseen) return {foreseen.error().what};
  Names steps;
  for (const ForeseenStep& step : foreseen->steps) {
    steps.push_back(step.id + ": " + std::string(to_string(step.fate)));
  }
  return steps;
}

PlaybookSpec heal() {
  StepSpec other = program();
  other.id = "other";
  other.when = "node.verdict == 'healthy'";
  return playbook("heal", {{.id = "out", .action = kIsolate},
                           program(),
                           other,
                           {.id = "back", .action = kWait},
                           {.id = "in", .action = kRestore}});
}

TEST(Foresight, TellsEachStepAndChangesNothing) {
  const EngineStory story = healthy({"a", "b", "c"}, {heal()});
  const std::string before = encode(story.engine.state());
  const auto foreseen = foresee(story.engine.state(), "heal", "a");
  EXPECT_EQ(told(foreseen),
            (Names{"out: does", "heal: does", "other: does", "back: does", "in: does"}));
  EXPECT_EQ(foreseen->steps[0].hosts, Names{"m1"});
  EXPECT_EQ(foreseen->steps[1].hosts, Names{"m2"});
  EXPECT_EQ(foreseen->not_by_itself.size(), 1U) << "its node is well";
  EXPECT_EQ(encode(story.engine.state()), before);
}

TEST(Foresight, NamesWhatHoldsAStepAndWhatIsSkipped) {
  EngineStory story = healthy({"a", "b", "c"}, {heal()});
  story.all_say("b", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  const auto foreseen = foresee(story.engine.state(), "heal", "a");
  EXPECT_EQ(told(foreseen),
            (Names{"out: waits", "heal: does", "other: skips", "back: waits", "in: does"}));
  EXPECT_EQ(foreseen->steps[0].reason.substr(0, 13), "max_isolated:");
  EXPECT_EQ(foreseen->steps[2].reason, "`node.verdict == 'healthy'` does not hold");
}

TEST(Foresight, OfAHostThatDoesNotAllowItEndsThere) {
  EngineStory story = healthy({"a", "b", "c"}, {heal()});
  story.meets({.name = "m2", .incarnation = "i-m2"});
  const auto foreseen = foresee(story.engine.state(), "heal", "a");
  EXPECT_EQ(told(foreseen),
            (Names{"out: does", "heal: fails", "other: skips", "back: skips", "in: skips"}));
  EXPECT_EQ(foreseen->steps[1].reason,
            "the allow-list of m2 (allow.exec) does not hold /usr/local/lib/fettle/heal");
}

TEST(Foresight, TellsWhichOtherPlaybookWouldTakeTheNode) {
  PlaybookSpec first = heal();
  first.name = "first";
  first.priority = 1;
  EngineStory story = healthy({"a", "b", "c"}, {first, heal()});
  story.tell(command::Freeze{.length = std::chrono::hours(1), .by = "ann"});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  const auto foreseen = foresee(story.engine.state(), "heal", "a");
  ASSERT_TRUE(foreseen);
  EXPECT_EQ(foreseen->not_by_itself, Names{"the playbook first comes first"});
}

TEST(Foresight, OfWhatDoesNotExistSaysSo) {
  const EngineStory story = healthy({"a"}, {heal()});
  EXPECT_EQ(told(foresee(story.engine.state(), "other", "a")), Names{"no playbook named other"});
  EXPECT_EQ(told(foresee(story.engine.state(), "heal", "z")), Names{"no node named z"});
}

}  // namespace foresight_test
}  // namespace fettle::core
