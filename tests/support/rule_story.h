// Helpers for the tests of docs/dev/rules.md: a service with healthy nodes, and a node that
// dies.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/engine_story.h"

namespace fettle::core {

using Names = std::vector<std::string>;

inline PlaybookSpec playbook(const std::string& name, std::vector<StepSpec> steps) {
  return {.name = name, .mode = Mode::Enforce, .steps = std::move(steps)};
}

inline StepSpec program() {
  StepSpec step{.id = "heal", .action = kExec, .on = "m2", .timeout = std::chrono::minutes(10)};
  step.input["command"] = Names{"/usr/local/lib/fettle/heal"};
  return step;
}

/// Every node is healthy, and m2 may act on the `allowed` units.
inline EngineStory units_healthy(Spec spec, const Names& allowed = {"*.service"}) {
  EngineStory story(std::move(spec));
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["units"] = allowed;
  facts.allow["exec"] = {"/usr/local/lib/fettle/*"};
  story.meets(facts);
  story.everything_is_healthy();
  return story;
}

inline EngineStory healthy(const Names& nodes, std::vector<PlaybookSpec> playbooks = {}) {
  Spec spec = story_spec(nodes);
  spec.playbooks = std::move(playbooks);
  return units_healthy(std::move(spec), {});
}

/// `node` died, and its isolation is done.
inline void dies(EngineStory& story, const std::string& node) {
  story.all_say(node, Verdict::Down, Outcome::Refused);
  ASSERT_EQ(story.performed.back().action, kIsolate);
  ASSERT_EQ(text_option(story.performed.back().input, "server"), node);
  story.done("7", "ready", "maint");
}

}  // namespace fettle::core
