// What the stories of the comparison of results share: a service with a canary, and its reports.
#pragma once

#include <gtest/gtest.h>

#include <functional>

#include "core/health/agreement_hints.h"
#include "core/health/assignment.h"
#include "core/health/check_trials.h"
#include "tests/support/rollout_story.h"
#include "tests/support/told_story.h"

namespace fettle::core::agreement_test {

using std::chrono::minutes;
using std::chrono::seconds;

inline const char* const kText = "its results differ from its own past by 0.300 and 0.300";

/// Two of these are as far apart as their numbers.
inline Fingerprint result_at(int distance) {
  const auto moved = static_cast<std::uint16_t>(distance * 6);
  const TokenChoice choice{1, {{1, static_cast<std::uint16_t>(60'000 - moved)}, {2, moved}}};
  return {.model = "m", .outputs = {{.text = "x", .tokens = {choice}}}};
}

inline Spec with_canary(Spec spec) {
  ProbeSpec canary = spec.services[0].probes.front();
  canary.name = "canary";
  canary.from = kCanary.from;
  canary.fault_class = kCanary.fault_class;
  spec.services[0].probes.push_back(canary);
  return spec;
}

inline AgreementHints hints_of(const EngineStory& story, const std::string& node) {
  const std::vector<Watch> watches = story.engine.watches(story.node(node).observers.front());
  return std::ranges::find(watches, node, &Watch::node)->agreement;
}

/// The first `count` observers say so, under the hints of now.
inline void canaries(EngineStory& story, const std::string& node, ClassOpinion said,
                     std::size_t count = 3) {
  said.question = kCanary;
  said.agreement.generation = agreement_of(story.engine.state(), node).generation;
  const Names observers = story.node(node).observers;
  for (std::size_t i = 0; i < count; ++i) story.says(observers[i], node, said);
}
inline void passes(EngineStory& story, const std::string& node, AgreementReport report = {},
                   std::size_t count = 3) {
  canaries(story, node,
           {.grade = Verdict::Healthy, .outcome = Outcome::Pass, .agreement = std::move(report)},
           count);
}
inline AgreementReport difference() {
  return {.result = result_at(3000), .differs = true, .text = kText};
}
inline void fails(EngineStory& story, const std::string& node) {
  canaries(story, node,
           {.grade = Verdict::Down, .outcome = Outcome::Differs, .agreement = difference()});
}
inline void trial_ends(EngineStory& story) {
  if (EngineStory::level >= kGateSafeChecks) story.pass(kTrialTime);
}
inline void all_agree(EngineStory& story) {
  const std::vector<NodeSpec> nodes = story.engine.state().spec.services[0].nodes;
  for (const NodeSpec& node : nodes) passes(story, node.name, {.result = result_at(0)});
  trial_ends(story);
}

class Agreeing : public ::testing::Test {
 protected:
  explicit Agreeing(Spec spec = story_spec({"a", "b", "c"}))
      : story(with_canary(std::move(spec))) {}
  AgreementHints hints(const std::string& node) const { return hints_of(story, node); }
  Names warnings() const {
    Names all;
    for (const auto& [about, id] : story.engine.state().troubles) {
      if (about.trouble == Trouble::Differs) all.push_back(about.node + about.service);
    }
    return all;
  }
  void applies(const std::function<void(ServiceSpec&)>& change) {
    Spec spec = story.engine.state().spec;
    change(spec.services[0]);
    ASSERT_TRUE(
        story.tell(command::ApplySpec{.spec = spec, .removal = command::Removal::Prune}).ok);
  }
  bool in_traffic(const std::string& node) {
    story.live(minutes(1));
    return story.node(node).admin == Admin::InService;
  }

  ToldStory story;
};

}  // namespace fettle::core::agreement_test
