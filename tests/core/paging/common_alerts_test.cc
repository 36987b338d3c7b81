// The alerts of common incidents, in full, as common_alerts.txt has them. Whoever has only such a
// text must know the next step. `common_alerts_test --rewrite` writes the file anew: read its diff.
#include <gtest/gtest.h>

#include <fstream>
#include <regex>
#include <sstream>
#include <string_view>

#include "core/health/dropped_jobs.h"
#include "core/health/outage_reports.h"
#include "core/model/container_name.h"
#include "core/model/host_probes.h"
#include "core/model/known_errors.h"
#include "core/paging/alert_text.h"
#include "core/paging/alert_title.h"
#include "core/paging/incident_summary.h"
#include "spec/advised_commands.h"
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
  facts.report.outages["chat"].clause = "96 of 104 requests failed or stood still within a minute";
  story.meets(std::move(facts));
  story.live(seconds(5));
}

struct Case {
  std::string title;
  Spec spec;
  std::function<void(ToldStory&)> happens;
};

/// A unit on m2 behind the gateway on m1, changed by `change`.
Spec one_engine(void (*change)(ServiceSpec&) = nullptr) {
  Spec spec = unit_spec({"chat-a"});
  spec.services[0].traffic.kind = kGatewayKind;
  spec.services[0].probes[0].start_period = minutes(3);
  if (change != nullptr) change(spec.services[0]);
  return spec;
}

void host_finds(ToldStory& story, Outcome outcome, const std::string& text) {
  story.says("m2", "chat-a",
             {.question = kProcess,
              .grade = outcome == Outcome::Pass ? Verdict::Healthy : Verdict::Down,
              .outcome = outcome,
              .age = seconds(outcome == Outcome::NoProgress ? 14 : 0),
              .host = {.text = text}});
  story.live(Duration{0});
}

void engine_exits(ToldStory& story) {
  host_finds(story, Outcome::Exited, "its process exited with code 1");
  story.dies("chat-a");
}

void engine_returns(ToldStory& story) {
  host_finds(story, Outcome::Pass, "");
  story.returns("chat-a");
  story.live(seconds(15));
}

void log_shows(ToldStory& story, Diagnosis::Source source, const std::string& line) {
  const Opinion opinion{"chat-a", watch_revision_of(story.engine.state(), "chat-a", "m2"),
                        ++story.sequence, story.node("chat-a").opinions.at("m2").classes,
                        diagnose(source, line, {})};
  story.tell(command::ReportOpinions{"m2", "i-m2", {opinion}});
}

void reports(ToldStory& story, const std::string& host, MemberReport report) {
  MemberFacts known = story.engine.state().members.at(host);
  known.report = std::move(report);
  story.meets(std::move(known));
  story.live(seconds(5));
}

void queue_stalls(ToldStory& story) {
  const ActivityReport idle{.is = Activity::Idle, .limit = {{HangLimit::Idle, minutes(2)}}};
  story.says("m2", "chat-a",
             {.question = kProcess, .grade = Verdict::Healthy, .findings = {.activity = idle}});
  story.live(seconds(50));
  reports(story, "m1",
          {.outages = {{"chat",
                        {.clause = "jobs wait in a queue, and nothing works on them",
                         .age = minutes(1)}}}});
  story.live(seconds(55));
  host_finds(story, Outcome::NoProgress, "its processes are idle while jobs wait in its queue");
  story.no_request_runs();
  story.live(seconds(10));
  reports(story, "m2", {.dropped_jobs = {{"chat-a", {story.now, 9}}}});
  reports(story, "m1", {});
  engine_returns(story);
}

void never_starts_again(ToldStory& story) {
  story.acts[kRestartUnit] = TaskState::Failed;
  engine_exits(story);
  log_shows(story, Diagnosis::Source::StartLog, "torch.OutOfMemoryError: CUDA out of memory.");
  story.live(minutes(20));
}

void hangs(ToldStory& story) {
  host_finds(story, Outcome::NoProgress,
             "its processes use neither CPU nor GPU while requests wait");
  story.no_request_runs();
  story.live(seconds(20));
  engine_returns(story);
}

/// The engine is back after this time.
auto crash_of(Duration length) {
  return [length](ToldStory& story) {
    story.acts[kRestartUnit] = TaskState::Open;
    engine_exits(story);
    story.live(length);
    story.ends(kRestartUnit, TaskState::Done);
    engine_returns(story);
  };
}

std::vector<Case> faults_of_one_engine() {
  const auto direct = [](ServiceSpec& service) { service.traffic = {}; };
  const auto quiet = [](ServiceSpec& service) { service.quiet_crashes = true; };
  const auto by_hand = [](ServiceSpec& service) { service.nodes[0].unit.clear(); };
  const auto observed = [](ServiceSpec& service) { service.observes = true; };
  return {{"One engine crashes, and is back at once", one_engine(quiet), crash_of(seconds(10))},
          {"One engine crashes, and starts slowly", one_engine(quiet), crash_of(seconds(90))},
          {"One engine without a gateway crashes", one_engine(direct), crash_of(seconds(40))},
          {"One engine crashes with an error that a restart cures", one_engine(),
           [](ToldStory& story) {
             engine_exits(story);
             log_shows(story, Diagnosis::Source::ServingLog,
                       "RuntimeError: CUDA error: an illegal memory access was encountered");
             story.live(seconds(20));
             engine_returns(story);
           }},
          {"One engine hangs", one_engine(), hangs},
          {"The queue of one engine stalls", one_engine(), queue_stalls},
          {"One engine does not start again", one_engine(), never_starts_again},
          {"One engine keeps crashing", one_engine(quiet),
           [](ToldStory& story) {
             for (int crash = 0; crash < 3; ++crash) {
               crash_of(seconds(10))(story);
               story.live(minutes(2));
               if (crash < 2) story.begin();
             }
           }},
          {"One engine that Fettle cannot restart crashes", one_engine(by_hand), crashes},
          {"One engine crashes in observe mode", one_engine(observed), crashes},
          {"One engine loses its GPU", one_engine(), loses_a_gpu},
          {"One engine fails most requests, and its probes pass", one_engine(), requests_fail},
          {"One engine is slow", one_engine(), [](ToldStory& story) {
             story.all_say("chat-a", Verdict::Degraded, Outcome::Slow);
             story.live(kUntilWarned);
           }}};
}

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

/// A title and its text must give the same task, and promise nothing that depends on more faults.
void check_task(const std::string& title, const std::string& text) {
  static const std::regex kConditional(R"(\b(may get|may come|restarts it (once )?if)\b)");
  EXPECT_FALSE(std::regex_search(text, kConditional)) << text;
  EXPECT_FALSE(title.ends_with("action needed") && text.contains("Nothing to do")) << text;
  EXPECT_FALSE(title.ends_with("repairing it") && text.contains("To do:")) << text;
}

/// Of the incidents that a list shows.
std::string summaries_of(const State& state, std::uint64_t first) {
  std::string lines;
  std::size_t listed = 0;
  for (const auto& [id, incident] : state.incidents) {
    if (id.value < first || listed_in_place_of(state, incident) != nullptr) continue;
    ++listed;
    const IncidentSummary summary = summary_of(state, incident);
    lines += "incident " + std::to_string(id.value) + "\n  users: " + summary.users +
             "\n  cause: " + summary.cause + "\n  action: " + summary.action + "\n";
  }
  EXPECT_EQ(listed, 1U) << "one fault is one incident";
  return lines;
}

/// The alerts with their titles, and for one engine its incident.
std::string alerts_of(const Case& one) {
  static const std::regex kPrivateWords(
      R"(\b(directors?|told|looks|heard|well|people|persons?|seen from)\b)", std::regex::icase);
  SCOPED_TRACE(one.title);
  ToldStory story(one.spec);
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["units"] = {"*.service"};
  facts.allow["containers"] = {"*"};
  story.meets(facts);
  story.live(hours(3));
  story.begin();
  const std::uint64_t first = story.engine.state().next_incident;
  std::map<std::string, std::string> titles;  // by key
  story.receiver = [&](const Alert& alert, const std::string& /*by*/) {
    titles[alert.key] = title_of(story.engine.state(), alert);
    return DeliveryResult::Delivered;
  };
  one.happens(story);
  EXPECT_FALSE(story.heard.empty());
  std::string lines = "# " + one.title + "\n";
  for (const ToldStory::Message& message : story.heard) {
    const std::string& text = message.alert.text;
    const bool has_cause = text.contains("Error");
    EXPECT_LE(text.size(), kAlertBytesMax + (has_cause ? kCauseBytesMax : 0)) << text;
    EXPECT_FALSE(text.contains("…")) << "a common alert is not cut: " << text;
    EXPECT_FALSE(std::regex_search(text, kPrivateWords)) << text;
    const std::string& title = titles.at(message.alert.key);
    check_task(title, text);
    lines.append("[").append(to_string(message.alert.severity)).append("] ").append(title);
    lines.append("\n  ").append(spec::with_engine_names(one.spec, text)).append("\n");
  }
  return lines +
         (one.spec.services[0].nodes.size() == 1 ? summaries_of(story.engine.state(), first) : "");
}

TEST(CommonAlerts, AreShortUseStandardTermsAndReadAsRecorded) {
  std::string all;
  std::size_t cases = 0;
  for (const auto& group :
       {faults_of_one_engine(), faults_of_a_node(), wider_faults(), with_operators()}) {
    for (const Case& one : group) all += (cases++ == 0 ? "" : "\n") + alerts_of(one);
  }
  EXPECT_EQ(cases, 33U);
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
