// Stories of protective and intended stops, of an only node's maintenance, and of whose firings
// count. stop_table_test.cc has the guards.
#include <gtest/gtest.h>

#include "tests/support/stop_story.h"

namespace fettle::core::stops_test {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

const StepSpec kStop{.id = "stop", .action = kStopUnit};
const StepSpec kStart{.id = "start", .action = kStartUnit};
const StepSpec kRestart{.id = "restart", .action = kRestartUnit};

StopStory story_with(std::vector<PlaybookSpec> playbooks, const Names& nodes = {"a"},
                     bool steered = true) {
  Spec spec = unit_spec(nodes);
  spec.playbooks = std::move(playbooks);
  if (spec.playbooks.empty()) {
    ProbeSpec canary = spec.services[0].probes[0];
    canary.name = "canary";
    canary.from = From::Turn;
    canary.fault_class = FaultClass::Quality;
    spec.services[0].probes.push_back(canary);
  }
  if (!steered) spec.services[0].traffic = {};
  return StopStory(spec);
}

void goes_down(StopStory& story) { story.all_say("a", Verdict::Down, Outcome::Refused); }

TEST(Stops, AFreezeGivesADrainedNodeItsTrafficBack) {
  StopStory story = story_with({triggered("p", Trigger::Schedule, {kRestart})}, {"a", "b"});
  story.requests_run = true;
  story.fires("p");
  story.steers();
  ASSERT_EQ(story.node("a").admin, Admin::Isolated);
  story.tell(command::Freeze{.length = hours(1)});
  story.works(seconds(5));
  EXPECT_EQ(story.node("a").admin, Admin::InService);
  EXPECT_FALSE(story.was_stopped_by("p"));
}

TEST(Stops, AFreezeDoesNotHoldTheStartWithinARestart) {
  StopStory story = story_with({playbook("p", {kStop, program(), kStart})});
  goes_down(story);
  story.tell(command::Freeze{.length = hours(1)});
  story.ends(kStopUnit);
  story.steers();
  EXPECT_EQ(units_of(story, kStartUnit), Names{"a.service"});
}

TEST(Stops, OnlyAnOperatorsRestartPassesTheGuardsOfItsHost) {
  StopStory story = story_with({triggered("p", Trigger::Schedule, {kRestart})}, {"a", "b"}, false);
  story.fires("p");
  EXPECT_EQ(story.performed.at(0).input.at("by_person"), Option(false));
  story.tell(command::Restart{.names = {"b"}, .force = true});
  EXPECT_EQ(story.performed.at(1).input.at("by_person"), Option(true));
}

TEST(Stops, AProtectiveOneEndsAStartThatIsUnderWay) {
  PlaybookSpec guard = triggered("p", Trigger::When, {kStop});
  guard.protective = true;
  StopStory story = story_with({guard});
  goes_down(story);
  story.works(seconds(5));
  story.fires("p");
  ASSERT_EQ(story.effects_of<effect::Cancel>().size(), 1U);
  story.ends(kRestartUnit, TaskState::InDoubt);
  story.ends(kStopUnit);
  story.works(hours(1));
  EXPECT_EQ(units_of(story, kRestartUnit).size(), 1U) << "the stop holds";
  EXPECT_FALSE(story.due_alerts.empty());
}

StopStory stopped_for_the_night(bool steered) {
  PlaybookSpec night = triggered("night", Trigger::Schedule, {kStop});
  night.intended_stop = true;
  StopStory story =
      story_with({night, triggered("day", Trigger::Schedule, {kStart})}, {"a"}, steered);
  story.fires("night");
  story.works(seconds(1));
  goes_down(story);
  story.ends(kStopUnit);
  story.works(hours(8));
  return story;
}

TEST(Stops, AnIntendedOneAndItsStartAlertNobody) {
  for (const bool steered : {true, false}) {
    StopStory story = stopped_for_the_night(steered);
    story.tell(command::Freeze{.length = minutes(1)});
    story.fires("day");
    story.works(minutes(1));
    story.ends(kStartUnit);
    story.works(seconds(40));
    story.all_say("a", Verdict::Healthy);
    story.works(minutes(5));
    EXPECT_EQ(story.node("a").admin, Admin::InService);
    EXPECT_FALSE(story.node("a").last_incident);
    EXPECT_EQ(story.due_alerts, Names{});
    goes_down(story);
    story.works(minutes(1));
    EXPECT_FALSE(story.due_alerts.empty());
  }
}

TEST(Stops, AnIntendedOneIsAFaultOnceItsStartDoesNotServe) {
  StopStory story = stopped_for_the_night(true);
  story.fires("day");
  story.ends(kStartUnit);
  story.works(minutes(2));
  EXPECT_FALSE(story.due_alerts.empty());
  EXPECT_FALSE(units_of(story, kRestartUnit).empty());
}

void recovers(StopStory& story) {
  story.all_say("a", Verdict::Healthy);
  for (const char* member : {"m1", "m2", "m3"})
    story.says(member, "a", {.question = kCanary, .grade = Verdict::Healthy});
}

TEST(OnlyNodeInMaintenance, GetsNoInferenceNoRestartAndNoAlert) {
  for (const bool steered : {true, false}) {
    StopStory story = story_with({}, {"a"}, steered);
    ASSERT_TRUE(story.tell(command::Maintain{.node = "a"}).ok);
    story.works(minutes(5));
    EXPECT_EQ(story.node("a").admin, Admin::Maintenance);
    EXPECT_TRUE(story.engine.watches("m2").at(0).hints.paused);
    goes_down(story);
    story.works(hours(1));
    recovers(story);
    story.works(minutes(1));
    EXPECT_EQ(story.node("a").admin, Admin::InService);
    EXPECT_EQ(units_of(story, kRestartUnit), Names{});
    EXPECT_EQ(story.due_alerts, Names{});
  }
}

TEST(OnlyNodeInMaintenance, IsRepairedAndToldOnceItsTimeIsOver) {
  for (const bool steered : {true, false}) {
    StopStory story = story_with({}, {"a"}, steered);
    story.tell(command::Maintain{.node = "a", .length = minutes(1)});
    story.steers();
    goes_down(story);
    story.works(minutes(2));
    EXPECT_FALSE(units_of(story, kRestartUnit).empty());
    EXPECT_FALSE(story.due_alerts.empty());
  }
}

TEST(OnlyNodeInMaintenance, AfterADrainItWaitsForItsRestore) {
  StopStory story = story_with({});
  story.tell(command::Maintain{.node = "a", .until_restored = true});
  story.steers();
  goes_down(story);
  recovers(story);
  story.works(hours(1));
  EXPECT_EQ(story.node("a").admin, Admin::Maintenance);
  story.tell(command::Restore{.node = "a"});
  story.works(minutes(5));
  EXPECT_EQ(story.node("a").admin, Admin::InService);
  EXPECT_EQ(story.due_alerts, Names{});
}

TEST(Firings, CountOnlyFromTheNodesHostAndGiveOnlyTheirOwnValues) {
  StepSpec step = program();
  step.input["command"] = Names{"/usr/local/lib/fettle/heal", "${node.name}"};
  StopStory story = story_with({triggered("p", Trigger::When, {step})});
  const Firings firings{
      {"p",
       {story.wall(), "other", {{"node.name", std::string("other")}, {"gpu.temperature", 95.0}}}}};
  story.reports("m1", firings);
  EXPECT_TRUE(story.performed.empty());
  story.reports("m2", firings);
  EXPECT_EQ(list_option(story.performed.at(0).input, "command").back(), "a");
  EXPECT_EQ(story.last_run().bound.at("gpu.temperature"), Value(95.0));
  EXPECT_FALSE(story.last_run().reason.contains("other"));
}

TEST(Firings, AScheduleGoesByTheLeadersClock) {
  StopStory story = story_with({triggered("p", Trigger::Schedule, {program()})});
  story.reports("m1", {{"p", {{story.wall().ms + 60'000}}}});
  story.pass(seconds(59));
  EXPECT_TRUE(story.performed.empty());
  story.pass(seconds(1));
  EXPECT_EQ(story.performed.size(), 1U);
}

TEST(Firings, OneAgentCannotFireTheScheduleOfAnotherHostsNode) {
  StopStory story = story_with({triggered("p", Trigger::Schedule, {program()})});
  story.meets({.name = "agent",
               .incarnation = "i-agent",
               .level = EngineStory::level,
               .role = MemberRole::Agent});
  story.loses("m3");
  story.all_say("a", Verdict::Healthy);
  story.reports("agent", {{"p", {story.wall()}}});
  EXPECT_TRUE(story.performed.empty());
  story.fires("p");
  EXPECT_EQ(story.performed.size(), 1U);
}

TEST(Firings, OneLineClimbsTheLadderAndItsEndIsTold) {
  std::vector rungs{triggered("rough", Trigger::Log, {program()}),
                    triggered("gentle", Trigger::Log, {program()})};
  rungs[1].priority = 1;
  for (PlaybookSpec& rung : rungs) rung.limits.max_attempts = 1;
  StopStory story = story_with(rungs);
  const auto logs = [&] {
    const Firing line{story.wall(), "", {{kLogLine, std::string("no usable GPU")}}};
    story.reports("m2", {{"rough", line}, {"gentle", line}});
    story.works(minutes(3));
    return std::pair(story.engine.state().runs.size(), story.last_run().playbook);
  };
  EXPECT_EQ(logs(), std::pair(std::size_t{1}, std::string("gentle")));
  EXPECT_EQ(logs(), std::pair(std::size_t{2}, std::string("rough")));
  EXPECT_EQ(story.due_alerts, Names{});
  EXPECT_EQ(logs().first, 2U);
  EXPECT_FALSE(story.due_alerts.empty());
  EXPECT_TRUE(story.last_incident().reason.contains("has used up"));
  story.reports("m2", {});
  EXPECT_TRUE(story.last_incident().resolved_at);
}

/// The host has run the playbook `p` once, with success, and still reports its firing.
StopStory after_run_of(const PlaybookSpec& playbook) {
  StopStory story = story_with({playbook});
  story.fires("p");
  story.works(seconds(6));
  if (playbook.steps.front().action == kRestartUnit) {
    story.ends(kRestartUnit);
    story.all_say("a", Verdict::Healthy);
  }
  for (int i = 0; i < 60 && !is_over(story.last_run().state); ++i) story.works(seconds(1));
  EXPECT_EQ(story.last_run().state, RunState::Succeeded) << story.last_run().reason;
  return story;
}

int warnings_in(const StopStory& story) {
  int count = 0;
  for (const auto& [id, incident] : story.engine.state().incidents)
    count += incident.reason.contains("did not help") ? 1 : 0;
  return count;
}

TEST(LastingCondition, IsOneWarningThatEndsWithIt) {
  StopStory story = after_run_of(triggered("p", Trigger::When, {program()}));
  story.works(seconds(110));
  EXPECT_EQ(warnings_in(story), 0);
  EXPECT_EQ(story.due_alerts, Names{});
  story.works(seconds(30));
  ASSERT_FALSE(story.due_alerts.empty());
  EXPECT_TRUE(story.last_incident().reason.contains("The playbook p did not help at a"));
  story.works(hours(2));
  EXPECT_EQ(story.engine.state().runs.size(), 1U) << "as the warning says";
  EXPECT_EQ(warnings_in(story), 1);
  EXPECT_FALSE(story.last_incident().resolved_at);
  story.reports("m2", {});
  EXPECT_TRUE(story.last_incident().resolved_at);
}

TEST(LastingCondition, GetsItsOwnForToEnd) {
  PlaybookSpec playbook = triggered("p", Trigger::When, {program()});
  playbook.trigger.lasts = minutes(10);
  StopStory story = after_run_of(playbook);
  story.works(minutes(9));
  story.reports("m2", {});
  story.works(hours(1));
  EXPECT_EQ(warnings_in(story), 0);
}

TEST(LastingCondition, IsNoNewsOfIdleUsersOrOfAPlaybookThatOnlyWaits) {
  PlaybookSpec unload = triggered("p", Trigger::When, {program()});
  unload.trigger.when = "requests.idle > 1h";
  for (const auto& playbook : {unload, triggered("p", Trigger::When, {pause_step(seconds(1))})}) {
    StopStory story = after_run_of(playbook);
    story.works(hours(1));
    EXPECT_EQ(warnings_in(story), 0) << playbook.trigger.when;
  }
}

TEST(LastingCondition, ThatComesBackTooSlowlyToUseUpItsAttemptsIsToldToo) {
  PlaybookSpec playbook = triggered("p", Trigger::When, {kRestart});
  playbook.trigger.lasts = minutes(30);
  for (const Duration after : {minutes(31), minutes(60)}) {
    StopStory story = after_run_of(playbook);
    story.reports("m2", {});
    story.works(after);
    story.fires("p");
    story.reports("m2", {});
    EXPECT_EQ(story.engine.state().runs.size(), 2U);
    EXPECT_EQ(warnings_in(story), after == minutes(31) ? 1 : 0);
  }
}

}  // namespace
}  // namespace fettle::core::stops_test
