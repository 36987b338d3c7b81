// The alerts of common incidents, in full, as common_alerts.txt has them. Whoever has only such a
// text must know the next step. `common_alerts_test --rewrite` writes the file anew: read its diff.
#include <gtest/gtest.h>

#include <fstream>
#include <regex>
#include <sstream>
#include <string_view>

#include "core/health/outage_reports.h"
#include "core/model/container_name.h"
#include "core/model/host_probes.h"
#include "core/paging/alert_text.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::common_alerts_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

const char* const kFile = FETTLE_SOURCE_DIR "/tests/core/paging/common_alerts.txt";
constexpr Duration kUntilWarned = minutes(2) + seconds(5);
bool rewrites = false;

/// Three units on m2.
Spec three_units() {
  Spec spec = unit_spec({"chat-a", "chat-b", "chat-c"});
  spec.services[0].max_isolated = 3;
  return spec;
}

/// The same, changed by `change`.
template <typename Change>
Spec three_units(Change change) {
  Spec spec = three_units();
  change(spec, spec.services[0]);
  return spec;
}

Spec without_units() {
  return three_units([](Spec&, ServiceSpec& service) {
    for (NodeSpec& node : service.nodes) node.unit.clear();
  });
}

void crashes(ToldStory& story) {
  story.dies("chat-a");
  story.live(kUntilWarned);
}

void crashes_three_times(ToldStory& story) {
  for (int crash = 0; crash < 2; ++crash) {
    story.dies("chat-a");
    story.live(seconds(20));
    story.returns("chat-a");
    story.live(minutes(1));
  }
  story.dies("chat-a");
  story.live(seconds(5));
}

void loses_a_gpu(ToldStory& story) {
  story.says("m2", "chat-a",
             {.question = kHardware,
              .grade = Verdict::Down,
              .outcome = Outcome::GpuLost,
              .host = {.text = "GPU 3 of m2 fell off the bus (Xid 79)", .remedy = Remedy::Reboot}});
  story.live(seconds(5));
}

void requests_fail(ToldStory& story) {
  MemberFacts facts = story.engine.state().members.at("m1");
  facts.lacks[outage_key("chat")] = "96 of 104 requests failed or stood still within a minute";
  story.meets(std::move(facts));
  story.live(seconds(5));
}

struct Case {
  std::string title;
  Spec spec;
  void (*happens)(ToldStory&);
};

std::vector<Case> faults_of_a_node() {
  const auto in_container = [](Spec&, ServiceSpec& service) {
    service.nodes[0].unit = unit_of_container("llm1");
  };
  return {{"A unit crashes", three_units(), crashes},
          {"A container crashes", three_units(in_container), crashes},
          {"A server without a unit crashes", without_units(), crashes},
          {"The restart fails", three_units(),
           [](ToldStory& story) {
             story.acts[kRestartUnit] = TaskState::Failed;
             crashes(story);
           }},
          {"A server hangs", three_units(),
           [](ToldStory& story) {
             story.dies("chat-a", Outcome::Timeout);
             story.no_request_runs();
             story.live(kUntilWarned);
           }},
          {"A server keeps crashing", without_units(), crashes_three_times},
          {"A GPU is lost", three_units(), loses_a_gpu},
          {"A server has the wrong model", without_units(),
           [](ToldStory& story) {
             story.dies("chat-a", Outcome::WrongModel);
             story.live(kUntilWarned);
           }},
          {"A server is slow", three_units(), [](ToldStory& story) {
             story.all_say("chat-a", Verdict::Degraded, Outcome::Slow);
             story.live(kUntilWarned);
           }}};
}

std::vector<Case> wider_faults() {
  return {{"Two of three servers crash", without_units(),
           [](ToldStory& story) {
             for (const char* node : {"chat-a", "chat-b"}) story.dies(node);
             story.live(seconds(5));
           }},
          {"All servers crash", three_units(),
           [](ToldStory& story) {
             for (const char* node : {"chat-a", "chat-b", "chat-c"}) story.dies(node);
           }},
          {"Most requests fail, and the probes pass", three_units(), requests_fail},
          {"The load balancer is down", three_units(),
           [](ToldStory& story) {
             story.shows("m1", {});
             story.cannot_see("m1", "HAProxy is down: /run/haproxy/admin.sock: connection refused",
                              true);
             story.live(seconds(15));
           }},
          {"The load balancer refuses the isolation", without_units(),
           [](ToldStory& story) {
             story.director = TaskState::Failed;
             crashes(story);
           }},
          {"A host is lost", three_units([](Spec&, ServiceSpec& service) {
             service.nodes[0].host = "m3";
             service.nodes[0].unit.clear();
           }),
           [](ToldStory& story) {
             story.loses("m3");
             crashes(story);
           }}};
}

std::vector<Case> with_operators() {
  const auto asks = [](Spec& spec, ServiceSpec& service) {
    service.builtin = BuiltIn::Isolate;
    spec.playbooks = {playbook("heal", {{.id = "restart", .action = kRestartUnit}})};
    spec.playbooks[0].mode = Mode::Approve;
  };
  Spec repeats = without_units();
  repeats.route.repeat_interval = hours(1);
  return {{"A repair waits for approval", three_units(asks), crashes},
          {"A server crashes in observe mode",
           three_units([](Spec&, ServiceSpec& service) { service.observes = true; }), crashes},
          {"A server crashes during a freeze", three_units(),
           [](ToldStory& story) {
             story.tell(command::Freeze{.length = hours(4), .by = "anna", .reason = "an upgrade"});
             crashes(story);
           }},
          {"Nobody acknowledges an alert, and the server returns", repeats,
           [](ToldStory& story) {
             crashes(story);
             story.begin();
             story.live(minutes(70));
             story.returns("chat-a");
           }},
          {"An operator forgets an isolated server", three_units(), [](ToldStory& story) {
             story.tell(command::Isolate{.node = "chat-a", .by = "anna", .reason = "a new disk"});
             story.live(hours(25));
           }}};
}

/// The title and the alerts, a line each.
std::string alerts_of(const Case& one) {
  static const std::regex kPrivateWords(
      R"(\b(directors?|told|looks|heard|well|people|persons?|seen from)\b)", std::regex::icase);
  SCOPED_TRACE(one.title);
  ToldStory story(one.spec);
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["units"] = {"*.service"};
  facts.allow["containers"] = {"*"};
  story.meets(facts);
  story.begin();
  one.happens(story);
  EXPECT_FALSE(story.heard.empty());
  std::string lines = "# " + one.title + "\n";
  for (const ToldStory::Message& message : story.heard) {
    const std::string& text = message.alert.text;
    EXPECT_LE(text.size(), kAlertBytesMax) << text;
    EXPECT_FALSE(text.contains("…")) << "a common alert is not cut: " << text;
    EXPECT_FALSE(std::regex_search(text, kPrivateWords)) << text;
    lines += std::string(to_string(message.alert.severity)) + ": " + text + "\n";
  }
  return lines;
}

TEST(CommonAlerts, AreShortUseStandardTermsAndReadAsRecorded) {
  std::string all;
  std::size_t cases = 0;
  for (const auto& group : {faults_of_a_node(), wider_faults(), with_operators()}) {
    for (const Case& one : group) all += (cases++ == 0 ? "" : "\n") + alerts_of(one);
  }
  EXPECT_EQ(cases, 20U);
  if (rewrites) std::ofstream(kFile) << all;
  std::ostringstream recorded;
  recorded << std::ifstream(kFile).rdbuf();
  EXPECT_EQ(all, recorded.str()) << "If that is meant, run ./dev record";
}

}  // namespace fettle::core::common_alerts_test

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  fettle::core::common_alerts_test::rewrites = argc > 1 && std::string_view(argv[1]) == "--rewrite";
  return RUN_ALL_TESTS();
}
