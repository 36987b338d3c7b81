// How requests that met trouble are gathered in spells.
#include "core/model/harm.h"

#include <gtest/gtest.h>

namespace fettle::core::harm_test {

using std::chrono::seconds;

constexpr Harm kFailed{.lost = {.failed = 1}};
constexpr Harm kWaited{.saved = {.waited = 1}};

Time at(int second) { return Time{} + seconds(second); }

TEST(HarmLog, AllWhoWaitedForOneRepairAreOneSpellFromTheFirstOfThem) {
  HarmLog log;
  for (const int came : {40, 10, 59}) log.add("", at(came), at(60), kWaited, at(61));
  const auto spells = log.spells(at(70));
  ASSERT_EQ(spells.size(), 1U);
  EXPECT_EQ(spells[0].harm.saved.waited, 3U);
  EXPECT_EQ(spells[0].age, seconds(60));
}

TEST(HarmLog, AStreamThatEndsAfterTheNextCrashStaysWithItsOwn) {
  HarmLog log;
  log.add("a", at(10), at(13), kWaited, at(15));
  log.add("a", at(33), at(40), kWaited, at(41));
  log.add("a", at(10), at(13), kWaited, at(50));
  const auto spells = log.spells(at(50));
  ASSERT_EQ(spells.size(), 2U);
  EXPECT_EQ(spells[0].harm.saved.all(), 2U);
  EXPECT_EQ(spells[1].harm.saved.all(), 1U);
}

TEST(HarmLog, ErrorsThatNeverPauseKeepTheirTimesAndStayFew) {
  HarmLog log;
  for (int second = 0; second <= 3600; ++second)
    log.add("a", at(second), at(second), kFailed, at(second));
  const auto spells = log.spells(at(3600));
  EXPECT_EQ(spells.size(), 16U);
  EXPECT_LE(spells.back().age, seconds(2));
  EXPECT_TRUE(log.spells(at(3600) + HarmLog::kKeptFor).empty());
}

TEST(HarmLog, AFleetThatFailsAtOnceKeepsAsManyAsAReportHolds) {
  HarmLog log;
  for (int i = 0; i < 1000; ++i) log.add("n" + std::to_string(i), at(1), at(1), kFailed, at(1));
  EXPECT_EQ(log.spells(at(2)).size(), kHarmSpellsMax);
}

}  // namespace fettle::core::harm_test
