// Mistakes of operators, as docs/dev/safety.md lists them: the files as a person writes them,
// the real looks and the real engine under virtual time. Nothing that a mistake starts may hurt
// users.
#include <gtest/gtest.h>

#include <set>

#include "core/driver/rehearsal.h"
#include "tests/spec/spec_files.h"
#include "tests/support/unit_story.h"

namespace fettle::core {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using Sees = std::map<Duration, std::map<std::string, Outcome>>;

constexpr const char* kChat = R"(version: 1
services:
  - name: chat
    engine: vllm
    model: {id: qwen}
    nodes:
      - {name: chat-a, address: "10.0.0.11:8000", host: gpu1, unit: vllm@a.service}
      - {name: chat-b, address: "10.0.0.12:8000", host: gpu2, unit: vllm@b.service}
      - {name: chat-c, address: "10.0.0.13:8000", host: gpu3, unit: vllm@c.service}
    traffic: {kind: haproxy, socket: /run/haproxy.sock, backend: be_chat, hosts: [gpu1]}
receivers: [{name: oncall, kind: webhook, url: "http://127.0.0.1:9/"}]
route: {receiver: oncall}
)";

/// What follows once these files are armed and the nodes are seen so.
Rehearsed play(const std::string& service, const std::string& playbooks, const Sees& sees,
               Texts fails = {}) {
  const spec::Parsed files =
      spec::parse({{"chat.yaml", service}, {"playbooks.yaml", playbooks}}, spec::Strictness::Apply);
  EXPECT_TRUE(files.spec) << spec::told(files.diagnostics);
  if (!files.spec) return {};
  PlaybookTest test{.name = "mistake", .fails = std::move(fails)};
  for (const auto& [at, nodes] : sees) {
    for (const auto& [node, fault] : nodes) test.sees[at][node].fault = fault;
    if (nodes.empty()) test.sees[at] = {};  // only time passes
  }
  return rehearse(*files.spec, test);
}

/// Whom the action was begun for, in order.
Names begun(const Rehearsed& played, const std::string& action) {
  Names nodes;
  for (const Happening& one : played.timeline) {
    if (one.what == Happening::What::Act && one.action == action) nodes.push_back(one.node);
  }
  return nodes;
}

/// A line for each thing that happened, for a failed test.
std::string story_of(const Rehearsed& played) {
  std::string lines = "what happened:\n";
  for (const Happening& one : played.timeline) {
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(one.at).count();
    lines += std::to_string(ms) + " ms " + std::string(to_string(one.what)) + " " + one.node + " " +
             one.action + " " + one.value + " " + one.reason + "\n";
  }
  return lines;
}

/// The most nodes that were out of traffic at one time.
std::size_t most_out(const Rehearsed& played) {
  std::set<std::string> out;
  std::size_t most = 0;
  for (const Happening& one : played.timeline) {
    if (one.what != Happening::What::Act) continue;
    if (one.action == "traffic.isolate") out.insert(one.node);
    if (one.action == "traffic.restore") out.erase(one.node);
    most = std::max(most, out.size());
  }
  return most;
}

bool is_told(const Rehearsed& played) {
  return std::ranges::find(played.timeline, Happening::What::Told, &Happening::what) !=
         played.timeline.end();
}

TEST(Mistakes, APlaybookThatTakesEverythingOutLeavesTwoOfThreeInTraffic) {
  const std::string everything = R"(version: 1
playbooks:
  - {name: slow, mode: enforce, trigger: {verdict: degraded},
     steps: [{id: out, action: traffic.isolate, timeout: 1h}]}
  - {name: dead, mode: enforce, trigger: {verdict: down},
     steps: [{id: out, action: traffic.isolate, timeout: 1h}]}
)";
  for (const Outcome fault : {Outcome::Warned, Outcome::BadStatus, Outcome::BadBody,
                              Outcome::WrongModel, Outcome::Nonsense}) {
    const Rehearsed played =
        play(kChat, everything,
             {{seconds(10), {{"chat-a", fault}, {"chat-b", fault}, {"chat-c", fault}}},
              {minutes(10), {}}});
    const std::size_t most = fault == Outcome::Warned ? 0 : 1;  // no repair clears a warning
    EXPECT_EQ(most_out(played), most) << to_string(fault) << ", " << story_of(played);
    EXPECT_LE(begun(played, "traffic.isolate").size(), 2U)
        << "once a playbook; " << story_of(played);
    EXPECT_TRUE(is_told(played)) << to_string(fault);
  }
}

TEST(Mistakes, ARestartThatNeverHelpsEndsAndIsTold) {
  const std::string restart = R"(version: 1
playbooks:
  - name: restart
    mode: enforce
    trigger: {verdict: down}
    limits: {max_attempts: 3, window: 1h}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: heal, action: exec.run, input: {command: [/lib/heal]}}
      - {id: back, action: wait.healthy, timeout: 2m}
)";
  const Rehearsed played =
      play(kChat, restart, {{seconds(10), {{"chat-a", Outcome::Refused}}}, {minutes(30), {}}});
  EXPECT_EQ(begun(played, "exec.run"), (Names{"chat-a", "chat-a", "chat-a"}));
  EXPECT_TRUE(is_told(played));
}

TEST(Mistakes, AStartPeriodThatIsTooShortBringsOneRestartAndNoLoop) {
  Spec hasty = unit_spec({"a", "b", "c"});
  hasty.services[0].probes[0].start_period = seconds(30);
  EngineStory story = units_healthy(hasty);
  dies(story, "a");
  story.answers(TaskState::Done, "kept");
  story.pass(seconds(90));
  story.answers(TaskState::Failed, "a.service runs, and a does not accept connections");
  for (int i = 0; i < 13; ++i) story.pass(minutes(1));  // it loads a model all the time
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"}) << "another one would begin anew";
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

/// The page says how to use a load balancer that Fettle does not know.
TEST(Mistakes, AtAForeignLoadBalancerOneNodeIsOutAtATimeIfThePlaybookIsAsThePageShows) {
  const std::string page = spec::read_whole(FETTLE_SOURCE_DIR "/docs/dev/safety.md");
  const std::size_t from = page.find("```yaml\n") + 8;
  const std::string shown = "version: 1\n" + page.substr(from, page.find("```", from) - from);
  std::string watched = kChat;
  const std::size_t traffic = watched.find("    traffic:");
  watched.erase(traffic, watched.find('\n', traffic) + 1 - traffic);
  const Rehearsed played = play(watched, shown,
                                {{seconds(10), {{"chat-a", Outcome::BadStatus}}},
                                 {minutes(5), {{"chat-b", Outcome::BadStatus}}},
                                 {minutes(20), {{"chat-a", Outcome::Pass}}}});
  EXPECT_EQ(begun(played, "http.request"), (Names{"chat-a", "chat-a", "chat-b"}))
      << "b leaves once a is back";
}

/// Time passes, and the leader's clock shows this.
void wakes_at(EngineStory& story, Duration passed, WallTime clock) {
  story.now = story.now + passed;
  LogEntry entry{.stamp = story.now, .wall = clock, .client = "", .command = command::Wake{}};
  entry.level = story.engine.state().level;
  for (const Effect& effect : story.engine.apply(Index{++story.index}, entry).effects) {
    const auto* act = std::get_if<effect::Perform>(&effect);
    if (act != nullptr) story.performed.push_back(act->task);
  }
}

TEST(Mistakes, AClockThatJumpsEndsNothingAndBeginsNothing) {
  const WallTime years_ahead{std::int64_t{20} * 365 * 86'400'000};
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Isolate{.node = "b", .by = "ann", .length = hours(2)});
  story.done("7", "ready", "maint");
  story.tell(command::Freeze{.length = hours(1), .by = "ann"});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.requests_fail("a");
  for (const WallTime clock : {years_ahead, WallTime{0}}) wakes_at(story, minutes(1), clock);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"b"}) << "the freeze has 58 minutes to go";
  EXPECT_EQ(story.acted_on(kRestore), Names{});
  wakes_at(story, minutes(59), WallTime{0});
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"b", "a"})) << "and ends when its hour is over";
  wakes_at(story, hours(1), WallTime{0});
  EXPECT_EQ(story.acted_on(kRestore), Names{"b"});
}

}  // namespace
}  // namespace fettle::core
