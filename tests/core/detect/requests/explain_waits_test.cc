// Single requests, and all those of one model, that wait at a node which serves other work.
#include "core/detect/activity/explain_waits.h"

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "core/detect/activity/waiting_parts.h"
#include "core/detect/outage/lesser_losses.h"
#include "tests/core/detect/requests/activity_rig.h"

namespace fettle::core::activity_test {

using DeadPart = WaitFindings::DeadPart;

/// A node behind the gateway that has served the models `big` and `small`. Each 15 s it serves
/// `small` again, which takes a whole core for a second.
struct TwoModels : Engine {
  TwoModels() {
    now.io = 0;
    service.watch({.servers = {{"", "a"}}}, now.at);
    serves("big");
  }

  void serves(const std::string& model) {
    const EndedRequest request{.server = "a",
                               .ending = Ending::Whole,
                               .speaks = true,
                               .took = seconds(1),
                               .is_attempt = true,
                               .model = stable_hash(model)};
    record.balancer.served.ended(request, now.served_at = now.at);
    service.ended(request, now.at);
  }
  RequestLook& asks(const std::string& model = "big") {
    return running.emplace_back(RequestLook{.id = ++ids,
                                            .server = "a",
                                            .speaks = true,
                                            .request_bytes = 100,
                                            .model = stable_hash(model)});
  }
  /// The seconds until `is_so` holds; 0: not within 10 minutes.
  int until(const std::function<bool()>& is_so, const Each& each = nullptr) {
    for (int second = 1; second <= 600; ++second) {
      const bool serves_other = other_is_used && ++clock % 15 == 0;
      if (each) each(now, second);
      run(1, serves_other ? seconds(1) : Duration(milliseconds(1)));
      if (!sees_processes) record.processes.are_running = false;
      if (serves_other) serves("small");
      poll();
      if (is_so()) return second;
    }
    return 0;
  }
  int until_dropped(const Each& each = nullptr) {
    return until([this] { return !found.dropped.empty(); }, each);
  }
  int until_dead(const Each& each = nullptr) {
    return until([this] { return found.dead_part == DeadPart::Confirmed; }, each);
  }
  void has_gauge(double requests) {
    slots = Sample{.outcome = Outcome::Pass, .readings = {{kRunning, requests}}};
  }
  void poll() {
    for (RequestLook& request : running) request.age += seconds(1);
    DirectorLook look{.requests = RequestsLook{.running = running}, .rescues = true};
    look.servers["a"].running = running.size();
    service.polled(look, true, now.at);
    found = explain_waits(record, now.at);
  }

  std::vector<RequestLook> running;
  WaitFindings found;
  bool other_is_used = true;
  bool sees_processes = true;
  int clock = 0;
  std::uint64_t ids = 0;
};

bool is_about(int took, int least) { return took >= least && took <= least + 10; }

TEST(LongWait, OneRequestAtIdleProcessesIsDroppedButIsNoDeadModel) {
  TwoModels node;
  node.asks();
  EXPECT_PRED2(is_about, node.until_dropped(), 120);
  EXPECT_EQ(node.found.dropped, std::vector<std::uint64_t>{1});
  EXPECT_EQ(node.until_dead(), 0);
}

TEST(LongWait, AQueueOrCountersThatShowARequestExplainIt) {
  TwoModels queues;
  queues.other_is_used = false;
  queues.asks();
  EXPECT_EQ(queues.until_dropped(), 0);

  TwoModels counts;
  counts.has_gauge(1);
  counts.asks();
  counts.asks();
  EXPECT_EQ(counts.until_dropped(), 0);
  EXPECT_EQ(counts.found.dead_part, DeadPart::None);
}

TEST(LongWait, BesideEmptyCountersTheCpuOfFrequentProbesIsNoWork) {
  for (const int cpu_ms : {25, 200}) {
    TwoModels node;
    node.has_gauge(0);
    node.asks();
    const int took =
        node.until_dropped([&](ProcessSample& one, int) { one.cpu += milliseconds(cpu_ms); });
    EXPECT_EQ(is_about(took, 120), cpu_ms == 25) << took;
  }
}

TEST(LongWait, WithoutTheProcessesOnlyEmptyCountersShowADropAndNotDuringALoad) {
  const auto drops = [](bool has_counters, const std::vector<std::string>& loaded) {
    TwoModels node;
    node.sees_processes = false;
    if (has_counters) node.has_gauge(0);
    node.service.parts.take_models({}, {{"a", loaded}});
    node.asks();
    return node.until_dropped() > 0;
  };
  EXPECT_TRUE(drops(true, {"big"}));
  EXPECT_FALSE(drops(false, {"big"}));
  EXPECT_FALSE(drops(true, {"small", "big"}));
}

TEST(LongWait, ADroppedRequestThatStaysOpenIsAWarningUntilItEnds) {
  TwoModels node;
  LesserLosses losses;
  const auto warns = [&] {
    losses.judge(node.service, node.now.at);
    return !losses.warnings().empty();
  };
  node.asks().stateful = true;
  EXPECT_PRED2(is_about, node.until(warns), 135);
  node.has_gauge(1);
  EXPECT_EQ(node.until([&] { return !warns(); }), 0) << "other work is no recovery";
  node.running.clear();
  EXPECT_PRED2(is_about, node.until([&] { return !warns(); }), 1);
}

TEST(DeadModel, IsSuspectedBeforeAnyAlertAndConfirmedBesideTheOtherModelsWork) {
  TwoModels node;
  node.asks();
  node.asks();
  const int suspected = node.until([&] { return node.found.dead_part == DeadPart::Suspected; });
  EXPECT_PRED2(is_about, suspected, 30);
  EXPECT_EQ(find_waiting_parts(node.record, node.now.at).report.size(), 1U);
  EXPECT_PRED2(is_about, suspected + node.until_dead(), 125);
  node.asks("small");
  EXPECT_PRED2(is_about, node.until([&] { return node.found.dead_part != DeadPart::Confirmed; }), 1)
      << "a restart would cut that";
}

TEST(DeadModel, ClientsThatGiveUpShowItTooAndOneResponseRefutesIt) {
  for (const bool responds : {false, true}) {
    TwoModels node;
    const int took = node.until_dead([&](ProcessSample& /*now*/, int second) {
      if (second % 30 == 1) node.running = {node.asks()};
      if (responds && second % 100 == 0) node.serves("big");
    });
    EXPECT_EQ(is_about(took, 125), !responds) << took;
  }
}

TEST(DeadModel, IsNoOverloadedNodeThatRestsOnceItsClientsHaveLeft) {
  TwoModels node;
  node.other_is_used = false;
  const int took = node.until_dead([&](ProcessSample& one, int second) {
    if (second > 150) return node.running.clear();
    if (second % 30 == 1) node.running = {node.asks()};
    one.cpu += seconds(1);
    node.serves("small");
  });
  EXPECT_EQ(took, 0);
}

TEST(DeadModel, NeedsIdleProcessesThatAreWhollyVisible) {
  const std::map<std::string, Each> healthy{
      {"computes slowly", [](ProcessSample& one, int) { one.cpu += milliseconds(12); }},
      {"computes in bursts",
       [](ProcessSample& one, int second) { one.cpu += seconds(second % 30 == 7 ? 1 : 0); }},
      {"uses its GPU", [](ProcessSample& one, int) { one.gpu = GpuUse::Busy; }},
      {"has an unreadable GPU", [](ProcessSample& one, int) { one.gpu = GpuUse::Unknown; }},
      {"reads a disk",
       [](ProcessSample& one, int second) { one.disk_reads += second % 9 == 0 ? 4096U : 0U; }},
      {"awaits a disk", [](ProcessSample& one, int) { one.waits_for_disk = true; }},
      {"downloads", [](ProcessSample& one, int) { one.loaded_bytes = 1000; }},
      {"awaits a CPU", [](ProcessSample& one, int) { one.runnable = true; }},
      {"has called a server",
       [](ProcessSample& one, int) { one.called_at = one.called_at.value_or(one.at); }},
      {"runs docker", [](ProcessSample& one, int) { one.io.reset(); }},
      {"has hidden processes", [](ProcessSample& one, int) { one.is_whole = false; }}};
  for (const auto& [what, each] : healthy) {
    TwoModels node;
    node.asks();
    node.asks();
    EXPECT_EQ(node.until_dead(each), 0) << what;
    EXPECT_TRUE(node.found.dropped.empty()) << what;
  }
}

TEST(DeadModel, IsNoneThatNeverServedRunsAToolOrAwaitsASlowClient) {
  const auto is_dead = [](const std::string& model, bool RequestLook::* flag) {
    TwoModels node;
    node.asks(model).*flag = true;
    node.asks(model);
    node.asks(model);
    return node.until_dead() > 0;
  };
  EXPECT_TRUE(is_dead("big", &RequestLook::speaks));
  EXPECT_FALSE(is_dead("new", &RequestLook::speaks));
  EXPECT_FALSE(is_dead("big", &RequestLook::stateful));
  EXPECT_FALSE(is_dead("big", &RequestLook::client_paced));
}

TEST(DeadModel, IsFoundByItsOwnHostIfUsersEnterAtAnother) {
  TwoModels node;
  node.record.elsewhere.hear({{"m2", {.parts = {{.model = stable_hash("big"), .requests = 2}}}}});
  const int took = node.until_dead([&](ProcessSample& one, int second) {
    node.record.elsewhere.follow(one.at);
    if (second % 10 == 0) one.cpu += seconds(1);
  });
  EXPECT_PRED2(is_about, took, 125);
}

TEST(DeadModel, IsNoneThatServesHereWhileUsersOfAnotherGatewayGiveUp) {
  TwoModels node;
  node.record.elsewhere.hear({{"m2", {.parts = {{.model = stable_hash("big"), .requests = 2}}}}});
  const int took = node.until_dead([&](ProcessSample& one, int second) {
    node.record.elsewhere.follow(one.at);
    if (second % 100 == 1) node.asks();
    if (second % 100 != 2) return;
    node.running.clear();
    node.serves("big");
  });
  EXPECT_EQ(took, 0);
}

TEST(DeadModel, SingleRequestsAtSeveralGatewaysAddUpIfTheyAreForOneModel) {
  for (const std::string model : {"big", "new"}) {
    TwoModels node;
    node.asks();
    node.record.elsewhere.hear({{"m2", {.parts = {{.model = stable_hash(model), .requests = 1}}}}});
    const int took =
        node.until_dead([&](ProcessSample& one, int) { node.record.elsewhere.follow(one.at); });
    EXPECT_EQ(took > 0, model == "big");
  }
}

TEST(DeadModel, AHostTellsThatAModelHasServedOnlyWhileRequestsWaitForIt) {
  TwoModels node;
  const auto report_after = [&](std::uint8_t requests) {
    const WaitingPart part{.model = stable_hash("big"), .requests = requests};
    node.record.elsewhere.hear({{"m2", {.parts = {part}}}});
    node.record.elsewhere.follow(node.now.at);
    return find_waiting_parts(node.record, node.now.at).report;
  };
  const std::vector<WaitingPart> has_served{{.model = stable_hash("big"), .has_served = true}};
  EXPECT_EQ(report_after(1), has_served);
  EXPECT_TRUE(report_after(0).empty());
}

}  // namespace fettle::core::activity_test
