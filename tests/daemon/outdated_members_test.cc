// Members whose release is too old for this cluster.
#include "daemon/common/outdated_members.h"

#include <gtest/gtest.h>

#include <format>

#include "core/model/gates.h"

namespace fettle::daemon::outdated_members_test {

constexpr core::Time kStart{1};

core::MemberFacts outdated(const std::string& name) {
  return {.name = name, .level = core::kOldestMemberLevel - 1};
}

TEST(OutdatedMembers, AreRefusedWithTheStepToTake) {
  OutdatedMembers members;
  EXPECT_TRUE(members.check(kStart, {.name = "m1", .level = core::kOldestMemberLevel}));
  EXPECT_EQ(members.note(kStart), "");
  const Status refused = members.check(kStart, outdated("m2"));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().what,
            "the release on m2 is older than 0.7.0, and cannot share a cluster with newer ones. "
            "Stop fettled on all members, upgrade them all, and start them again. Their data is "
            "kept");
  EXPECT_EQ(members.note(kStart), refused.error().what);
}

TEST(OutdatedMembers, LeaveTheNoteOnceUpgradedOrStopped) {
  OutdatedMembers members;
  for (const char* name : {"m2", "m3"}) EXPECT_FALSE(members.check(kStart, outdated(name)));
  EXPECT_TRUE(members.check(kStart, {.name = "m2", .level = core::kEngineLevel}));
  const core::Time last = kStart + OutdatedMembers::kRemembered;
  EXPECT_TRUE(members.note(last).starts_with("the release on m3 is"));
  EXPECT_EQ(members.note(last + std::chrono::seconds(1)), "");
}

TEST(OutdatedMembers, BeyondTheBoundAreRefusedWithoutBeingRemembered) {
  OutdatedMembers members;
  for (std::size_t i = 0; i < OutdatedMembers::kRememberedMax; ++i)
    EXPECT_FALSE(members.check(kStart, outdated(std::format("b{}", i))));
  const std::string note = members.note(kStart);
  EXPECT_FALSE(members.check(kStart, outdated("a")));
  EXPECT_EQ(members.note(kStart), note);
}

}  // namespace fettle::daemon::outdated_members_test
