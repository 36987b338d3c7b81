// A member that comes too late to its looks says so, and no longer once it has caught up.
#include "core/detect/behind.h"

#include <gtest/gtest.h>

#include "core/detect/look_counts.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace behind_test {

class Windows : public ::testing::Test {
 protected:
  /// A window with so many looks; what is said after it.
  std::string after(int looks, int too_late, Duration worked = std::chrono::seconds(1)) {
    for (int i = 0; i < looks; ++i) counts_.late.observe(Duration{0});
    counts_.too_late += static_cast<std::uint64_t>(too_late);
    worked_ += worked;
    behind_.take(counts_, worked_);
    return behind_.why("m1");
  }

 private:
  LookCounts counts_;
  Duration worked_{0};
  Behind behind_;
};

TEST_F(Windows, ItIsBehindFromOneLateLookInTenUntilFewerThanOneInAHundred) {
  EXPECT_EQ(after(1000, 99), "");
  EXPECT_TRUE(after(1000, 100).starts_with("m1 is behind with its probes"));
  EXPECT_NE(after(1000, 10), "") << "not caught up yet";
  EXPECT_EQ(after(1000, 9), "");
  EXPECT_EQ(after(0, 0), "") << "nothing to look at";
}

TEST_F(Windows, ItIsBehindTooWhileItsLoopNeverRests) {
  EXPECT_EQ(after(1000, 0, std::chrono::milliseconds(9400)), "");
  EXPECT_NE(after(1000, 0, std::chrono::milliseconds(9500)), "");
  EXPECT_EQ(after(1000, 0), "");
}

TEST(Behind, PeopleAreToldOfEachMemberThatIsBehind) {
  EngineStory story(story_spec({"a", "b"}));
  const auto tell = [&](const std::string& member, const std::string& why) {
    MemberFacts facts = story.engine.state().members.at(member);
    facts.report = {};
    if (!why.empty()) facts.report.problems[{HostProblem::Kind::Behind}] = why;
    story.meets(std::move(facts));
  };
  const auto& troubles = story.engine.state().troubles;
  const std::size_t before = troubles.size();
  tell("m1", "m1 is behind");
  tell("m2", "m2 is behind");
  EXPECT_EQ(troubles.size(), before + 2);
  EXPECT_EQ(story.last_incident().service, "fettle");
  EXPECT_EQ(story.last_incident().reason, "m2 is behind");
  tell("m2", "");
  EXPECT_EQ(troubles.size(), before + 1);
}

}  // namespace behind_test
}  // namespace fettle::core
