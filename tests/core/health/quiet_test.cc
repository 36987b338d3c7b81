// Silences and maintenance windows: who is not paged, until when, and that Fettle goes on to act.
#include "core/health/quiet.h"

#include <gtest/gtest.h>

#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core {
namespace quiet_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::PrintToString;

ClientAnswer silences(EngineStory& story, const std::string& name, Duration length) {
  return story.tell(command::Silence{name, length, "anna", "a new disk"});
}

TEST(Silence, ASilencedNodePagesNobodyUntilItEndsAndIsStillTakenOut) {
  ToldStory story(three_nodes());
  EXPECT_TRUE(silences(story, "a", hours(2)).ok);
  story.dies("a");
  EXPECT_EQ(story.acted_on(kIsolate), std::vector<std::string>{"a"});
  story.live(hours(2) - seconds(1));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.live(seconds(5));
  EXPECT_EQ(story.heard.size(), 1U) << "it is still down, and the silence is over";
  EXPECT_TRUE(story.engine.state().silences.empty());
}

TEST(Silence, ThatNobodyOfAServiceAnswersIsToldUnlessTheServiceItselfIsSilenced) {
  for (const bool whole : {false, true}) {
    ToldStory story(three_nodes());
    for (const char* node : {"a", "b", "c"}) silences(story, node, hours(2));
    if (whole) silences(story, "chat", hours(2));
    for (const char* node : {"a", "b", "c"}) story.dies(node);
    story.live(hours(1));
    EXPECT_EQ(story.heard.size(), whole ? 0U : 1U) << PrintToString(story.heard);
  }
}

TEST(Silence, FallsDuringThatOfTheServiceAreNoCrashLoopAfterIt) {
  ToldStory story(story_spec({"a"}));
  silences(story, "chat", minutes(2));
  for (int i = 0; i < 4; ++i) {
    story.dies("a");
    story.live(seconds(10));
    story.returns("a");
    story.live(seconds(10));
  }
  story.live(minutes(10));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
}

TEST(Silence, OthersAreToldAsAlways) {
  ToldStory story(three_nodes());
  silences(story, "a", hours(2));
  story.dies("a");
  story.dies("b");
  story.live(minutes(5));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[0].alert.incidents.size(), 1U) << "b alone";
}

TEST(Silence, APlaybooksNoticeWakesNobodyEither) {
  Spec spec = three_nodes();
  spec.receivers.push_back({.name = "chat-team", .kind = "webhook"});
  StepSpec tell{.id = "tell", .action = kNotify};
  tell.input = {{"receiver", std::string("chat-team")}, {"text", std::string("a fell")}};
  spec.playbooks = {
      {.name = "heal", .mode = Mode::Enforce, .steps = {{.id = "out", .action = kIsolate}, tell}}};
  for (const bool silent : {false, true}) {
    ToldStory story(spec);
    if (silent) silences(story, "a", hours(2));
    story.dies("a");
    story.live(minutes(1));
    EXPECT_EQ(story.heard.size(), silent ? 0U : 1U) << PrintToString(story.heard);
  }
}

TEST(Silence, EndsEarlyByAWord) {
  ToldStory story(three_nodes());
  silences(story, "a", hours(2));
  story.dies("a");
  story.live(minutes(10));
  EXPECT_TRUE(story.tell(command::EndSilence{"a", "anna"}).ok);
  story.live(seconds(5));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_EQ(story.tell(command::EndSilence{"a", "anna"}).code, Code::NotFound);
}

TEST(Silence, OfANameThatIsANodesAndAServicesSaysWhichOne) {
  Spec spec = story_spec({"chat", "b", "c"});  // the service is called chat, too
  spec.services[0].max_isolated = 3;
  ToldStory story(std::move(spec));
  EXPECT_EQ(silences(story, "chat", hours(2)).text,
            "chat is a node and a service. Say which one: node/chat or service/chat");
  EXPECT_TRUE(silences(story, "node/chat", hours(2)).ok);
  story.dies("chat");
  story.live(minutes(5));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.dies("b");
  story.live(minutes(5));
  EXPECT_EQ(story.heard.size(), 1U) << "the service is not silenced";
  EXPECT_TRUE(story.tell(command::EndSilence{"node/chat", "anna"}).ok);
  EXPECT_TRUE(story.engine.state().silences.empty());
}

TEST(Silence, MayAlwaysSayWhatItIsOf) {
  ToldStory story(three_nodes());
  EXPECT_TRUE(silences(story, "service/chat", hours(2)).ok);
  EXPECT_EQ(silences(story, "service/a", hours(2)).text, "no node or service named service/a");
  for (const char* node : {"a", "b", "c"}) story.dies(node);
  story.live(minutes(5));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  EXPECT_TRUE(story.tell(command::EndSilence{"chat", "anna"}).ok);
}

TEST(Silence, NeedsAnEndAndSomethingToSilence) {
  ToldStory story(three_nodes());
  EXPECT_EQ(silences(story, "a", Duration{0}).text, "a silence needs an end: add --for 2h");
  EXPECT_EQ(silences(story, "z", hours(1)).text, "no node or service named z");
}

Spec with_window(Spec spec) {
  spec.maintenance.push_back({.name = "patch", .nodes = {"a"}, .times = "02:00-04:00"});
  return spec;
}

TEST(Window, InItANodePagesNobodyAndStillLeavesTraffic) {
  ToldStory story(with_window(three_nodes()));
  story.tell(command::WindowOpened{"patch", hours(2)});
  story.dies("a");
  EXPECT_EQ(story.acted_on(kIsolate), std::vector<std::string>{"a"});
  story.live(hours(2) - seconds(1));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.live(seconds(5));
  EXPECT_EQ(story.heard.size(), 1U) << "it ends by itself, also without a leader's word";
}

TEST(Window, InItANodeIsNotRepaired) {
  EngineStory story = units_healthy(with_window(unit_spec({"a", "b", "c"})));
  story.tell(command::WindowOpened{"patch", hours(2)});
  dies(story, "a");
  EXPECT_EQ(units_of(story, kEvidence), Names{});
  EXPECT_EQ(story.held_by("a"), Names{"maintenance"});
  story.tell(command::WindowClosed{"patch"});
  EXPECT_EQ(units_of(story, kEvidence), Names{"a.service"}) << "the first step of its restart";
}

TEST(Window, ThatTheSpecDoesNotNameIsNotOpened) {
  ToldStory story(three_nodes());
  story.tell(command::WindowOpened{"patch", hours(2)});
  EXPECT_TRUE(story.engine.state().windows.empty());
}

}  // namespace quiet_test
}  // namespace fettle::core
