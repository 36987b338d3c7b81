// EngineStory: one engine under virtual time, told as events and read as effects. It makes the
// small group (m1, m2, m3) and the small service (chat: a, b, ...) that most stories are about.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/engine/engine.h"
#include "core/model/declared.h"
#include "core/repair/weigh.h"
#include "core/state/hold.h"
#include "tests/support/story_words.h"

namespace fettle::core {

/// A service `chat` with the given nodes, steered by a HAProxy on m1, routed to `oncall`.
inline Spec story_spec(const std::vector<std::string>& nodes) {
  ServiceSpec service;
  service.name = "chat";
  service.engine = "generic";
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    NodeSpec node;
    node.name = nodes[i];
    node.address = {"10.0.0." + std::to_string(i + 11), 8000};
    node.server = nodes[i];
    service.nodes.push_back(node);
  }
  ProbeSpec port;
  port.name = "port";
  port.kind = "tcp";
  port.fault_class = FaultClass::Reachability;
  port.affects = Affects::Down;
  port.interval = std::chrono::milliseconds(500);
  port.timeout = std::chrono::seconds(2);
  port.fall = 2;
  service.probes.push_back(port);
  service.traffic.kind = "haproxy";
  service.traffic.title = "HAProxy";
  service.traffic.allow = "haproxy";
  service.traffic.place = "/run/haproxy/admin.sock";
  service.traffic.within = "be_chat";
  service.traffic.hosts = {"m1"};
  service.traffic.options["socket"] = std::string("/run/haproxy/admin.sock");
  service.traffic.options["backend"] = std::vector<std::string>{"be_chat"};
  Spec spec;
  spec.services.push_back(service);
  ReceiverSpec receiver;
  receiver.name = "oncall";
  receiver.kind = "webhook";
  spec.receivers.push_back(receiver);
  spec.route.receiver = "oncall";
  declare(spec, story_actions());
  return spec;
}

class EngineStory {
 public:
  /// The level at which the stories are told: an older one replays them against its recording.
  static inline std::uint32_t level = kEngineLevel;

  /// `supported`: the highest engine level that every member's version takes part in.
  explicit EngineStory(Spec spec, std::vector<std::string> members = {"m1", "m2", "m3"},
                       std::uint32_t supported = level,
                       std::vector<KindSpec> kinds = story_actions(),
                       const Bounds& bounds = {.proves = true})
      : engine(supported, bounds), actions(std::move(kinds)) {
    command::Found found{"test", {}};
    for (const std::string& name : members) {
      MemberFacts facts;
      facts.name = name;
      facts.incarnation = "i-" + name;
      facts.level = supported;
      found.voters.push_back(facts);
    }
    tell(found);
    if (std::min(supported, level) > 1) tell(command::RaiseLevel{std::min(supported, level)});
    tell(command::ApplySpec{.spec = std::move(spec), .by = "test"});
  }

  /// Commits the command now; its effects are kept in `effects`.
  ClientAnswer tell(Command command, const std::string& client = "") {
    if (auto* apply = std::get_if<command::ApplySpec>(&command)) declare(apply->spec, actions);
    LogEntry entry{.stamp = now,
                   .wall = WallTime{now.ns / 1'000'000},
                   .client = client,
                   .command = std::move(command),
                   .caller = caller};
    entry.level = engine.state().level;
    if (before_entry) before_entry(Index{index + 1}, entry, engine);
    Applied applied = engine.apply(Index{++index}, entry);
    if (after_entry) after_entry(entry, engine);
    entries.emplace_back(Index{index}, std::move(entry));
    effects = std::move(applied.effects);
    for (const Effect& effect : effects) {
      if (const auto* perform = std::get_if<effect::Perform>(&effect))
        performed.push_back(perform->task);
      if (const auto* due = std::get_if<effect::Deliver>(&effect)) due_alerts.push_back(due->key);
    }
    if (on_effects) on_effects();
    return applied.answer;
  }
  /// One word of a member's.
  template <typename Word>
    requires std::constructible_from<command::Heard, Word>
  ClientAnswer tell(Word word) {
    return tell(Command{command::Heard(std::move(word))});
  }
  /// The leader learns who a member is.
  void meets(MemberFacts facts) { tell(command::UpdateMembers{.facts = {std::move(facts)}}); }
  void loses(const std::string& member) {
    tell(command::UpdateMembers{.lost = {{member, "no link"}}});
  }
  void regains(const std::string& member) { tell(command::UpdateMembers{.back = {member}}); }
  void pass(Duration duration) {
    now = now + duration;
    tell(command::Wake{});
  }
  ClientAnswer says(const std::string& observer, const std::string& node, Verdict grade,
                    Outcome outcome = Outcome::Pass, bool late = false) {
    return says(observer, node,
                {.question = {FaultClass::Reachability},
                 .grade = grade,
                 .outcome = outcome,
                 .age = std::chrono::milliseconds(30),
                 .ends_start = grade == Verdict::Healthy,
                 .late = late});
  }
  /// One answer is new; the others of its opinion stay.
  ClientAnswer says(const std::string& observer, const std::string& node, ClassOpinion answer) {
    Opinion opinion{.node = node,
                    .watch_revision = watch_revision_of(engine.state(), node, observer),
                    .sequence = ++sequence};
    const auto& opinions = engine.state().nodes.at(node).opinions;
    const auto held = opinions.find(observer);
    if (held != opinions.end()) opinion.classes = held->second.classes;
    std::erase_if(opinion.classes,
                  [&](const ClassOpinion& old) { return old.question == answer.question; });
    opinion.classes.push_back(answer);
    return tell(command::ReportOpinions{observer, "i-" + observer, {opinion}});
  }
  /// Every observer of `node` says the same.
  void all_say(const std::string& node, Verdict grade, Outcome outcome = Outcome::Pass) {
    const auto observers = engine.state().nodes.at(node).observers;
    for (const std::string& observer : observers) says(observer, node, grade, outcome);
  }
  void everything_is_healthy() {
    std::vector<std::string> names;
    for (const auto& [name, node] : engine.state().nodes) names.push_back(name);
    for (const std::string& name : names) all_say(name, Verdict::Healthy);
  }
  /// The host answers the newest task it was given.
  ClientAnswer answers(TaskState state, const std::string& text = "", Options output = {}) {
    return tell(command::TaskFinished{performed.back().key, {state, text, std::move(output)}});
  }

  /// The host did what its newest task asked, at the director's process `pid`.
  ClientAnswer done(const std::string& pid, const std::string& found, const std::string& set) {
    return answers(TaskState::Done, set, {{"pid", pid}, {"found", found}, {"set", set}});
  }
  /// A host looks at its director of `chat` now and tells what it sees.
  void sees(const std::string& host, const std::string& pid,
            const std::map<std::string, ServerAdmin>& servers) {
    DirectorView view{.process = pid, .servers = {}, .problem = "", .seen = Index{index}};
    for (const auto& [node, admin] : servers) view.servers[node].admin = admin;
    tell(command::ReportDirectors{host, {{"chat", std::move(view)}}});
  }
  /// The director on `host` shows what real requests to some servers say; the others are as the log
  /// has them.
  void shows(const std::string& host, const std::map<std::string, ServerView>& servers,
             const std::string& pid = "7") {
    DirectorView view{.process = pid, .servers = servers, .problem = "", .seen = Index{index}};
    for (const auto& [name, node] : engine.state().nodes) {
      const bool out = node.admin != Admin::InService;
      ServerView& server = view.servers[name];
      server.admin = out ? ServerAdmin::Maint : ServerAdmin::Ready;
      server.sends = server.sends && !out;
    }
    tell(command::ReportDirectors{host, {{"chat", std::move(view)}}});
  }
  /// No user's request runs at any node, so a restart would cut nothing. Level 1 does not ask that.
  void no_request_runs() {
    if (level < kGateProofOfHang) return;
    std::map<std::string, ServerView> servers;
    for (const auto& [name, node] : engine.state().nodes) {
      servers[name] = {.idle = node.admin != Admin::InService, .pending = Pending::None};
    }
    shows("m1", servers);
  }
  void requests_fail(const std::string& node) {
    shows("m1", {{node, ServerView{.evidence = Evidence::Fails}}});
  }
  /// The same, with more than the state that somebody set.
  void sees_servers(const std::string& host, const std::string& pid,
                    std::map<std::string, ServerView> servers) {
    for (const auto& [name, node] : engine.state().nodes) servers.try_emplace(name);
    DirectorView view{.process = pid, .servers = std::move(servers), .seen = Index{index}};
    tell(command::ReportDirectors{host, {{"chat", std::move(view)}}});
  }
  void cannot_see(const std::string& host, const std::string& problem, bool down = false) {
    const DirectorView view{.problem = problem, .seen = Index{index}, .down = down};
    tell(command::ReportDirectors{host, {{"chat", view}}});
  }
  /// The open tasks of the last entry, by host.
  ClientAnswer host_answers(const std::string& host, TaskState state, Options output = {}) {
    for (auto task = performed.rbegin(); task != performed.rend(); ++task) {
      if (task->key.host != host) continue;
      return tell(command::TaskFinished{task->key, {state, "", std::move(output)}});
    }
    return {.ok = false};
  }

  /// The servers that tasks of this action were for, the oldest first.
  std::vector<std::string> acted_on(const std::string& action) const {
    std::vector<std::string> servers;
    for (const Task& task : performed) {
      if (task.action == action) servers.push_back(text_option(task.input, "server"));
    }
    return servers;
  }
  /// The rules that hold acts on the node back now.
  std::vector<std::string> held_by(const std::string& node) const {
    std::vector<std::string> rules;
    const Plan plan = plan_for(engine.state(), node);
    for (const auto& intent : {plan.traffic, plan.repair}) {
      if (!intent) continue;
      for (const Hold& hold : intent->holds) rules.push_back(to_string(hold.rule));
    }
    return rules;
  }
  const NodeState& node(const std::string& name) const { return engine.state().nodes.at(name); }
  const Run& last_run() const { return engine.state().runs.rbegin()->second; }
  const Incident& last_incident() const { return engine.state().incidents.rbegin()->second; }
  /// The kinds of the last entry's events, in order.
  std::vector<std::string> events() const {
    std::vector<std::string> kinds;
    for (const Effect& effect : effects) {
      if (const auto* told = std::get_if<effect::Happened>(&effect))
        kinds.push_back(told->event.kind);
    }
    return kinds;
  }
  template <typename T>
  std::vector<T> effects_of() const {
    std::vector<T> found;
    for (const Effect& effect : effects) {
      if (const auto* one = std::get_if<T>(&effect)) found.push_back(*one);
    }
    return found;
  }
  std::vector<std::string> outbox() const {
    std::vector<std::string> keys;
    for (const auto& [key, alert] : engine.state().outbox) keys.push_back(key);
    return keys;
  }

  /// For who records all stories (tests/core/stories_main.cc).
  static inline std::function<void(Index, const LogEntry&, const Engine&)> before_entry;
  static inline std::function<void(const LogEntry&, const Engine&)> after_entry;

  Engine engine;
  std::vector<KindSpec> actions;
  Caller caller;  // of the next commands
  Time now{1'000'000'000};
  std::uint64_t index = 0;
  std::uint64_t sequence = 0;
  std::vector<std::pair<Index, LogEntry>> entries;  // told so far
  std::vector<Effect> effects;
  std::function<void()> on_effects;  // after each entry
  std::vector<Task> performed;
  std::vector<std::string> due_alerts;  // by key, as the leader was asked to have them sent
};

/// A verdict's expected reason, as the stories' level words it (kGateVocabulary).
inline std::string in_level_words(std::string text) {
  if (EngineStory::level >= kGateVocabulary) return text;
  const std::pair<std::string, std::string> words[] = {{"reported by", "witness:"},
                                                       {"observers", "witnesses"}};
  for (const auto& [now, before] : words) {
    while (text.contains(now)) text.replace(text.find(now), now.size(), before);
  }
  return text;
}

}  // namespace fettle::core
