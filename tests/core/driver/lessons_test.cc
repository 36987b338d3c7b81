// The report of an incident says what would have helped: a `unit`, a standby, an armed playbook.
#include "core/driver/lessons.h"

#include <gtest/gtest.h>

#include "tests/support/unit_story.h"

namespace fettle::core {
namespace lessons_test {

bool any_says(const Names& lessons, const std::string& words) {
  return std::ranges::any_of(
      lessons, [&](const std::string& one) { return one.find(words) != std::string::npos; });
}

TEST(Lessons, TellWhyANodeWasNotRestarted) {
  Spec spec = unit_spec({"a", "b"});
  spec.services[0].nodes[0].unit.clear();
  EngineStory story = units_healthy(spec);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  const Names found = lessons(story.engine.state(), story.last_incident());
  EXPECT_TRUE(any_says(found, "`unit`"));
}

TEST(Lessons, NameAPlaybookThatOnlyWatched) {
  Spec spec = unit_spec({"a", "b"});
  PlaybookSpec playbook{.name = "heal", .mode = Mode::Observe};
  playbook.steps = {{.id = "out", .action = kIsolate}};
  spec.playbooks = {playbook};
  EngineStory story = units_healthy(spec);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  const Names found = lessons(story.engine.state(), story.last_incident());
  EXPECT_TRUE(any_says(found, "`heal` only watched"));
}

TEST(Lessons, BlameNoLimitForAnOnlyNodeThatStaysInTraffic) {
  EngineStory story = units_healthy(unit_spec({"a"}));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  Incident incident = story.last_incident();
  incident.timeline.push_back({.what = "blocked", .reason = "last_node: a is the last node"});
  EXPECT_EQ(any_says(lessons(story.engine.state(), incident), "last_node"),
            story.engine.state().level < kGateRestartInPlace);
}

TEST(Lessons, AskForASpareIfUsersLostSomething) {
  EngineStory story = units_healthy(unit_spec({"a", "b"}));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  Incident incident = story.last_incident();
  EXPECT_FALSE(any_says(lessons(story.engine.state(), incident), "standby"));
  incident.lost.failed = 3;
  EXPECT_TRUE(any_says(lessons(story.engine.state(), incident), "standby"));
  incident.mttd_ms = 12'000;
  EXPECT_TRUE(any_says(lessons(story.engine.state(), incident), "12 s"));
}

}  // namespace lessons_test
}  // namespace fettle::core
