// Members come and go with the group's configuration, and one goes on alone when all others are
// lost for good.
#include "core/engine/members.h"

#include <gtest/gtest.h>

#include "core/cluster/lease.h"
#include "core/health/liveness.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace members_test {

using std::chrono::seconds;

EngineStory healthy_story() {
  EngineStory story(story_spec({"a", "b"}));
  story.everything_is_healthy();
  return story;
}

void configure(EngineStory& story, const std::vector<std::string>& servers) {
  story.effects = story.engine.configure(Index{++story.index}, servers).effects;
}

const std::string& incarnation(const EngineStory& story, const std::string& member) {
  return story.engine.state().members.at(member).incarnation;
}

std::vector<std::string> names(const EngineStory& story) {
  std::vector<std::string> all;
  for (const auto& [name, facts] : story.engine.state().members) all.push_back(name);
  return all;
}

TEST(Members, WhoIsAddedIsAMemberUnderWhateverIncarnationItSaysFirst) {
  EngineStory story = healthy_story();
  configure(story, {"m1", "m2", "m3", "m4"});
  EXPECT_EQ(names(story), (std::vector<std::string>{"m1", "m2", "m3", "m4"}));
  story.meets({.name = "m4", .incarnation = "i-new"});
  EXPECT_EQ(incarnation(story, "m4"), "i-new");
  story.meets({.name = "m4", .incarnation = "i-other"});
  EXPECT_EQ(incarnation(story, "m4"), "i-new");
}

TEST(Members, WhoIsRemovedObservesNoMoreAndMayComeBackAsAnother) {
  EngineStory story = healthy_story();
  configure(story, {"m1", "m2"});
  EXPECT_EQ(names(story), (std::vector<std::string>{"m1", "m2"}));
  EXPECT_EQ(story.node("a").observers, (std::vector<std::string>{"m1", "m2"}));
  configure(story, {"m1", "m2", "m3"});
  story.meets({.name = "m3", .incarnation = "i-after-its-disk"});
  EXPECT_EQ(incarnation(story, "m3"), "i-after-its-disk");
}

TEST(Members, ALostMemberThatIsRemovedTroublesNobodyAnyMore) {
  EngineStory story = healthy_story();
  story.loses("m3");
  ASSERT_FALSE(story.last_incident().resolved_at.has_value());
  configure(story, {"m1", "m2"});
  EXPECT_TRUE(story.last_incident().resolved_at.has_value());
  EXPECT_TRUE(story.engine.state().lost.empty());
}

TEST(Members, ADirectorsHostThatWasRemovedIsNotWaitedFor) {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].traffic.hosts = {"m1", "m2"};
  EngineStory story(std::move(spec));
  configure(story, {"m1", "m3"});
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  ASSERT_EQ(story.performed.size(), 1U);
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.node("a").admin, Admin::Isolated);
}

TEST(Members, OneThatIsReplacedPutsBackWhatFettleTookOutAtItsDirector) {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].traffic.hosts.clear();
  EngineStory story(std::move(spec));
  const auto steers = [&](const std::string& name, const std::string& as) {
    MemberFacts facts = story.engine.state().members.at(name);
    facts.incarnation = as;
    facts.allow["haproxy"] = {"/run/haproxy/admin.sock"};
    story.meets(facts);
  };
  steers("m1", "i-m1");
  steers("m2", "i-m2");
  story.everything_is_healthy();
  story.all_say("b", Verdict::Down, Outcome::Refused);
  for (const char* host : {"m1", "m2"}) {
    story.host_answers(host, TaskState::Done, {{"pid", "7"}, {"found", "ready"}, {"set", "maint"}});
  }
  story.loses("m2");
  story.all_say("b", Verdict::Healthy);
  story.done("7", "maint", "ready");
  ASSERT_EQ(story.node("b").admin, Admin::InService);
  configure(story, {"m1", "m3"});
  EXPECT_TRUE(story.node("b").pending_hosts.empty()) << "m2 may never come back";
  configure(story, {"m1", "m2", "m3"});
  steers("m2", "i-after-its-disk");
  story.everything_is_healthy();
  story.sees("m2", "7", {{"a", ServerAdmin::Ready}, {"b", ServerAdmin::Maint}});
  EXPECT_EQ(story.node("b").admin, Admin::InService);
  EXPECT_EQ(story.performed.back().action, kRestore);
  EXPECT_EQ(story.performed.back().key.host, "m2");
}

TEST(Members, BeforeTheGroupIsFoundedConfigurationsChangeNothing) {
  Engine engine;
  engine.configure(Index{1}, {"m1", "m2"});
  EXPECT_TRUE(engine.state().members.empty()) << "Found names them";
}

void alone(EngineStory& story, const Survival& said) {
  story.index = story.engine.keep_only(Index{story.index}, said).value;
}

TEST(Alone, TheSurvivorIsTheOnlyMemberOfTheNextGeneration) {
  EngineStory story = healthy_story();
  story.loses("m3");
  alone(story, {.survivor = "m1"});
  EXPECT_EQ(story.engine.state().generation, 2U);
  EXPECT_EQ(names(story), std::vector<std::string>{"m1"});
  EXPECT_EQ(story.node("a").observers, std::vector<std::string>{"m1"});
  EXPECT_EQ(live_count(story.engine.state()), 1U);
  EXPECT_TRUE(is_live(story.engine.state(), "m1"));
}

TEST(Alone, TheGenerationIsAboveWhateverTheHostHasActedFor) {
  EngineStory story = healthy_story();
  constexpr std::uint64_t kSeen = 4;
  alone(story, {.survivor = "m1", .generation_seen = kSeen});
  EXPECT_EQ(story.engine.state().generation, kSeen + 1);
}

TEST(Alone, WhatItsHostHadDoneCountsUnderTheKeyItWasDoneUnder) {
  EngineStory story = healthy_story();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  ASSERT_EQ(story.performed.size(), 1U);
  const Task before = story.performed.front();
  alone(story, {.survivor = before.key.host});
  const auto again = story.engine.outstanding();
  ASSERT_FALSE(again.empty());
  const Task& task = std::get<effect::Perform>(again.front()).task;
  EXPECT_EQ(task.key, before.key);
  EXPECT_EQ(task.fence.generation, 2U);
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.node("a").admin, Admin::Isolated);
}

TEST(Alone, NoNumberRepeatsThatTheWorldHasSeen) {
  EngineStory story = healthy_story();
  story.tell(command::KvPut{.key = "a", .value = "1"});
  const std::string copy = story.engine.save();
  const Index copied{story.index};
  // What the lost majority went on to do, and told.
  story.all_say("a", Verdict::Down, Outcome::Refused);
  const RunId run = story.last_run().id;
  const IncidentId incident = story.last_incident().id;
  const std::uint64_t revision = story.tell(command::KvPut{.key = "a", .value = "2"}).number;
  const std::uint64_t token =
      story.tell(command::LeaseGrant{.name = "vip", .holder = "lb1", .duration = seconds(3)})
          .number;

  ASSERT_TRUE(story.engine.load(copy).has_value());
  story.index = copied.value;
  alone(story, {.survivor = "m1", .no_holders = true});
  story.meets({.name = "m1", .incarnation = "i-m1"});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_GT(story.last_run().id, run);
  EXPECT_GT(story.last_incident().id, incident);
  EXPECT_GT(story.tell(command::KvPut{.key = "a", .value = "3"}).number, revision);
  const ClientAnswer lease =
      story.tell(command::LeaseGrant{.name = "vip", .holder = "lb2", .duration = seconds(3)});
  EXPECT_TRUE(lease.ok) << lease.text;
  EXPECT_GT(lease.number, token);
}

TEST(Alone, NoLeaseIsGrantedUntilEveryOneOfBeforeIsOver) {
  EngineStory story = healthy_story();
  const command::LeaseGrant grant{.name = "vip", .holder = "lb2", .duration = seconds(3)};
  alone(story, {.survivor = "m1"});
  EXPECT_FALSE(story.tell(grant).ok);
  story.pass(kLeaseMax + lease_margin(kLeaseMax) - seconds(1));
  EXPECT_FALSE(story.tell(grant).ok) << "the one of before may have been granted just then";
  story.pass(seconds(1));
  EXPECT_TRUE(story.tell(grant).ok);
}

MemberFacts agent(const std::string& name, const std::string& zone = "") {
  return {.name = name, .zone = zone, .incarnation = "i-" + name, .role = MemberRole::Agent};
}

TEST(Agents, AreRemovedByAPersonAndMayComeBackAsOthers) {
  EngineStory story = healthy_story();
  story.meets(agent("edge"));
  MemberFacts other = agent("edge");
  other.incarnation = "i-after-its-disk";
  story.meets(other);
  EXPECT_EQ(incarnation(story, "edge"), "i-edge");
  EXPECT_TRUE(story.tell(command::RemoveAgent{"edge"}).ok);
  EXPECT_EQ(names(story), (std::vector<std::string>{"m1", "m2", "m3"}));
  story.meets(other);
  EXPECT_EQ(incarnation(story, "edge"), "i-after-its-disk");
}

TEST(Agents, AreNoVotersAndVotersAreNoAgents) {
  EngineStory story = healthy_story();
  EXPECT_EQ(story.tell(command::RemoveAgent{"m3"}).code, Code::NotFound);
  MemberFacts facts = story.engine.state().members.at("m3");
  facts.role = MemberRole::Agent;
  story.meets(facts);
  EXPECT_EQ(story.engine.state().members.at("m3").role, MemberRole::Voter);
  configure(story, {"m1", "m2"});
  story.meets(agent("edge"));
  configure(story, {"m1", "m2", "m3"});
  EXPECT_TRUE(story.engine.state().members.contains("edge")) << "no configuration names it";
}

TEST(Agents, ALostOneThatIsRemovedTroublesNobodyAnyMore) {
  EngineStory story = healthy_story();
  story.meets(agent("edge"));
  story.loses("edge");
  ASSERT_FALSE(story.last_incident().resolved_at.has_value());
  story.tell(command::RemoveAgent{"edge"});
  EXPECT_TRUE(story.last_incident().resolved_at.has_value());
}

TEST(UpdateMembers, OfManyIsWhatOneByOneWouldBe) {
  EngineStory one = healthy_story();
  EngineStory many = healthy_story();
  one.meets(agent("a1"));
  one.meets(agent("a2"));
  one.loses("m3");
  many.tell(
      command::UpdateMembers{.facts = {agent("a1"), agent("a2")}, .lost = {{"m3", "no link"}}});
  EXPECT_EQ(names(one), names(many));
  EXPECT_TRUE(many.engine.state().lost.contains("m3"));
  for (const char* node : {"a", "b"}) {
    EXPECT_EQ(one.node(node).observers, many.node(node).observers) << node;
  }
  many.regains("m3");
  EXPECT_TRUE(many.engine.state().lost.empty());
}

TEST(UpdateMembers, LeavesOutWhatDoesNotHold) {
  EngineStory story = healthy_story();
  MemberFacts impostor = agent("m2");
  story.tell(command::UpdateMembers{.facts = {impostor, agent("a1")},
                                    .lost = {{"nobody", ""}, {"m3", ""}, {"m3", ""}},
                                    .back = {"m1"}});
  EXPECT_EQ(names(story), (std::vector<std::string>{"a1", "m1", "m2", "m3"}));
  EXPECT_EQ(story.engine.state().members.at("m2").role, MemberRole::Voter);
  EXPECT_EQ(story.engine.state().lost.size(), 1U);
}

TEST(UpdateMembers, NeverTakesTheLastLiveMember) {
  EngineStory story = healthy_story();
  story.tell(command::UpdateMembers{.lost = {{"m1", ""}, {"m2", ""}, {"m3", ""}}});
  EXPECT_EQ(live_count(story.engine.state()), 1U);
  EXPECT_TRUE(is_live(story.engine.state(), "m3"));
}

}  // namespace members_test
}  // namespace fettle::core
