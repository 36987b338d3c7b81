// Stories of a service of which more nodes ask for a decision than one entry may weigh: each has
// its turn, and then the group is quiet again.
#include "core/engine/settle.h"

#include <gtest/gtest.h>

#include "tests/support/engine_story.h"

namespace fettle::core {
namespace settle_test {

using std::chrono::seconds;

constexpr Bounds kFew{.weighed = 2};

class ManyAsk : public testing::Test {
 protected:
  ManyAsk() : story(spec(), {"m1", "m2", "m3"}, EngineStory::level, story_actions(), kFew) {
    quietens();
    story.everything_is_healthy();
    quietens();
  }
  static Spec spec() {
    Spec spec = story_spec({"a", "b", "c", "d", "e", "f", "g", "h"});
    spec.services[0].max_isolated = 7;
    return spec;
  }
  /// As a leader does: as long as the engine wants a further entry at once it gets one.
  int quietens() {
    constexpr int kEntriesMax = 200;
    int entries = 0;
    while (story.engine.next_wake() <= story.now && entries < kEntriesMax) {
      story.tell(command::Wake{});
      ++entries;
    }
    EXPECT_LT(entries, kEntriesMax) << "it never comes to rest";
    return entries;
  }
  std::vector<std::string> out() const {
    std::vector<std::string> names;
    for (const auto& [name, node] : story.engine.state().nodes) {
      if (node.admin != Admin::InService) names.push_back(name);
    }
    return names;
  }
  /// The hosts do all that they are asked.
  void acts() {
    for (std::size_t done = 0; done < story.performed.size(); ++done) {
      const Task task = story.performed[done];
      const bool leaves = task.action == kIsolate;
      const std::string found = leaves ? "ready" : "maint";
      const std::string set = leaves ? "maint" : "ready";
      story.tell(command::TaskFinished{
          task.key,
          {TaskState::Done, set, {{"pid", std::string("7")}, {"found", found}, {"set", set}}}});
      quietens();
    }
    story.performed.clear();
  }

  EngineStory story;
};

TEST(OneEntry, StartsNoMoreRunsThanItsBoundAllows) {
  Spec spec = story_spec({"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m"});
  spec.services[0].max_isolated = 6;
  EngineStory story(spec, {"m1", "m2", "m3"}, EngineStory::level, story_actions(), {.weighed = 5});
  story.everything_is_healthy();
  story.tell(command::Freeze{.length = seconds(60), .by = "ann"});
  for (const std::string node : {"a", "b", "c", "d", "e", "f"}) {
    story.all_say(node, Verdict::Down, Outcome::Refused);
  }
  story.tell(command::Unfreeze{.by = "ann"});
  EXPECT_EQ(story.performed.size(), 1U) << "a start costs more than five nodes";
}

TEST_F(ManyAsk, ANodeThatBeginsToWaitTakesNobodysTurn) {
  story = EngineStory(story_spec({"a", "b"}), {"m1", "m2", "m3"}, EngineStory::level,
                      story_actions(), {.weighed = 1});
  story.everything_is_healthy();
  for (int i = 0; i < 2; ++i) {
    story.all_say("b", Verdict::Down, Outcome::Refused);
    quietens();
    acts();
    story.all_say("b", Verdict::Healthy);
    quietens();
    acts();
  }
  ASSERT_EQ(story.held_by("b"), std::vector<std::string>{"hold_down"});
  for (const char* observer : {"m1", "m2"}) {
    story.says(observer, "a", Verdict::Down, Outcome::Refused);
    quietens();
  }
  EXPECT_EQ(story.acted_on(kRestore), std::vector<std::string>{"b"}) << "it is needed now";
}

TEST_F(ManyAsk, EachDeadNodeLeavesAndThenItIsQuiet) {
  for (const std::string node : {"a", "b", "c", "d", "e"}) {
    story.all_say(node, Verdict::Down, Outcome::Refused);
  }
  quietens();
  acts();
  EXPECT_EQ(out(), (std::vector<std::string>{"a", "b", "c", "d", "e"}));
  for (const std::string node : {"a", "b", "c", "d", "e"}) story.all_say(node, Verdict::Healthy);
  for (int i = 0; i < 20; ++i) {
    quietens();
    acts();
    story.pass(seconds(10));
  }
  EXPECT_TRUE(out().empty());
  EXPECT_FALSE(is_unsettled(story.engine.state()));
}

TEST(ManyIncidents, TheOneThatHurtsUsersIsToldInTimeWhereverItStands) {
  std::vector<std::string> names;
  for (char name = 'a'; name <= 't'; ++name) names.emplace_back(1, name);
  for (std::size_t hurts = 0; hurts < 8; ++hurts) {
    EngineStory story(story_spec(names), {"m1", "m2", "m3"}, EngineStory::level, story_actions(),
                      {.weighed = 1});
    story.everything_is_healthy();
    story.tell(command::Freeze{.length = seconds(600), .by = "ann"});
    for (std::size_t i = 0; i < 8; ++i) story.all_say(names[i], Verdict::Degraded, Outcome::Slow);
    const auto pass = [&](int tenths) {
      for (int i = 0; i < tenths; ++i) {
        story.now = story.now + std::chrono::milliseconds(100);
        for (int n = 0; n < 100 && story.engine.next_wake() <= story.now; ++n) {
          story.tell(command::Wake{});
        }
      }
    };
    pass(100);
    ASSERT_TRUE(story.engine.state().pages.empty()) << "warnings wait";
    story.all_say(names[hurts], Verdict::Down, Outcome::Refused);
    pass(35);  // 1 s to act, 2 s for other faults, and two rounds
    EXPECT_EQ(story.engine.state().pages.size(), 1U) << names[hurts];
    pass(10);
    EXPECT_GT(story.engine.next_wake(), story.now) << "the rounds end";
  }
}

TEST(ManyIncidents, ThatNobodyServesWaitsForNoRound) {
  const std::vector<std::string> names{"a", "b", "c", "d", "e", "f", "g", "h"};
  EngineStory story(story_spec(names), {"m1", "m2", "m3"}, EngineStory::level, story_actions(),
                    kFew);
  story.everything_is_healthy();
  story.tell(command::Freeze{.length = seconds(600), .by = "ann"});
  for (const std::string& name : names) story.all_say(name, Verdict::Down, Outcome::Refused);
  const State& state = story.engine.state();
  ASSERT_TRUE(state.outages.contains("chat"));
  EXPECT_TRUE(state.incidents.at(state.outages.at("chat")).page);
}

TEST_F(ManyAsk, AnIncidentFollowsItsNodeToAnotherService) {
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  const IncidentId id = *story.node("a").incident;
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  const IncidentId over = *story.node("b").incident;
  story.all_say("b", Verdict::Healthy);
  quietens();
  ASSERT_TRUE(story.engine.state().incidents.at(over).resolved_at);
  Spec next = spec();
  next.services[0].name = "talk";
  story.tell(command::ApplySpec{.spec = next, .removal = command::Removal::Abandon, .by = "ann"});
  ASSERT_EQ(story.node("a").service, "talk");
  EXPECT_EQ(story.engine.state().incidents.at(id).service, "talk");
  EXPECT_EQ(story.engine.state().incidents.at(over).service, "chat") << "it was counted there";
}

TEST_F(ManyAsk, ANodeThatIsDownCountsInTheServiceThatItComesTo) {
  story.tell(command::Freeze{.length = seconds(600), .by = "ann"});
  story.all_say("h", Verdict::Down, Outcome::Refused);
  Spec next = spec();
  next.services.push_back(next.services[0]);
  next.services[1].name = "talk";
  next.services[1].nodes = {next.services[0].nodes.back()};
  next.services[0].nodes.pop_back();
  story.tell(command::ApplySpec{.spec = next, .removal = command::Removal::Abandon, .by = "ann"});
  ASSERT_EQ(story.node("h").service, "talk");
  const State& state = story.engine.state();
  EXPECT_TRUE(state.panics.at("chat").downs.empty()) << "or chat stays careful after each panic";
  EXPECT_TRUE(state.panics.at("talk").downs.contains("h"));
}

TEST_F(ManyAsk, ALookThatCameDuringAStepIsReadWhenItsRunHasEnded) {
  Spec next = spec();
  next.playbooks = {{.name = "out", .mode = Mode::Enforce}};
  next.playbooks[0].steps = {{.id = "out", .action = kIsolate}};
  next.playbooks[0].steps[0].retry = {.count = 3, .delay = seconds(60)};
  next.playbooks[0].limits.deadline = seconds(10);
  declare(next, story_actions());
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = next, .by = "ann"}).ok);
  story.all_say("h", Verdict::Down, Outcome::Refused);
  quietens();
  const RunId run = story.last_run().id;
  ASSERT_EQ(story.last_run().playbook, "out");
  story.answers(TaskState::Failed, "no such server");
  story.all_say("h", Verdict::Healthy);
  quietens();
  story.sees_servers("m1", "7", {{"h", ServerView{.admin = ServerAdmin::Drain}}});
  quietens();
  ASSERT_FALSE(is_over(story.engine.state().runs.at(run).state)) << "it waits to try again";
  ASSERT_EQ(story.node("h").admin, Admin::InService);
  story.pass(seconds(10));
  quietens();
  ASSERT_TRUE(is_over(story.engine.state().runs.at(run).state));
  EXPECT_EQ(story.node("h").admin, Admin::Draining);
  EXPECT_EQ(story.node("h").owner, Owner::Person);
}

TEST_F(ManyAsk, WhatAPersonDoesToACalmNodeIsSeenAmongManySickOnes) {
  for (const std::string node : {"a", "b", "c", "d"}) {
    story.all_say(node, Verdict::Degraded, Outcome::Slow);
  }
  std::map<std::string, ServerAdmin> servers;
  for (const auto& [name, node] : story.engine.state().nodes) servers[name] = ServerAdmin::Ready;
  story.sees("m1", "7", servers);
  servers["h"] = ServerAdmin::Maint;
  story.sees("m1", "7", servers);
  EXPECT_EQ(story.node("h").owner, Owner::Person);
  EXPECT_EQ(story.node("h").admin, Admin::Isolated);
}

TEST_F(ManyAsk, TheFirstLookAfterManyIsolationsIsReadInTurns) {
  const std::vector<std::string> dead{"a", "b", "c", "d", "e", "f"};
  std::map<std::string, ServerAdmin> servers;
  for (const auto& [name, node] : story.engine.state().nodes) servers[name] = ServerAdmin::Ready;
  story.sees("m1", "7", servers);
  for (const std::string& node : dead) story.all_say(node, Verdict::Down, Outcome::Refused);
  quietens();
  acts();
  ASSERT_EQ(out(), dead);
  // The parts of a look come first, then how new it is. A person has changed each server since.
  DirectorView look = story.engine.state().directors.at("m1").at("chat");
  look.since = look.seen;
  for (const std::string& node : dead) look.servers.at(node).admin = ServerAdmin::Drain;
  story.tell(command::ReportDirectors{"m1", {{"chat", look}}});
  quietens();
  look.servers.clear();
  look.seen = story.engine.state().applied;
  story.tell(command::ReportDirectors{"m1", {{"chat", look}}});
  const auto is_persons = [&](const std::string& node) {
    return story.node(node).owner == Owner::Person;
  };
  EXPECT_LE(std::ranges::count_if(dead, is_persons), 2);
  quietens();
  EXPECT_TRUE(std::ranges::all_of(dead, is_persons));
}

TEST_F(ManyAsk, ANodeThatLeavesTheSpecLeavesTheQueue) {
  story.tell(
      command::ApplySpec{.spec = story_spec({"a", "b", "c"}), .removal = command::Removal::Prune});
  ASSERT_EQ(story.engine.state().queues.at("chat").told, std::set<std::string>{"c"});
  story.tell(command::ApplySpec{.spec = story_spec({"a"}), .removal = command::Removal::Prune});
  EXPECT_FALSE(is_unsettled(story.engine.state()));
}

TEST_F(ManyAsk, AServiceThatLeavesTheSpecWaitsForNothing) {
  story.tell(command::Freeze{"chat", seconds(60), "ann", ""});
  for (const std::string node : {"a", "b", "c", "d"}) {
    story.all_say(node, Verdict::Down, Outcome::Refused);
  }
  ASSERT_TRUE(is_unsettled(story.engine.state())) << "some have not had their turn";
  Spec next = spec();
  next.services[0].name = "talk";
  for (NodeSpec& node : next.services[0].nodes) node.name += "2";
  story.tell(command::ApplySpec{.spec = next, .removal = command::Removal::Abandon, .by = "ann"});
  ASSERT_EQ(story.engine.state().spec.services[0].name, "talk");
  quietens();
  EXPECT_FALSE(story.engine.state().queues.contains("chat"));
}

}  // namespace settle_test
}  // namespace fettle::core
