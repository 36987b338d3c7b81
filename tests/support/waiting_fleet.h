// The fleet of the stories of hangs: engines with counters, a canary and a load balancer.
#pragma once

#include <gtest/gtest.h>

#include "core/detect/signals.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::hangs_test {

inline Spec engine_spec(const Names& nodes) {
  Spec spec = unit_spec(nodes);
  auto& probes = spec.services.front().probes;
  for (const Question& question : {kProgress, kCanary, kUsers}) {
    ProbeSpec probe = probes.front();
    probe.name = "probe-" + std::to_string(probes.size());
    probe.from = question.from;
    probe.fault_class = question.fault_class;
    probe.affects = question == kCanary ? Affects::Down : Affects::Degraded;
    probes.push_back(probe);
  }
  return spec;
}

/// Engines that Fettle may restart, whose canary has not been asked yet.
class NewFleet : public ::testing::Test {
 protected:
  explicit NewFleet(const Names& nodes = {"a", "b", "c"}) : story(engine_spec(nodes)) {
    MemberFacts facts = story.engine.state().members.at("m2");
    facts.allow["units"] = {"*.service"};
    story.meets(facts);
    story.acts[kRestartUnit] = TaskState::Open;
    for (const std::string& node : nodes) {
      say(node, kProgress, Verdict::Unknown, Outcome::Nothing);
      users(node, Verdict::Unknown, Outcome::Nothing);
    }
  }
  void say(const std::string& node, Question question, Verdict grade, Outcome outcome,
           const Findings& findings = {}) {
    for (const std::string& observer : Names(story.node(node).observers)) {
      story.says(observer, node,
                 {.question = question, .grade = grade, .outcome = outcome, .findings = findings});
    }
    story.live(Duration{0});
  }
  void users(const std::string& node, Verdict grade, Outcome outcome) {
    story.says("m1", node, {.question = kUsers, .grade = grade, .outcome = outcome});
  }
  void passes(const std::string& node) { say(node, kCanary, Verdict::Healthy, Outcome::Pass); }
  void times_out(const std::string& node) { say(node, kCanary, Verdict::Down, Outcome::Timeout); }
  void requests_at(const std::string& node, Pending pending) {
    const bool idle = pending == Pending::None && is_out(node);
    story.shows("m1", {{node, ServerView{.idle = idle, .pending = pending}}});
    story.live(Duration{0});
  }
  [[nodiscard]] Verdict verdict(const std::string& node) const { return story.node(node).verdict; }
  [[nodiscard]] bool is_out(const std::string& node) const {
    return story.node(node).admin != Admin::InService;
  }
  [[nodiscard]] Names restarted() const { return units_of(story, kRestartUnit); }
  [[nodiscard]] CanaryHints hints() const { return story.engine.watches("m2").front().hints; }

  ToldStory story;
};

class Waiting : public NewFleet {
 protected:
  explicit Waiting(const Names& nodes = {"a", "b", "c"}) : NewFleet(nodes) {
    for (const std::string& node : nodes) passes(node);
    story.begin();
  }
};

}  // namespace fettle::core::hangs_test
