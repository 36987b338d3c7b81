// Stories of services whose nodes come and go: from Compose's replicas, and from a load balancer's
// own list.
#include "core/engine/discovery.h"

#include <gtest/gtest.h>

#include "core/driver/level_policy.h"
#include "tests/support/rule_story.h"
#include "tests/support/told_story.h"

namespace fettle::core::discovery_test {

using std::chrono::minutes;

Spec discovering(const DiscoverSpec& discover) {
  Spec spec = story_spec({});
  spec.services[0].discover = discover;
  return spec;
}

Spec compose_spec() {
  Spec spec =
      discovering({.from = NodeSource::Compose, .compose = {"llm/a"}, .port = 8000, .host = "m1"});
  spec.services[0].builtin = BuiltIn::Isolate;
  return spec;
}

class Discovering : public testing::Test {
 protected:
  explicit Discovering(Spec spec) : story(std::move(spec)) {}

  [[nodiscard]] const State& state() const { return story.engine.state(); }
  [[nodiscard]] Names nodes() const {
    Names names;
    for (const NodeSpec& node : state().spec.services[0].nodes) names.push_back(node.name);
    return names;
  }
  /// The open warning of discovery; null: there is none.
  [[nodiscard]] const Incident* warning() const {
    for (const auto& [about, id] : state().troubles) {
      if (about.trouble == Trouble::Discovery) return &state().incidents.at(id);
    }
    return nullptr;
  }

  ToldStory story;
};

class FromCompose : public Discovering {
 protected:
  FromCompose() : Discovering(compose_spec()) {}

  static command::ReportDirectors report(const std::vector<int>& numbers, const char* host = "m1") {
    command::ReportDirectors said;
    said.host = host;
    Replicas& replicas = said.replicas["chat"];
    for (const int number : numbers) {
      replicas.containers["llm/a/" + std::to_string(number)] = "llm_a_" + std::to_string(number);
    }
    return said;
  }
  void has(const std::vector<int>& numbers) { story.tell(report(numbers)); }
  void serves(const std::vector<int>& numbers) {
    has(numbers);
    story.everything_is_healthy();
  }
  [[nodiscard]] bool is_admitted(const std::string& node) const {
    return story.engine.director_watches("m1").front().followed.at(node).admitted;
  }
};

TEST_F(FromCompose, EachReplicaIsANodeThatOnlyItsHostProbes) {
  const std::uint64_t revision = state().revision;
  has({1, 2});
  ASSERT_EQ(nodes(), (Names{"llm-a-1", "llm-a-2"}));
  const NodeSpec& node = *spec_of(state(), "llm-a-2");
  EXPECT_EQ(node.server, "llm_a_2:8000");
  EXPECT_EQ(node.unit, "container/llm/a/2");
  EXPECT_EQ(story.node("llm-a-2").observers, Names{"m1"});
  EXPECT_TRUE(story.engine.watches("m1").front().follows_container);
  EXPECT_TRUE(story.engine.watches("m2").empty());
  EXPECT_EQ(state().revision, revision) << "nobody has changed the spec";
  story.dies("llm-a-2");
  EXPECT_EQ(story.node("llm-a-2").verdict, Verdict::Down);
}

TEST_F(FromCompose, ALostHostLeavesItsNodesAsTheyWere) {
  serves({1, 2});
  story.loses("m1");
  story.live(minutes(10));
  EXPECT_TRUE(story.node("llm-a-1").observers.empty());
  EXPECT_EQ(story.node("llm-a-1").verdict,
            EngineStory::level < kGateWhatIsLeft ? Verdict::Healthy : Verdict::Unknown);
  story.regains("m1");
  EXPECT_EQ(story.node("llm-a-1").observers, Names{"m1"});
}

TEST_F(FromCompose, ANewReplicaGetsTrafficOnceItIsHealthy) {
  has({1, 2});
  EXPECT_TRUE(is_admitted("llm-a-1")) << "the first ones have their traffic already";
  story.everything_is_healthy();
  has({1, 2, 3});
  EXPECT_FALSE(is_admitted("llm-a-3"));
  story.dies("llm-a-3");
  EXPECT_FALSE(is_admitted("llm-a-3"));
  story.returns("llm-a-3");
  EXPECT_TRUE(is_admitted("llm-a-3"));
}

TEST_F(FromCompose, ARemovedReplicaLeavesWithoutAnAlert) {
  serves({1, 2, 3});
  has({1, 3});
  story.live(minutes(30));
  EXPECT_EQ(nodes(), (Names{"llm-a-1", "llm-a-3"}));
  EXPECT_TRUE(story.heard.empty());
}

TEST_F(FromCompose, AnEmptyOrFailedAnswerRemovesNothing) {
  serves({1, 2});
  has({});
  EXPECT_EQ(nodes().size(), 2U);
  command::ReportDirectors failed = report({1});
  failed.replicas["chat"].problem = "the container runtime is not reachable";
  story.tell(failed);
  EXPECT_EQ(nodes().size(), 2U);
}

TEST_F(FromCompose, OneThatVanishesAfterFailingStaysDownUntilItIsResolved) {
  serves({1, 2, 3});
  story.dies("llm-a-2");
  has({1, 3});
  story.live(minutes(30));
  EXPECT_EQ(story.node("llm-a-2").verdict, Verdict::Down);
  ASSERT_NE(warning(), nullptr);
  const IncidentId id = warning()->id;
  has({});
  has({1, 3});
  EXPECT_TRUE(warning()->reason.ends_with("fettle resolve " + std::to_string(id.value)));
  EXPECT_TRUE(story.tell(command::Resolve{id, "ann", ""}).ok);
  EXPECT_EQ(nodes(), (Names{"llm-a-1", "llm-a-3"}));
  EXPECT_EQ(warning(), nullptr);
}

TEST_F(FromCompose, OneThatNeverServedLeavesThoughItFailed) {
  serves({1, 2});
  has({1, 2, 3});
  story.dies("llm-a-3");
  has({1, 2});
  EXPECT_EQ(nodes().size(), 2U);
  EXPECT_TRUE(state().newcomers.empty());
}

TEST_F(FromCompose, ASpecThatIsAppliedAgainKeepsTheNodes) {
  serves({1, 2});
  Spec next = compose_spec();
  EXPECT_EQ(story.tell(command::ApplySpec{.spec = next, .by = "ann"}).text, "unchanged");
  next.services[0].min_healthy = 2;
  EXPECT_TRUE(story.tell(command::ApplySpec{.spec = next, .by = "ann"}).ok);
  EXPECT_EQ(story.node("llm-a-1").verdict, Verdict::Healthy);
  next.services[0].discover.port = 9000;
  EXPECT_TRUE(story.tell(command::ApplySpec{.spec = next, .by = "ann"}).ok);
  has({1, 2});
  EXPECT_EQ(spec_of(state(), "llm-a-1")->address.port, 9000);
}

TEST_F(FromCompose, AMistypedServiceKeepsNoNodeOfTheOldOneAndWarns) {
  serves({1, 2});
  Spec next = compose_spec();
  next.services[0].discover.compose = {"llm/typo"};
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = next, .by = "ann"}).ok);
  has({});
  EXPECT_TRUE(nodes().empty());
  EXPECT_NE(warning(), nullptr);
}

TEST_F(FromCompose, OnlyTheNamedHostAndServicesCount) {
  story.tell(report({1}, "m2"));
  command::ReportDirectors foreign = report({});
  foreign.replicas["chat"].containers = {{"db/main/1", "db"}, {"llm/a/1", "a; include x"}};
  story.tell(foreign);
  EXPECT_TRUE(nodes().empty());
  ASSERT_NE(warning(), nullptr);
  EXPECT_EQ(warning()->reason,
            "cannot discover the nodes of chat: m1 has no container of the Compose service llm/a");
  has({1});
  EXPECT_EQ(warning(), nullptr);
}

TEST_F(FromCompose, TheWarningEndsWhenTheSpecListsTheNodesItself) {
  has({});
  ASSERT_NE(warning(), nullptr);
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = story_spec({"a"}), .by = "ann"}).ok);
  EXPECT_EQ(warning(), nullptr);
}

TEST_F(FromCompose, TheSameReportCostsNoEntry) {
  has({1});
  EXPECT_TRUE(new_replicas(state(), report({1})).empty());
  EXPECT_FALSE(new_replicas(state(), report({1, 2})).empty());
}

TEST_F(FromCompose, AnOlderLevelRefusesTheKey) {
  State old;
  old.level = kGateDiscovery - 1;
  EXPECT_FALSE(check_level(old, compose_spec()));
  Spec spec;
  spec.services.emplace_back().traffic.options["container"] = std::string("llm/nginx");
  EXPECT_TRUE(check_level(old, spec).error().what.contains("traffic.container"));
}

class FromBalancer : public Discovering {
 protected:
  FromBalancer() : Discovering(discovering({.from = NodeSource::LoadBalancer})) {}

  /// By server, its address. The host reports those that it knows as nodes.
  void lists(const std::map<std::string, std::string>& servers) {
    DirectorView view;
    view.process = "7";
    view.seen = Index{story.index};
    for (const auto& [server, address] : servers) {
      const auto node = state().nodes.find("chat-" + server);
      if (node == state().nodes.end()) {
        view.others[server] = address;
        continue;
      }
      ServerView& shown = view.servers[node->first];
      shown.address = address;
      if (node->second.admin != Admin::InService) shown.admin = ServerAdmin::Maint;
    }
    story.tell(command::ReportDirectors{.host = "m1", .views = {{"chat", view}}});
  }
  void serves_three() {
    lists({{"a", "10.0.0.1:80"}, {"b", "10.0.0.2:80"}, {"c", "10.0.0.3:80"}});
    story.everything_is_healthy();
  }
};

TEST_F(FromBalancer, TheNodesFollowItsList) {
  serves_three();
  EXPECT_EQ(nodes(), (Names{"chat-a", "chat-b", "chat-c"}));
  lists({{"a", "10.0.0.9:80"}, {"c", "10.0.0.3:80"}, {"d", "10.0.0.4:80"}});
  EXPECT_EQ(nodes(), (Names{"chat-a", "chat-c", "chat-d"}));
  EXPECT_EQ(to_string(spec_of(state(), "chat-a")->address), "10.0.0.9:80");
  EXPECT_TRUE(state().troubles.empty());
}

TEST_F(FromBalancer, AFailedPollAnEmptyListOrALostAddressChangesNoNode) {
  serves_three();
  const std::vector<NodeSpec> before = state().spec.services[0].nodes;
  story.cannot_see("m1", "connection refused");
  lists({});
  lists({{"a", ""}, {"b", ""}, {"c", "10.0.0.3:80"}});
  EXPECT_EQ(state().spec.services[0].nodes, before);
}

TEST_F(FromBalancer, AFailedNodeThatIsDroppedLeavesOnceItIsHealthy) {
  serves_three();
  story.dies("chat-b");
  lists({{"a", "10.0.0.1:80"}, {"c", "10.0.0.3:80"}});
  EXPECT_EQ(nodes().size(), 3U);
  EXPECT_NE(warning(), nullptr);
  story.says("m1", "chat-b", Verdict::Healthy);
  story.says("m2", "chat-b", Verdict::Healthy);
  EXPECT_EQ(nodes().size(), 2U);
  EXPECT_EQ(warning(), nullptr);
}

}  // namespace fettle::core::discovery_test
