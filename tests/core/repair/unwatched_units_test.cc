// A unit that runs without Fettle is alerted, and its node is left alone until that ends.
#include "core/repair/unwatched_units.h"

#include <gtest/gtest.h>

#include "core/state/report_codec.h"
#include "tests/support/engine_story.h"

namespace fettle::core::unwatched_units_test {

EngineStory with_unit() {
  Spec spec = story_spec({"a"});
  spec.services[0].nodes[0].host = "m1";
  spec.services[0].nodes[0].unit = "chat.service";
  return EngineStory(std::move(spec));
}

void report(EngineStory& story, bool is_unwatched) {
  MemberFacts facts = story.engine.state().members.at("m1");
  facts.report = {};
  if (is_unwatched)
    facts.report.problems[{HostProblem::Kind::Unwatched, "chat.service"}] = "It has a prefix.";
  story.meets(std::move(facts));
}

TEST(UnwatchedUnits, TheNodeIsInMaintenanceWhileItsHostReportsThat) {
  EngineStory story = with_unit();
  const State& state = story.engine.state();
  report(story, true);
  const Concern about = about_problem("m1", {HostProblem::Kind::Unwatched, "chat.service"});
  const IncidentId id = state.troubles.at(about);
  EXPECT_EQ(state.incidents.at(id).severity, Severity::Critical);
  ASSERT_TRUE(state.nodes.at("a").work);
  EXPECT_EQ(state.nodes.at("a").work.value_or(PlannedWork{}).until, kNever);
  report(story, false);
  EXPECT_TRUE(state.incidents.at(id).resolved_at);
  EXPECT_NE(state.nodes.at("a").work.value_or(PlannedWork{.until = state.now}).until, kNever);
}

TEST(UnwatchedUnits, AnOperatorsMaintenanceOutlastsThat) {
  EngineStory story = with_unit();
  ASSERT_TRUE(story.tell(command::Maintain{.node = "a", .until_restored = true}).ok);
  report(story, true);
  report(story, false);
  EXPECT_EQ(story.engine.state().nodes.at("a").work.value_or(PlannedWork{.until = {}}).until,
            kNever);
}

}  // namespace fettle::core::unwatched_units_test
