// A host without a leader: what it restarts, what it leaves alone, and the leader's return.
#include "core/driver/own_repair.h"

#include <gtest/gtest.h>

#include "core/driver/host_extract.h"
#include "core/health/host_reports.h"
#include "core/repair/next/without_leader.h"
#include "core/state/codec.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::own_repair_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr Question kPort{FaultClass::Reachability, From::Each};

/// m2 runs the nodes a and b, and m1 runs c.
class HostAlone : public testing::Test {
 protected:
  HostAlone() {
    service().nodes[2].host = "m1";
    service().probes[0].start_period = minutes(15);
    cluster.tell(command::ApplySpec{.spec = spec});
    cluster.everything_is_healthy();
    for (const char* member : {"m1", "m2"}) {
      MemberFacts facts = state().members.at(member);
      facts.allow["units"] = {"*.service"};
      cluster.meets(facts);
    }
    for (const char* node : {"a", "b", "c"}) serves(node, 1);
    starts_fettled();
  }

  ServiceSpec& service() { return spec.services[0]; }
  [[nodiscard]] const State& state() const { return cluster.engine.state(); }
  void starts_fettled() {
    uptime = Time{};
    const auto save = [this](const std::string& bytes, const auto& done) {
      if (disk) file = bytes;
      later.emplace_back([this, done] { done(disk); });
    };
    const auto act = [this](const Task& task, Duration, const auto& done) {
      const bool restarts = task.action == "unit.restart";
      if (restarts) restarted.push_back(text_option(task.input, "node"));
      const TaskResult end = restarts ? result : TaskResult{TaskState::Done, "", {}};
      if (end.state != TaskState::Open) later.emplace_back([done, end] { done(end); });
    };
    later.clear();
    host = std::make_unique<OwnRepair>(
        "m2", OwnRepair::Edges{[this] { return uptime; }, [this] { return wall; },
                               [this] { return opinions(); }, save, act, [](const TaskKey&) {},
                               [](const Event&) {}});
    ASSERT_TRUE(file.empty() || host->load(file));
  }
  void is_told() {
    cluster.tell(command::ApplySpec{.spec = spec});
    ASSERT_TRUE(host->take_extract(encode(extracts_for(state(), {"m2"}, cluster.now).at("m2"))));
  }
  void passes(Duration length) {
    for (const Time end = uptime + length; uptime < end;) {
      uptime = uptime + seconds(1);
      wall.ms += 1000;
      host->tick();
      while (!later.empty()) {
        for (const auto& one : std::exchange(later, {})) one();
      }
    }
  }
  void probes(const std::string& node, Outcome port, Outcome process, std::uint64_t life) {
    const auto grade = [](Outcome one) {
      return one == Outcome::Pass ? Verdict::Healthy : Verdict::Down;
    };
    ++sequence;
    seen[node] = {{.question = kPort,
                   .grade = grade(port),
                   .outcome = port,
                   .ends_start = port == Outcome::Pass},
                  {.question = kProcess,
                   .grade = grade(process),
                   .outcome = process,
                   .host = {.life = life}}};
  }
  void serves(const std::string& node, std::uint64_t life) {
    probes(node, Outcome::Pass, Outcome::Pass, life);
  }
  void exits(const std::string& node) { probes(node, Outcome::Refused, Outcome::Exited, 0); }
  std::vector<Opinion> opinions() {
    std::vector<Opinion> all;
    for (const Watch& watch : host->watches(cluster.engine.watches("m2")))
      all.push_back({watch.node, watch.revision, sequence, seen.at(watch.node)});
    return all;
  }
  /// What the host says of `a`, which it must not have restarted two minutes after its exit.
  std::string why_not_restarted() {
    is_told();
    exits("a");
    passes(minutes(2));
    EXPECT_EQ(restarted, Names{});
    return next_act(*host->view(), "a").in_full();
  }
  void restarts_a() {
    is_told();
    exits("a");
    passes(seconds(35));
    ASSERT_EQ(restarted, Names{"a"});
  }
  /// How the host answers a leader's restart of that process; Open: it carries the order out.
  TaskState ordered(std::int64_t life, bool by_person = false) {
    const Task task{.action = "unit.restart",
                    .input = {{"unit", std::string("a.service")},
                              {kReplaces, life},
                              {"by_person", by_person},
                              {"fault_age", Duration{1}}}};
    return host->instead_of(task).value_or(TaskResult{.state = TaskState::Open}).state;
  }

  Spec spec = unit_spec({"a", "b", "c"});
  ToldStory cluster{spec};
  std::unique_ptr<OwnRepair> host;
  Time uptime;
  WallTime wall{1'000'000'000};  // far from the cluster's clock
  std::map<std::string, std::vector<ClassOpinion>> seen;
  std::uint64_t sequence = 0;
  std::string file;
  Status disk;
  std::vector<std::function<void()>> later;
  TaskResult result{TaskState::Done, "", {}};
  Names restarted;
};

TEST_F(HostAlone, RestartsOnlyItsOwnNodeAndOnlyAfterThirtySeconds) {
  is_told();
  exits("a");
  exits("c");
  passes(seconds(29));
  EXPECT_EQ(host->view()->nodes.at("c").verdict, Verdict::Down);
  EXPECT_EQ(restarted, Names{});
  passes(seconds(3));
  EXPECT_EQ(restarted, Names{"a"});
}

TEST_F(HostAlone, ProbesItsNodeAlthoughOthersObservedIt) {
  service().observers = 1;
  cluster.loses("m2");
  restarts_a();
  ASSERT_EQ(state().nodes.at("a").observers, Names{"m1"});
  EXPECT_EQ(host->watches(cluster.engine.watches("m2")).at(0).probes.at(0).name, "port");
}

TEST_F(HostAlone, RestartsAConfirmedHangButNoNodeThatItCannotReach) {
  is_told();
  probes("a", Outcome::Timeout, Outcome::Pass, 1);
  passes(minutes(11));
  EXPECT_EQ(restarted, Names{});
  probes("a", Outcome::Timeout, Outcome::NoProgress, 1);
  passes(seconds(3));
  EXPECT_EQ(restarted, Names{"a"});
}

TEST_F(HostAlone, KeepsTryingWithABackOffThatOutlastsFettled) {
  result = {TaskState::Failed, "exit code 1", {{kStartEnded, true}}};
  restarts_a();
  passes(seconds(130));
  ASSERT_EQ(restarted.size(), 4U) << "after 30, 30 and 60 s";
  starts_fettled();
  passes(seconds(100));
  EXPECT_EQ(restarted.size(), 4U);
  passes(seconds(20));
  EXPECT_EQ(restarted.size(), 5U);
}

TEST_F(HostAlone, StopsAfterTwoKillsForMemoryAlsoAcrossAReboot) {
  result = {TaskState::Failed, "killed", {{kStartEnded, true}, {kStartOutOfMemory, true}}};
  restarts_a();
  starts_fettled();
  passes(minutes(5));
  EXPECT_EQ(restarted.size(), 2U);
}

TEST_F(HostAlone, StartsOneNodeAtATimeOnAGpu) {
  service().nodes[0].gpus = service().nodes[1].gpus = {"0"};
  cluster.tell(command::ApplySpec{.spec = spec});
  cluster.everything_is_healthy();
  restarts_a();
  probes("a", Outcome::Refused, Outcome::Pass, 2);
  passes(seconds(30));
  exits("b");
  passes(minutes(2));
  EXPECT_EQ(restarted, Names{"a"});
  serves("a", 2);
  passes(seconds(5));
  EXPECT_EQ(restarted, (Names{"a", "b"}));
}

TEST_F(HostAlone, MakesNoRestartThatItCannotJournal) {
  disk = fail(Code::Io, "no space");
  why_not_restarted();
  disk = {};
  passes(minutes(5));
  EXPECT_FALSE(restarted.empty());
}

TEST_F(HostAlone, ObeysAFreezeUntilItsEndAlsoAfterItsOwnRestart) {
  const auto before = extract_digests(state(), {"m2"});
  const std::string older = encode(extracts_for(state(), {"m2"}, cluster.now).at("m2"));
  cluster.tell(command::Freeze{.length = minutes(5)});
  EXPECT_NE(extract_digests(state(), {"m2"}), before) << "so a voter sends it";
  EXPECT_TRUE(why_not_restarted().contains("when the freeze ends"));
  starts_fettled();
  ASSERT_TRUE(host->take_extract(older));
  passes(seconds(175));
  EXPECT_EQ(restarted, Names{});
  passes(seconds(10));
  EXPECT_EQ(restarted, Names{"a"});
}

TEST_F(HostAlone, ObeysItsKey) {
  host->set_enabled(false);
  EXPECT_TRUE(why_not_restarted().contains("repair_without_leader"));
}

TEST_F(HostAlone, ObeysObserveMode) {
  service().observes = true;
  EXPECT_TRUE(why_not_restarted().contains("observe mode"));
}

TEST_F(HostAlone, ObeysBuiltin) {
  service().builtin = BuiltIn::Isolate;
  EXPECT_TRUE(why_not_restarted().contains("`builtin`"));
}

TEST_F(HostAlone, ObeysMaintenance) {
  cluster.tell(command::Maintain{.node = "a"});
  cluster.live(seconds(1));
  EXPECT_TRUE(why_not_restarted().empty());
  EXPECT_EQ(why_host_leaves_alone(*host->view(), "a"), "an operator is working on it");
}

TEST_F(HostAlone, ObeysAnOpenMaintenanceWindow) {
  spec.maintenance = {{.name = "night", .nodes = {"a"}, .times = "02:00-04:00"}};
  cluster.tell(command::ApplySpec{.spec = spec});
  cluster.tell(command::WindowOpened{"night", hours(2)});
  EXPECT_TRUE(why_not_restarted().contains("maintenance window"));
}

TEST_F(HostAlone, ObeysAnOperatorsStop) {
  is_told();
  exits("a");
  seen["a"][1].host.stop = StopSign::Stopped;
  passes(minutes(2));
  EXPECT_EQ(restarted, Names{});
}

TEST_F(HostAlone, ObeysAGpuRemedy) {
  cluster.says("m2", "a",
               {.question = kHardware,
                .grade = Verdict::Down,
                .outcome = Outcome::GpuLost,
                .host = {.text = "Xid 79", .remedy = Remedy::Reboot}});
  cluster.live(seconds(1));
  EXPECT_TRUE(why_not_restarted().contains("its GPU"));
}

TEST_F(HostAlone, ObeysAPlaybookThatReplacesTheRestartAndLearnsNoneOfItsInput) {
  spec.playbooks = {
      {.name = "mine",
       .mode = Mode::Enforce,
       .steps = {
           {.id = "run", .action = "exec.run", .input = {{"command", Names{"/bin/hidden"}}}}}}};
  EXPECT_TRUE(why_not_restarted().contains("`mine` needs a leader"));
  EXPECT_FALSE(file.contains("hidden"));
}

TEST_F(HostAlone, LeavesANodeWithAnOpenRunAlone) {
  cluster.acts[kRestartUnit] = TaskState::Open;
  cluster.dies("a");
  EXPECT_TRUE(why_not_restarted().contains("is open"));
}

TEST_F(HostAlone, LeavesANodeWithPartsAlone) {
  service().nodes[0].parts = {{"m2", "a.service", {}}, {"m3", "a.service", {}}};
  EXPECT_TRUE(why_not_restarted().contains("several parts"));
}

TEST_F(HostAlone, ALeadersOrderForTheSameFaultDoesNothing) {
  restarts_a();
  probes("a", Outcome::Refused, Outcome::Pass, 2);
  starts_fettled();
  host->set_led(true);
  passes(minutes(5));
  EXPECT_EQ(ordered(2), TaskState::Done) << "it is loading";
  EXPECT_EQ(ordered(2, true), TaskState::Open);
  serves("a", 2);
  passes(seconds(1));
  EXPECT_EQ(ordered(1, true), TaskState::Done) << "that process is gone";
  probes("a", Outcome::Timeout, Outcome::NoProgress, 2);
  EXPECT_EQ(ordered(2), TaskState::Open) << "a new fault";
}

TEST_F(HostAlone, TheClusterAnnouncesARestartOnce) {
  restarts_a();
  cluster.begin();
  MemberFacts facts = state().members.at("m2");
  facts.report = host->report();
  for (const char* zone : {"east", "west"}) {
    facts.zone = zone;
    cluster.meets(facts);
    cluster.live(minutes(10));
  }
  ASSERT_EQ(cluster.heard.size(), 1U);
  EXPECT_TRUE(says(cluster.heard[0], "m2 had no leader, and restarted a at"));
  EXPECT_TRUE(cluster.last_incident().resolved_at);
}

TEST_F(HostAlone, AFreezeListsItAndWorksAtItsSocketUntilTheClusterUnfreezes) {
  is_told();
  passes(seconds(10));
  cluster.loses("m2");
  const command::Freeze freeze{.length = hours(1)};
  EXPECT_TRUE(cluster.tell(freeze).text.contains("Not reached: m2."));
  ASSERT_TRUE(host->take_order(freeze, [](const auto&) {}));
  exits("a");
  passes(minutes(2));
  EXPECT_EQ(restarted, Names{});
  host->set_led(true);
  is_told();
  EXPECT_EQ(ordered(1), TaskState::Refused);
  cluster.tell(command::Unfreeze{});
  is_told();
  EXPECT_EQ(ordered(1), TaskState::Open);
}

TEST_F(HostAlone, ALeaderThatComesAndGoesResetsNoLimit) {
  service().keep_trying = false;
  result = {TaskState::Failed, "exit code 1", {{kStartEnded, true}}};
  restarts_a();
  const auto has_leader_for_a_second = [this] {
    host->set_led(true);
    is_told();
    passes(seconds(1));
    host->set_led(false);
  };
  for (int i = 0; i < 4; ++i) {
    has_leader_for_a_second();
    passes(seconds(40));
  }
  EXPECT_EQ(restarted.size(), 2U);
  serves("a", 2);
  has_leader_for_a_second();
  exits("a");
  passes(seconds(40));
  EXPECT_EQ(restarted.size(), 3U) << "a new fault";
}

TEST_F(HostAlone, RestartsNothingOnceItKnowsOfItsRemoval) {
  is_told();
  ASSERT_TRUE(host->take_extract(""));
  exits("a");
  passes(minutes(1));
  EXPECT_EQ(restarted, Names{});
  EXPECT_EQ(file, "");
}

TEST_F(HostAlone, RestartsNothingAfterADamagedFileWhichMayHaveHeldAFreeze) {
  is_told();
  file.back() ^= 1;
  EXPECT_FALSE(host->load(file));
  EXPECT_FALSE(host->take_extract("nonsense"));
  EXPECT_TRUE(why_not_restarted().contains("could not be read"));
}

}  // namespace fettle::core::own_repair_test
