// `group_by` and `inhibit` of the route: what leaves as one message, and which page takes the place
// of others.
#include <gtest/gtest.h>

#include "core/paging/pages.h"
#include "tests/support/told_story.h"

namespace fettle::core {
namespace route_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::PrintToString;

TEST(GroupBy, ServiceLetsEachServiceTellOfItsOwnFaultsAndNothingJoinsThem) {
  for (const bool by_service : {true, false}) {
    Spec spec = two_services();
    if (!by_service) spec.route.group_by.clear();
    ToldStory story(std::move(spec));
    story.dies("b");
    story.live(seconds(1));
    story.dies("e-b");
    story.live(hours(1));
    ASSERT_EQ(story.heard.size(), by_service ? 2U : 1U) << PrintToString(story.heard);
    EXPECT_TRUE(says(story.heard[0], "b is down"));
    EXPECT_EQ(says(story.heard[0], "e-b is down"), !by_service);
    EXPECT_EQ(says(story.heard[0], "2 of 3 embed nodes still serve."), !by_service);
  }
}

TEST(GroupBy, NothingNamesEveryServiceThatIsDown) {
  Spec spec = two_services();
  spec.route.group_by.clear();
  spec.route.receiver.clear();
  ToldStory story(spec);
  for (const char* node : {"a", "b", "c", "e-a", "e-b", "e-c"}) story.dies(node);
  spec.route.receiver = "oncall";
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .by = "ann"}).ok);
  story.live(minutes(5));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], "chat does not serve: none of 3 nodes responds."));
  EXPECT_TRUE(says(story.heard[0], "embed does not serve: none of 3 nodes responds."));
}

TEST(Inhibit, WithoutHostALostOneAndItsNodesHavePagesOfTheirOwn) {
  Spec spec = two_services();
  spec.route.inhibit = {"service"};
  ToldStory story(std::move(spec));
  story.dies("a");
  story.dies("e-a");
  story.loses("m2");
  story.live(hours(1));
  EXPECT_EQ(story.heard.size(), 3U) << PrintToString(story.heard);
  for (const ToldStory::Message& one : story.heard) EXPECT_EQ(one.alert.incidents.size(), 1U);
}

TEST(Inhibit, WithoutServiceAnOutageLeavesAtOnceAndItsNodesHaveAPageOfTheirOwn) {
  Spec spec = three_nodes();
  spec.route.inhibit = {"host"};
  ToldStory story(std::move(spec));
  for (const char* node : {"a", "b", "c"}) story.dies(node);
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], "chat does not serve: none of 3 nodes responds."));
  EXPECT_EQ(story.heard[0].alert.incidents.size(), 1U);
  story.live(minutes(5));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[1].alert.incidents.size(), 3U);
}

}  // namespace route_test
}  // namespace fettle::core
