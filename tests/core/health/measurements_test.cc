// The figures behind a verdict or a diversion, from the observer to the event.
#include <gtest/gtest.h>

#include <cmath>

#include "core/detect/judge.h"
#include "tests/support/engine_story.h"

namespace fettle::core::measurements_test {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Of = Measurement::Of;

/// What the last entry's event of that kind says.
std::string evidence_of(const EngineStory& story, const std::string& kind) {
  for (const effect::Happened& one : story.effects_of<effect::Happened>()) {
    if (one.event.kind == kind && one.event.measurement) return to_string(*one.event.measurement);
  }
  return "";
}

TEST(Measurements, OfAProbeReachTheEventAndTheIncidentAndCostNoFurtherReport) {
  EngineStory story(story_spec({"a", "b"}), {"m1"});
  Judge judge;
  judge.watch(story.engine.watches("m1"));
  const auto probes = [&](Outcome outcome, Duration latency) {
    story.now = story.now + seconds(3);
    const Sample sample{
        .node = "a", .probe = "port", .outcome = outcome, .at = story.now, .latency = latency};
    const std::optional<Opinion> opinion = judge.observe(sample, {}).opinion;
    if (opinion) story.tell(command::ReportOpinions{"m1", "i-m1", {*opinion}});
    return opinion.has_value();
  };
  for (int i = 0; i < 3; ++i) probes(Outcome::Pass, milliseconds(4));
  EXPECT_EQ(evidence_of(story, "verdict.changed"), "");
  for (int i = 0; i < 2; ++i) probes(Outcome::Timeout, milliseconds(2010));
  const char* text = "probe time: 2.01 s, usual 0.004 s, limit 2 s (key `probes.port.timeout`)";
  EXPECT_EQ(evidence_of(story, "verdict.changed"), text);
  EXPECT_EQ(evidence_of(story, "incident.opened"), text);
  EXPECT_TRUE(story.last_incident().timeline.front().reason.ends_with(text));
  EXPECT_FALSE(probes(Outcome::Timeout, milliseconds(2500)));
}

TEST(Measurements, OfADiversionNameTheKeyAtTheServicesOwnProbe) {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services.front().probes.push_back(
      {.name = "users", .kind = "tcp", .from = kUsers.from, .fault_class = kUsers.fault_class});
  EngineStory story(spec);
  story.everything_is_healthy();
  const Measurement figures{Of::FailedShare, 0.75, 0.012'345, 0.4, "outlier.errors"};
  story.shows("m1", {{"a", {.suspected = DivertCause::Failures, .measurement = figures}}});
  EXPECT_EQ(evidence_of(story, "node.diverted"),
            "failed requests: 75%, usual 1.2%, limit 40% (key `probes.users.outlier.errors`)");
}

TEST(Measurements, OfAWrongMemberAreFiniteAndShort) {
  const Measurement kept = bounded({Of::Pause, NAN, -1, HUGE_VAL, std::string(999, '\n')});
  EXPECT_EQ(kept.measured, 0);
  EXPECT_EQ(kept.usual, 0);
  EXPECT_EQ(kept.limit, 1e9);
  EXPECT_LE(kept.key.size(), 120U);
  EXPECT_FALSE(kept.key.contains('\n'));
}

}  // namespace fettle::core::measurements_test
