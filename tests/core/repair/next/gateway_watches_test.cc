// What the host of a gateway is told of its service.
#include "core/repair/next/gateway_watches.h"

#include <gtest/gtest.h>

#include "core/driver/level_policy.h"
#include "core/paging/gateway_crashes.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::gateway_watches_test {

GatewayWatch watch_of(const EngineStory& story) {
  return gateway_watch(story.engine.state(), story.engine.state().spec.services.at(0));
}

TEST(GatewayWatch, ANodeHangsOnlyOnceThatIsProvenAlsoOutOfTrafficAndADeadOneDoesNot) {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].max_isolated = 2;
  ToldStory story(spec);
  story.dies("a", Outcome::Timeout);
  story.dies("b");
  story.live(std::chrono::seconds(30));
  EXPECT_FALSE(watch_of(story).nodes.at("a").hangs) << "a timeout is no proof";
  story.shows("m1", {{"a", {.pending = Pending::Hung}}});
  const GatewayWatch watch = watch_of(story);
  EXPECT_TRUE(watch.nodes.at("a").hangs);
  EXPECT_TRUE(watch.nodes.at("a").out);
  EXPECT_FALSE(watch.nodes.at("b").hangs);
  EXPECT_TRUE(watch.nodes.at("c").healthy);
  EXPECT_TRUE(watch.recovering) << "c serves";
}

TEST(GatewayWatch, OnlyANodeThatFettleTookOutAndThatWroteNoNonsenseIsALastResort) {
  Spec spec = story_spec({"a", "b", "c", "d", "e", "f", "g"});
  spec.services[0].max_isolated = 3;
  ToldStory story(spec);
  story.dies("a");
  story.dies("b", Outcome::Nonsense);
  story.tell(command::Isolate{.node = "c"});
  story.live(std::chrono::seconds(30));
  for (const auto& [name, node] : watch_of(story).nodes) {
    EXPECT_EQ(node.out, name <= "c") << name;
    EXPECT_EQ(node.last_resort, name == "a") << name;
  }
  story.tell(command::Isolate{.node = "a"});
  story.live(std::chrono::seconds(1));
  EXPECT_FALSE(watch_of(story).nodes.at("a").last_resort);
}

TEST(GatewayCrash, IsOneResolvedIncidentWithAnAlert) {
  if (EngineStory::level < kGateLoneGateway) GTEST_SKIP();
  ToldStory story(story_spec({"a"}));
  MemberFacts facts = story.engine.state().members.at("m1");
  facts.report.gateway_crashes["7@1"] = "It crashed";
  story.meets(facts);
  facts.report.unknown["other"] = "news";
  story.meets(facts);
  story.live(std::chrono::seconds(1));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard.front(), "It crashed"));
  EXPECT_TRUE(story.last_incident().resolved_at);
}

TEST(GatewayWatch, TheLastNodeRecoversWhileFettleRestartsIt) {
  EngineStory story = units_healthy(unit_spec({"a"}));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_TRUE(watch_of(story).recovering);
  EXPECT_FALSE(watch_of(story).nodes.at("a").may_return);
}

TEST(GatewayWatch, WithoutAUnitOnlyASupervisorMayBringItBack) {
  ToldStory story(story_spec({"a"}));
  story.dies("a");
  EXPECT_FALSE(watch_of(story).recovering);
  EXPECT_TRUE(watch_of(story).nodes.at("a").may_return);
}

TEST(GatewayWatch, TheHealthPathSendsNoInference) {
  const auto path_of = [](const char* engine, const std::string& path) {
    const ServiceSpec service{.engine = engine,
                              .probes = {{.kind = "http", .options = {{"path", path}}}}};
    return gateway_watch(State{}, service).health_path;
  };
  EXPECT_EQ(path_of("ollama", "/api/version"), "/api/version");
  EXPECT_EQ(path_of("vllm", "/health"), "/health");
  EXPECT_EQ(path_of("sglang", "/health"), "/v1/models");
}

TEST(GatewayWatch, TheKindNeedsItsLevel) {
  Spec spec = story_spec({"a"});
  spec.services[0].traffic.kind = kGatewayKind;
  State state;
  state.level = kGateGateway - 1;
  const Status status = check_level(state, spec);
  ASSERT_FALSE(status);
  EXPECT_TRUE(status.error().what.starts_with("`kind: gateway` of chat needs engine level 3"));
  state.level = kGateGateway;
  EXPECT_TRUE(check_level(state, spec));
}

}  // namespace fettle::core::gateway_watches_test
