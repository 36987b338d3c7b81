// A host learns from a task whether its node follows its container's address.
#include "core/planned/drills.h"
#include "tests/support/unit_story.h"

namespace fettle::core::followed_container_test {

TEST(AFollowedReplica, IsNamedSoInTheTasksOfADrillAndOfItsRestart) {
  Spec spec = unit_spec({"a", "b", "c"});
  NodeSpec& node = spec.services[0].nodes[0];
  node.unit = "container/llm/a/2";
  node.address.host = "llm-a-2";
  node.follows_container = true;
  spec.drills = {{.name = "kill-one", .service = "chat"}};
  EngineStory story = units_healthy(spec);
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["containers"] = {"llm/a"};
  story.meets(facts);
  story.shows("m1", {});
  const auto last_is = [&](const std::string& action) {
    const Task task = story.performed.back();
    EXPECT_EQ(task.action, action);
    EXPECT_EQ(text_option(task.input, "unit"), "container/llm/a/2");
    EXPECT_TRUE(flag_option(task.input, "follows_container")) << action;
    story.tell(command::TaskFinished{task.key, {TaskState::Done, "", {}}});
  };
  const ClientAnswer begun =
      story.tell(command::SteerDrill{.drill = "kill-one", .node = "a", .by = "ann"});
  ASSERT_TRUE(begun.ok) << begun.text;
  last_is(story_word("drill.break"));
  dies(story, "a");
  last_is(kEvidence);
  last_is(kRestartUnit);
}

}  // namespace fettle::core::followed_container_test
