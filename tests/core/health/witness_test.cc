// Where a probe looks from, and whose word counts then: each observer's, one observer's in turn,
// the host's alone, the directors'.
#include <gtest/gtest.h>

#include "core/health/assignment.h"
#include "core/health/verdicts.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace witness_test {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr Question kCanary{FaultClass::Quality, From::Turn};
constexpr Question kRequests{FaultClass::Quality, From::Director};

/// Nodes a and b, whose hosts are m2 and m3, with one probe more.
Spec with_probe(const Question& question) {
  Spec spec = story_spec({"a", "b"});
  ServiceSpec& service = spec.services.front();
  service.nodes[0].host = "m2";
  service.nodes[1].host = "m3";
  ProbeSpec probe = service.probes.front();
  probe.name = "more";
  probe.from = question.from;
  probe.fault_class = question.fault_class;
  probe.interval = seconds(15);
  service.probes.push_back(probe);
  return spec;
}

ClassOpinion well(const Question& question) {
  return {.question = question, .grade = Verdict::Healthy, .outcome = Outcome::Pass};
}
ClassOpinion gone(const Question& question) {
  return {.question = question, .grade = Verdict::Down, .outcome = Outcome::Refused};
}

/// All is well, as those see it who can.
EngineStory all_well(const Question& question) {
  EngineStory story(with_probe(question));
  for (const char* node : {"a", "b"}) {
    story.all_say(node, Verdict::Healthy);
    for (const std::string& member : lookers_from(story.node(node), question.from)) {
      story.says(member, node, well(question));
    }
  }
  return story;
}

std::vector<std::string> probes_of(const EngineStory& story, const std::string& member,
                                   const std::string& node) {
  std::vector<std::string> names;
  for (const Watch& watch : story.engine.watches(member)) {
    if (watch.node != node) continue;
    for (const ProbeSpec& probe : watch.probes) names.push_back(probe.name);
  }
  return names;
}

TEST(Witness, OnlyTheNodesOwnHostIsAskedForWhatOnlyItSees) {
  const EngineStory story = all_well(kProcess);
  std::vector<std::string> on_host{"port", "more"};
  if (EngineStory::level >= kGateHostReports)
    on_host.insert(on_host.end(), {"process", "gpu", "system"});
  EXPECT_EQ(probes_of(story, "m2", "a"), on_host);
  EXPECT_EQ(probes_of(story, "m1", "a"), std::vector<std::string>{"port"});
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
}

TEST(Witness, ItsWordAloneIsAQuorumAndNobodyElsesCounts) {
  EngineStory story = all_well(kProcess);
  story.says("m1", "a", gone(kProcess));
  story.says("m3", "a", gone(kProcess));
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
  story.says("m2", "a", gone(kProcess));
  EXPECT_EQ(story.node("a").verdict, Verdict::Down);
  EXPECT_EQ(story.node("a").reason,
            in_level_words("connection refused at 10.0.0.11:8000 (reported by m2)"));
  ASSERT_EQ(story.last_incident().votes.size(), 1U);
  EXPECT_EQ(story.last_incident().votes[0].observer, "m2");
  ASSERT_FALSE(story.performed.empty());
  EXPECT_EQ(story.performed.back().action, kIsolate);
}

TEST(Witness, AHostThatIsLostHoldsNoActBack) {
  EngineStory story = all_well(kProcess);
  story.loses("m2");
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
  EXPECT_FALSE(is_stale(story.engine.state(), story.node("a")));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  ASSERT_FALSE(story.performed.empty()) << "the others see it fail";
  EXPECT_EQ(story.performed.back().action, kIsolate);
}

TEST(Witness, WhatOnlyALostHostCouldTakeBackStandsUntilItIsThereOrNoMember) {
  EngineStory story = all_well(kProcess);
  story.says("m2", "a", gone(kProcess));
  story.done("7", "ready", "maint");
  const std::size_t acts = story.performed.size();
  story.loses("m2");
  story.pass(minutes(20));
  EXPECT_EQ(story.node("a").verdict, Verdict::Down);
  EXPECT_EQ(story.performed.size(), acts) << "it stays out";
  story.regains("m2");
  story.says("m2", "a", Verdict::Healthy);
  story.says("m2", "a", well(kProcess));
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
  story.pass(minutes(1));
  EXPECT_EQ(story.performed.back().action, kRestore);
}

TEST(Witness, WithoutAMemberOnTheNodesHostItsProbesAreBlindAndTheNodeIsNot) {
  Spec spec = with_probe(kProcess);
  spec.services.front().nodes[0].host = "nowhere";
  EngineStory story(std::move(spec));
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
  story.pass(minutes(6));
  EXPECT_TRUE(story.engine.state().troubles.contains({.trouble = Trouble::Blind, .node = "a"}));
}

TEST(Witness, WhatNobodyLookedAtIsNotHealthy) {
  Spec spec = with_probe(kProcess);
  auto& probes = spec.services.front().probes;
  probes.erase(probes.begin());
  EngineStory story(std::move(spec));
  story.loses("m2");
  EXPECT_EQ(story.node("a").verdict, Verdict::Unknown);
  EXPECT_FALSE(story.node("a").proven);
}

TEST(Witness, TheWordOfADirectorsHostLeavesWithIt) {
  Spec spec = with_probe(kRequests);
  spec.services.front().traffic.hosts = {"m1", "a1"};
  EngineStory story(std::move(spec));
  story.meets({.name = "a1", .incarnation = "i-a1", .role = MemberRole::Agent});
  story.all_say("a", Verdict::Healthy);
  story.loses("m1");
  story.says("a1", "a", gone(kRequests));
  ASSERT_EQ(story.node("a").verdict, Verdict::Down);
  story.tell(command::RemoveAgent{.name = "a1"});
  story.regains("m1");
  story.says("m1", "a", Verdict::Healthy);
  story.says("m1", "a", well(kRequests));
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
}

TEST(Witness, ADirectorsHostThatIsBackMakesAHealthyNodeNoWorse) {
  Spec spec = with_probe(kRequests);
  spec.services.front().traffic.hosts = {"m1"};
  EngineStory story(std::move(spec));
  story.all_say("a", Verdict::Healthy);
  story.says("m1", "a", {.question = kRequests, .outcome = Outcome::Nothing});
  ASSERT_EQ(story.node("a").verdict, Verdict::Healthy);
  story.loses("m1");
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
  story.regains("m1");
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy) << "it has not looked yet";
}

TEST(Witness, AVerdictWhoseProbeLeftTheSpecAllowsNoAct) {
  EngineStory story(with_probe({FaultClass::Service, From::Each}));
  const Question question{FaultClass::Service, From::Each};
  story.all_say("a", Verdict::Healthy);
  story.all_say("b", Verdict::Healthy);
  for (const char* member : {"m1", "m2", "m3"}) {
    story.says(member, "a", well(question));
    story.says(member, "b", well(question));
  }
  story.tell(command::Freeze{.length = seconds(30), .by = "ann"});
  ClassOpinion errors = gone(question);
  errors.outcome = Outcome::BadStatus;
  for (const char* member : {"m1", "m2"}) story.says(member, "a", errors);
  ASSERT_EQ(story.node("a").verdict, Verdict::Down);
  Spec without = story.engine.state().spec;
  without.services.front().probes.pop_back();
  story.tell(command::ApplySpec{.spec = without, .any_base = true, .by = "ann"});
  story.pass(minutes(1));
  EXPECT_TRUE(story.performed.empty());
}

TEST(Witness, TheMembersAtTheDirectorsDecideAmongThemselves) {
  Spec spec = with_probe(kRequests);
  spec.services.front().traffic.hosts = {"m1", "m3"};
  EngineStory story(std::move(spec));
  for (const char* member : {"m1", "m3"}) story.says(member, "a", well(kRequests));
  story.all_say("a", Verdict::Healthy);
  story.says("m1", "a", gone(kRequests));
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy) << "one of two";
  story.says("m3", "a", gone(kRequests));
  EXPECT_EQ(story.node("a").verdict, Verdict::Down);
  EXPECT_EQ(story.node("a").reason,
            in_level_words("connection refused at 10.0.0.11:8000 (2 of 2 observers)"));
}

/// How the observers of `a` take turns at the canary.
std::vector<std::uint32_t> turns(const EngineStory& story) {
  std::vector<std::uint32_t> all;
  for (const std::string& observer : story.node("a").observers) {
    for (const Watch& watch : story.engine.watches(observer)) {
      if (watch.node == "a") all.push_back(watch.turn.of);
    }
  }
  return all;
}

TEST(Turns, ObserversTakeThemOnceEachOfThemFindsTheNodeWell) {
  EngineStory story(with_probe(kCanary));
  story.all_say("a", Verdict::Healthy);
  story.says("m1", "a", well(kCanary));
  story.says("m2", "a", well(kCanary));
  EXPECT_EQ(turns(story), (std::vector<std::uint32_t>{1, 1, 1})) << "m3 has not asked yet";
  story.says("m3", "a", well(kCanary));
  EXPECT_EQ(turns(story), (std::vector<std::uint32_t>{3, 3, 3}));
  EXPECT_EQ(story.effects_of<effect::WatchesChanged>().size(), 1U);
  const Watch watch = story.engine.watches("m1").front();
  EXPECT_EQ(watch.interval_of(watch.probes[1]), seconds(45));
  EXPECT_EQ(watch.interval_of(watch.probes[0]), milliseconds(500)) << "each by itself";
}

TEST(Turns, OneThatFindsSomethingCallsTheOthers) {
  EngineStory story = all_well(kCanary);
  ClassOpinion failed = well(kCanary);
  failed.calls = true;
  story.says("m2", "a", failed);
  EXPECT_EQ(turns(story), (std::vector<std::uint32_t>{1, 1, 1}));
  EXPECT_EQ(story.effects_of<effect::WatchesChanged>().size(), 1U);
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy) << "it decides nothing by itself";
  story.says("m2", "a", well(kCanary));
  EXPECT_EQ(turns(story), (std::vector<std::uint32_t>{3, 3, 3}));
}

TEST(LateLook, OfAProbeThatOnlyDegradesCallsNoNodeDown) {
  for (const Affects affects : {Affects::Down, Affects::Degraded}) {
    Spec spec = story_spec({"a", "b", "c"});
    spec.services[0].probes[0].affects = affects;
    EngineStory story(spec);
    story.everything_is_healthy();
    for (const char* by : {"m1", "m2", "m3"})
      story.says(by, "a", Verdict::Healthy, Outcome::Pass, true);
    story.shows("m1", {{"a", ServerView{.evidence = Evidence::Waits}}});
    EXPECT_EQ(story.node("a").verdict == Verdict::Down, affects == Affects::Down);
  }
}

}  // namespace witness_test
}  // namespace fettle::core
