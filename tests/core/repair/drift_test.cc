// What directors hold beside what the log wants: a person's change is adopted, a restart and a
// director that was out of reach are brought to the wanted state.
#include "core/repair/drift.h"

#include <gtest/gtest.h>

#include "core/health/at_directors.h"
#include "core/health/quiet.h"
#include "core/paging/page_needs.h"
#include "core/repair/census.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace drift_test {

using std::chrono::minutes;
using std::chrono::seconds;
using enum ServerAdmin;

/// `a` is down and isolated by Fettle under the director's process 7.
EngineStory isolated_story(std::vector<std::string> hosts = {"m1"}) {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].traffic.hosts = std::move(hosts);
  EngineStory story(std::move(spec));
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  return story;
}

EngineStory isolated_alone() {
  EngineStory story = isolated_story();
  story.sees("m1", "7", {{"a", Ready}, {"b", Ready}});
  story.done("7", "ready", "maint");
  story.sees("m1", "7", {{"a", Maint}, {"b", Ready}});
  return story;
}

TEST(Drift, RequestsAreLookedAtAsSoonAsOneObserverGetsNoAnswerInTime) {
  EngineStory story(story_spec({"a", "b"}));
  story.everything_is_healthy();
  EXPECT_FALSE(story.engine.director_watches("m1").front().closely);
  story.says("m2", "a", Verdict::Healthy, Outcome::Pass, /*late=*/true);
  const DirectorWatch watch = story.engine.director_watches("m1").front();
  EXPECT_TRUE(watch.closely);
  EXPECT_EQ(watch.late, std::set<std::string>{"a"});
  story.pass(std::chrono::minutes(1));
  EXPECT_FALSE(story.engine.director_watches("m1").front().closely) << "m2 has trouble of its own";
}

TEST(Drift, WhatFettleSetIsNoDrift) {
  EngineStory story = isolated_alone();
  EXPECT_EQ(story.node("a").admin, Admin::Isolated);
  EXPECT_EQ(story.node("a").owner, Owner::Fettle);
  EXPECT_EQ(story.performed.size(), 1U);
}

TEST(Drift, APersonWhoPutsTheNodeBackUnderTheSameProcessIsNotOverruled) {
  EngineStory story = isolated_alone();
  story.sees("m1", "7", {{"a", Ready}, {"b", Ready}});
  EXPECT_EQ(story.node("a").admin, Admin::InService);
  EXPECT_EQ(story.node("a").owner, Owner::Person);
  story.pass(minutes(30));
  EXPECT_EQ(story.performed.size(), 1U) << "the node is down, and a person wants it in";
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.node("a").owner, Owner::Nobody);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.performed.size(), 2U) << "the next fault is Fettle's again";
}

TEST(Drift, APersonWhoTakesANodeOutKeepsItOut) {
  EngineStory story(story_spec({"a", "b"}));
  story.everything_is_healthy();
  story.sees("m1", "7", {{"a", Ready}, {"b", Ready}});
  story.sees("m1", "7", {{"a", Drain}, {"b", Ready}});
  EXPECT_EQ(story.node("a").admin, Admin::Draining);
  EXPECT_EQ(story.node("a").owner, Owner::Person);
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_TRUE(story.performed.empty()) << "b is the last node in service";
  story.sees("m1", "7", {{"a", Ready}, {"b", Ready}});
  EXPECT_EQ(story.node("a").admin, Admin::InService);
  EXPECT_EQ(story.performed.size(), 1U) << "now b may go";
}

TEST(Drift, APersonsChangeEndsTheRunsOnTheNode) {
  Spec spec = story_spec({"a", "b"});
  PlaybookSpec playbook{.name = "heal", .mode = Mode::Enforce};
  playbook.steps = {{.id = "out", .action = kIsolate},
                    {.id = "wait", .action = kWait, .timeout = minutes(10)}};
  spec.playbooks.push_back(playbook);
  EngineStory story(std::move(spec));
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  ASSERT_EQ(story.last_run().state, RunState::Running);
  story.sees("m1", "7", {{"a", Ready}, {"b", Ready}});
  EXPECT_EQ(story.last_run().state, RunState::Cancelled);
  EXPECT_TRUE(story.last_run().reason.starts_with("external: "));
  EXPECT_TRUE(story.last_run().reason.contains(" set a to ready"));
}

TEST(Drift, ARestartedDirectorIsBroughtBackToTheWantedStateAndTheGapIsTold) {
  EngineStory story = isolated_alone();
  story.sees("m1", "8", {{"a", Ready}, {"b", Ready}});
  ASSERT_EQ(story.performed.size(), 2U);
  EXPECT_EQ(story.performed.back().action, kIsolate);
  EXPECT_EQ(story.last_run().playbook, kReassert);
  EXPECT_EQ(story.last_incident().service, "fettle");
  EXPECT_NE(story.last_incident().reason.find("restarted (process 7 → 8)"), std::string::npos);
  const auto relapses = story.node("a").relapses;
  story.done("8", "ready", "maint");
  EXPECT_TRUE(story.last_incident().resolved_at.has_value());
  EXPECT_EQ(story.node("a").owner, Owner::Fettle);
  EXPECT_EQ(story.node("a").relapses, relapses) << "the node did not relapse, its director did";
  story.sees("m1", "8", {{"a", Maint}, {"b", Ready}});
  EXPECT_EQ(story.performed.size(), 2U);
}

TEST(Drift, ANodeThatADirectorStillHasOutCountsAsOutInTheSameEntry) {
  State state = isolated_alone().engine.state();
  state.nodes.at("a").admin = Admin::InService;  // as a node that took over the server of another
  std::vector<Effect> effects;
  RingCache ring;
  Applying ap{.state = state, .index = state.applied, .effects = effects, .ring = ring};
  const ServiceSpec& chat = state.spec.services[0];
  ASSERT_EQ(ap.census_of(chat).without("b").out, 0U);
  reconcile(ap, "a");
  ASSERT_TRUE(ap.changed.empty()) << "no event tells of it";
  EXPECT_EQ(ap.census_of(chat).without("b").out, 1U);
}

TEST(Drift, ARestartThatKeptTheWantedStateNeedsNothing) {
  EngineStory story = isolated_alone();
  story.sees("m1", "8", {{"a", Maint}, {"b", Ready}});
  EXPECT_EQ(story.performed.size(), 1U);
  story.sees("m1", "8", {{"a", Ready}, {"b", Ready}});
  EXPECT_EQ(story.node("a").owner, Owner::Person) << "under process 8 that was a person";
}

TEST(Drift, WhatAPersonIsolatedIsAlsoReassertedAfterARestart) {
  EngineStory story(story_spec({"a", "b"}));
  story.everything_is_healthy();
  story.tell(command::Isolate{.node = "a", .by = "ann"});
  story.done("7", "ready", "drain");
  story.sees("m1", "8", {{"a", Ready}, {"b", Ready}});
  ASSERT_EQ(story.performed.size(), 2U);
  story.done("8", "ready", "drain");
  EXPECT_EQ(story.node("a").owner, Owner::Person);
}

TEST(Drift, ALookFromBeforeTheActProvesNothing) {
  EngineStory story = isolated_story();
  const Index before{story.index};
  story.done("7", "ready", "maint");
  story.tell(command::ReportDirectors{
      "m1", {{"chat", {"7", {{"a", {Ready}}, {"b", {Ready}}}, "", Index{before.value - 1}}}}});
  EXPECT_EQ(story.node("a").owner, Owner::Fettle) << "it was still ready when the host looked";
  EXPECT_EQ(story.node("a").admin, Admin::Isolated);
}

TEST(Drift, OnlyWhatTheLogDoesNotHoldYetIsProposed) {
  EngineStory story = isolated_alone();
  command::ReportDirectors same{
      "m1", {{"chat", {"7", {{"a", {Maint}}, {"b", {Ready}}}, "", Index{story.index}}}}};
  EXPECT_TRUE(news_of(story.engine.state(), same).views.empty());
  same.views.at("chat").servers["b"].admin = Drain;
  EXPECT_EQ(news_of(story.engine.state(), same).views.size(), 1U);
}

TEST(Drift, AReloadIsSetRightAtOnceAlsoWhileARunWaitsForTheNode) {
  Spec spec = story_spec({"a", "b"});
  PlaybookSpec playbook{.name = "heal", .mode = Mode::Enforce};
  playbook.steps = {{.id = "out", .action = kIsolate},
                    {.id = "wait", .action = kWait, .timeout = minutes(10)}};
  spec.playbooks.push_back(playbook);
  EngineStory story(std::move(spec));
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  story.sees("m1", "7", {{"a", Maint}, {"b", Ready}});
  ASSERT_EQ(story.last_run().steps[1].state, StepState::Waiting);
  story.sees("m1", "8", {{"a", Ready}, {"b", Ready}});
  ASSERT_EQ(story.performed.size(), 2U);
  EXPECT_EQ(story.last_run().playbook, kReassert);
  story.done("8", "ready", "maint");
  EXPECT_EQ(story.engine.state().runs.begin()->second.state, RunState::Running) << "it waits on";
}

TEST(Drift, AServerThatItsFileDisabledIsOutByAPerson) {
  EngineStory story(story_spec({"a", "b", "c"}));
  story.everything_is_healthy();
  story.sees_servers("m1", "7", {{"a", {.admin = Maint, .sends = false, .disabled = true}}});
  EXPECT_EQ(story.node("a").admin, Admin::Isolated);
  EXPECT_EQ(story.node("a").owner, Owner::Person);
  story.pass(minutes(30));
  EXPECT_TRUE(story.performed.empty()) << "it is healthy, and a person keeps it out";
}

TEST(Drift, WhatFettleTookOutIsAPersonsOnceTheFileDisablesIt) {
  EngineStory story = isolated_alone();
  story.sees_servers("m1", "8", {{"a", {.admin = Maint, .sends = false, .disabled = true}}});
  EXPECT_EQ(story.node("a").owner, Owner::Person);
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.performed.size(), 1U);
}

TEST(Drift, AnAgentCheckThatPutsADeadNodeBackIsUndoneAndTheSecondTimeTold) {
  EngineStory story = isolated_alone();
  const std::size_t incidents = story.engine.state().incidents.size();
  for (std::size_t times = 1; times <= 3; ++times) {
    story.sees_servers("m1", "7", {{"a", {.admin = Ready, .steered = true}}});
    ASSERT_EQ(story.performed.size(), 1 + times);
    EXPECT_EQ(story.performed.back().action, kIsolate);
    EXPECT_EQ(story.engine.state().incidents.size(), incidents + (times < 2 ? 0 : 1));
    story.done("7", "ready", "maint");
    EXPECT_EQ(story.node("a").owner, Owner::Fettle);
  }
  EXPECT_NE(story.last_incident().reason.find("two masters fight over a"), std::string::npos);
}

TEST(Drift, AnAgentCheckThatTakesANodeOutIsToldAndNoPerson) {
  EngineStory story(story_spec({"a", "b"}));
  story.everything_is_healthy();
  story.sees_servers("m1", "7", {{"a", {.steered = true}}});
  const ServerView out{.admin = Maint, .sends = false, .steered = true};
  story.sees_servers("m1", "7", {{"a", out}});
  EXPECT_EQ(story.node("a").admin, Admin::InService);
  EXPECT_EQ(story.node("a").owner, Owner::Nobody);
  story.pass(kUnsentAfter);
  EXPECT_EQ(story.last_incident().reason,
            "HAProxy does not send to a: its agent check set it to maint");
}

TEST(Drift, AHealthyNodeToWhichTheDirectorDoesNotSendIsTold) {
  EngineStory story(story_spec({"a", "b"}));
  story.everything_is_healthy();
  const ServerView held{.sends = false, .why_not = "its check gets 404"};
  story.sees_servers("m1", "7", {{"a", {}}, {"b", held}});
  EXPECT_TRUE(story.engine.state().incidents.empty()) << "its check may only be late";
  EXPECT_EQ(story.engine.next_wake(), story.now + kUnsentAfter);
  story.pass(kUnsentAfter);
  ASSERT_FALSE(story.engine.state().incidents.empty());
  EXPECT_EQ(story.last_incident().service, "fettle");
  EXPECT_EQ(story.last_incident().reason, "HAProxy does not send to b: its check gets 404");
  story.pass(minutes(1));
  EXPECT_EQ(story.engine.state().incidents.size(), 1U);
  story.sees_servers("m1", "7", {{"a", {}}, {"b", {}}});
  EXPECT_TRUE(story.last_incident().resolved_at.has_value());
}

TEST(Drift, ANodeThatIsDownIsNotToldAsOneWithoutTraffic) {
  EngineStory story(story_spec({"a", "b"}));
  story.everything_is_healthy();
  const ServerView held{.sends = false, .why_not = "its check cannot connect"};
  story.sees_servers("m1", "7", {{"a", held}, {"b", {}}});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  const std::size_t incidents = story.engine.state().incidents.size();
  story.pass(minutes(1));
  EXPECT_EQ(story.engine.state().incidents.size(), incidents);
}

TEST(Drift, AnAddressThatDiffersFromTheDirectorsIsTold) {
  EngineStory story(story_spec({"a", "b"}));
  story.everything_is_healthy();
  story.sees_servers("m1", "7",
                     {{"a", {.address = "10.0.0.11:8001"}}, {"b", {.address = "10.0.0.12:8000"}}});
  EXPECT_EQ(story.last_incident().reason,
            "a: the spec says 10.0.0.11:8000, HAProxy sends to 10.0.0.11:8001");
  story.sees_servers("m1", "7", {{"a", {.address = "10.0.0.11:8000"}}});
  EXPECT_TRUE(story.last_incident().resolved_at.has_value());
}

TEST(Drift, ANodeThatDiedWhileHaproxyWasAwayLeavesAsSoonAsItIsBack) {
  EngineStory story(story_spec({"a", "b"}));
  story.everything_is_healthy();
  story.cannot_see("m1", "no such socket");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  while (story.last_run().state == RunState::Running) {
    story.answers(TaskState::Unreachable);
    story.pass(seconds(1));
  }
  ASSERT_EQ(story.last_run().state, RunState::Failed);
  const std::size_t asked = story.performed.size();
  story.pass(seconds(1));
  ASSERT_EQ(story.performed.size(), asked) << "it pauses";
  story.sees("m1", "8", {{"a", Ready}, {"b", Ready}});
  EXPECT_EQ(story.performed.size(), asked + 1);
}

TEST(SeveralDirectors, ANodeThatDiedWhileTheirHostWasCutOffLeavesAsSoonAsItIsBack) {
  Spec spec = story_spec({"a", "b"});
  PlaybookSpec playbook{.name = "heal", .mode = Mode::Enforce};
  playbook.steps = {{.id = "out", .action = kIsolate}};
  spec.playbooks.push_back(playbook);
  EngineStory story(std::move(spec));
  story.everything_is_healthy();
  story.sees("m1", "7", {{"a", Ready}, {"b", Ready}});
  story.loses("m1");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  ASSERT_TRUE(story.performed.empty());
  ASSERT_EQ(story.last_run().state, RunState::Failed);
  story.pass(seconds(2));
  story.regains("m1");
  ASSERT_EQ(story.performed.size(), 1U);
  EXPECT_EQ(story.performed.back().action, kIsolate);
}

TEST(SeveralDirectors, AnUnreachableOneIsLeftPendingWithAnAlertAndBroughtThereFirst) {
  EngineStory story = isolated_story({"m1", "m2"});
  ASSERT_EQ(story.performed.size(), 2U);
  story.host_answers("m1", TaskState::Done,
                     {{"pid", std::string("7")}, {"set", std::string("maint")}});
  EXPECT_EQ(story.node("a").admin, Admin::InService) << "m2 has not answered yet";
  story.host_answers("m2", TaskState::Unreachable);
  EXPECT_EQ(story.node("a").admin, Admin::Isolated);
  EXPECT_EQ(story.node("a").pending_hosts, std::set<std::string>{"m2"});
  EXPECT_EQ(story.last_incident().service, "fettle");
  EXPECT_EQ(story.last_run().state, RunState::Succeeded);
  story.cannot_see("m2", "no such socket");
  EXPECT_EQ(story.performed.size(), 2U);
  story.sees("m2", "9", {{"a", Ready}, {"b", Ready}});
  ASSERT_EQ(story.performed.size(), 3U);
  EXPECT_EQ(story.performed.back().key.host, "m2");
  story.host_answers("m2", TaskState::Done,
                     {{"pid", std::string("9")}, {"set", std::string("maint")}});
  EXPECT_TRUE(story.node("a").pending_hosts.empty());
  story.sees("m2", "9", {{"a", Maint}, {"b", Ready}});
  EXPECT_TRUE(story.last_incident().resolved_at.has_value());
}

TEST(SeveralDirectors, NothingIsAskedOfAHostThatIsNotBackYetThoughItsDirectorIsSeen) {
  EngineStory story = isolated_story({"m1", "m2"});
  story.host_answers("m1", TaskState::Done, {{"pid", "7"}, {"set", "maint"}});
  story.host_answers("m2", TaskState::Unreachable);
  story.loses("m2");
  story.sees("m2", "9", {{"a", Ready}, {"b", Ready}});
  EXPECT_NE(story.last_run().playbook, kReassert);
  story.regains("m2");
  ASSERT_EQ(story.last_run().playbook, kReassert);
  EXPECT_EQ(story.performed.back().key.host, "m2");
}

TEST(SeveralDirectors, WhatAPersonPutsBackAtOneFettleUndoesAtTheOthersOnceTheNodeIsWell) {
  EngineStory story = isolated_story({"m1", "m2"});
  for (const char* host : {"m1", "m2"}) {
    story.host_answers(host, TaskState::Done, {{"pid", "7"}, {"found", "ready"}, {"set", "maint"}});
  }
  ASSERT_EQ(story.node("a").admin, Admin::Isolated);
  story.sees("m2", "7", {{"a", Ready}, {"b", Ready}});
  EXPECT_EQ(story.node("a").admin, Admin::InService);
  EXPECT_EQ(story.node("a").pending_hosts, std::set<std::string>{"m1"});
  story.sees("m1", "7", {{"a", Maint}, {"b", Ready}});
  EXPECT_EQ(story.performed.size(), 2U) << "what is down is not put back";
  story.all_say("a", Verdict::Healthy);
  ASSERT_EQ(story.performed.size(), 3U);
  EXPECT_EQ(story.performed.back().action, kRestore);
  EXPECT_EQ(story.performed.back().key.host, "m1");
  story.host_answers("m1", TaskState::Done, {{"pid", "7"}, {"found", "maint"}, {"set", "ready"}});
  EXPECT_TRUE(story.node("a").pending_hosts.empty());
}

TEST(SeveralDirectors, OneThatReturnsInTheWantedStateNeedsNoAct) {
  EngineStory story = isolated_story({"m1", "m2"});
  story.host_answers("m1", TaskState::Done);
  story.pass(seconds(8));
  ASSERT_EQ(story.node("a").admin, Admin::Isolated) << "m2 never answered";
  story.sees("m2", "9", {{"a", Maint}, {"b", Ready}});
  EXPECT_TRUE(story.node("a").pending_hosts.empty());
  EXPECT_EQ(story.performed.size(), 2U);
}

TEST(SeveralDirectors, NoneInReachIsAFailure) {
  EngineStory story = isolated_story({"m1", "m2"});
  for (int attempt = 0; attempt < 3; ++attempt) {
    story.host_answers("m1", TaskState::Unreachable);
    story.host_answers("m2", TaskState::Unreachable);
    story.pass(seconds(2));
  }
  EXPECT_EQ(story.last_run().state, RunState::Failed);
  EXPECT_EQ(story.node("a").admin, Admin::InService);
}

TEST(SeveralDirectors, OneThatSaysNoIsNoAbsence) {
  EngineStory story = isolated_story({"m1", "m2"});
  story.host_answers("m1", TaskState::Done);
  story.host_answers("m2", TaskState::Refused);
  EXPECT_EQ(story.node("a").admin, Admin::InService);
  EXPECT_TRUE(story.node("a").isolation_in_doubt) << "m1 did it: limits count it";
}

/// A person has set `b` to maint at m1, and not at m2.
EngineStory half_out_story() {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].traffic.hosts = {"m1", "m2"};
  EngineStory story(std::move(spec));
  story.everything_is_healthy();
  for (const char* host : {"m1", "m2"}) story.sees_servers(host, "7", {});
  story.sees_servers("m1", "7", {{"b", {.admin = Maint, .sends = false}}});
  story.sees_servers("m2", "7", {});
  EXPECT_TRUE(kept_out_by_person(story.node("b")));
  EXPECT_TRUE(story.performed.empty()) << "it is healthy, and may serve at m2";
  return story;
}

TEST(SeveralDirectors, ANodeThatAPersonTookOutAtOneLeavesTheOthersOnceItIsDown) {
  EngineStory story = half_out_story();
  story.all_say("b", Verdict::Down, Outcome::Refused);
  ASSERT_EQ(story.acted_on(kIsolate), std::vector<std::string>{"b"});
  EXPECT_EQ(story.performed.back().key.host, "m2");
  const State& state = story.engine.state();
  const IncidentId incident = story.node("b").incident.value();
  EXPECT_FALSE(is_hushed(state, state.incidents.at(incident))) << "users at m2 get errors";
  story.done("7", "ready", "maint");
  EXPECT_TRUE(is_hushed(state, state.incidents.at(incident)));
  EXPECT_EQ(story.node("b").owner, Owner::Person);
}

TEST(SeveralDirectors, ANodeThatAPersonTookOutAtOneLeavesTheOthersByAnOrder) {
  const std::vector<Command> orders{command::Isolate{.node = "b", .by = "ann"},
                                    command::Maintain{.node = "b", .by = "ann"}};
  for (const Command& order : orders) {
    EngineStory story = half_out_story();
    story.tell(order);
    ASSERT_EQ(story.acted_on(kIsolate), std::vector<std::string>{"b"}) << order.index();
    EXPECT_EQ(story.performed.back().key.host, "m2");
  }
}

}  // namespace drift_test
}  // namespace fettle::core
