// Whose load and memory are on a GPU of 24 GiB. The node is process 10.
#include "core/detect/gpu_load.h"

#include <gtest/gtest.h>

namespace fettle::core::gpu_load_test {
namespace {

using enum GpuUse;
using enum GpuProcess::Kind;

constexpr std::uint64_t kGib = std::uint64_t{1} << 30U;
constexpr GpuProcess kNode{10, Compute, 18 * kGib, true};
constexpr GpuProcess kNodeByHostPid{9010, Compute, 18 * kGib, false};
constexpr GpuProcess kDesktop{20, Graphics, kGib / 2, true};
constexpr GpuProcess kNeighbour{30, Compute, 5 * kGib, true};

class GpuLoads : public ::testing::Test {
 protected:
  GpuLoads() { inventory_.counted(1); }

  void list(std::vector<GpuProcess> processes) {
    gpu_.processes = std::move(processes);
    run(0);
  }
  GpuUse run(std::optional<std::uint32_t> total, GpuProcessLoads loads = {}, int seconds = 30) {
    gpu_.utilization = total;
    gpu_.process_loads = std::move(loads);
    for (; seconds > 0; --seconds) inventory_.read(gpu_, now_ += std::chrono::seconds(1));
    return use();
  }
  GpuUse use() { return gpu_use_of(inventory_, {10}, holds_, now_); }
  GpuRivals rivals() { return gpu_rivals_of(inventory_, {10}, holds_, now_); }

  GpuReading gpu_{.pci = "0000:01:00", .memory_used = 23 * kGib, .memory_total = 24 * kGib};
  GpuInventory inventory_;
  Duration now_{0};
  bool holds_ = true;
};

TEST_F(GpuLoads, ALoneNodeOwnsAnyLoad) {
  list({kNode});
  EXPECT_EQ(use(), Idle);
  EXPECT_EQ(run(3), Busy);
  now_ += std::chrono::seconds(4);
  EXPECT_EQ(use(), Busy) << "a late reading is no rest";
  now_ += std::chrono::seconds(2);
  EXPECT_EQ(use(), Unknown);
  EXPECT_EQ(run(std::nullopt), Unknown) << "MIG";
}

TEST_F(GpuLoads, ADesktopNeitherWorksForTheNodeNorContends) {
  list({kNode, kDesktop});
  EXPECT_EQ(run(4, {{20, 2}}), Idle);
  EXPECT_EQ(run(98, {{10, 96}, {20, 2}}), Busy);
  EXPECT_FALSE(rivals().contended);
  EXPECT_EQ(run(98), Busy);
  EXPECT_FALSE(rivals().contended);
  EXPECT_EQ(run(2), Unattributed);
  run(98, {{10, 38}, {20, 60}});
  EXPECT_TRUE(rivals().contended) << "a game";
}

TEST_F(GpuLoads, ANeighbourContendsWhileItComputesOrMayDoSo) {
  list({kNode, kNeighbour});
  EXPECT_EQ(run(96, {{30, 96}}), Idle);
  EXPECT_TRUE(rivals().contended);
  EXPECT_EQ(run(96, {{10, 96}}), Busy);
  EXPECT_FALSE(rivals().contended);
  EXPECT_EQ(run(96), Unattributed);
  EXPECT_TRUE(rivals().contended);
}

TEST_F(GpuLoads, GapsAndUnexplainedLoadAreNotIdle) {
  list({kNode, kNeighbour});
  run(100, {{10, 10}, {30, 90}});
  EXPECT_EQ(run(100, {{30, 100}}, 4), Busy);
  EXPECT_EQ(run(100, {{30, 50}}), Unattributed);
  EXPECT_EQ(run(100, {{30, 97}, {9010, 3}}), Unattributed);
}

TEST_F(GpuLoads, AnUnlistedHolderMayOwnTheLoadAndIsNotItsOwnRival) {
  EXPECT_EQ(run(0), Idle) << "no list";
  EXPECT_EQ(run(96), Unattributed);
  list({kNodeByHostPid, kDesktop});
  EXPECT_EQ(use(), Idle);
  EXPECT_EQ(run(96, {{9010, 96}}), Unattributed);
  EXPECT_FALSE(rivals().contended);
  EXPECT_FALSE(rivals().shared);
  list({kNodeByHostPid, kNeighbour});
  run(96);
  EXPECT_TRUE(rivals().contended);
  holds_ = false;
  EXPECT_EQ(use(), NoGpu);
  EXPECT_FALSE(rivals().contended);
}

TEST_F(GpuLoads, AHolderOfALostGpuIsNotIdle) {
  list({kNode});
  gpu_ = {.access = GpuAccess::Lost};
  EXPECT_EQ(run(std::nullopt), Unknown);
}

TEST_F(GpuLoads, AnMpsServerWorksForItsClients) {
  for (const auto kind : {MpsClient, Compute}) {
    list({{10, kind}, {40, MpsServer}});
    EXPECT_EQ(run(96, {{40, 96}}), Unattributed);
    EXPECT_FALSE(rivals().contended);
  }
  list({{10, MpsClient}, {30, MpsClient}, {40, MpsServer}});
  run(96, {{40, 96}});
  EXPECT_TRUE(rivals().contended);
}

TEST_F(GpuLoads, AnotherGpuConcernsOnlyANodeThatIsNotListed) {
  list({kNode});
  inventory_.read(
      {.index = 1, .pci = "0000:02:00", .processes = std::vector{kNeighbour}, .utilization = 90},
      now_);
  EXPECT_EQ(use(), Idle);
  EXPECT_FALSE(rivals().shared);
  EXPECT_EQ(gpu_use_of(inventory_, {11}, holds_, now_), Unattributed);
}

TEST_F(GpuLoads, ANodeIsBusyOnlyIfEachOfItsGpusWorks) {
  const auto beside = [this](std::vector<GpuProcess> processes, std::optional<std::uint32_t> load) {
    run(96);
    inventory_.read(
        {.index = 1, .pci = "0000:02:00", .processes = std::move(processes), .utilization = load},
        now_);
    return use();
  };
  list({kNode});
  EXPECT_EQ(beside({kNode}, 96), Busy);
  EXPECT_EQ(beside({kNode}, 0), PartlyBusy);
  EXPECT_EQ(beside({kNode}, std::nullopt), PartlyBusy);
  EXPECT_EQ(beside({kNode, kNeighbour}, 96), PartlyBusy) << "that load may be the neighbour's";
  EXPECT_EQ(beside({kNeighbour}, 0), Busy) << "that GPU is not the node's";
  EXPECT_EQ(run(96), Busy) << "also if it is no longer read";
}

TEST_F(GpuLoads, OnlyTheMemoryOfOthersMakesAGpuShared) {
  for (const bool has_total : {true, false}) {
    if (!has_total) gpu_.memory_used = gpu_.memory_total = std::nullopt;
    list({kNode, kDesktop});
    EXPECT_FALSE(rivals().shared);
    list({kNode, kNeighbour});
    EXPECT_TRUE(rivals().shared);
    list({kNeighbour});
    EXPECT_TRUE(rivals().shared) << "the node was crowded out";
  }
}

}  // namespace
}  // namespace fettle::core::gpu_load_test
