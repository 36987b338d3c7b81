// The activity of a node whose parts run on two hosts.
#include <gtest/gtest.h>

#include "tests/core/detect/requests/activity_rig.h"

namespace fettle::core::activity_test {
namespace parts {

using enum ActivitySign;
using Signs = std::set<ActivitySign>;

void tell(Engine& engine, PartsWatch others) {
  const Watch watch{.probes = {{.kind = "process", .from = From::Host}},
                    .parts = {{"m1", "head", {}}, {"m2", "worker", {}}},
                    .other_parts = std::move(others)};
  engine.record.watch(watch);
  engine.rule.watch(watch);
  engine.now.is_engine = true;
}

PartsWatch worker_shows(Signs signs) {
  return {.role = PartsWatch::Role::Head, .signs = std::move(signs), .is_complete = true};
}

/// After how many seconds an idle head with a waiting canary confirms a hang; 0: not in 5 minutes.
int hangs_after(PartsWatch others) {
  Engine head;
  tell(head, std::move(others));
  head.now.canary_waits = true;
  return head.run(300);
}

TEST(PartActivity, AnIdleHeadHangsOnlyIfItsWorkerIsKnownToRestToo) {
  EXPECT_EQ(hangs_after(worker_shows({CpuRests})), 21);
  EXPECT_EQ(hangs_after(worker_shows({CpuRests, GpuRests})), 21);
  EXPECT_EQ(
      hangs_after({.role = PartsWatch::Role::Head, .is_complete = true, .has_lost_host = true}),
      121)
      << "only its fettled may be away, while the worker computes a step";
  for (const Signs& busy : {Signs{CpuWorks}, Signs{CpuRests, GpuWorks},
                            Signs{CpuRests, GpuUnreadable}, Signs{CpuRests, DataMoved}})
    EXPECT_EQ(hangs_after(worker_shows(busy)), 0) << to_string(*busy.rbegin());
  EXPECT_EQ(hangs_after({.role = PartsWatch::Role::Head}), 0) << "its host reports nothing";
  EXPECT_EQ(hangs_after({}), 0) << "the cluster's level passes nothing on";
  EXPECT_EQ(hangs_after({.role = PartsWatch::Role::Worker}), 0) << "the head may be working";
}

TEST(PartActivity, TheTimeThatAWorkerTakesToReportItsRestCounts) {
  Engine head;
  tell(head, worker_shows({CpuWorks}));
  head.now.canary_waits = true;
  ASSERT_EQ(head.run(100), 0);
  tell(head, worker_shows({CpuRests}));
  EXPECT_EQ(head.run(5), 1);
}

TEST(PartActivity, AWorkerReportsWorkAtOnceAndRestAfterTwentySeconds) {
  Engine worker;
  tell(worker, {.role = PartsWatch::Role::Worker});
  const auto signs = [&] { return worker.sample.host.part.signs; };
  worker.now.gpu = GpuUse::Busy;
  worker.run(1, kBusy);
  worker.now.gpu = GpuUse::Idle;
  worker.run(19);
  EXPECT_EQ(signs(), (Signs{CpuWorks, GpuWorks}));
  worker.run(1);
  EXPECT_EQ(signs(), (Signs{CpuRests, GpuRests}));
  worker.run(1, kBusy);
  EXPECT_EQ(signs(), (Signs{CpuWorks, GpuRests}));
}

TEST(PartActivity, TheRestOfAWorkerThatMayBeAWrapperIsNotReported) {
  Engine worker;
  tell(worker, {.role = PartsWatch::Role::Worker});
  worker.now.is_engine = false;
  worker.run(60);
  EXPECT_EQ(worker.sample.host.part.signs, Signs{});
}

TEST(OtherParts, OnlyProgressAfterANewWorkerCountsForIt) {
  const auto at = [](int second) { return Time{} + seconds(second); };
  const auto with = [](std::uint64_t life) { return PartLives{{"m2/worker", life}}; };
  OtherParts parts;
  parts.hear({.role = PartsWatch::Role::Head, .workers = with(1)});
  parts.follow(at(10), 7, {});
  parts.follow(at(20), 7, at(19));
  EXPECT_EQ(parts.served_with(), with(1));
  EXPECT_FALSE(parts.take_canary_request(at(20)));
  parts.hear({.role = PartsWatch::Role::Head, .workers = with(2)});
  parts.follow(at(30), 7, at(30));
  parts.follow(at(32), 7, at(30));
  EXPECT_EQ(parts.served_with(), with(1));
  EXPECT_TRUE(parts.take_canary_request(at(32)));
  parts.follow(at(33), 7, at(33));
  EXPECT_EQ(parts.served_with(), with(2));
  parts.follow(at(40), 8, at(33));
  EXPECT_EQ(parts.served_with(), PartLives{}) << "a new head has not served";
}

}  // namespace parts
}  // namespace fettle::core::activity_test
