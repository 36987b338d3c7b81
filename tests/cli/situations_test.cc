// What `status`, `why`, `doctor` and the alerts say in common situations, as tests/cli/outputs has
// it. The state machine, the API's views and the CLI are real. The test reports what the probes
// find.
#include "api/views/doctor.h"
#include "api/views/host_views.h"
#include "api/views/state_parts.h"
#include "api/views/views.h"
#include "base/text.h"
#include "cli/client/output.h"
#include "cli/client/tables.h"
#include "cli/up/engine_events.h"
#include "cli/up/sentences.h"
#include "core/health/assignment.h"
#include "core/health/outage_reports.h"
#include "core/model/error_text.h"
#include "core/model/host_probes.h"
#include "core/paging/alert_title.h"
#include "core/state/time_words.h"
#include "daemon/common/delivery.h"
#include "spec/advised_commands.h"
#include "spec/parse.h"
#include "spec/up_service.h"
#include "tests/cli/golden.h"
#include "tests/support/told_story.h"

namespace fettle::core::situations_test {

using cli::golden::printed;
using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr const char* kGateway =
    "traffic: {kind: gateway, listen: '127.0.0.1:8000', hosts: [gpu1]}";

Spec spec_with(const std::string& nodes, const std::string& traffic) {
  const std::string text = "version: 2\nservices:\n  - name: chat\n    engine: vllm\n    nodes: [" +
                           nodes + "]\n    " + traffic +
                           "\nreceivers: [{name: oncall, kind: webhook, url: 'http://pager/'}]\n"
                           "route: {receiver: oncall}\n";
  spec::Parsed parsed = spec::parse({{"spec", text}}, spec::Strictness::Apply);
  if (!parsed.spec) throw std::runtime_error(to_string(parsed.diagnostics.front()));
  return *std::move(parsed.spec);
}

Spec one_unit(const std::string& traffic = kGateway) {
  return spec_with("{name: chat-gpu1, address: '127.0.0.1:28000', host: gpu1, unit: vllm.service}",
                   traffic);
}

cli::up::Settings up_settings() {
  return {.paths = {.folder = "/srv/state/fettle/chat", .name = "chat"},
          .listen = {"127.0.0.1", 8080},
          .web_ui = {"127.0.0.1", 7710},
          .command = {"vllm", "serve", "Qwen/Qwen3-32B"},
          .engine_node = "chat-gpu1",
          .receiver_url = "http://pager/",
          .receiver_kind = "webhook"};
}

cli::up::Server up_server() {
  cli::up::Server server{"chat-gpu1", {"127.0.0.1", 8000}};
  server.numeric = server.address;
  server.identity = {true, "vllm", "it says so", "Qwen/Qwen3-32B"};
  server.identity.listed_model = server.identity.model;
  server.identity.listed_ids = {server.identity.model};
  return server;
}

Spec under_up() {
  cli::up::Settings settings = up_settings();
  settings.host = "gpu1";
  return cli::up::spec_of(cli::up::services_of({up_server()}).value(), settings).value();
}

/// The service chat has served since the morning. A restart stays open until the test ends it.
class Site : public ToldStory {
 public:
  explicit Site(const Spec& spec, const std::vector<std::string>& hosts = {"gpu1"})
      : ToldStory(spec, hosts), self_(leader = hosts.front()) {
    for (const std::string& host : hosts) {
      MemberFacts facts = state().members.at(host);
      facts.allow = {{"units", {"*"}}, {"gateway", {"*"}}};
      meets(facts);
    }
    acts[kRestartUnit] = TaskState::Open;
    for (const NodeSpec& one : spec.services[0].nodes) {
      spawns(one.name);
      passes(one.name);
    }
    waits(hours(9));
    forget_so_far();
  }

  [[nodiscard]] const State& state() const { return engine.state(); }

  /// No request runs meanwhile.
  void waits(Duration time) {
    constexpr Duration kStep = seconds(1);
    const bool is_steered = !state().spec.services[0].traffic.kind.empty();
    for (const Duration part : {std::min(time, kStep), time - std::min(time, kStep)}) {
      std::map<std::string, ServerView> servers;
      for (const auto& [name, one] : state().nodes)
        servers[name] = {.idle = one.admin != Admin::InService, .pending = Pending::None};
      if (is_steered) shows(self_, servers);
      live(part);
    }
    tell(command::Wake{});
  }

  /// Each member that asks the question reports this.
  void finds(const std::string& name, const ClassOpinion& found, const Diagnosis& diagnosis = {}) {
    for (const std::string& member : std::vector(lookers_from(node(name), found.question.from))) {
      if (state().lost.contains(member)) continue;
      Opinion opinion{.node = name,
                      .watch_revision = watch_revision_of(state(), name, member),
                      .sequence = ++sequence};
      if (node(name).opinions.contains(member))
        opinion.classes = node(name).opinions.at(member).classes;
      std::erase_if(opinion.classes,
                    [&](const auto& old) { return old.question == found.question; });
      opinion.classes.push_back(found);
      opinion.diagnosis = diagnosis;
      tell(command::ReportOpinions{member, "i-" + member, {opinion}});
    }
    live(Duration{0});
  }

  void passes(const std::string& name) {
    for (const ProbeSpec& probe : std::vector(state().spec.services[0].probes)) {
      finds(name, {.question = probe.question(),
                   .grade = Verdict::Healthy,
                   .outcome = Outcome::Pass,
                   .ends_start = true});
    }
  }

  void spawns(const std::string& name, StopSign sign = StopSign::None) {
    finds(name, {.question = kProcess,
                 .grade = Verdict::Healthy,
                 .outcome = Outcome::Pass,
                 .host = {.stop = sign, .life = ++lives_, .start = kSeen}});
  }

  void exits(const std::string& name, const std::string& how, const Diagnosis& diagnosis = {},
             StopSign sign = StopSign::None) {
    finds(name,
          {.question = kProcess,
           .grade = Verdict::Down,
           .outcome = Outcome::Exited,
           .host = {.text = how, .stop = sign, .start = kSeen}},
          diagnosis);
    finds(name,
          {.question = {FaultClass::Reachability},
           .grade = Verdict::Down,
           .outcome = Outcome::Refused},
          diagnosis);
  }

  void restart_ends(const TaskResult& result) {
    const auto task =
        std::ranges::find(performed.rbegin(), performed.rend(), kRestartUnit, &Task::action);
    ASSERT_NE(task, performed.rend());
    tell(command::TaskFinished{task->key, result});
    live(Duration{0});
  }

  /// Until Fettle orders the next restart.
  void awaits_restart() {
    const auto restarts = [&] {
      return std::ranges::count(performed, kRestartUnit, &Task::action);
    };
    for (int second = 0; restarts() == restarts_ && second < 1000; ++second) waits(seconds(1));
    ASSERT_GT(restarts(), std::exchange(restarts_, restarts()));
  }

  void comes_back(const std::string& name) {
    awaits_restart();
    spawns(name);
    waits(seconds(40));
    restart_ends({TaskState::Done, "", {}});
    passes(name);
  }

  void reports_outage(const std::string& clause) {
    MemberFacts facts = state().members.at(self_);
    facts.report.outages["chat"].clause = clause;
    meets(std::move(facts));
  }

  /// The three commands, and the alerts since forget_so_far().
  [[nodiscard]] std::string outputs(const std::string& name) const {
    const api::Snapshot snapshot = this->snapshot();
    std::map<std::string, api::RequestsHeard> requests;
    if (!state().spec.services[0].traffic.kind.empty()) requests["chat"].count = 120;
    nlohmann::ordered_json checks = api::doctor_view(
        snapshot, requests, [](const std::string&) { return std::vector<ProbeLooks>{}; });
    if (self_ == cli::up::kMemberName) cli::up::adapt_checks(checks);
    const bool is_only = state().nodes.size() == 1;
    std::string text = "It is " + clock_time(state().wall, state().wall, true) + ".\n";
    text += "\n$ fettle status\n" +
            printed([&] { cli::print_status(api::status_view(snapshot), false); });
    text += "\n$ fettle why" + (is_only ? "" : " " + name) + "\n" +
            printed([&] { cli::print_why(api::why_view(state(), name), false); });
    text += "\n$ fettle doctor\n" + printed([&] { cli::print_checks(checks, false); });
    return text + "\n" + (alerts_.empty() ? "No alert was sent.\n" : alerts_);
  }

  void forget_so_far() {
    begin();
    alerts_.clear();
    receiver = [this](const Alert& alert, const std::string&) {
      alerts_ += "Alert at " + clock_time(state().wall, state().wall, true) + " (" +
                 std::string(to_string(alert.severity)) +
                 "): " + spec::with_up_host(state().spec, title_of(state(), alert)) + "\n  " +
                 daemon::as_received(state(), alert).text + "\n";
      return DeliveryResult::Delivered;
    };
  }

 private:
  static inline const StartReport kSeen{.boot = 1, .sight = Sight::Port};

  [[nodiscard]] api::Snapshot snapshot() const {
    api::GroupStatus group{.cluster = state().cluster, .leader = self_, .self = self_};
    for (const auto& [name, facts] : state().members)
      group.members.push_back({.name = name, .role = "voter", .state = "follower"});
    group.notes = spec::up_comments(state().spec.sources, "note");
    return {std::make_shared<State>(api::copy_of(state(), api::StateParts::Nodes)), group};
  }

  std::string self_;
  std::string alerts_;
  std::uint64_t lives_ = 0;
  std::ptrdiff_t restarts_ = 0;
};

constexpr const char* kOnly = "chat-gpu1";
constexpr const char* kExit = "its process exited with code 1";

void record(const std::string& file, const Site& site, const std::string& node = kOnly) {
  cli::golden::expect_as_recorded(file, site.outputs(node));
}

void freezes(Site& site) {
  site.finds(kOnly,
             {.question = kProgress, .grade = Verdict::Degraded, .outcome = Outcome::NoProgress});
}

Diagnosis out_of_memory(Diagnosis::Source source) {
  return diagnose_error(
      source, "torch.OutOfMemoryError: CUDA out of memory. Tried to allocate 1.50 GiB.", {});
}

TEST(Situation, Healthy) { record("healthy", Site(under_up(), {cli::up::kMemberName})); }

TEST(Situation, StartingAfterItsOwnersRestart) {
  Site site(one_unit());
  site.exits(kOnly, "it was stopped", {}, StopSign::Stopped);
  site.spawns(kOnly, StopSign::Starting);
  site.waits(seconds(20));
  record("starting", site);
}

TEST(Situation, FrozenWithARestartDue) {
  Site site(under_up(), {cli::up::kMemberName});
  freezes(site);
  site.waits(minutes(1));
  site.reports_outage("5 of 5 requests failed or stood still within a minute");
  site.waits(seconds(15));
  record("frozen", site);
}

TEST(Situation, CrashLoopWithACause) {
  Site site(one_unit());
  for (int crash = 0; crash < 3; ++crash) {
    if (crash > 0) site.comes_back(kOnly);
    site.waits(minutes(1));
    site.forget_so_far();
    site.exits(kOnly, kExit, out_of_memory(Diagnosis::Source::ServingLog));
  }
  site.waits(seconds(15));
  record("crash_loop", site);
}

TEST(Situation, FailedStartAfterAChange) {
  Site site(one_unit());
  Diagnosis found = out_of_memory(Diagnosis::Source::StartLog);
  found.holder = "`python3` (pid 4121) holds 9 of 24 GiB.";
  found.changes = "the flag --max-model-len has changed";
  site.exits(kOnly, "it was stopped", {}, StopSign::Stopped);
  site.spawns(kOnly, StopSign::Starting);
  site.waits(seconds(30));
  site.exits(kOnly, kExit, found, StopSign::ByItself);
  for (int start = 0; start < 2; ++start) {
    site.awaits_restart();
    site.spawns(kOnly);
    site.waits(seconds(30));
    site.exits(kOnly, kExit, found);
    site.restart_ends({TaskState::Failed, "exit code 1", {{kStartEnded, true}}});
  }
  site.waits(seconds(15));
  record("failed_start", site);
}

TEST(Situation, StoppedByItsOwner) {
  Site site(one_unit());
  site.tell(command::Stop{.name = kOnly, .by = "anna", .reason = "training tonight"});
  for (int step = 0; step < 3; ++step) site.waits(seconds(1));
  site.exits(kOnly, "it was stopped");
  site.waits(minutes(5));
  record("stopped", site);
}

TEST(Situation, Maintenance) {
  Site site(under_up(), {cli::up::kMemberName});
  site.tell(
      command::Maintain{.node = kOnly, .length = hours(1), .by = "anna", .reason = "a new driver"});
  for (int step = 0; step < 3; ++step) site.waits(minutes(1));
  record("maintenance", site);
}

TEST(Situation, RequestsFailWhileItsHealthIsGreen) {
  Site site(one_unit());
  const auto finds = [&](const Diagnosis& found) {
    site.finds(kOnly,
               {.question = {FaultClass::Reachability},
                .grade = Verdict::Healthy,
                .outcome = Outcome::Pass},
               found);
  };
  finds({.is_pending = true});  // as a host reports while it has no fault to explain
  site.reports_outage("24 of 24 requests failed or stood still within a minute");
  finds(diagnose_error(Diagnosis::Source::ServingLog,
                       "jinja2.exceptions.TemplateSyntaxError: unexpected '}'", {}));
  site.waits(seconds(15));
  record("requests_fail", site);
}

TEST(Situation, Slow) {
  Site site(one_unit());
  const auto& probes = site.state().spec.services[0].probes;
  const auto canary =
      std::ranges::find_if(probes, [](const auto& one) { return is_canary(one.question()); });
  site.finds(
      kOnly,
      {.question = canary->question(), .grade = Verdict::Degraded, .outcome = Outcome::Slow});
  site.waits(minutes(3));
  record("slow", site);
}

TEST(Situation, AUnitWithoutTheGateway) {
  Site site(one_unit(""));
  record("no_gateway_healthy", site);
  site.exits(kOnly, "its process was killed by signal 11 (SIGSEGV)");
  site.awaits_restart();
  site.spawns(kOnly);
  site.waits(seconds(15));
  record("no_gateway_crashed", site);
}

TEST(Situation, OneOfThreeReplicasIsDown) {
  const std::vector<std::string> nodes{
      "{name: chat-1, address: '10.0.0.1:8001', host: gpu1, unit: vllm.service}",
      "{name: chat-2, address: '10.0.0.2:8001', host: gpu2, unit: vllm.service}",
      "{name: chat-3, address: '10.0.0.3:8001', host: gpu3, unit: vllm.service}"};
  Site site(spec_with(joined(nodes), kGateway), {"gpu1", "gpu2", "gpu3"});
  site.exits("chat-2", kExit);
  site.awaits_restart();
  site.spawns("chat-2");
  site.waits(minutes(3));
  record("replica_down", site, "chat-2");
}

TEST(Situation, APlaybookKeepsAHealthyReplicaOut) {
  const std::string nodes =
      "{name: chat-1, address: '10.0.0.1:8001', host: gpu1, unit: vllm@1.service}, "
      "{name: chat-2, address: '10.0.0.1:8002', host: gpu1, unit: vllm@2.service}";
  const std::string playbooks =
      "\nplaybooks: [{name: cool-down, mode: enforce, trigger: {when: gpu.temperature > 88}, "
      "steps: "
      "[{id: out, action: traffic.isolate}, {id: rest, action: wait.time, input: {for: 10m}}]}]";
  Site site(spec_with(nodes, kGateway + playbooks));
  site.tell(command::RunPlaybook{.playbook = "cool-down", .node = "chat-2", .by = "anna"});
  for (int step = 0; step < 3; ++step) site.waits(minutes(1));
  record("playbook_keeps_out", site, "chat-2");
}

TEST(ATriggersFileThatIsNotAllowed, IsNamedByWhyAndForEachHostByDoctor) {
  const std::string nodes =
      "{name: chat-1, address: '10.0.0.1:8001', host: gpu1, unit: vllm.service}, "
      "{name: chat-2, address: '10.0.0.2:8001', host: gpu2, unit: vllm.service}";
  const std::string playbooks =
      "\nplaybooks: [{name: fans, trigger: {log: FAN FAILED, file: /var/log/bmc.log}, "
      "limits: {max_attempts: 3}, "
      "steps: [{id: tell, action: notify.send, input: {receiver: oncall, text: A fan failed.}}]}]";
  const std::string text =
      Site(spec_with(nodes, kGateway + playbooks), {"gpu1", "gpu2"}).outputs("chat-1");
  EXPECT_TRUE(text.contains("fans: its trigger cannot fire: the allow-list of gpu1")) << text;
  EXPECT_TRUE(text.contains("/var/log/bmc.log; the allow-list of gpu2")) << text;
}

TEST(TheCauseOfAnIncident, OutlastsASlowProbeOnTheWayBackFromItsRestart) {
  Site site(one_unit());
  site.exits(kOnly, kExit);
  const IncidentId id = site.node(kOnly).incident.value();
  site.awaits_restart();
  site.spawns(kOnly);
  site.finds(kOnly, {.question = kProgress, .grade = Verdict::Degraded, .outcome = Outcome::Slow});
  for (const ProbeSpec& probe : std::vector(site.state().spec.services[0].probes)) {
    if (probe.question() == kProgress) continue;
    site.finds(kOnly,
               {.question = probe.question(), .grade = Verdict::Healthy, .outcome = Outcome::Pass});
  }
  ASSERT_EQ(site.node(kOnly).verdict, Verdict::Degraded);
  EXPECT_TRUE(is_death(site.state().incidents.at(id).cause));
  EXPECT_TRUE(site.state().incidents.at(id).earlier_faults.empty());
}

TEST(Situation, AHostOfAModelOnTwoHostsIsLost) {
  Site site(spec_with("{name: chat-gpu1, address: '10.0.0.1:8001', parts: [{host: gpu1, unit: "
                      "head.service}, {host: gpu2, unit: worker.service}]}",
                      kGateway),
            {"gpu1", "gpu2", "gpu3"});
  site.loses("gpu2");
  site.finds(kOnly, {.question = {FaultClass::Reachability},
                     .grade = Verdict::Down,
                     .outcome = Outcome::Refused});
  site.waits(minutes(1));
  record("lost_host", site);
}

/// The lines that come from the state machine, without the engine's own output.
TEST(Situation, UpStartsAndRepairsACrash) {
  const cli::up::Settings settings = up_settings();
  Site site(under_up(), {cli::up::kMemberName});
  std::string text = "$ fettle up --name chat --receiver URL -- vllm serve Qwen/Qwen3-32B\n" +
                     cli::up::greeting(settings, site.state().spec, up_server()) + "\n";
  cli::up::EngineEvents events("chat");
  std::string outlook;
  const auto note = [&](const std::string& line) {
    const std::string time = to_string(site.state().wall).substr(11, 8);
    if (!line.empty()) text += "fettle: " + time + "  " + line + "\n";
  };
  site.on_effects = [&] {
    for (const effect::Happened& one : site.effects_of<effect::Happened>()) {
      const nlohmann::ordered_json event = api::event_view(one.event);
      note(events.sentence(event));
      if (!cli::up::changes_outlook(event)) continue;
      const std::string now =
          cli::up::outlook_sentences(api::services_view(site.state())[0]["summary"]);
      if (std::exchange(outlook, now) != now) note(now);
    }
  };
  site.exits(kOnly, "its process was killed by signal 11 (SIGSEGV)");
  site.comes_back(kOnly);
  site.waits(minutes(1));
  cli::golden::expect_as_recorded("up", text);
}

}  // namespace fettle::core::situations_test

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  fettle::cli::golden::rewrites = argc > 1 && std::string_view(argv[1]) == "--rewrite";
  return RUN_ALL_TESTS();
}
