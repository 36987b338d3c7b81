// One node's record at two hosts: its own, and that of the gateway at which its users enter.
#include "core/detect/record/work_record.h"

#include <gtest/gtest.h>

#include "core/detect/signals.h"
#include "core/detect/user_requests.h"

namespace fettle::core::work_record_test {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using State = SharedWork::State;

class TwoHosts : public testing::Test {
 public:
  TwoHosts() {
    gateway.watch({.service = "app", .servers = {{"a", "a"}}}, now);
    run(70);
    serves();
    run(30);
  }

  void serves() {
    gateway.heard({.server = "a",
                   .ending = Ending::Whole,
                   .speaks = true,
                   .origin = {.target = "POST /predict"},
                   .is_attempt = true},
                  now);
  }
  void fails() {
    gateway.heard({.server = "a", .ending = Ending::Failed, .speaks = true, .is_attempt = true},
                  now);
    const RequestOrigin origin{.client = "10.0.0." + std::to_string(bodies % clients),
                               .target = "POST /predict"};
    gateway.rescued({.server = "a", .origin = origin, .identity = ++bodies, .status = 500}, now);
  }
  /// The seconds until the node's own host asks for a restart; 0: it does not.
  int run(int length, const std::function<void()>& each = [] {}) {
    for (int second = 1; second <= length; ++second) {
      now = now + seconds(1);
      each();
      DirectorLook look{.process = "7", .requests = RequestsLook{running}, .rescues = true};
      look.servers["a"].running = running.size();
      look.counts_running = counts;
      const SharedWork work = gateway.take(look, {"log", ""}, now, now).servers.at("a").work;
      if (std::exchange(shared, work) != work) ++reports;
      watch.elsewhere["gpu1"] = shared;
      host.watch({watch});
      Sample sample{
          .node = "a",
          .outcome = Outcome::Pass,
          .at = now,
          .host = {.life = 1, .start = {.sight = Sight::Port}},
          .processes = {{.at = now, .has_details = true, .gpu = GpuUse::NoGpu, .port_open = true}}};
      host.processes("app", sample);
      if (sample.host.remedy == Remedy::Restart) return second;
    }
    return 0;
  }
  [[nodiscard]] Values readings() const { return records->of("app", "a").readings(now); }

  std::shared_ptr<WorkRecords> records = std::make_shared<WorkRecords>();
  Signals host{records};
  Watch watch{.service = "app",
              .node = "a",
              .probes = {{.kind = "process"}},
              .hangs = {.has_canary = false, .judges_work = true}};
  UserRequests gateway;
  std::vector<RequestLook> running;
  SharedWork shared;
  Time now = Time{} + minutes(10);
  std::uint64_t bodies = 0;
  std::uint64_t clients = 3;
  int reports = 0;
  bool counts = true;
};

TEST_F(TwoHosts, FailuresAtTheOtherGatewayEarnARestart) {
  EXPECT_EQ(run(60, [&] { fails(); }), 5);
}

TEST_F(TwoHosts, OneClientsFailuresAtTheOtherGatewayMustLastTwoMinutes) {
  clients = 1;
  EXPECT_NEAR(run(300, [&] { fails(); }), 124, 3);
}

TEST_F(TwoHosts, ARepeatedReportAddsNoFailure) {
  run(4, [&] { fails(); });
  EXPECT_EQ(run(600), 0);
  EXPECT_EQ(records->of("app", "a").work().failed.size(), 4U);
}

TEST_F(TwoHosts, FailuresCountForNothingWhileAThirdGatewayIsServed) {
  watch.elsewhere["gpu3"].state = State::Served;
  EXPECT_EQ(run(300, [&] { fails(); }), 0);
  watch.elsewhere["gpu3"].state = State::Unused;
  EXPECT_GT(run(30, [&] { fails(); }), 0);
}

TEST_F(TwoHosts, ARequestThatWaitsAtTheOtherGatewayShowsAHang) {
  running = {{.id = 1, .server = "a", .speaks = true}};
  EXPECT_EQ(run(600), 131) << "two minutes, after 10 s until it is reported";
}

TEST_F(TwoHosts, SteadyTrafficCostsNoReport) {
  reports = 0;
  EXPECT_EQ(run(600, [&] { now.ns / 1'000'000'000 % 3 == 0 ? fails() : serves(); }), 0);
  EXPECT_EQ(reports, 0);
}

TEST_F(TwoHosts, ANodeIsIdleOnlyIfNoGatewayUsesIt) {
  run(100, [&] { serves(); });
  EXPECT_EQ(readings(), (Values{{"requests.idle", Duration{0}}})) << "how many run is not known";
  run(300);
  EXPECT_EQ(readings(),
            (Values{{"requests.idle", Duration(minutes(5))}, {"requests.running", 0.0}}));
  counts = false;
  run(2);
  EXPECT_EQ(readings(), Values{}) << "unknown is not idle";
}

TEST_F(TwoHosts, AClientThatLeavesIsOneLossThoughTheGatewayReportsItTwice) {
  gateway.watch({.service = "app", .servers = {{"a", "a"}}, .bad = {{"a", Outcome::NoProgress}}},
                now);
  run(60);
  gateway.heard({.server = "a",
                 .ending = Ending::Left,
                 .speaks = true,
                 .took = seconds(40),
                 .is_attempt = true},
                now);
  gateway.rescued({.result = Rescue::Unserved}, now);
  const std::vector<HarmSpell> own{{.id = 1, .place = "a", .harm = {.lost = {.failed = 1}}}};
  const DirectorLook look{.process = "7", .rescues = true, .spells = own};
  EXPECT_EQ(gateway.take(look, {"log", ""}, now, now).asked.spells, own);
}

TEST(WorkRecord, CountersThatNoProbeReadsAnyMoreAreUnknown) {
  WorkRecord node;
  const Time now = Time{} + minutes(1);
  node.counters.take({.outcome = Outcome::Pass, .at = now, .readings = {{kHeartbeat, 1.0}}});
  ASSERT_TRUE(node.has_counters(now));
  node.watch({});
  EXPECT_FALSE(node.has_counters(now));
}

TEST(FailingModel, ItHasServedThereAndFiveDifferentRequestsFailNow) {
  const auto failing = [](std::uint64_t model, int requests, Duration later) {
    WorkRecord node;
    Time now = Time{} + minutes(10);
    const RequestOrigin origin{.target = "POST /api/chat"};
    node.balancer.served.ended(
        {.ending = Ending::Whole, .speaks = true, .origin = origin, .model = 7}, now);
    for (int i = 1; i <= requests; ++i) {
      now = now + seconds(10);
      node.balancer.served.rescued(
          {.origin = origin, .model = model, .identity = std::uint64_t(i), .status = 500}, now);
    }
    return node.failing_model(now + later);
  };
  EXPECT_EQ(failing(7, 5, seconds(30)), 7U);
  EXPECT_FALSE(failing(7, 4, seconds(30)));
  EXPECT_FALSE(failing(8, 5, seconds(30))) << "it may be too large for this host";
  EXPECT_FALSE(failing(7, 5, minutes(2))) << "nobody asks for it any more";
}

TEST_F(TwoHosts, OneClientsFiveDifferentFailuresConfirmACanaryThatFails) {
  run(5, [&] { fails(); });
  const auto says = [&](Outcome canary) {
    Sample sample{.node = "a", .outcome = canary, .at = now, .from = From::Turn, .canary = true};
    sample.cause.status = canary == Outcome::Pass ? 200 : 500;
    gateway.probed(sample, canary);
    run(1);
    return gateway.say("a", now).outcome;
  };
  EXPECT_EQ(says(Outcome::BadStatus), Outcome::BadStatus) << "although it has never passed";
  EXPECT_NE(says(Outcome::Pass), Outcome::BadStatus);
  EXPECT_EQ(says(Outcome::BadStatus), Outcome::BadStatus);
}

TEST(ServedWork, EachRequestThatAPeerHasSavedIsADifferentFailure) {
  ServedWork work;
  Time now = Time{} + minutes(10);
  EndedRequest attempt{
      .ending = Ending::Whole, .speaks = true, .origin = {.target = "POST /"}, .is_attempt = true};
  work.ended(attempt, now);
  attempt.ending = Ending::Failed;
  for (int i = 0; i < 5; ++i) {
    work.ended(attempt, now = now + seconds(1));
    work.rescued({.result = Rescue::Moved}, now);
  }
  EXPECT_TRUE(are_many_different(work.failed()));
}

TEST(FirstTimings, ACanaryIsFollowedByAReadingAndANewModelByACanary) {
  Signals host;
  const ProbeSpec progress{.from = kProgress.from, .fault_class = kProgress.fault_class};
  host.watch({{.service = "chat", .node = "a", .probes = {progress, {.kind = "process"}}}});
  Sample sample{.node = "a", .outcome = Outcome::Pass, .at = Time{} + minutes(1)};
  const auto lacks = [&](const Question& question) {
    sample.at = sample.at + seconds(5);
    host.outcome("chat", question, sample, Outcome::Pass);
    return host.lacks(question, sample);
  };
  EXPECT_TRUE(lacks(kCanary).counters);
  sample.step = {.from_slots = true, .model = 7};
  EXPECT_TRUE(lacks(kProgress).canary) << "the canary may have timed another model";
  EXPECT_FALSE(lacks(kProgress).canary);
  EXPECT_FALSE(lacks(kCanary).counters);
  sample.step.model = 8;
  EXPECT_TRUE(lacks(kProgress).canary);
}

}  // namespace fettle::core::work_record_test
