// A missing receiver, secret or program is one incident, however many members report it.
#include "core/repair/at_hand.h"

#include <gtest/gtest.h>

#include "core/repair/start_obstacles.h"
#include "core/state/report_codec.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace at_hand_test {

EngineStory with_programs() {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].nodes[0].host = "m2";
  StepSpec at_node{.id = "heal", .action = kExec};
  at_node.input["command"] = std::vector<std::string>{"/opt/heal", "now"};
  StepSpec at_m1{.id = "tell", .action = kExec, .on = "m1"};
  at_m1.input["command"] = std::vector<std::string>{"/opt/tell"};
  spec.playbooks = {{.name = "repair", .mode = Mode::Enforce, .steps = {at_node, at_m1, at_node}}};
  return EngineStory(std::move(spec));
}

TEST(AtHand, AProgramIsNeededWhereItsStepRuns) {
  const EngineStory story = with_programs();
  using Programs = std::vector<std::string>;
  EXPECT_EQ(needed_at(story.engine.state(), "m1").programs, Programs{"/opt/tell"});
  EXPECT_EQ(needed_at(story.engine.state(), "m2").programs, Programs{"/opt/heal"});
  EXPECT_EQ(needed_at(story.engine.state(), "m3").programs, Programs{});
  EXPECT_EQ(needed_at(story.engine.state(), "m3").receivers.size(), 1U);
}

TEST(AtHand, AProgramThatAnAgentDoesNotAllowIsAnIncidentBeforeItsStepRuns) {
  EngineStory story = with_programs();
  MemberFacts agent{.name = "edge", .incarnation = "i-edge", .role = MemberRole::Agent};
  story.meets(agent);
  Spec spec = story.engine.state().spec;
  spec.services[0].nodes[1].host = "edge";
  spec.playbooks[0].steps.resize(1);
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .by = "test"}).ok);
  ASSERT_EQ(story.engine.state().troubles.size(), 1U);
  EXPECT_EQ(story.last_incident().reason,
            "playbooks.repair.heal would be refused: the allow-list of edge (allow.exec) does not "
            "hold /opt/heal");
  agent.allow["exec"] = {"/opt/heal"};
  story.meets(agent);
  EXPECT_TRUE(story.last_incident().resolved_at);
}

TEST(AtHand, SecretsAndCertificatesAreNeededWhereSomebodyAsksTheNodes) {
  Spec spec = story_spec({"a"});
  AccessSpec& access = spec.services[0].access;
  access.auth = {.type = AuthType::Bearer, .name = "", .secret = "chat_key"};
  access.tls.ca = "/etc/chat/ca.pem";
  const EngineStory story(std::move(spec));
  const NeededThings needed = needed_at(story.engine.state(), "m1");
  EXPECT_EQ(needed.secrets, std::vector<std::string>{"chat_key"});
  EXPECT_EQ(needed.files, std::vector<std::string>{"/etc/chat/ca.pem"});
  EXPECT_TRUE(needed_at(story.engine.state(), "m9").secrets.empty());
}

TEST(AtHand, SlownessThatSeveralMembersReportIsOneWarningAndNoVerdict) {
  EngineStory story = with_programs();
  const auto report = [&](const std::string& member, bool slow) {
    MemberFacts facts = story.engine.state().members.at(member);
    facts.report = {};
    if (slow) facts.report.slow[{"chat", ""}] = "every node of chat has become slower";
    story.meets(std::move(facts));
  };
  report("m1", true);
  report("m2", true);
  EXPECT_EQ(story.engine.state().incidents.size(), 1U);
  EXPECT_EQ(story.last_incident().reason, "every node of chat has become slower");
  EXPECT_EQ(story.last_incident().severity, Severity::Warning);
  report("m1", false);
  EXPECT_FALSE(story.last_incident().resolved_at);
  report("m2", false);
  EXPECT_TRUE(story.last_incident().resolved_at);
}

TEST(AtHand, WhatSeveralMembersLackIsOneIncidentUntilNoneOfThemDoes) {
  EngineStory story = with_programs();
  const auto lack = [&](const std::string& member, const std::string& why) {
    MemberFacts facts = story.engine.state().members.at(member);
    facts.report = {};
    if (!why.empty())
      facts.report.problems[{HostProblem::Kind::Receiver, "oncall"}] =
          "no message reaches oncall: " + why;
    story.meets(std::move(facts));
  };
  const Concern kNoReceiver{.trouble = Trouble::Lacks, .thing = "receiver/oncall"};
  const auto& troubles = story.engine.state().troubles;
  lack("m1", "connection refused at 10.0.0.9:9099");
  lack("m2", "no connection in time at 10.0.0.9:9099");
  ASSERT_TRUE(troubles.contains(kNoReceiver));
  EXPECT_EQ(story.last_incident().reason,
            "no message reaches oncall: connection refused at 10.0.0.9:9099");
  lack("m1", "");
  EXPECT_TRUE(troubles.contains(kNoReceiver)) << "m2 still says so";
  lack("m2", "");
  EXPECT_FALSE(troubles.contains(kNoReceiver));
  EXPECT_TRUE(story.last_incident().resolved_at);
  EXPECT_EQ(story.last_incident().ended,
            "Solved: no message reaches oncall: no connection in time at 10.0.0.9:9099")
      << "it stands alone on the page";
}

TEST(AtHand, AContainerIsNeededOnItsOwnHost) {
  Spec spec = story_spec({"a"});
  spec.services[0].builtin = BuiltIn::Isolate;
  spec.services[0].nodes[0].host = "m2";
  spec.services[0].nodes[0].unit = "container/llm/a";
  EngineStory story(std::move(spec));
  for (const std::string member : {"m1", "m2"}) {
    MemberFacts facts = story.engine.state().members.at(member);
    const HostProblem problem{HostProblem::Kind::Container, "container/llm/a"};
    facts.report.problems[problem] = "there is no container llm/a";
    story.meets(std::move(facts));
    EXPECT_EQ(story.engine.state().troubles.contains(about_problem(member, problem)),
              member == "m2");
  }
}

TEST(AtHand, ADiskThatFillsUpIsOneIncidentThatTurnsCritical) {
  EngineStory story = with_programs();
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.report.problems[{HostProblem::Kind::Disk}] = "nearly full";
  story.meets(facts);
  EXPECT_EQ(story.last_incident().severity, Severity::Warning);
  EXPECT_FALSE(start_obstacle(story.engine.state(), "a"));
  facts.report.problems[{HostProblem::Kind::Disk}] = facts.report.full_disk = "full";
  story.meets(facts);
  EXPECT_EQ(story.engine.state().incidents.size(), 1U);
  EXPECT_EQ(story.last_incident().severity, Severity::Critical);
  EXPECT_TRUE(start_obstacle(story.engine.state(), "a"));
  facts.report = {};
  story.meets(facts);
  EXPECT_TRUE(story.last_incident().resolved_at);
}

TEST(AtHand, WhatNobodyNeedsIsNoIncident) {
  EngineStory story = with_programs();
  const std::size_t before = story.engine.state().incidents.size();
  MemberFacts facts = story.engine.state().members.at("m1");
  for (int i = 0; i < 200; ++i)
    facts.report.problems[{HostProblem::Kind::Program, "/invented-" + std::to_string(i)}] = "gone";
  facts.report.problems[{HostProblem::Kind::Program, "/opt/heal"}] = "only m2 runs that";
  story.meets(std::move(facts));
  EXPECT_EQ(story.engine.state().incidents.size(), before);
}

}  // namespace at_hand_test
}  // namespace fettle::core
