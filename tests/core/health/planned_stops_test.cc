// Planned stops: what an operator stops, restarts or deploys is no fault, and when it becomes one.
#include "core/health/planned_stops.h"

#include <gtest/gtest.h>

#include "core/health/director_hosts.h"
#include "core/health/incidents.h"
#include "core/health/outage_reports.h"
#include "core/health/panic.h"
#include "core/model/spec/gateway_watch.h"
#include "tests/support/dead_ends.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::planned_stops_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr Duration kStartPeriod = minutes(5);

/// Units on m2, which Fettle may restart. One may be out of traffic.
class Host : public ToldStory {
 public:
  explicit Host(const Names& names = {"a", "b", "c"}, const std::string& balancer = "")
      : ToldStory(spec(names, balancer)) {
    MemberFacts facts = engine.state().members.at("m2");
    facts.allow["units"] = {"*.service"};
    meets(facts);
    for (const std::string& name : names) reports(name, Verdict::Healthy, StopSign::None);
    begin();
  }

  /// The grade of the node's process, and the sign.
  void reports(const std::string& name, Verdict grade, StopSign sign) {
    const Outcome alive = grade == Verdict::Healthy ? Outcome::Pass : Outcome::Nothing;
    const bool down = grade == Verdict::Down;
    says("m2", name,
         {.question = kProcess,
          .grade = grade,
          .outcome = down ? Outcome::Exited : alive,
          .host = {.text = down ? "its process has ended" : "", .stop = sign}});
    live(Duration{0});
    EXPECT_EQ(dead_ends_.check(engine), "");
  }
  void stops(const std::string& name) {
    reports(name, Verdict::Down, StopSign::Stopped);
    dies(name);
  }
  void starts(const std::string& name) { reports(name, Verdict::Healthy, StopSign::Starting); }
  void crashes(const std::string& name) {
    reports(name, Verdict::Down, StopSign::ByItself);
    dies(name);
  }
  [[nodiscard]] std::size_t restarts() const { return units_of(*this, kRestartUnit).size(); }
  [[nodiscard]] bool is_planned(const std::string& name) const {
    return is_planned_stop(node(name));
  }
  [[nodiscard]] bool is_out(const std::string& name) const {
    return node(name).admin != Admin::InService;
  }

 private:
  static Spec spec(const Names& names, const std::string& balancer) {
    Spec spec = unit_spec(names);
    if (!balancer.empty()) spec.services.front().traffic.kind = balancer;
    spec.services.front().probes.front().start_period = kStartPeriod;
    spec.services.front().max_isolated = 1;
    return spec;
  }

  DeadEnds dead_ends_;
};

TEST(PlannedStops, ASignThatComesDuringTheRestartCountsOnceTheHostRefusesThat) {
  Host host;
  host.acts[kRestartUnit] = TaskState::Open;
  host.dies("a");
  ASSERT_EQ(host.restarts(), 1U);
  host.reports("a", Verdict::Down, StopSign::Stopped);
  EXPECT_FALSE(host.is_planned("a")) << "it may be Fettle's own stop";
  host.ends(kRestartUnit, TaskState::Refused);
  host.live(minutes(30));
  EXPECT_TRUE(host.is_planned("a"));
  EXPECT_EQ(host.node("a").reason, "stopped by an operator");
  EXPECT_TRUE(host.heard.empty());
}

TEST(PlannedStops, RestartsByAnOperatorAreNoIncidentAndNoRelapse) {
  Host host;
  const std::size_t incidents = host.engine.state().incidents.size();
  for (int i = 0; i < 4; ++i) {
    host.reports("a", Verdict::Down, StopSign::Stopped);
    EXPECT_TRUE(host.is_out("a")) << "before it refuses a connection";
    host.dies("a");
    host.no_request_runs();
    host.starts("a");
    EXPECT_EQ(host.node("a").reason,
              "starting after an operator's restart or deploy; now: connection refused");
    host.live(seconds(20));
    host.returns("a");
    EXPECT_FALSE(host.is_out("a"));
  }
  host.live(hours(1));
  EXPECT_EQ(host.engine.state().incidents.size(), incidents);
  EXPECT_EQ(host.restarts(), 0U);
  EXPECT_TRUE(host.heard.empty());
}

TEST(PlannedStops, OneThatLastsGetsOnlyTheDailyReminder) {
  Host host;
  host.stops("a");
  EXPECT_EQ(host.node("a").reason, "stopped by an operator");
  EXPECT_TRUE(next_act(host.engine.state(), "a").in_full().contains("stopped by an operator"));
  host.live(hours(23));
  host.reports("a", Verdict::Unknown, StopSign::Awaited);  // its member starts anew
  host.reports("a", Verdict::Unknown, StopSign::None);
  EXPECT_TRUE(host.heard.empty());
  host.live(hours(2));
  ASSERT_EQ(host.heard.size(), 1U);
  EXPECT_EQ(host.heard[0].alert.severity, Severity::Info);
  EXPECT_TRUE(says(host.heard[0], "a has been stopped by an operator since")) << host.heard[0];
}

TEST(PlannedStops, TakeNoShareOfMaxIsolated) {
  Host first;
  first.stops("a");
  first.dies("b", Outcome::Timeout);
  first.live(seconds(10));
  EXPECT_TRUE(first.is_out("a") && first.is_out("b"));

  Host second;
  second.crashes("b");
  second.reports("a", Verdict::Down, StopSign::Paused);
  EXPECT_TRUE(second.is_out("a") && second.is_out("b"));
  EXPECT_EQ(second.node("a").reason, "paused by an operator");
}

TEST(PlannedStops, ADeployOfAllIsNoPanicAndIsAlertedOnlyAfterAMinute) {
  Host host;
  for (int i = 0; i < 4; ++i) {
    for (const char* name : {"a", "b", "c"}) host.stops(name);
    EXPECT_FALSE(panic_hold(host.engine.state(), "chat"));
    EXPECT_FALSE(host.is_out("c")) << "the last node stays";
    for (const char* name : {"a", "b", "c"}) host.starts(name);
    host.live(seconds(55));
    host.returns("a");
    host.live(seconds(90));
    host.returns("b");
    host.returns("c");
  }
  EXPECT_TRUE(host.heard.empty());
  host.begin();
  for (const char* name : {"a", "b", "c"}) host.stops(name);
  host.live(minutes(5));
  ASSERT_EQ(host.heard.size(), 1U);
  EXPECT_EQ(host.heard[0].after, kPlannedGrace);
  EXPECT_EQ(host.heard[0].alert.severity, Severity::Critical);
  EXPECT_TRUE(says(host.heard[0], "none of 3 nodes responds: a is stopped by an operator"))
      << host.heard[0];
}

TEST(PlannedStops, AnOrdinaryRestartOfAnOnlyNodeIsDowntimeButNoIncident) {
  Host host({"a"});
  const std::size_t incidents = host.engine.state().incidents.size();
  for (int i = 0; i < 2; ++i) {
    host.stops("a");
    host.starts("a");
    host.live(seconds(50));
    host.returns("a");
    host.live(minutes(2));
  }
  EXPECT_EQ(host.engine.state().incidents.size(), incidents);
  Tally sum;
  for (const auto& [day, tally] : host.engine.state().histories.at("chat").days) sum += tally;
  EXPECT_EQ(sum.down_ms, 100'000U);

  host.begin();
  host.stops("a");
  host.starts("a");
  host.live(minutes(2));
  ASSERT_EQ(host.heard.size(), 1U) << "nobody sees whether users fail";
  EXPECT_EQ(host.heard[0].after, kPlannedGrace);
  EXPECT_EQ(host.heard[0].alert.severity, Severity::Critical);
}

TEST(PlannedStops, BehindTheGatewayALongStartIsAnOutageOnlyOnceUsersWait) {
  Host host({"a"}, kGatewayKind);
  const std::size_t incidents = host.engine.state().incidents.size();
  host.stops("a");
  host.starts("a");
  host.live(minutes(3));
  EXPECT_EQ(host.engine.state().incidents.size(), incidents);

  host.begin();
  MemberFacts facts = host.engine.state().members.at(
      director_hosts(host.engine.state(), host.engine.state().spec.services[0]).front());
  facts.report.outages["chat"].clause = "3 requests wait";
  host.meets(facts);
  host.live(seconds(1));
  ASSERT_EQ(host.heard.size(), 1U);
  EXPECT_EQ(host.heard[0].alert.severity, Severity::Critical);
}

TEST(PlannedStops, AStartAfterABootIsPlannedAlsoIfThePreviousStartIsRecent) {
  Host host({"a"});
  const auto runs = [&](std::uint64_t life) {
    return ClassOpinion{.question = kProcess,
                        .grade = Verdict::Healthy,
                        .outcome = Outcome::Pass,
                        .host = {.stop = StopSign::Starting, .life = life}};
  };
  host.says("m2", "a", runs(1));
  const std::size_t incidents = host.engine.state().incidents.size();
  host.says("m1", "a", Verdict::Down, Outcome::Refused);
  // The first report of the new fettled already has the new start, and the closed port.
  const Opinion first{
      .node = "a",
      .watch_revision = watch_revision_of(host.engine.state(), "a", "m2"),
      .sequence = ++host.sequence,
      .classes = {{{FaultClass::Reachability}, Verdict::Down, Outcome::Refused}, runs(2)}};
  host.tell(command::ReportOpinions{"m2", "i-m2", {first}});
  EXPECT_TRUE(host.is_planned("a"));
  EXPECT_EQ(host.engine.state().incidents.size(), incidents);
}

TEST(PlannedStops, AnOutageLongAfterOneIsAlertedAtOnce) {
  Host host;
  host.stops("a");
  host.live(minutes(2));
  host.begin();
  host.crashes("b");
  host.crashes("c");
  ASSERT_FALSE(host.heard.empty());
  EXPECT_EQ(host.heard[0].after, Duration{0});
}

TEST(PlannedStops, ALoadBalancerThatIsAwayAtABootHasAMinute) {
  Host host;
  host.shows("m1", {});
  host.says("m1", "a", Verdict::Unknown, Outcome::CannotProbe);
  host.says("m3", "a", Verdict::Unknown, Outcome::CannotProbe);
  host.reports("a", Verdict::Unknown, StopSign::Awaited);
  host.cannot_see("m1", "connection refused");
  host.live(seconds(59));
  EXPECT_TRUE(host.heard.empty());
  host.live(seconds(30));
  ASSERT_EQ(host.heard.size(), 1U);
  EXPECT_TRUE(says(host.heard[0], "load balancer is down")) << host.heard[0];
}

TEST(PlannedStops, ANewProcessThatEndsByItselfIsAFault) {
  Host host;
  host.stops("a");
  host.starts("a");
  host.reports("a", Verdict::Down, StopSign::ByItself);
  EXPECT_FALSE(host.is_planned("a"));
  ASSERT_TRUE(host.node("a").incident);
  EXPECT_EQ(host.last_incident().crashes, 1U);
  host.live(minutes(30));
  EXPECT_FALSE(host.heard.empty());
}

TEST(PlannedStops, AStartThatOutlastsTheStartPeriodIsAFault) {
  Host host;
  host.stops("a");
  host.live(hours(1));
  host.starts("a");
  EXPECT_EQ(next_act(host.engine.state(), "a").at, host.now + kStartPeriod);
  host.live(kStartPeriod - seconds(1));
  EXPECT_TRUE(host.is_planned("a"));
  host.live(seconds(1));
  ASSERT_TRUE(host.node("a").incident);
  EXPECT_TRUE(host.last_incident().reason.starts_with("connection refused"));
  host.live(minutes(30));
  EXPECT_FALSE(host.heard.empty());
}

TEST(PlannedStops, AStartWithTheWrongModelIsAFaultAtOnce) {
  Host host;
  host.stops("a");
  host.starts("a");
  host.dies("a", Outcome::WrongModel);
  EXPECT_TRUE(host.node("a").incident);
}

TEST(PlannedStops, AStartExplainsNothingOnceTheNodeWasHealthy) {
  Host host;
  host.starts("a");
  host.dies("a", Outcome::Timeout);
  EXPECT_FALSE(host.is_planned("a"));
  EXPECT_TRUE(host.node("a").incident);
}

TEST(PlannedStops, ASignThatComesAMomentLateWithdrawsTheFault) {
  Host host;
  host.acts[kEvidence] = TaskState::Open;
  host.reports("a", Verdict::Down, StopSign::Pending);
  ASSERT_TRUE(host.node("a").incident);
  host.live(seconds(1));
  host.reports("a", Verdict::Down, StopSign::Stopped);
  EXPECT_TRUE(host.is_planned("a"));
  EXPECT_TRUE(host.last_incident().resolved_at && host.last_incident().planned);
  EXPECT_EQ(host.last_incident().falls, 0U);
  EXPECT_TRUE(units_of(host, kEvidence).empty());

  host.dies("b");  // the observers are first, and the repair begins
  host.no_request_runs();
  ASSERT_EQ(units_of(host, kEvidence).size(), 1U);
  host.reports("b", Verdict::Down, StopSign::Stopped);
  host.ends(kEvidence, TaskState::Done);
  host.live(hours(1));
  EXPECT_TRUE(host.is_planned("b"));
  EXPECT_EQ(host.restarts(), 0U);
}

TEST(PlannedStops, AFaultStaysOneIfSomebodyThenStopsTheNode) {
  Host host;
  host.acts[kEvidence] = TaskState::Open;
  host.crashes("a");
  host.reports("a", Verdict::Down, StopSign::Stopped);
  EXPECT_FALSE(host.is_planned("a"));
  host.dies("b", Outcome::Timeout);
  host.reports("b", Verdict::Down, StopSign::Stopped);
  EXPECT_FALSE(host.is_planned("b"));
  EXPECT_TRUE(host.node("a").incident && host.node("b").incident);
}

TEST(PlannedStops, FettlesOwnRestartIsNotAnOperators) {
  Host host;
  host.acts[kRestartUnit] = TaskState::Open;
  host.dies("a");
  host.no_request_runs();
  host.live(seconds(1));
  ASSERT_EQ(host.restarts(), 1U);
  host.reports("a", Verdict::Down, StopSign::Stopped);
  host.starts("a");
  EXPECT_FALSE(host.is_planned("a"));
  EXPECT_TRUE(host.node("a").incident);
}

TEST(PlannedStops, InObserveModeNothingIsRecorded) {
  Host host;
  Spec spec = host.engine.state().spec;
  spec.services.front().observes = true;
  ASSERT_TRUE(host.tell(command::ApplySpec{.spec = spec, .by = "test"}).ok);
  host.stops("a");
  host.live(hours(1));
  EXPECT_TRUE(host.is_planned("a"));
  EXPECT_TRUE(host.engine.state().runs.empty());
  EXPECT_TRUE(host.heard.empty());
}

TEST(PlannedStops, AHealthyNodeThatDoesNotReturnToTrafficIsAlerted) {
  Host host;
  host.stops("a");
  host.starts("a");
  host.director = TaskState::Failed;
  host.returns("a");
  host.live(minutes(10));
  EXPECT_TRUE(host.node("a").incident);
  EXPECT_FALSE(host.heard.empty());
}

}  // namespace fettle::core::planned_stops_test
