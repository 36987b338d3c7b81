// Stories of what a node's own host reports: an exit, idle processes, a GPU's fault, a warning
// sign.
#include "core/health/host_reports.h"

#include <gtest/gtest.h>

#include "core/health/verdicts.h"
#include "core/model/host_probes.h"
#include "core/repair/playbook_values.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::host_reports_test {

using std::chrono::minutes;
using std::chrono::seconds;

const char* const kFellOff = "GPU 3 of m2 fell off the bus (Xid 79)";

/// Nodes a, b and c run on m2, m3 and m1.
Spec fleet() {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.services[0].nodes[1].host = "m3";
  spec.services[0].nodes[2].host = "m1";
  return spec;
}

PlaybookSpec restarting(const std::string& name) {
  return playbook(name, {{.id = "restart", .action = kRestartUnit}});
}

class HostReports : public ::testing::Test {
 protected:
  explicit HostReports(Spec spec = fleet()) : story(std::move(spec)) {
    for (const char* member : {"m1", "m2", "m3"}) {
      MemberFacts facts = story.engine.state().members.at(member);
      facts.allow["units"] = {"*.service"};
      story.meets(facts);
    }
    story.acts[kRestartUnit] = TaskState::Open;
    story.begin();
  }
  void apply(const Spec& spec) {
    ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .by = "test"}).ok);
    story.everything_is_healthy();
    story.begin();
  }
  void reports(const std::string& node, ClassOpinion said, const std::string& host = "") {
    story.says(host.empty() ? spec_of(story.engine.state(), node)->host : host, node,
               std::move(said));
    story.live(Duration{0});
  }
  void is_well(const std::string& node, Question question, const std::string& host = "") {
    reports(node, {.question = question, .grade = Verdict::Healthy, .outcome = Outcome::Pass},
            host);
  }
  void exits(const std::string& node) {
    reports(node, {.question = kProcess,
                   .grade = Verdict::Down,
                   .outcome = Outcome::Exited,
                   .host = {.text = "its process was killed by signal 9"}});
  }
  void gpu_fails(Outcome outcome, Remedy remedy, const std::string& host = "") {
    const std::vector<NodeGpu> gpus{{.index = 2, .uuid = "GPU-2"},
                                    {.index = 3, .uuid = "GPU-3", .faulty = true}};
    reports("a",
            {.question = kHardware,
             .grade = Verdict::Down,
             .outcome = outcome,
             .host = {.text = kFellOff, .remedy = remedy, .gpus = gpus}},
            host);
  }
  void disk_fills(const std::string& node, const std::string& probe = "system") {
    reports(node, {.question = kHardware,
                   .grade = Verdict::Degraded,
                   .outcome = Outcome::Warned,
                   .probe = probe,
                   .host = {.text = "/models is nearly full"}});
  }
  [[nodiscard]] Verdict verdict(const std::string& node) const { return story.node(node).verdict; }
  [[nodiscard]] bool is_out(const std::string& node) const {
    return story.node(node).admin != Admin::InService;
  }
  [[nodiscard]] Names restarted() const { return units_of(story, kRestartUnit); }
  [[nodiscard]] Names probes_at(const std::string& member) const {
    Names names;
    for (const Watch& watch : story.engine.watches(member)) {
      for (const ProbeSpec& probe : watch.probes) {
        if (watch.node == "a") names.push_back(probe.name);
      }
    }
    return names;
  }

  ToldStory story;
};

TEST_F(HostReports, OnlyTheNodesHostRunsTheDefaultProbesAndItsSilenceHoldsNothingBack) {
  EXPECT_EQ(probes_at("m2"), (Names{"port", "process", "gpu", "system"}));
  EXPECT_EQ(probes_at("m1"), Names{"port"});
  EXPECT_EQ(story.engine.watches("m2").front().parts.at(0).unit, "a.service");
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
  EXPECT_FALSE(is_stale(story.engine.state(), story.node("a")));
  story.live(minutes(10));
  EXPECT_TRUE(story.heard.empty());
}

TEST_F(HostReports, AServiceTurnsAProbeOff) {
  Spec spec = fleet();
  ProbeSpec gpu = default_host_probes().at(1);
  gpu.affects = Affects::None;
  spec.services[0].probes.push_back(gpu);
  apply(spec);
  EXPECT_EQ(probes_at("m2"), (Names{"port", "process", "system"}));
}

TEST_F(HostReports, AnExitIsIsolatedAndRestartedWithoutAQuorumOrADrain) {
  exits("a");
  EXPECT_EQ(story.node("a").reason,
            in_level_words("its process was killed by signal 9 (reported by m2)"));
  EXPECT_TRUE(is_out("a"));
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(HostReports, TheCauseOfAnExitOutlastsTheStartOfANewProcess) {
  exits("a");
  story.dies("a");
  is_well("a", kProcess);
  EXPECT_EQ(story.node("a").reason,
            "its process was killed by signal 9; now: connection refused (3 of 3 observers)");
  story.returns("a");
  EXPECT_EQ(story.node("a").fault, HostReport{});
}

TEST_F(HostReports, AnExitThatTheRestartCausesDoesNotReplaceTheIncidentsCause) {
  story.dies("a");
  story.live(minutes(1));
  ASSERT_EQ(restarted(), Names{"a.service"});
  exits("a");
  EXPECT_TRUE(story.node("a").reason.contains("signal 9"));
  EXPECT_TRUE(story.last_incident().reason.starts_with("connection refused"));
}

TEST_F(HostReports, AnExitAfterTheRestartHasEndedIsTheCauseOfTheRelapse) {
  story.acts[kRestartUnit] = TaskState::Done;
  story.dies("a");
  story.live(minutes(1));
  story.returns("a");
  story.live(seconds(20));
  ASSERT_FALSE(is_out("a"));
  if (EngineStory::level >= kGateNoDeadEnd) story.acts[kEvidence] = TaskState::Open;
  story.dies("a");
  exits("a");
  ASSERT_EQ(story.last_incident().restarts, 1U);
  EXPECT_TRUE(story.last_incident().reason.contains("signal 9")) << story.last_incident().reason;
}

TEST_F(HostReports, AnExitLapsesWithTheMemberThatReportedIt) {
  exits("a");
  story.loses("m2");
  EXPECT_EQ(verdict("a"), Verdict::Healthy) << "the observers find that it serves";
}

TEST_F(HostReports, APlaybookForRefusedConnectionsTakesAnExit) {
  Spec spec = fleet();
  spec.playbooks.push_back(restarting("crash"));
  spec.playbooks[0].trigger.reasons = {"refused"};
  apply(spec);
  exits("a");
  EXPECT_EQ(story.last_incident().tried.count("crash"), 1U);
}

TEST_F(HostReports, IdleProcessesWithWorkProveAHang) {
  story.shows("m1", {{"a", {.pending = Pending::Running}}});
  reports("a", {.question = kProcess, .grade = Verdict::Down, .outcome = Outcome::NoProgress});
  EXPECT_EQ(restarted(), Names{"a.service"}) << "its requests are not waited for";
}

class HostOfTheOnlyNode : public HostReports {
 protected:
  HostOfTheOnlyNode() : HostReports(unit_spec({"a"})) {}
};

TEST_F(HostOfTheOnlyNode, IdleProcessesHaveItRestarted) {
  reports("a", {.question = kProcess, .grade = Verdict::Down, .outcome = Outcome::NoProgress});
  EXPECT_FALSE(is_out("a"));
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(HostReports, ALostGpuGetsNoRestartAndOneAlertWithItsRemedy) {
  gpu_fails(Outcome::GpuLost, Remedy::Reboot);
  exits("a");
  story.dies("a");
  story.live(minutes(30));
  EXPECT_TRUE(is_out("a"));
  EXPECT_TRUE(restarted().empty());
  EXPECT_EQ(story.last_incident().fault_class, FaultClass::Hardware);
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_LT(story.heard[0].after, seconds(5));
  const std::string advice = " A restart will not help: the host needs a reboot.";
  EXPECT_EQ(story.heard[0].alert.text,
            with_two_serving("a is down and out of traffic: ") + kFellOff +
                ". Fettle does not restart it." + advice +
                " It runs as a.service. The log on m2: `fettle logs a`. More: fettle incidents " +
                std::to_string(story.last_incident().id.value));
}

TEST_F(HostReports, AFaultThatIsFoundLaterCorrectsTheIncidentAndTheAlert) {
  Spec spec = fleet();
  spec.services[0].builtin = BuiltIn::Isolate;
  apply(spec);
  story.dies("a");
  story.live(minutes(5));
  ASSERT_EQ(story.heard.size(), 1U);
  gpu_fails(Outcome::GpuLost, Remedy::Reboot);
  story.live(minutes(5));
  EXPECT_EQ(story.last_incident().fault_class, FaultClass::Hardware);
  ASSERT_EQ(story.heard.size(), 2U);
  EXPECT_TRUE(says(story.heard[1], "the host needs a reboot")) << story.heard[1];
}

TEST_F(HostReports, AGpusFaultSoonAfterAnotherOneIsDatedByItself) {
  story.acts[kRestartUnit] = TaskState::Done;
  story.dies("a");
  story.returns("a");
  story.live(seconds(14));
  ASSERT_FALSE(is_out("a"));
  gpu_fails(Outcome::GpuFault, Remedy::Reset);
  story.live(seconds(5));
  ASSERT_EQ(story.heard.size(), 1U) << "a reset does not wait for `warn_after`";
  EXPECT_TRUE(says(story.heard[0], "the GPU needs a reset")) << story.heard[0];
  if (EngineStory::level < kGateShortAlerts) return;
  EXPECT_EQ(story.last_incident().detected_at, story.node("a").since);
}

TEST_F(HostReports, AGpusFaultStaysTheIncidentsReasonThroughItsRepair) {
  gpu_fails(Outcome::GpuFault, Remedy::Reset);
  exits("a");
  is_well("a", kHardware);
  EXPECT_EQ(story.node("a").cause, Outcome::Exited);
  EXPECT_EQ(story.last_incident().reason,
            std::string(kFellOff) + in_level_words(" (reported by m2)"));
}

TEST_F(HostReports, AGpusFaultStandsWhileItsHostIsAwayOrCannotRead) {
  gpu_fails(Outcome::GpuLost, Remedy::Reboot);
  story.loses("m2");
  story.dies("a");
  story.regains("m2");
  story.returns("a");
  story.live(minutes(1));
  EXPECT_EQ(verdict("a"), Verdict::Down);
  reports("a", {.question = kHardware, .grade = Verdict::Unknown, .blind = true});
  reports("a", {.question = kHardware,
                .grade = Verdict::Degraded,
                .outcome = Outcome::Warned,
                .blind = true});
  EXPECT_EQ(verdict("a"), Verdict::Down);
  EXPECT_TRUE(restarted().empty());
  is_well("a", kHardware);
  story.live(minutes(1));
  EXPECT_FALSE(is_out("a"));
}

TEST_F(HostReports, AFaultThatARestartMendsGetsOneAfterTheDrain) {
  story.shows("m1", {{"a", {.pending = Pending::Running}}});
  gpu_fails(Outcome::GpuFault, Remedy::Restart);
  EXPECT_TRUE(is_out("a"));
  EXPECT_TRUE(restarted().empty());
  story.no_request_runs();
  story.live(seconds(1));
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(HostReports, OnlyAPlaybookForHardwareRestartsANodeWhoseGpuNeedsMore) {
  Spec spec = fleet();
  spec.playbooks = {restarting("any"), restarting("gpu")};
  spec.playbooks[0].priority = 10;
  spec.playbooks[1].trigger.classes = {"hardware"};
  spec.playbooks[1].conditions = {"fault.remedy == \"reset\""};
  apply(spec);
  gpu_fails(Outcome::GpuFault, Remedy::Reset);
  EXPECT_EQ(story.last_incident().tried.count("any"), 0U);
  EXPECT_EQ(story.last_incident().tried.count("gpu"), 1U);
  const std::string node = "a";
  EXPECT_EQ(look_up(story.engine.state(), node, nullptr)("fault.gpus"),
            Value(std::string("GPU-3")));
}

TEST_F(HostReports, OneHostOfANodeWithPartsDecidesAndAnotherCannotEndItsFault) {
  Spec spec = fleet();
  spec.services[0].nodes[0].parts = {{"m2", "a.service", {}}, {"m3", "rank.service", {}}};
  apply(spec);
  is_well("a", kHardware, "m2");
  gpu_fails(Outcome::GpuLost, Remedy::Reboot, "m3");
  EXPECT_EQ(story.node("a").reason, std::string(kFellOff) + in_level_words(" (reported by m3)"));
  const std::string node = "a";
  EXPECT_EQ(look_up(story.engine.state(), node, nullptr)("fault.host"), Value(std::string("m3")));
  story.loses("m3");
  story.live(minutes(1));
  EXPECT_EQ(verdict("a"), Verdict::Down) << "m3 may be rebooting";
  story.regains("m3");
  EXPECT_EQ(verdict("a"), Verdict::Down);
  is_well("a", kHardware, "m3");
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
}

TEST_F(HostReports, AWarningSignAlertsAndKeepsNoNodeOutOfTraffic) {
  disk_fills("a");
  story.live(minutes(3));
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], "a: /models is nearly full")) << story.heard[0];
  story.acts[kRestartUnit] = TaskState::Done;
  story.dies("a");
  story.returns("a");
  story.live(minutes(1));
  EXPECT_FALSE(is_out("a"));
  is_well("a", kHardware);
  EXPECT_TRUE(story.engine.state().troubles.empty());
}

TEST_F(HostReports, AWarningSignOfAListedProbeDegrades) {
  Spec spec = fleet();
  spec.services[0].probes.push_back(default_host_probes().back());
  apply(spec);
  disk_fills("a");
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  EXPECT_EQ(story.node("a").reason, in_level_words("/models is nearly full (reported by m2)"));
  EXPECT_FALSE(is_out("a"));
}

TEST_F(HostReports, AWarningSignOnMostHostsIsOneAlert) {
  for (const char* node : {"a", "b", "c"}) {
    disk_fills(node);
    story.live(seconds(20));
  }
  story.live(minutes(30));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], "3 of 3 hosts of chat show a warning sign")) << story.heard[0];
}

}  // namespace fettle::core::host_reports_test
