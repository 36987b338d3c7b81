// Helpers for the stories of restarts: a service whose nodes are units that Fettle may restart.
#pragma once

#include <string>

#include "core/repair/start_obstacles.h"
#include "tests/support/rule_story.h"

namespace fettle::core {

/// Each node runs on m2 as a unit of its own name.
inline Spec unit_spec(const Names& nodes) {
  Spec spec = story_spec(nodes);
  for (NodeSpec& node : spec.services[0].nodes) {
    node.host = "m2";
    node.unit = node.name + ".service";
  }
  return spec;
}

/// m2 reports that the node might not start again.
inline void loses_its_model(EngineStory& story, const std::string& node) {
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.report.start_obstacles[node] = "the model /m is missing";
  story.meets(std::move(facts));
}

/// The units that tasks of this action were for, the oldest first.
inline Names units_of(const EngineStory& story, const std::string& action) {
  Names units;
  for (const Task& task : story.performed) {
    if (task.action == action) units.push_back(text_option(task.input, "unit"));
  }
  return units;
}

/// The host did the newest act on this server.
inline void is_done(EngineStory& story, const std::string& action, const std::string& server) {
  for (auto task = story.performed.rbegin(); task != story.performed.rend(); ++task) {
    if (task->action != action || text_option(task->input, "server") != server) continue;
    const bool out = action == kIsolate;
    Options output{{"pid", std::string("7")},
                   {"found", std::string(out ? "ready" : "maint")},
                   {"set", std::string(out ? "maint" : "ready")}};
    if (!out && task->input.contains("share")) output["share"] = task->input.at("share");
    story.tell(command::TaskFinished{task->key, {TaskState::Done, "", std::move(output)}});
    return;
  }
  FAIL() << action << " of " << server << " was not asked for";
}

}  // namespace fettle::core
