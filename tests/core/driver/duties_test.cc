// A leader's duties, told as what it hears and what leaves it.
#include "core/driver/duties.h"

#include <gtest/gtest.h>

#include "core/driver/reach.h"
#include "core/engine/usable.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace duties_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// m1 leads a group whose every proposal is applied at once.
class Leader : public testing::Test {
 protected:
  Leader() : story(spec()), duties(story.engine, "m1") {
    for (const char* name : {"m2", "m3"}) duties.up(now, name);
    story.everything_is_healthy();
  }
  static Spec spec() {
    Spec spec = story_spec({"a", "b", "c"});
    spec.services[0].traffic.hosts = {"m2"};
    return spec;
  }
  void leads(std::uint64_t term = 7) {
    duties.elected(now, Term{term});
    take(duties.begin(now));
  }
  /// What it is to do is done, except that a majority may not answer.
  void take(Duties::Effects effects) {
    for (duties::Effect& effect : effects) {
      if (auto* one = std::get_if<duties::Propose>(&effect)) {
        proposed.push_back(one->command);
        if (full) {
          duties.refused(true);
        } else {
          apply(one->command);
        }
      } else if (const auto* asked = std::get_if<duties::Confirm>(&effect)) {
        last_asked = asked->token;
        if (hears_majority) take(duties.confirmed(asked->token, true));
      } else if (const auto* order = std::get_if<duties::Order>(&effect)) {
        const std::string by = order->via == "m1" ? "" : " by " + order->via;
        orders.push_back(order->task.key.host + by + (order->again ? " again" : ""));
        fences.push_back(order->task.fence);
      }
    }
  }
  void apply(const Command& command) {
    story.now = std::max(story.now, now);
    story.tell(command);
    duties.applied(command);
    take(duties.decided(story.effects));
  }
  void pass(Duration duration) {
    now = now + duration;
    take(duties.tick(now));
  }
  /// Two observers of `a` say that it is down; the engine decides to isolate it at m2's director.
  void node_dies() {
    for (const char* observer : {"m1", "m2"}) hears(observer, Verdict::Down);
    hears("m3", Verdict::Down);
  }
  void hears(const std::string& observer, Verdict grade) {
    Opinion opinion{
        .node = "a",
        .watch_revision = watch_revision_of(story.engine.state(), "a", observer),
        .sequence = ++story.sequence,
        .classes = {
            {.question = {FaultClass::Reachability}, .grade = grade, .outcome = Outcome::Refused}}};
    newest = {observer, "i-" + observer, {opinion}};
    if (duties.hears(newest)) take(duties.propose_heard());
  }
  void answers(const command::TaskFinished& answer) {
    if (duties.hears(answer)) take(duties.propose_heard());
  }
  std::vector<std::string> sent() { return std::exchange(orders, {}); }

  EngineStory story;
  Duties duties;
  Time now{seconds(1000).count() * 1'000'000'000};
  bool hears_majority = true;
  std::uint64_t last_asked = 0;
  bool full = false;  // Raft takes no proposal
  std::vector<Command> proposed;
  std::vector<std::string> orders;
  std::vector<Fence> fences;
  command::ReportOpinions newest;
};

using Words = std::vector<std::string>;

TEST_F(Leader, AHashThatComesBeforeItLeadsSurelyIsKept) {
  story.index = Bounds{}.hash_every - 1;
  story.tell(command::Wake{});
  const auto own = story.engine.newest_hash();
  ASSERT_TRUE(own);
  duties.elected(now, Term{7});
  take(duties.hears(command::StateHash{"m2", own->index, own->hash}));
  take(duties.begin(now));
  EXPECT_TRUE(story.engine.state().hashes.at(own->index).contains("m2"));
}

TEST_F(Leader, ALevelThatWasRefusedIsRaisedOnceTheVoterIsNewAgain) {
  const std::uint32_t kNewer = EngineStory::level + 1;
  story = EngineStory(spec(), {"m1", "m2", "m3"}, kNewer);
  const auto m3_supports = [&](std::uint32_t level) {
    MemberFacts facts = story.engine.state().members.at("m3");
    facts.level = level;
    story.meets(facts);
  };
  m3_supports(EngineStory::level);
  leads();
  m3_supports(kNewer);
  Duties::Effects on_its_way = duties.tick(now);
  m3_supports(EngineStory::level);
  take(std::move(on_its_way));
  ASSERT_EQ(story.engine.state().level, EngineStory::level);
  m3_supports(kNewer);
  pass(seconds(1));
  EXPECT_EQ(story.engine.state().level, kNewer);
}

TEST_F(Leader, TheRefusalOfAnotherCommandRepeatsNoWords) {
  leads();
  ASSERT_TRUE(duties.hears(command::ReportDirectors{"m2", {{"chat", {.process = "7"}}}}));
  ASSERT_EQ(duties.propose_heard().size(), 1U);
  duties.refused(false);
  EXPECT_TRUE(duties.tick(now).empty());
}

TEST_F(Leader, AnOrderLeavesOnceAMajorityHasConfirmedTheLeadership) {
  leads();
  hears_majority = false;
  node_dies();
  EXPECT_EQ(sent(), Words{});
  hears_majority = true;
  pass(seconds(1));
  EXPECT_EQ(sent(), Words{"m2 again"});
  EXPECT_EQ(fences.back().term, Term{7}) << "and under the term that was confirmed";
}

TEST_F(Leader, AnOrderIsSentAgainEverySecondUntilItsAnswerIsKnown) {
  leads();
  node_dies();
  EXPECT_EQ(sent(), Words{"m2"});
  pass(milliseconds(900));
  EXPECT_EQ(sent(), Words{});
  pass(milliseconds(100));
  EXPECT_EQ(sent(), Words{"m2 again"}) << "the order or its answer was lost on the way";
  const TaskKey key = story.performed.back().key;
  answers({key, {TaskState::Done, "", {}}});
  pass(seconds(1));
  EXPECT_EQ(sent(), Words{});
}

TEST_F(Leader, AHostWhoseLinkIsBackIsAskedAtOnce) {
  leads();
  node_dies();
  sent();
  take(duties.down(now, "m2"));
  take(duties.up(now, "m2"));
  EXPECT_EQ(sent(), Words{"m2 again"});
}

TEST_F(Leader, WhoLostTheLeadershipSendsNothing) {
  leads();
  hears_majority = false;
  node_dies();
  duties.end();
  take(duties.confirmed(1, true));
  pass(seconds(5));
  EXPECT_EQ(sent(), Words{});
  EXPECT_EQ(duties.wake_at(), kNever);
}

TEST_F(Leader, AnAnswerIsProposedOnceHoweverOftenItComes) {
  leads();
  node_dies();
  full = true;
  proposed.clear();
  const command::TaskFinished answer{story.performed.back().key, {TaskState::Done, "", {}}};
  answers(answer);
  answers(answer);
  EXPECT_EQ(proposed.size(), 1U);
  full = false;
  pass(milliseconds(1));
  EXPECT_EQ(proposed.size(), 2U) << "there was no room for it: once more";
}

TEST_F(Leader, AnAnswerThatCrossedTheSecondAskingIsNoLateOne) {
  leads();
  node_dies();
  const command::TaskFinished answer{story.performed.back().key, {TaskState::Done, "", {}}};
  answers(answer);
  proposed.clear();
  answers(answer);
  EXPECT_TRUE(proposed.empty()) << "the group would call it late";
}

TEST_F(Leader, AnOrderThatWasAnsweredBeforeTheMajorityConfirmedIsNotSentAgain) {
  leads();
  node_dies();
  hears_majority = false;
  pass(seconds(1));
  const std::uint64_t asked = last_asked;
  answers({story.performed.back().key, {TaskState::Done, "", {}}});
  sent();
  take(duties.confirmed(asked, true));
  EXPECT_EQ(sent(), Words{});
}

TEST_F(Leader, OnlyAnswersToWhatWasAskedAreKept) {
  leads();
  node_dies();
  proposed.clear();
  const TaskKey key = story.performed.back().key;
  TaskKey other = key;
  other.run = RunId{999};
  TaskKey further = key;
  further.attempt = 7;
  TaskKey forged = key;
  forged.generation = 1000;
  for (const TaskKey& one : {other, further, forged}) {
    answers({one, {TaskState::Done, "", {}}});
  }
  const std::string much(kAnswerBytesMax, 'x');
  answers({key, {TaskState::Done, much, {}}});
  EXPECT_TRUE(proposed.empty());
  EXPECT_EQ(story.engine.outstanding().size(), 1U) << "the true answer is still awaited";
}

TEST_F(Leader, WhatIsSaidBetweenElectionAndLeadingIsNotLost) {
  duties.elected(now, Term{7});
  node_dies();
  EXPECT_TRUE(proposed.empty());
  take(duties.begin(now));
  EXPECT_EQ(story.node("a").verdict, Verdict::Down);
}

TEST_F(Leader, AnAnswerThatCameBetweenElectionAndLeadingIsNotAskedForAgain) {
  leads();
  node_dies();
  const TaskKey key = story.performed.back().key;
  duties.elected(now, Term{8});
  answers({key, {TaskState::Done, "", {}}});
  EXPECT_EQ(story.engine.outstanding().size(), 1U);
  take(duties.begin(now));
  EXPECT_TRUE(story.engine.outstanding().empty());
}

TEST_F(Leader, WhatAnObserverTookBackMeanwhileCallsNobodyDown) {
  duties.elected(now, Term{7});
  node_dies();
  for (const char* observer : {"m1", "m2", "m3"}) hears(observer, Verdict::Healthy);
  take(duties.begin(now));
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
  EXPECT_TRUE(story.engine.state().incidents.empty());
}

TEST_F(Leader, OnlyWhatIsNewOfAReportIsProposed) {
  leads();
  hears("m2", Verdict::Down);
  const std::size_t before = proposed.size();
  if (duties.hears(newest)) take(duties.propose_heard());
  EXPECT_EQ(proposed.size(), before) << "the whole table comes again and again";
}

TEST_F(Leader, AnAgentIsAskedAgainByAnotherVoterEachTime) {
  const MemberFacts agent{.name = "g1", .incarnation = "i-g1", .role = MemberRole::Agent};
  story.meets(agent);
  Spec steered_there = spec();
  steered_there.services[0].traffic.hosts = {"g1"};
  story.tell(command::ApplySpec{.spec = steered_there, .by = "test"});
  story.everything_is_healthy();
  leads();
  for (const char* voter : {"m2", "m3"}) {
    take(duties.hears(now, voter, AgentLinks{.term = Term{7}, .whole = true, .up = {agent}}));
  }
  node_dies();
  EXPECT_EQ(sent(), Words{"g1 by m2"});
  pass(seconds(1));
  EXPECT_EQ(sent(), Words{"g1 by m3 again"}) << "m2 may have a link that swallows everything";
  pass(seconds(1));
  EXPECT_EQ(sent(), Words{"g1 by m2 again"});
}

TEST_F(Leader, AgentsAreHeardAgainOnceTheirVoterHasSaidWhoTheyAre) {
  leads();
  const MemberFacts agent{.name = "g1", .incarnation = "i-g1", .role = MemberRole::Agent};
  take(duties.hears(now, "m2", AgentLinks{.term = Term{7}, .whole = true, .up = {agent}}));
  EXPECT_TRUE(duties.reach().has("m2", "g1"));
  take(duties.down(now, "m2"));
  EXPECT_FALSE(duties.reach().has("m2", "g1"));
  take(duties.up(now, "m2"));
  take(duties.hears(now, "m2", AgentLinks{.term = Term{6}, .whole = true, .up = {agent}}));
  EXPECT_FALSE(duties.reach().has("m2", "g1")) << "that was said to another leader";
  take(duties.hears(now, "m2", AgentLinks{.term = Term{7}, .whole = true, .up = {agent}}));
  EXPECT_TRUE(duties.reach().has("m2", "g1"));
}

TEST_F(Leader, TellsTheGroupWhichMaintenanceWindowsAreOpenAndOnlyWhatIsNew) {
  Spec with_window = spec();
  with_window.maintenance.push_back({.name = "patch", .nodes = {"a"}, .times = "02:00-04:00"});
  story.tell(command::ApplySpec{.spec = with_window, .by = "test"});
  leads();
  const auto& windows = story.engine.state().windows;
  const auto calendar_says = [&](std::map<std::string, Duration> left) {
    proposed.clear();
    take(duties.keep_windows(WallTime{story.now.ns / 1'000'000}, left));
    return proposed.size();
  };
  EXPECT_EQ(calendar_says({{"patch", Duration{0}}}), 0U);
  EXPECT_EQ(calendar_says({{"patch", std::chrono::hours(2)}}), 1U);
  EXPECT_TRUE(windows.contains("patch"));
  EXPECT_EQ(calendar_says({{"patch", std::chrono::hours(2)}}), 0U);
  EXPECT_EQ(calendar_says({}), 0U) << "its time zone is not read yet";
  EXPECT_EQ(calendar_says({{"patch", std::chrono::hours(1)}}), 1U) << "the spec changed its times";
  EXPECT_EQ(calendar_says({{"patch", Duration{0}}}), 1U);
  EXPECT_TRUE(windows.empty());
}

}  // namespace duties_test
}  // namespace fettle::core
