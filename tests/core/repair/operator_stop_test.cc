// `fettle stop` and `fettle start`. These are no recorded stories, because the operator's playbooks
// name their two actions.
#include "core/repair/stops/operator_stop.h"

#include <gtest/gtest.h>

#include "core/driver/level_policy.h"
#include "core/repair/next/gateway_watches.h"
#include "core/repair/next/next_act.h"
#include "core/repair/own_playbooks.h"
#include "tests/support/stop_story.h"

namespace fettle::core::operator_stop_test {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

/// m2 reports the nodes' processes. The calls are about the node `a`.
class Site : public StopStory {
 public:
  explicit Site(Spec spec) : StopStory(std::move(spec)) {
    for (const NodeSpec& one : std::vector(engine.state().spec.services[0].nodes))
      reports_process(++lives_, one.name);
  }

  void spawns() { reports_process(++lives_); }
  void dies() {
    reports_process(0);
    all_say("a", Verdict::Down, Outcome::Refused);
  }
  void serves() {
    all_say("a", Verdict::Healthy);
    works(seconds(30));
  }
  void stops(Duration length = Duration{0}) {
    const ClientAnswer answer = tell(command::Stop{.name = "a", .length = length, .by = "ann"});
    ASSERT_TRUE(answer.ok) << answer.text;
    works(seconds(1));
    dies();
    ends(kStopUnit);
    works(seconds(1));
  }
  [[nodiscard]] std::size_t count(const std::string& action) const {
    return units_of(*this, action).size();
  }
  [[nodiscard]] GatewayWatch gateway() const {
    return gateway_watch(engine.state(), engine.state().spec.services[0]);
  }
  void expect_quiet_return() const {
    EXPECT_FALSE(node("a").stop);
    EXPECT_EQ(node("a").admin, Admin::InService);
    EXPECT_FALSE(node("a").last_incident);
    EXPECT_EQ(due_alerts, Names{});
  }

  std::uint64_t boot = 1;

 private:
  void reports_process(std::uint64_t life, const std::string& name = "a") {
    says("m2", name,
         {.question = kProcess,
          .grade = life != 0 ? Verdict::Healthy : Verdict::Down,
          .outcome = life != 0 ? Outcome::Pass : Outcome::Exited,
          .host = {.life = life, .start = {.boot = boot}}});
  }

  std::uint64_t lives_ = 0;
};

Spec watched(const Names& nodes = {"a"}) {
  Spec spec = unit_spec(nodes);
  spec.services[0].probes[0].start_period = minutes(15);
  ProbeSpec process = spec.services[0].probes[0];
  process.name = "process";
  process.from = From::Host;
  process.fault_class = FaultClass::Service;
  spec.services[0].probes.push_back(process);
  return spec;
}

TEST(OperatorStop, DrainsAtOnceAndIsQuietUntilItsStartHasServed) {
  Site site(watched());
  site.requests_run = true;
  site.steers();
  site.tell(command::Stop{.name = "chat", .by = "ann"});
  site.works(minutes(1));
  EXPECT_TRUE(site.gateway().stopped);
  EXPECT_EQ(site.count(kStopUnit), 0U) << "a request still runs";
  site.requests_run = false;
  site.stops();
  site.works(hours(8));
  EXPECT_EQ(site.count(kStopUnit), 1U);
  EXPECT_FALSE(site.gateway().recovering);
  EXPECT_TRUE(next_act(site.engine.state(), "a").in_full().ends_with("fettle start a"));

  const ClientAnswer started = site.tell(command::Start{.name = "chat", .by = "ann"});
  EXPECT_EQ(site.tell(command::Start{.name = "chat"}).number, started.number);
  EXPECT_FALSE(site.gateway().stopped);
  EXPECT_TRUE(site.gateway().recovering);
  site.spawns();
  site.ends(kStartUnit);
  site.works(seconds(40));
  site.serves();
  EXPECT_EQ(site.engine.state().runs.at(RunId{started.number}).state, RunState::Succeeded);
  site.expect_quiet_return();
  EXPECT_EQ(site.tell(command::Start{.name = "chat"}).text, "chat runs already");
  site.dies();
  site.works(minutes(1));
  EXPECT_EQ(site.count(kRestartUnit), 1U) << "it is watched again";
}

TEST(OperatorStop, EndsAtTheTimeOfTheNewestOrder) {
  Site site(watched());
  site.stops(minutes(10));
  site.stops(hours(1));
  site.works(minutes(59));
  EXPECT_EQ(site.count(kStartUnit), 0U);
  EXPECT_TRUE(site.gateway().stopped_until);
  site.pass(seconds(61));
  EXPECT_EQ(site.count(kStartUnit), 1U);
  site.spawns();
  site.ends(kStartUnit);
  site.serves();
  site.expect_quiet_return();
}

TEST(OperatorStop, AStartThatFailsIsAFault) {
  Site site(watched());
  site.stops(minutes(1));
  site.works(minutes(1));
  site.ends(kStartUnit, TaskState::Failed);
  site.works(minutes(3));
  EXPECT_FALSE(site.due_alerts.empty());
  EXPECT_EQ(site.count(kRestartUnit), 1U);
}

TEST(OperatorStop, EndsOnceAStartByHandServesAndNotBefore) {
  Site site(watched());
  site.stops();
  site.spawns();
  site.works(seconds(10));
  site.dies();
  site.works(hours(1));
  EXPECT_TRUE(site.node("a").stop);
  site.spawns();
  site.serves();
  site.expect_quiet_return();
  EXPECT_EQ(site.count(kStopUnit) + site.count(kRestartUnit), 1U);
}

TEST(OperatorStop, AVerdictFromBeforeDoesNotEndIt) {
  Site site(watched());
  site.tell(command::Stop{.name = "a"});
  site.works(seconds(1));
  site.ends(kStopUnit);
  site.works(seconds(1));
  site.spawns();  // as a member may report before it has read its host
  site.works(seconds(5));
  EXPECT_TRUE(site.node("a").stop);
  EXPECT_NE(site.node("a").admin, Admin::InService);
}

TEST(OperatorStop, IsRepeatedOnceAfterABoot) {
  Site site(watched());
  site.stops();
  site.boot = 2;
  site.spawns();
  site.works(seconds(1));
  ASSERT_EQ(site.count(kStopUnit), 2U);
  site.dies();
  site.ends(kStopUnit);
  site.works(minutes(1));
  EXPECT_TRUE(site.gateway().stopped);
  site.spawns();
  site.serves();
  site.expect_quiet_return();
  EXPECT_EQ(site.count(kStopUnit), 2U);
}

TEST(OperatorStop, ARestartEndsItButAScheduleDoesNot) {
  Spec spec = watched();
  spec.playbooks = {triggered("day", Trigger::Schedule, {{.id = "start", .action = kStartUnit}})};
  Site site(spec);
  site.stops();
  site.fires("day");
  site.works(minutes(1));
  EXPECT_EQ(site.count(kStartUnit), 0U);
  site.tell(command::Restart{.names = {"a"}});
  site.works(seconds(1));
  EXPECT_FALSE(site.gateway().stopped);
  site.spawns();
  site.ends(kRestartUnit);
  site.serves();
  site.expect_quiet_return();
}

TEST(OperatorStop, ARequestThatOutlastsTheDrainIsCutOnlyByForce) {
  for (const bool force : {false, true}) {
    Site site(watched());
    site.requests_run = true;
    site.tell(command::Stop{.name = "a", .force = force});
    site.works(minutes(6));
    EXPECT_EQ(site.count(kStopUnit), force ? 1U : 0U);
    if (!force) site.expect_quiet_return();
  }
}

TEST(OperatorStop, EndsTheRepairOfANodeThatIsDown) {
  Site site(watched());
  site.dies();
  site.works(seconds(10));
  ASSERT_TRUE(site.tell(command::Stop{.name = "a"}).ok);
  site.ends(kRestartUnit, TaskState::Failed);
  site.works(seconds(10));
  site.ends(kStopUnit);
  site.works(hours(2));
  EXPECT_EQ(site.count(kRestartUnit), 1U);
  EXPECT_TRUE(site.gateway().stopped);
}

TEST(OperatorStop, KeepsTheGuardsOfTheStopTable) {
  const auto refusal = [](Site& site, const std::string& name) {
    const ClientAnswer answer = site.tell(command::Stop{.name = name});
    return answer.ok ? "" : answer.text;
  };
  Site pair(watched({"a", "b"}));
  EXPECT_TRUE(refusal(pair, "chat").contains("every node"));
  pair.stops();
  EXPECT_FALSE(pair.gateway().stopped);
  EXPECT_TRUE(refusal(pair, "b").ends_with("--force"));
  EXPECT_TRUE(pair.tell(command::Stop{.name = "b", .force = true}).ok);
  pair.works(seconds(1));
  EXPECT_TRUE(pair.gateway().stopped);

  Site doubtful(watched());
  loses_its_model(doubtful, "a");
  EXPECT_TRUE(refusal(doubtful, "a").contains("might not start again"));

  Spec spec = watched();
  spec.services[0].traffic = {};
  Site direct(spec);
  EXPECT_TRUE(refusal(direct, "a").ends_with("--cut-requests"));
  EXPECT_TRUE(direct.tell(command::Stop{.name = "a", .cut_requests = true}).ok);
  direct.dies();
  direct.ends(kStopUnit);
  direct.works(hours(1));
  EXPECT_EQ(direct.due_alerts, Names{});
}

TEST(OperatorStop, ANodeThatWasDrainedBeforeStaysOut) {
  Site site(watched({"a", "b"}));
  site.tell(command::Isolate{.node = "a"});
  site.works(seconds(1));
  site.stops();
  site.tell(command::Start{.name = "a"});
  site.spawns();
  site.ends(kStartUnit);
  site.serves();
  EXPECT_TRUE(kept_out_by_person(site.node("a")));
}

TEST(OperatorStop, ASlowStopIsAwaitedAndAlertsOnceAfterFiveMinutes) {
  Site site(watched());
  const RunId run{site.tell(command::Stop{.name = "a"}).number};
  site.works(minutes(4));
  ASSERT_EQ(site.count(kStopUnit), 1U);
  EXPECT_FALSE(site.performed.back().input.contains("kill_after"));
  EXPECT_EQ(site.due_alerts, Names{});
  site.works(minutes(6));
  const auto& outbox = site.engine.state().outbox;
  ASSERT_EQ(outbox.size(), 1U);
  EXPECT_TRUE(outbox.begin()->second.text.contains("a has not stopped after 5 minutes"));
  site.dies();
  site.ends(kStopUnit);
  EXPECT_EQ(site.engine.state().runs.at(run).state, RunState::Succeeded);
}

TEST(OperatorStop, OnlyTheStopOfARestartAlertsWhenItIsSlow) {
  for (const bool has_stopped : {false, true}) {
    Site site(watched());
    ASSERT_TRUE(site.tell(command::Restart{.names = {"a"}, .force = true}).ok);
    site.works(minutes(1));
    ASSERT_EQ(site.count(kRestartUnit), 1U);
    if (has_stopped) site.spawns();
    site.works(minutes(6));
    const auto is_of_stop = [](const std::string& key) { return key.contains("slow-stop"); };
    EXPECT_EQ(std::ranges::any_of(site.due_alerts, is_of_stop), !has_stopped);
  }
}

TEST(OperatorStop, ItsStepsMeanWhatTheActionsDeclare) {
  Spec spec = unit_spec({"a"});
  spec.playbooks = {
      playbook("p", {{.id = "stop", .action = kStopUnit}, {.id = "start", .action = kStartUnit}})};
  const Site site(spec);
  const Spec& declared = site.engine.state().spec;
  EXPECT_EQ(stop_playbook(declared, {{"a"}}, StopKind::Repeated).steps[0].declared.means,
            declared.playbooks[0].steps[0].declared.means);
  EXPECT_EQ(start_playbook(declared, {{"a"}}).steps[0].declared.means,
            declared.playbooks[0].steps[1].declared.means);
}

TEST(OperatorStop, NeedsItsLevel) {
  State state;
  state.level = kGateOperatorStop - 1;
  EXPECT_FALSE(check_command_level(state, command::Stop{}));
  EXPECT_FALSE(check_command_level(state, command::Start{}));
}

}  // namespace
}  // namespace fettle::core::operator_stop_test
