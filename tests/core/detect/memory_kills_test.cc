// Which kills for lack of memory are a node's own, without the kernel's log.
#include "core/detect/memory_kills.h"

#include <gtest/gtest.h>

namespace fettle::core::memory_kills_test {

using enum ExitCause::Kind;

constexpr std::uint64_t kGib = std::uint64_t{1} << 30U;

Time second(int number) { return Time{} + std::chrono::seconds(number); }

/// The cause of an end in second 10, after these counts in seconds 1, 2 and 10.
ExitCause::Kind kind_of_end(const std::vector<MemoryCounts>& counts, ExitCause cause) {
  MemoryKills kills;
  kills.sampled(second(1), counts.at(0), {}, kGib);
  kills.sampled(second(2), counts.at(1), {}, kGib);
  kills.ended(second(10), counts.at(2));
  return kills.explain(cause).kind;
}

TEST(MemoryKills, TheHostsCounterExplainsOnlyAKillInTheSameMoment) {
  EXPECT_EQ(kind_of_end({{4}, {4}, {5}}, {Signal, 9}), OutOfMemory);
  EXPECT_EQ(kind_of_end({{4}, {4}, {5}}, {Code, 137}), OutOfMemory);
  EXPECT_EQ(kind_of_end({{4}, {5}, {5}}, {Signal, 9}), Signal);
  EXPECT_EQ(kind_of_end({{4}, {4}, {5}}, {Signal, 11}), Signal);
  EXPECT_EQ(kind_of_end({{4}, {4}, {5}}, {Code, 9}), Code);
  EXPECT_EQ(kind_of_end({{}, {}, {5}}, {Signal, 9}), Signal);
}

TEST(MemoryKills, TheUnitsOwnCounterDecidesOverTheHosts) {
  EXPECT_EQ(kind_of_end({{4, 0}, {4, 0}, {5, 0}}, {Signal, 9}), Signal);
  EXPECT_EQ(kind_of_end({{4, 0}, {4, 0}, {5, 1}}, {Signal, 9}), OutOfMemory);
}

TEST(MemoryKills, AWorkerWasKilledOnlyIfALargeOneEndsWithTheRise) {
  MemoryKills kills;
  kills.sampled(second(1), {4}, {{7, 8 * kGib}, {8, 1000}}, 9 * kGib);
  kills.sampled(second(2), {5}, {{7, 8 * kGib}}, 9 * kGib);
  EXPECT_EQ(kills.worker_killed_at(), Time{});
  kills.sampled(second(9), {6}, {}, kGib);
  EXPECT_EQ(kills.worker_killed_at(), second(9));
}

TEST(MemoryKills, AHolderIsNamedUnlessItIsSmall) {
  EXPECT_EQ(holder_in_words({"python3", 4121, 9 * kGib, 24 * kGib}),
            "`python3` (pid 4121) holds 9 of 24 GiB");
  EXPECT_EQ(holder_in_words({"a", 1, 3 * kGib / 2, 8 * kGib}), "`a` (pid 1) holds 1.5 of 8 GiB");
  EXPECT_EQ(holder_in_words({"Xorg", 1, kGib / 4, 24 * kGib}), "");
}

}  // namespace fettle::core::memory_kills_test
