// No dead end: how often a node is restarted, what counts as a hang, and that every fault has a
// next act or an alert. They run against planted defects too (tests/sim/mutants).
#include "core/repair/next/next_act.h"

#include <gtest/gtest.h>

#include "core/paging/node_text.h"
#include "tests/support/dead_ends.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::next_act_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using What = NextAct::What;

constexpr Question kHealth{FaultClass::Reachability, From::Each};

/// Engines with counters and a canary, which Fettle may restart.
class Site : public ToldStory {
 public:
  explicit Site(const Names& nodes = {"a", "b", "c"},
                const std::function<void(ServiceSpec&)>& change = nullptr,
                const Names& members = {"m1", "m2", "m3"})
      : ToldStory(spec_of(nodes, change), members) {
    MemberFacts facts = engine.state().members.at("m2");
    facts.allow["units"] = {"*.service"};
    meets(facts);
    for (const std::string& name : nodes) {
      const auto& hosts = engine.state().spec.services.front().traffic.hosts;
      says(hosts.empty() ? "m1" : hosts.front(), name,
           {.question = kUsers, .grade = Verdict::Unknown, .outcome = Outcome::Nothing});
      serves(name);
    }
    begin();
  }

  void finds(const std::string& name, Question question, Verdict grade, Outcome outcome,
             const Findings& findings = {}) {
    for (const std::string& observer : Names(node(name).observers)) {
      says(observer, name,
           {.question = question, .grade = grade, .outcome = outcome, .findings = findings});
    }
    live(Duration{0});
  }
  void serves(const std::string& name) {
    finds(name, kProgress, Verdict::Unknown, Outcome::Nothing);
    finds(name, kCanary, Verdict::Healthy, Outcome::Pass);
    returns(name);
  }
  void stalls(const std::string& name) { finds(name, kCanary, Verdict::Down, Outcome::Timeout); }
  void freezes(const std::string& name) {
    finds(name, kProgress, Verdict::Degraded, Outcome::NoProgress, {.frozen = true});
  }
  void prepares(const std::string& name, bool does) {
    says("m2", name,
         {.question = kProcess,
          .grade = Verdict::Healthy,
          .outcome = Outcome::Pass,
          .findings = {.preparing = does}});
    live(Duration{0});
  }
  /// m2 sees this of a process that has served.
  void shows_activity(Activity is, bool works, std::uint64_t life = 1) {
    says("m2", "a",
         {.question = kProcess,
          .grade = Verdict::Healthy,
          .outcome = Outcome::Pass,
          .findings = {.activity = {.is = is, .works = works}},
          .host = {.life = life, .start = {.served = true}}});
    live(Duration{0});
  }
  void reports(const std::string& name, ServerView view) {
    if (engine.state().spec.services.front().traffic.kind.empty()) return;
    view.idle = view.pending == Pending::None && node(name).admin != Admin::InService;
    shows(engine.state().spec.services.front().traffic.hosts.front(), {{name, view}});
    live(Duration{0});
  }
  [[nodiscard]] std::size_t restarts() const { return units_of(*this, kRestartUnit).size(); }
  /// How long the next restart takes to come.
  Duration until_restart() {
    const Time from = now;
    for (const std::size_t before = restarts(); restarts() == before && now - from < hours(3);)
      live(seconds(10));
    return now - from;
  }
  [[nodiscard]] NextAct next(const std::string& name = "a") const {
    return next_act(engine.state(), name);
  }

 private:
  static Spec spec_of(const Names& nodes, const std::function<void(ServiceSpec&)>& change) {
    Spec spec = unit_spec(nodes);
    ServiceSpec& service = spec.services.front();
    for (const Question& question : {kProgress, kCanary, kUsers}) {
      ProbeSpec probe = service.probes.front();
      probe.name = "probe-" + std::to_string(service.probes.size());
      probe.from = question.from;
      probe.fault_class = question.fault_class;
      probe.affects = question == kCanary ? Affects::Down : Affects::Degraded;
      service.probes.push_back(probe);
    }
    if (change) change(service);
    return spec;
  }
};

void starts_slowly(ServiceSpec& service) { service.probes.front().start_period = minutes(15); }

/// `a` has died and been restarted. The playbook `mends` is for faults of its canary.
void restart_beside_playbook(Site& site) {
  Spec spec = site.engine.state().spec;
  spec.playbooks = {playbook("mends", {program()})};
  spec.playbooks.front().trigger.reasons = {"nonsense", "bad_body"};
  declare(spec, story_actions());
  ASSERT_TRUE(site.tell(command::ApplySpec{.spec = spec, .by = "test"}).ok);
  MemberFacts facts = site.engine.state().members.at("m2");
  facts.allow["exec"] = {"/usr/local/lib/fettle/*"};
  site.meets(facts);
  site.dies("a");
  ASSERT_EQ(site.restarts(), 1U);
  site.live(seconds(5));
}

void responds_badly(Site& site, Outcome outcome) {
  site.finds("a", kCanary, Verdict::Down, outcome);
  site.returns("a");
}

TEST(OwnFault, NonsenseOfTheNewProcessEndsTheWaitAtOnce) {
  if (EngineStory::level < kGatePromptPlaybooks) return;
  Site site({"a", "b", "c"}, starts_slowly);
  restart_beside_playbook(site);
  responds_badly(site, Outcome::Nonsense);
  EXPECT_EQ(site.acted_on(kExec).size(), 1U);
  EXPECT_EQ(site.restarts(), 1U);
}

TEST(OwnFault, AnotherOneGetsItsPlaybookOnceNoReportCanBeOfTheOldProcess) {
  if (EngineStory::level < kGatePromptPlaybooks) return;
  Site site({"a", "b", "c"}, starts_slowly);
  restart_beside_playbook(site);
  responds_badly(site, Outcome::BadBody);
  site.live(seconds(24));
  EXPECT_EQ(site.acted_on(kExec).size(), 0U);
  site.live(seconds(1));
  EXPECT_EQ(site.acted_on(kExec).size(), 1U);
}

TEST(OwnFault, NonsenseFromBeforeTheRestartIsNone) {
  if (EngineStory::level < kGatePromptPlaybooks) return;
  Site site({"a", "b", "c"}, starts_slowly);
  site.finds("a", kCanary, Verdict::Down, Outcome::Nonsense);
  site.reports("a", {});
  site.until_restart();
  ASSERT_EQ(site.restarts(), 1U);
  const RunId restart = site.last_run().id;
  site.live(minutes(2));
  EXPECT_EQ(site.restarts(), 1U);
  EXPECT_FALSE(is_over(site.engine.state().runs.at(restart).state));
}

TEST(RestartPolicy, ARestartThatHelpedIsRepeatedWithABackOffUpToAnHour) {
  Site site;
  site.dies("a");
  ASSERT_EQ(site.restarts(), 1U);
  for (const int wait : {30, 60, 120, 240, 480, 960, 1920, 3600, 3600}) {
    site.live(seconds(10));
    site.serves("a");
    site.live(seconds(10));
    site.dies("a");
    EXPECT_EQ(site.next().at, site.now + seconds(wait - 20));
    EXPECT_EQ(site.until_restart(), seconds(wait - 20));
  }
  EXPECT_EQ(site.heard.size(), 1U) << "a crash loop is one alert";
}

TEST(RestartPolicy, ARestartThatDidNotHelpIsTriedOnceMoreAndThenAnOperatorIsAlerted) {
  Site site({"a", "b", "c"}, [](ServiceSpec& service) {
    if (EngineStory::level >= kGateKeepTrying) service.keep_trying = false;
  });
  site.dies("a");
  const Time first = site.now;
  site.until_restart();
  const Task& second = site.performed.back();
  const auto& run = site.engine.state().runs.at(second.key.run);
  EXPECT_LT(std::get<Duration>(second.input.at("fault_age")) - run.steps.at(1).timeout,
            site.now - first - seconds(10))
      << "else its host would keep the process of the first restart";
  site.live(seconds(1));
  site.begin();
  site.live(minutes(50));
  EXPECT_EQ(site.restarts(), 2U);
  EXPECT_EQ(site.next().what, What::Operator);
  ASSERT_EQ(site.heard.size(), 1U);
  EXPECT_TRUE(says(site.heard[0], "Two restarts did not help")) << site.heard[0];
  site.serves("a");
  site.live(minutes(1));
  site.dies("a");
  EXPECT_EQ(site.restarts(), 3U) << "an operator has repaired it meanwhile";
}

TEST(RestartPolicy, AnOperatorsStopIsNotTriedAgainAndBeginsNoBackOff) {
  Site site;
  site.acts[kRestartUnit] = TaskState::Refused;
  site.dies("a");
  site.live(hours(1));
  EXPECT_EQ(site.restarts(), 1U);
  for (std::size_t restarts = 2; restarts < 7; ++restarts) {
    site.serves("a");
    site.live(minutes(1));
    site.dies("a");
    site.live(minutes(2));  // the pause after a failed run
    ASSERT_EQ(site.restarts(), restarts);
  }
}

TEST(RestartPolicy, AProcessThatHangsAfterItsRestartIsNotAwaitedForItsStartPeriod) {
  Site site({"a", "b", "c"},
            [](ServiceSpec& service) { service.probes.front().start_period = minutes(15); });
  site.stalls("a");
  site.freezes("a");
  ASSERT_EQ(site.restarts(), 1U);
  site.returns("a");
  EXPECT_EQ(site.until_restart(), minutes(1));
}

TEST(RestartPolicy, WithoutARequestACanaryThatWaitsHasTwoMinutes) {
  Site site;
  site.stalls("a");
  site.reports("a", {.pending = Pending::None});
  EXPECT_EQ(site.node("a").verdict, Verdict::Down);
  EXPECT_EQ(site.next().in_full(), "Fettle restarts it at " + site.next().in_full().substr(22, 8) +
                                       " UTC, unless it makes progress.");
  EXPECT_EQ(site.until_restart(), minutes(2));
  const bool is_prompt = site.engine.state().level >= kGateAssessment;
  EXPECT_EQ(site.performed.back().input.at("kill_after"),
            Option(Duration(seconds(is_prompt ? 1 : 5))));
}

TEST(RestartPolicy, AConfirmedHangIsKilledAfterASecond) {
  Site site;
  site.stalls("a");
  site.reports("a", {.pending = Pending::Hung});
  site.until_restart();
  const seconds grace(EngineStory::level >= kGateAssessment ? 1 : 5);
  EXPECT_EQ(site.performed.back().input.at("kill_after"), Option(Duration(grace)));
}

// The forecast also dates the alert's next update, which is replicated. So level 6 keeps its own.
TEST(RestartPolicy, AStallThatObserversSeeOneByOneIsForecastFromItsVerdictSinceLevel7) {
  const std::uint32_t newest = EngineStory::level;
  const auto forecast_at = [&](std::uint32_t level) {
    EngineStory::level = level;
    Site site({"a"}, [](ServiceSpec& service) {
      service.probes.at(1).options["longest_prefill"] = Duration(seconds(40));
      service.probes.at(1).timeout = seconds(5);
    });
    EngineStory::level = newest;
    const Time first_sign = site.now;
    const Names observers = site.node("a").observers;
    for (const std::string& observer : {observers.at(0), observers.at(1)}) {
      site.says(observer, "a",
                {.question = kCanary, .grade = Verdict::Down, .outcome = Outcome::Timeout});
      site.live(seconds(10));
    }
    site.finds("a", kProgress, Verdict::Degraded, Outcome::NoProgress);
    return site.next().at - first_sign;
  };
  // The counters get 20 s besides the longest prefill. The second observer decides, after 10 s.
  EXPECT_EQ(forecast_at(kGateOutageWatch), seconds(20 + 40));
  EXPECT_EQ(forecast_at(kGatePlainAlerts), seconds(10 + 20 + 40 + 5));
}

TEST(RestartPolicy, ACompilationHasHangAfter) {
  for (const Pending pending : {Pending::None, Pending::Hung}) {
    Site site;
    site.prepares("a", true);
    site.stalls("a");
    site.reports("a", {.pending = pending});
    site.freezes("a");
    EXPECT_EQ(site.next().key, "hang_after");
    EXPECT_EQ(site.until_restart(), minutes(10));
  }
}

TEST(RestartPolicy, ALongestPrefillInTheSpecWinsOverACompilation) {
  Site site({"a", "b", "c"}, [](ServiceSpec& service) {
    service.probes.at(1).options["longest_prefill"] = Duration(seconds(40));
  });
  site.prepares("a", true);
  site.stalls("a");
  site.freezes("a");
  EXPECT_EQ(site.restarts(), 1U);
}

TEST(WorkingNode, AFailingHealthPathRestartsItOnlyOnceItsHostSeesNoWork) {
  for (const Outcome outcome : {Outcome::Timeout, Outcome::BadStatus}) {
    Site site({"a"}, [](ServiceSpec& service) {
      service.probes.at(1).options = {{"longest_prefill", Duration(minutes(5))},
                                      {"by_steps", true}};
    });
    site.shows_activity(Activity::Preparing, true);
    site.finds("a", kHealth, Verdict::Down, outcome,
               {.unavailable = true, .has_served = true, .accepted = true});
    site.reports("a", {.pending = Pending::None});
    site.freezes("a");
    site.live(minutes(9));
    site.shows_activity(Activity::Progress, true);
    site.live(hours(1));
    EXPECT_EQ(site.node("a").verdict, Verdict::Degraded);
    EXPECT_EQ(site.restarts(), 0U);
    site.shows_activity(Activity::Idle, false);
    EXPECT_EQ(site.restarts(), 1U);
  }
}

TEST(WorkingNode, ThatAwaitsAReplyBehindABlockedHealthPathIsLeftToTheOperator) {
  if (EngineStory::level < kGateAwaitedReply) return;
  Site site({"a"});
  site.shows_activity(Activity::Idle, true);
  site.finds("a", kHealth, Verdict::Down, Outcome::Timeout, {.has_served = true, .accepted = true});
  site.reports("a", {.pending = Pending::Hung});
  site.live(hours(1));
  EXPECT_EQ(site.restarts(), 0U);
  EXPECT_EQ(site.next().what, What::Operator);
  EXPECT_EQ(site.next().key, "hang_after");
  site.shows_activity(Activity::Idle, false);
  EXPECT_EQ(site.restarts(), 1U);
}

TEST(WorkingNode, IsNotDownWhileItsObserversSeeA503EndOneByOne) {
  Site site({"a"}, nullptr, {"m1", "m2"});
  site.shows_activity(Activity::Preparing, true);
  site.finds("a", kHealth, Verdict::Down, Outcome::BadStatus,
             {.unavailable = true, .has_served = true});
  ASSERT_EQ(site.node("a").verdict, Verdict::Degraded);
  site.says("m1", "a", Verdict::Healthy);
  EXPECT_EQ(site.node("a").verdict, Verdict::Degraded);
}

TEST(AfterAnExit, ANodeIsNotHealthyByTheProbesThatItsOldProcessPassed) {
  Site site({"a"}, nullptr, {"m1", "m2"});
  const auto process = [&](Verdict grade, Outcome outcome) {
    site.says("m2", "a", {.question = kProcess, .grade = grade, .outcome = outcome});
  };
  process(Verdict::Down, Outcome::Exited);
  site.says("m2", "a", Verdict::Down, Outcome::Refused);
  process(Verdict::Healthy, Outcome::Pass);
  EXPECT_EQ(site.node("a").verdict, Verdict::Down) << "m1 has not probed the new process yet";
  site.serves("a");
  EXPECT_EQ(site.node("a").verdict, Verdict::Healthy);
}

TEST(WorkingNode, AHangAfterTheFirstServedRequestIsNoStart) {
  Site site({"a"}, [](ServiceSpec& service) { service.probes[0].start_period = minutes(15); });
  site.live(minutes(20));
  site.shows_activity(Activity::None, false);
  site.dies("a");
  ASSERT_EQ(site.restarts(), 1U);
  site.shows_activity(Activity::None, false, 2);
  site.finds("a", kHealth, Verdict::Down, Outcome::BadStatus, {.unavailable = true});
  site.freezes("a");
  EXPECT_EQ(site.until_restart(), minutes(1));
}

TEST(RestartPolicy, Status503OfAProcessThatHasServedIsNoLoading) {
  Site site;
  site.finds("a", kHealth, Verdict::Down, Outcome::BadStatus,
             {.unavailable = true, .has_served = true});
  site.reports("a", {.pending = Pending::None});
  EXPECT_EQ(site.until_restart(), minutes(2));
}

TEST(RestartPolicy, Status503BringsNoRestartWhileUsersAreServed) {
  Site site({"a"});
  site.finds("a", kHealth, Verdict::Down, Outcome::BadStatus,
             {.unavailable = true, .has_served = true});
  site.reports("a", {.evidence = Evidence::Answers, .pending = Pending::Running});
  site.live(hours(1));
  EXPECT_EQ(site.restarts(), 0U);
}

TEST(RestartPolicy, UsersRequestsAloneProveAHangAlsoAtTheOnlyNode) {
  for (const Names& nodes : {Names{"a"}, Names{"a", "b", "c"}}) {
    Site site(nodes);
    site.reports("a", {.pending = Pending::Hung, .convicted = Conviction::Stalled});
    EXPECT_EQ(site.next().what, What::Wait) << "its canary passes";
    site.finds("a", kCanary, Verdict::Unknown, Outcome::Nothing);
    EXPECT_EQ(site.restarts(), 1U);
    EXPECT_EQ(site.engine.director_watches("m1").at(0).restarts.at("a"), 1U);
    site.reports("a", {.pending = Pending::None, .convicted = Conviction::Stalled});
    EXPECT_EQ(site.node("a").verdict, Verdict::Down) << "its requests were only ended";
  }
}

TEST(NoDeadEnd, ANodeThatFailsUsersAndMayNotLeaveTrafficIsAlertedWithinAMinute) {
  Site site({"a", "b", "c"}, [](ServiceSpec& service) { service.builtin = BuiltIn::Off; });
  site.reports("a", {.pending = Pending::Running, .convicted = Conviction::Stalled});
  site.live(seconds(35));
  EXPECT_EQ(site.heard.size(), 1U);
}

TEST(NoDeadEnd, AProvenHangThatFettleCannotRestartIsAlertedAtOnce) {
  Site site({"a", "b", "c"}, [](ServiceSpec& service) { service.nodes[0].unit.clear(); });
  site.stalls("a");
  site.freezes("a");
  site.live(seconds(5));
  ASSERT_EQ(site.heard.size(), 1U);
  EXPECT_TRUE(says(site.heard[0], "Restart it by hand")) << site.heard[0];
}

TEST(NoDeadEnd, AnAlertDuringARestartNamesTheHangAndNotTheClosedPort) {
  Site site;
  site.acts[kRestartUnit] = TaskState::Open;
  site.stalls("a");
  site.freezes("a");
  site.live(seconds(5));
  site.dies("a");
  const Incident& incident = site.engine.state().incidents.at(site.node("a").incident.value());
  const std::string text =
      fault_parts(site.engine.state(), incident, false, AdviceIs::Task).front().text;
  EXPECT_TRUE(text.contains("its heartbeat stands still")) << text;
}

TEST(RestartPolicy, AStartThatNeverStopsLoadingIsTriedOnceMore) {
  Site site;
  site.dies("a");
  site.finds("a", kHealth, Verdict::Down, Outcome::BadStatus, {.unavailable = true});
  site.reports("a", {.pending = Pending::None});
  EXPECT_EQ(site.until_restart(), minutes(15));
}

struct Fault {
  const char* name;
  std::function<void(Site&)> begins;
  bool is_hang_or_death;  // so a restart is due
};

std::vector<Fault> faults() {
  const auto stall = [](Pending pending) {
    return [pending](Site& site) {
      site.stalls("a");
      site.reports("a", {.pending = pending});
    };
  };
  const auto conviction = [](Conviction convicted) {
    return [convicted](Site& site) {
      site.reports("a", {.pending = Pending::Hung, .convicted = convicted});
    };
  };
  const auto canary = [](Outcome outcome) {
    return [outcome](Site& site) { site.finds("a", kCanary, Verdict::Down, outcome); };
  };
  const auto status = [](bool has_served) {
    return [has_served](Site& site) {
      site.finds("a", kHealth, Verdict::Down, Outcome::BadStatus,
                 {.unavailable = true, .has_served = has_served});
    };
  };
  return {{"death", [](Site& site) { site.dies("a"); }, true},
          {"frozen process", [](Site& site) { site.dies("a", Outcome::Timeout); }, true},
          {"frozen counters", [](Site& site) { site.stalls("a"), site.freezes("a"); }, true},
          {"idle hang", stall(Pending::None), true},
          {"hang, requests not counted", stall(Pending::Unknown), true},
          {"hang with requests", stall(Pending::Hung), true},
          {"long response", stall(Pending::Running), false},
          {"users wait", conviction(Conviction::Stalled), false},
          {"users fail", conviction(Conviction::Errors), false},
          {"users rejected", conviction(Conviction::Unavailable), false},
          {"nonsense", canary(Outcome::Nonsense), true},
          {"wrong model", canary(Outcome::WrongModel), false},
          {"loading", status(false), false},
          {"503 after serving", status(true), true}};
}

struct Setting {
  const char* name;
  Names nodes;
  std::function<void(ServiceSpec&)> change;
  std::function<void(Site&)> before;
  bool restarts;
  Names members{"m1", "m2", "m3"};
};

std::vector<Setting> settings() {
  const Names three{"a", "b", "c"};
  const auto ends = [](TaskState state) {
    return [state](Site& site) { site.acts[kRestartUnit] = state; };
  };
  const auto freeze = [](Site& site) {
    site.tell(command::Freeze{.length = minutes(20), .by = "test"});
  };
  return {{"three nodes", three, nullptr, nullptr, true},
          {"one node", {"a"}, nullptr, nullptr, true},
          {"no load balancer", three, [](ServiceSpec& one) { one.traffic = {}; }, nullptr, true},
          {"no unit", three, [](ServiceSpec& one) { one.nodes[0].unit.clear(); }, nullptr, false},
          {"only isolation", three, [](ServiceSpec& one) { one.builtin = BuiltIn::Isolate; },
           nullptr, false},
          {"observe mode", three, [](ServiceSpec& one) { one.observes = true; }, nullptr, false},
          {"a peer is out", three, nullptr,
           [](Site& site) { site.finds("b", kCanary, Verdict::Down, Outcome::WrongModel); }, false},
          {"its host is lost", three, nullptr, [](Site& site) { site.loses("m2"); }, false},
          {"a freeze", three, nullptr, freeze, true},
          {"restarts fail", three, nullptr, ends(TaskState::Failed), true},
          {"an operator stopped it", three, nullptr, ends(TaskState::Refused), true}};
}

/// No restart helps here, so each fault must end in an alert.
void expect_no_dead_end(const Fault& fault, const Setting& setting) {
  Site site(setting.nodes, setting.change, setting.members);
  DeadEnds dead_ends;
  if (setting.before) setting.before(site);
  fault.begins(site);
  for (const Duration step : {seconds(20), seconds(100), seconds(120), seconds(300), seconds(600),
                              seconds(1200), seconds(1200)}) {
    ASSERT_EQ(dead_ends.check(site.engine), "");
    EXPECT_LE(site.next().in_full().size(), kNextActMax) << site.next().in_full();
    site.live(step);
    site.pass(Duration{0});
  }
  ASSERT_EQ(dead_ends.check(site.engine), "");
  if (!is_unfit(site.node("a"))) return;
  EXPECT_TRUE(site.engine.state().incidents.at(site.node("a").incident.value()).page);
  EXPECT_LE(site.restarts(), EngineStory::level < kGateKeepTrying ? 2U : 16U);
  EXPECT_TRUE(site.restarts() > 0 || !fault.is_hang_or_death || !setting.restarts)
      << site.next().in_full();
}

TEST(NoDeadEnd, EveryFaultInEverySettingHasANextActOrAnAlert) {
  for (const Fault& fault : faults()) {
    for (const Setting& setting : settings()) {
      SCOPED_TRACE(std::string(fault.name) + "; " + setting.name);
      expect_no_dead_end(fault, setting);
    }
  }
}

void drain(Site& site, const std::string& name = "c") {
  ASSERT_TRUE(site.tell(command::Isolate{.node = name, .by = "test"}).ok);
  site.live(seconds(1));
}

TEST(NoDeadEnd, NorWithAMemberLostOrANodeDrained) {
  const Names three{"a", "b", "c"};
  const auto steered_by_m2 = [](ServiceSpec& one) { one.traffic.hosts = {"m2"}; };
  const auto drains = [](Site& site) { drain(site); };
  const auto loses = [](Site& site) { site.loses("m1"); };
  const std::vector<Setting> settings{
      {"a node is drained", three, nullptr, drains, false},
      {"its only peer is drained", {"a", "c"}, nullptr, drains, true},
      {"one of two members is lost", three, steered_by_m2, loses, true, {"m1", "m2"}}};
  for (const Fault& fault : faults()) {
    for (const Setting& setting : settings) {
      SCOPED_TRACE(std::string(fault.name) + "; " + setting.name);
      expect_no_dead_end(fault, setting);
    }
  }
}

TEST(NoCapacity, AProvenHangIsRestartedBesideADrainedNodeAndBesideAnotherHang) {
  Site site({"a", "b", "c", "d", "e"});
  drain(site);
  for (const char* name : {"a", "b"}) {
    site.stalls(name);
    site.freezes(name);
    EXPECT_EQ(site.node(name).admin, Admin::Isolated);
  }
  EXPECT_EQ(units_of(site, kRestartUnit), (Names{"a.service", "b.service"}));
}

TEST(NoCapacity, ALoadBalancerThatAvoidsANodeIsEvidenceUnlessARequestIsAnswered) {
  for (const Outcome outcome : {Outcome::Timeout, Outcome::BadStatus}) {
    Site site;
    drain(site);
    site.dies("a", outcome);
    const DivertCause cause =
        outcome == Outcome::Timeout ? DivertCause::Waiting : DivertCause::Failures;
    site.reports("a", {.evidence = Evidence::Answers, .suspected = cause});
    EXPECT_EQ(site.node("a").admin, Admin::InService);
    site.reports("a", {.pending = Pending::None, .suspected = cause});
    site.live(kSilentEvery);
    EXPECT_EQ(site.node("a").admin, Admin::Isolated);
  }
}

TEST(NoCapacity, AnAlertPromisesNoRestartThatTheLimitsHoldBack) {
  for (const TaskState evidence : {TaskState::Open, TaskState::Done}) {
    Site site;
    site.acts[kEvidence] = evidence;
    drain(site);
    site.dies("a");
    site.live(seconds(10));
    EXPECT_EQ(site.restarts(), 0U);
    ASSERT_EQ(site.heard.size(), 1U);
    EXPECT_TRUE(says(site.heard[0], "Its restart waits: c is out of traffic")) << site.heard[0];
    EXPECT_FALSE(says(site.heard[0], "Nothing to do")) << site.heard[0];
    EXPECT_EQ(site.next().key, "max_isolated");
  }
}

}  // namespace fettle::core::next_act_test
