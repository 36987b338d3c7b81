// One cause is one alert, and its all-clear comes only when that cause is gone.
#include <gtest/gtest.h>

#include "core/model/spec/gateway_watch.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::one_cause_test {

using std::chrono::milliseconds;
using std::chrono::minutes;

/// Each service has one node of its name. All but `far` run on m2.
Spec engines() {
  Spec spec = unit_spec({"chat"});
  for (const std::string name : {"embed", "speech", "far"}) {
    ServiceSpec& service = spec.services.emplace_back(spec.services.front());
    service.name = service.nodes[0].name = service.nodes[0].server = name;
    service.nodes[0].unit = name + ".service";
    service.nodes[0].address.port += static_cast<std::uint16_t>(spec.services.size());
  }
  spec.services.back().nodes[0].host = "m3";
  return spec;
}

TEST(LostGpu, IsOneAlertThatNamesEachEngineOfItsHost) {
  ToldStory story(engines());
  for (const char* node : {"chat", "embed", "speech", "far"}) {
    story.says(spec_of(story.engine.state(), node)->host, node,
               {.question = kHardware,
                .grade = Verdict::Down,
                .outcome = Outcome::GpuLost,
                .host = {.text = "GPU 0 has fallen off the bus", .remedy = Remedy::Reboot}});
    story.live(milliseconds(200));
  }
  story.live(minutes(1));
  ASSERT_EQ(story.heard.size(), 2U) << testing::PrintToString(story.heard);
  for (const char* text : {"chat", "embed", "speech", "needs a reboot"})
    EXPECT_TRUE(story.heard[0].alert.text.contains(text)) << story.heard[0];
  EXPECT_TRUE(story.heard[1].alert.text.starts_with("far ")) << story.heard[1];
}

TEST(MendedCrash, IsToldAlsoSoonAfterAPlannedStart) {
  Spec spec = unit_spec({"a"});
  spec.services[0].traffic.kind = kGatewayKind;
  spec.services[0].quiet_crashes = true;
  ToldStory story(spec);
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["units"] = {"*.service"};
  story.meets(facts);
  story.acts[kRestartUnit] = TaskState::Done;
  const auto ends_and_returns = [&](StopSign end, StopSign start) {
    story.says("m2", "a",
               {.question = kProcess,
                .grade = Verdict::Down,
                .outcome = Outcome::Exited,
                .host = {.stop = end}});
    story.dies("a");
    story.live(milliseconds(500));  // too short for an alert of its own
    story.says("m2", "a",
               {.question = kProcess,
                .grade = Verdict::Healthy,
                .outcome = Outcome::Pass,
                .host = {.stop = start}});
    story.returns("a");
    story.live(milliseconds(5000));
  };
  ends_and_returns(StopSign::Stopped, StopSign::Starting);
  EXPECT_TRUE(story.heard.empty());
  ends_and_returns(StopSign::ByItself, StopSign::ByItself);
  const State& state = story.engine.state();
  EXPECT_TRUE(state.incidents.at(state.outages.at("chat")).planned);
  ASSERT_EQ(story.heard.size(), 1U) << testing::PrintToString(story.heard);
  EXPECT_TRUE(story.heard[0].alert.text.starts_with("chat crashed")) << story.heard[0];
}

TEST(LastingCause, GetsItsAllClearOnlyWithAServedRequest) {
  Spec spec = story_spec({"a"});
  spec.services[0].traffic.kind = kGatewayKind;
  spec.services[0].builtin = BuiltIn::Off;
  spec.services[0].quiet_crashes = false;
  spec.services[0].nodes[0].host = "m1";
  ToldStory story(spec);
  const auto counts = [&](std::uint64_t requests, std::uint64_t lost) {
    const Asked asked{.process = 1, .requests = requests, .lost = lost, .seen = Index{story.index}};
    story.tell(command::ReportDirectors{"m1", {}, {{"chat", asked}}});
    story.live(minutes(10));
  };
  story.dies("a");
  Opinion opinion{.node = "a",
                  .watch_revision = watch_revision_of(story.engine.state(), "a", "m1"),
                  .sequence = ++story.sequence,
                  .classes = story.node("a").opinions.at("m1").classes,
                  .diagnosis = {.source = Diagnosis::Source::ServingLog,
                                .line = "no kernel image is available",
                                .cause = "the engine was not built for this GPU",
                                .is_lasting = true}};
  story.tell(command::ReportOpinions{"m1", "i-m1", {std::move(opinion)}});
  story.live(minutes(1));
  story.returns("a");
  counts(1, 1);
  ASSERT_FALSE(story.heard.empty());
  EXPECT_EQ(story.heard.back().alert.status, AlertStatus::Firing) << story.heard.back();
  counts(2, 1);
  EXPECT_EQ(story.heard.back().alert.status, AlertStatus::Resolved) << story.heard.back();
}

}  // namespace fettle::core::one_cause_test
