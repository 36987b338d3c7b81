// Which nodes a GPU's fault concerns, and for how long. A host has two GPUs; `a` runs on the first
// and `b` on the second.
#include "core/detect/gpu_judge.h"

#include <gtest/gtest.h>

#include "base/bytes.h"

namespace fettle::core::gpu_judge_test {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using Pids = std::vector<std::int32_t>;

std::vector<GpuProcess> listed(const Pids& pids) {
  std::vector<GpuProcess> processes;
  for (const std::int32_t pid : pids) processes.push_back({.pid = pid});
  return processes;
}

GpuReading healthy(std::uint32_t index, const Pids& pids) {
  return {.index = index,
          .uuid = "GPU-" + std::to_string(index) + "abc",
          .pci = pci_address(0, index + 1, 0),
          .processes = listed(pids),
          .utilization = 0,
          .ecc_errors = 0,
          .remap_pending = false,
          .remap_failed = false,
          .recovery = 0};
}

class GpuRules : public ::testing::Test {
 protected:
  GpuRules() {
    start(a_, 10);
    start(b_, 20);
    inventory_.counted(2);
    pass(seconds(1));
  }

  void start(GpuNode& node, std::int32_t pid) {
    node.pids = {pid};
    node.start = now_;
    node.had = [pid](std::int32_t asked) { return asked == pid; };
  }
  /// NVML is read, and the nodes are probed, every second.
  void pass(Duration time) {
    for (const Duration end = now_ + time; now_ < end;) {
      now_ += seconds(1);
      for (const GpuReading& gpu : gpus_) inventory_.read(gpu, now_);
      for (const GpuNode* node : {&a_, &b_, &other_}) of(*node);
    }
  }
  void xid(std::uint32_t gpu, std::uint32_t code, std::int32_t pid = 0, Duration ago = {}) {
    inventory_.logged({.pci = pci_address(0, gpu + 1, 0), .code = code, .pid = pid}, now_ - ago);
    pass(seconds(1));
  }
  void lose(std::uint32_t gpu) {
    gpus_[gpu] = {.index = gpu, .access = GpuAccess::Lost};
    pass(seconds(1));
  }
  void restart_daemon() {
    inventory_ = *decode<GpuInventory>(encode(inventory_));
    judge_ = *decode<GpuJudge>(encode(judge_));
    inventory_.counted(static_cast<std::uint32_t>(gpus_.size()));
  }
  GpuFinding of(const GpuNode& node) { return judge_.evaluate(inventory_, sources_, node, now_); }
  Outcome outcome(const GpuNode& node) { return of(node).outcome; }
  void expect(const GpuNode& node, Outcome wanted, Remedy remedy, const std::string& text) {
    const GpuFinding finding = of(node);
    EXPECT_EQ(finding.outcome, wanted) << text;
    EXPECT_EQ(finding.report.remedy, remedy) << text;
    EXPECT_EQ(finding.report.text, text);
  }

  Duration now_ = minutes(60);
  std::vector<GpuReading> gpus_{healthy(0, {10}), healthy(1, {20})};
  GpuNode a_{.name = "a", .host = "gpu2"};
  GpuNode b_{.name = "b", .host = "gpu2"};
  GpuNode other_{.name = "other", .host = "gpu2"};  // its processes are unknown
  GpuSources sources_;
  GpuInventory inventory_;
  GpuJudge judge_;
};

TEST_F(GpuRules, AHealthyNodeListsItsGpuAndTheKnownReadings) {
  gpus_[1].utilization = 40;
  gpus_[1].milliwatts = 70'500;
  pass(seconds(1));
  const GpuFinding finding = of(b_);
  EXPECT_EQ(finding.outcome, Outcome::Pass);
  EXPECT_EQ(finding.report, (HostReport{.gpus = {{.index = 1, .uuid = "GPU-1abc"}}}));
  const std::map<std::string, Values> readings{
      {"1", {{"utilization", 0.4}, {"power", 70.5}, {"others_memory", 0.0}}}};
  EXPECT_EQ(finding.readings, readings);
}

TEST_F(GpuRules, TheMemoryOfOthersIsMissingUnlessItCanBeToldFromTheNodes) {
  const auto with = [&](std::vector<GpuProcess> processes) {
    gpus_[0].processes = std::move(processes);
    pass(seconds(1));
    return of(a_).readings.at("0");
  };
  EXPECT_EQ(with({{.pid = 10, .bytes = 90}, {.pid = 77, .bytes = 6}}).at("others_memory"),
            Value(6.0));
  EXPECT_FALSE(with({{.pid = 10, .bytes = 90}, {.pid = 77}}).contains("others_memory"));
  EXPECT_FALSE(with({{.pid = 9010, .bytes = 90}}).contains("others_memory"));
}

TEST_F(GpuRules, ALostGpuConcernsOnlyItsNodeAlsoAfterARestartOfTheDaemon) {
  lose(1);
  expect(b_, Outcome::GpuLost, Remedy::Reboot, "GPU 1 of gpu2 is lost to the driver");
  xid(1, 79);
  restart_daemon();
  b_.pids.clear();
  b_.start.reset();
  pass(minutes(20));
  expect(b_, Outcome::GpuLost, Remedy::Reboot, "GPU 1 of gpu2 fell off the bus (Xid 79)");
  EXPECT_TRUE(of(b_).report.gpus.at(0).faulty);
  EXPECT_EQ(outcome(a_), Outcome::Pass);
}

TEST_F(GpuRules, AGpuThatNvmlNoLongerCountsIsMissing) {
  gpus_.erase(gpus_.begin());
  gpus_[0].index = 0;
  restart_daemon();
  pass(seconds(1));
  expect(a_, Outcome::GpuLost, Remedy::Reboot, "GPU 0 of gpu2 is missing");
  EXPECT_EQ(outcome(b_), Outcome::Pass);
}

TEST_F(GpuRules, HarmlessXidsAndLinesFromBeforeTheStartDoNothing) {
  for (const std::uint32_t code : {43U, 45U, 63U}) xid(0, code, 10);
  xid(0, 13, 999);
  xid(0, 31);
  xid(0, 79, 0, minutes(1));
  EXPECT_EQ(outcome(a_), Outcome::Pass);
}

TEST_F(GpuRules, AnApplicationsXidOnlyWarnsItsOwnNodeForAWhile) {
  gpus_[0].processes = listed({10, 20});
  xid(0, 31, 10);
  expect(a_, Outcome::Warned, Remedy::None,
         "GPU 0 of gpu2 reported an error of the engine's process (Xid 31)");
  EXPECT_EQ(outcome(b_), Outcome::Pass);
  pass(GpuJudge::kWarnsFor);
  EXPECT_EQ(outcome(a_), Outcome::Pass);
}

TEST_F(GpuRules, AContainedErrorNeedsARestartOfThatProcessAlone) {
  gpus_[0].processes = listed({10, 20});
  gpus_[0].ecc_errors = 1;
  xid(0, 94, 10);
  expect(a_, Outcome::GpuFault, Remedy::Restart,
         "GPU 0 of gpu2 had a contained memory error (Xid 94)");
  EXPECT_EQ(outcome(b_), Outcome::Pass);
  a_.pids = {11};  // it has replaced its worker
  EXPECT_EQ(outcome(a_), Outcome::Warned);
  start(a_, 12);
  EXPECT_EQ(outcome(a_), Outcome::Pass);
}

TEST_F(GpuRules, ACrashLoopDoesNotEndAFaultButAGoodStartDoes) {
  xid(0, 119);
  for (std::int32_t pid = 100; pid < 200; ++pid) {
    start(a_, pid);
    gpus_[0].processes = listed({pid});
    pass(seconds(5));
  }
  expect(a_, Outcome::GpuFault, Remedy::Reset, "GPU 0 of gpu2 had a firmware error (Xid 119)");
  pass(GpuJudge::kGoodAfter);
  EXPECT_EQ(outcome(a_), Outcome::Pass);
}

TEST_F(GpuRules, AnEngineThatOnlyLoadsHasNotStartedWell) {
  xid(0, 48);
  start(a_, 11);
  a_.starting = true;
  gpus_[0].processes = listed({11});
  pass(minutes(10));
  EXPECT_EQ(outcome(a_), Outcome::GpuFault);
  a_.starting = false;
  pass(seconds(12));
  EXPECT_EQ(outcome(a_), Outcome::Pass);
}

TEST_F(GpuRules, ALineFromBeforeTheFirstProbeTakesOutNoNodeThatHasRunSince) {
  pass(minutes(30));
  judge_ = {};
  xid(0, 119, 0, minutes(20));
  EXPECT_EQ(outcome(a_), Outcome::Pass);
}

TEST_F(GpuRules, ATimeoutOfAnotherProcessConcernsOnlyThatOne) {
  gpus_[0].processes = listed({10, 20});
  xid(0, 109, 20);
  EXPECT_EQ(outcome(a_), Outcome::Pass);
  expect(b_, Outcome::GpuFault, Remedy::Restart, "GPU 0 of gpu2 timed out (Xid 109)");
}

TEST_F(GpuRules, AStartOnFewerGpusIsGoodOnlyMuchLater) {
  gpus_[1].processes = listed({10});
  pass(seconds(1));
  lose(1);
  start(a_, 11);
  gpus_[0].processes = listed({11});
  pass(minutes(4));
  EXPECT_EQ(outcome(a_), Outcome::GpuLost);
  pass(minutes(2));
  EXPECT_EQ(outcome(a_), Outcome::Pass);
}

TEST_F(GpuRules, AResetEndsAnXidForGoodButNotWhatNvmlShows) {
  gpus_[0].recovery = GpuReading::kReset;
  xid(0, 95);
  inventory_.was_reset("GPU-0abc", now_);
  expect(a_, Outcome::GpuFault, Remedy::Reset, "GPU 0 of gpu2 is marked for a reset by the driver");
  gpus_[0].recovery = 0;
  restart_daemon();
  xid(0, 95, 0, seconds(1));  // the same line, read again
  EXPECT_EQ(outcome(a_), Outcome::Pass);
  xid(0, 95);
  EXPECT_EQ(outcome(a_), Outcome::GpuFault);
}

TEST_F(GpuRules, TheRebootMarkOfAllGpusOnlyWarnsANodeThatStillServes) {
  const std::string marked = "GPU 0 of gpu2 is marked for a reboot by the driver";
  gpus_[0].recovery = GpuReading::kReboot;
  pass(seconds(1));
  EXPECT_EQ(outcome(a_), Outcome::Warned) << "the other GPU may not have been read yet";
  gpus_[1].recovery = GpuReading::kReboot;
  xid(1, 95);
  expect(b_, Outcome::GpuFault, Remedy::Reboot,
         "GPU 1 of gpu2 is marked for a reboot by the driver");
  lose(1);
  pass(minutes(1));
  expect(a_, Outcome::Warned, Remedy::None, marked + ", but shows no fault of its own");
  EXPECT_FALSE(of(a_).report.gpus.at(0).faulty);
  a_.canary_failed = true;
  expect(a_, Outcome::GpuFault, Remedy::Reboot, marked);
  a_.canary_failed = false;
  a_.pids.clear();
  expect(a_, Outcome::GpuFault, Remedy::Reboot, marked);
}

TEST_F(GpuRules, TheMarkOfOneGpuIsItsOwnFault) {
  for (const auto action :
       {GpuReading::kReboot, GpuReading::kBusReset, GpuReading::kSystemReboot}) {
    gpus_[0].recovery = action;
    pass(seconds(2));
    EXPECT_EQ(outcome(a_), Outcome::GpuFault) << action;
    EXPECT_EQ(of(a_).report.remedy, Remedy::Reboot) << action;
    EXPECT_EQ(outcome(b_), Outcome::Pass);
  }
  for (const std::uint32_t other : {5U, 8U}) {
    gpus_[0].recovery = other;
    pass(seconds(2));
    EXPECT_EQ(outcome(a_), Outcome::Warned) << other;
  }
}

TEST_F(GpuRules, OnlyARiseOfTheEccCounterIsAFault) {
  inventory_ = {};
  gpus_[0].ecc_errors = 3;
  pass(seconds(2));
  EXPECT_EQ(outcome(a_), Outcome::Pass);
  gpus_[0].ecc_errors = 4;
  pass(seconds(2));
  expect(a_, Outcome::GpuFault, Remedy::Reset, "GPU 0 of gpu2 had an uncorrectable memory error");
  start(a_, 11);
  gpus_[0].processes = listed({11});
  pass(seconds(12));
  EXPECT_EQ(outcome(a_), Outcome::Pass);
}

TEST_F(GpuRules, AStateStandsThroughGoodStartsAndFailedReadings) {
  gpus_[0].remap_pending = true;
  pass(seconds(1));
  expect(a_, Outcome::Warned, Remedy::Reset,
         "GPU 0 of gpu2 will remap a memory row at its next reset");
  gpus_[0].remap_failed = true;
  start(a_, 11);
  gpus_[0].processes = listed({11});
  pass(minutes(1));
  gpus_[0] = {.index = 0, .access = GpuAccess::Failed};
  pass(minutes(1));
  expect(a_, Outcome::GpuFault, Remedy::Replace, "GPU 0 of gpu2 failed to remap a memory row");
}

TEST_F(GpuRules, ThrottlingWarnsOnlyWhenItLasts) {
  const auto heat = [&](bool hot, Duration time) {
    gpus_[0].hot = hot;
    pass(time);
    return outcome(a_);
  };
  EXPECT_EQ(heat(true, seconds(50)), Outcome::Pass);
  EXPECT_EQ(heat(false, seconds(20)), Outcome::Pass);
  EXPECT_EQ(heat(true, seconds(50)), Outcome::Pass);
  EXPECT_EQ(heat(false, seconds(5)), Outcome::Pass);
  EXPECT_EQ(heat(true, seconds(10)), Outcome::Warned);
  EXPECT_EQ(heat(false, seconds(10)), Outcome::Warned);
  EXPECT_EQ(heat(false, seconds(10)), Outcome::Pass);
}

TEST_F(GpuRules, TheSpecNamesTheGpusOfANodeWithUnknownProcesses) {
  xid(1, 48);
  for (const char* word : {"0,1", "0, 1,", "all", "1", "1:0", "GPU-1abc", "GPU-1A"}) {
    other_.declared = {word};
    EXPECT_EQ(outcome(other_), Outcome::GpuFault) << word;
  }
  a_.declared = {"1"};
  EXPECT_EQ(outcome(a_), Outcome::Pass) << "its processes say otherwise";
  gpus_[1].processes = listed({30});
  pass(seconds(12));
  EXPECT_EQ(outcome(other_), Outcome::Pass) << "a new process has stayed on it";
  other_.declared = {"7"};
  expect(other_, Outcome::Warned, Remedy::None, "gpu2 has no GPU 7, which `gpus` names");
  other_.declared = {"MIG-1234"};
  EXPECT_EQ(outcome(other_), Outcome::Pass);
}

TEST_F(GpuRules, ANodeOfUnknownGpusIsDownOnlyIfItCannotHaveAGoodOne) {
  GpuNode on_cpu{.name = "cpu", .host = "gpu2"};
  start(on_cpu, 77);
  lose(0);
  expect(other_, Outcome::Warned, Remedy::None,
         "GPU 0 of gpu2 is lost to the driver, and the node may use it: set its `gpus`");
  lose(1);
  EXPECT_EQ(outcome(other_), Outcome::GpuLost);
  EXPECT_EQ(outcome(on_cpu), Outcome::Nothing);
}

TEST_F(GpuRules, AnUnlistedHolderIsWarnedOfEachGpusFaultWithoutARemedy) {
  const std::string may = ", and the node may use it: set its `gpus`";
  start(other_, 77);
  other_.holds_device = true;
  EXPECT_EQ(outcome(other_), Outcome::Pass);
  xid(1, 119);
  expect(other_, Outcome::Warned, Remedy::None,
         "GPU 1 of gpu2 had a firmware error (Xid 119)" + may);
  lose(0);
  lose(1);
  start(other_, 78);
  other_.holds_device = false;
  restart_daemon();
  pass(minutes(20));
  expect(other_, Outcome::Warned, Remedy::None, "GPU 0 of gpu2 is lost to the driver" + may);
  EXPECT_TRUE(of(other_).report.gpus.empty());
}

TEST_F(GpuRules, AHolderThatStartsOrIsPlacedHearsNothingOfAnotherGpu) {
  start(other_, 77);
  other_.holds_device = other_.starting = true;
  lose(1);
  EXPECT_EQ(outcome(other_), Outcome::Nothing);
  other_.starting = false;
  other_.declared = {"0"};
  EXPECT_EQ(outcome(other_), Outcome::Pass);
  other_.declared.clear();
  gpus_[0].processes = listed({77});
  pass(seconds(1));
  EXPECT_EQ(outcome(other_), Outcome::Pass);
}

TEST_F(GpuRules, AnEventAndItsLineCountOnce) {
  xid(0, 119);
  xid(0, 119, 10);
  xid(0, 119);
  ASSERT_EQ(inventory_.events().size(), 1U);
  EXPECT_EQ(inventory_.events()[0].xid.pid, 10);
}

TEST_F(GpuRules, AContainedErrorOfNoKnownProcessOnlyWarns) {
  gpus_[0].ecc_errors = 1;
  xid(0, 94);
  expect(a_, Outcome::Warned, Remedy::None, "GPU 0 of gpu2 had a contained memory error (Xid 94)");
  EXPECT_EQ(outcome(b_), Outcome::Pass);
}

TEST_F(GpuRules, ASwitchConcernsNodesOnSeveralGpus) {
  gpus_[1].processes = listed({10, 20});
  inventory_.logged({.of_switch = true, .pci = "0000:05:00", .code = 23001, .fatal = true}, now_);
  pass(seconds(1));
  const std::string text = "an NVSwitch of gpu2 had a fatal error (SXid 23001)";
  expect(a_, Outcome::GpuFault, Remedy::Reboot, text);
  expect(b_, Outcome::Warned, Remedy::None, text);
}

TEST_F(GpuRules, AFloodOfXidsPushesOutNoFault) {
  xid(0, 79);
  for (std::int32_t pid = 1000; pid < 1300; ++pid) {
    inventory_.logged({.pci = pci_address(0, 1, 0), .code = 13, .pid = pid}, now_);
  }
  EXPECT_EQ(inventory_.events().size(), GpuInventory::kEventsMax);
  EXPECT_EQ(outcome(a_), Outcome::GpuLost);
}

TEST_F(GpuRules, AGpuThatHangsCannotBeProbedAndNvmlIsEnoughWithoutTheLog) {
  gpus_.pop_back();
  pass(seconds(6));
  EXPECT_EQ(outcome(b_), Outcome::CannotProbe);
  EXPECT_EQ(of(b_).detail, "NVML does not respond for GPU 1 of gpu2");
  EXPECT_EQ(outcome(a_), Outcome::Pass);
  sources_.log_trouble = "no right";
  EXPECT_EQ(outcome(a_), Outcome::Pass);
  EXPECT_EQ(of(a_).detail, "no right");
}

}  // namespace
}  // namespace fettle::core::gpu_judge_test
