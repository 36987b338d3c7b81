// What the cluster passes on between the hosts that see parts of a node's work.
#include <gtest/gtest.h>

#include "tests/support/unit_story.h"

namespace fettle::core::shared_work_test {

using std::chrono::seconds;

/// The node `a` runs on m2, and users enter at these hosts.
EngineStory story_with(const Names& balancers) {
  Spec spec = unit_spec({"a"});
  spec.services[0].traffic.hosts = balancers;
  EngineStory story(std::move(spec));
  story.everything_is_healthy();
  return story;
}

SharedWork heard_by(const EngineStory& story, const std::string& member) {
  return story.engine.watches(member).at(0).elsewhere.at("m1");
}

TEST(SharedWork, FailuresReachTheNodesHostWithinTheirBounds) {
  EngineStory story = story_with({"m1"});
  const FailedRequests failed(100, {.status = 500, .target = std::string(5000, 'x')});
  story.shows("m1", {{"a", {.work = {.state = SharedWork::State::Used, .failed = failed}}}});
  ASSERT_EQ(heard_by(story, "m2").failed.size(), kFailedRequestsMax);
  EXPECT_EQ(heard_by(story, "m2").failed[0].target.size(), 100U);
  EXPECT_EQ(heard_by(story, "m2").state, SharedWork::State::Unknown) << "nobody needs it";
  EXPECT_TRUE(story.engine.watches("m1").at(0).elsewhere.empty());
}

TEST(SharedWork, AHostThatIsLostIsNotIdle) {
  EngineStory story = story_with({"m1", "m3"});
  story.shows("m1", {{"a", {.work = {.state = SharedWork::State::Unused}}}});
  EXPECT_EQ(heard_by(story, "m2").state, SharedWork::State::Unused);
  story.loses("m1");
  EXPECT_EQ(heard_by(story, "m2").state, SharedWork::State::Unknown);
}

TEST(SharedWork, LossesReachTheOtherLoadBalancers) {
  EngineStory story = story_with({"m1", "m3"});
  const SharedLosses losses{.at = Time{} + seconds(9), .lost_at = {Time{} + seconds(5)}};
  const DirectorView view{.process = "7", .seen = Index{story.index}, .losses = losses};
  story.tell(command::ReportDirectors{"m1", {{"chat", view}}});
  EXPECT_EQ(story.engine.director_watches("m3").at(0).losses_elsewhere,
            (SharedLossesByHost{{"m1", losses}}));
  EXPECT_TRUE(story.engine.director_watches("m1").at(0).losses_elsewhere.empty());
}

TEST(SharedWork, ACompilationReachesTheLoadBalancersOfOtherHosts) {
  EngineStory story = story_with({"m1", "m2"});
  story.says("m2", "a",
             {.question = kProcess,
              .grade = Verdict::Healthy,
              .outcome = Outcome::Pass,
              .findings = {.preparing = true}});
  EXPECT_TRUE(story.engine.director_watches("m1").at(0).preparing.contains("a"));
  EXPECT_TRUE(story.engine.director_watches("m2").at(0).preparing.empty()) << "it knows sooner";
}

TEST(SharedWork, ANodesOwnHostObservesItBesideThatOfTheLoadBalancer) {
  const EngineStory story(unit_spec({"a", "b", "c", "d", "e", "f"}),
                          {"m1", "m2", "m3", "m4", "m5", "m6", "m7"});
  for (const auto& [name, node] : story.engine.state().nodes) {
    EXPECT_EQ(node.observers.size(), 3U);
    EXPECT_EQ(std::ranges::count(node.observers, "m1"), 1) << name;
    EXPECT_EQ(std::ranges::count(node.observers, "m2"), 1) << name;
  }
}

}  // namespace fettle::core::shared_work_test
