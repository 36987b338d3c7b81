#include "tests/sim/fleets/site.h"

#include <array>
#include <utility>

#include "base/check.h"
#include "core/paging/alert_title.h"
#include "core/repair/drift.h"
#include "spec/parse.h"

namespace fettle::sim::fleets {
namespace {

constexpr const char* kService = "chat";
constexpr Instant kCommitTakes = milliseconds(3);

std::string incarnation_of(const std::string& member) { return "i-" + member; }

core::Spec spec_of(const Scenario& scenario) {
  const std::string ip = scenario.members == 1 ? "127.0.0.1" : "10.0.0.1";
  std::string hosts = member_name(0);
  for (std::size_t i = 1; i < scenario.members; ++i) hosts += ", " + member_name(i);
  const char* profile = scenario.is_vllm() ? "vllm" : scenario.is_ollama() ? "ollama" : "llamacpp";
  std::string text = std::string("version: 2\nservices:\n  - name: ") + kService +
                     "\n    engine: " + profile + "\n    model: {id: m}\n    nodes:\n";
  if (scenario.parts) {
    std::array<std::string, 2> parts{"{host: m1, unit: n0.service}",
                                     "{host: m2, unit: n1.service}"};
    if (scenario.parts->worker_first) std::swap(parts[0], parts[1]);
    text += "      - {name: n0, address: \"" + ip + ":8000\", parts: [" + parts[0] + ", " +
            parts[1] + "]}\n";
  }
  for (std::size_t i = 0; i < scenario.machines.size() && !scenario.parts; ++i) {
    text += "      - {name: " + node_name(i) + ", address: \"" + ip + ":" +
            std::to_string(8000 + i) + "\", host: " + member_name(kNodesHost) +
            ", unit: " + node_name(i) + ".service" +
            (scenario.fault == Fault::SharedGpu ? ", gpus: [0]}\n" : "}\n");
  }
  text += "    traffic: {kind: gateway, hosts: [" + hosts + "], listen: \"" +
          GatewayProxy::kListen +
          "\"}\n"
          "receivers: [{name: oncall, kind: webhook, url: \"http://127.0.0.1/hook\"}]\n"
          "route: {receiver: oncall}\n";
  if (scenario.unseen == Unseen::Playbook) {
    text +=
        "playbooks: [{name: rest, mode: enforce, trigger: {verdict: manual}, steps: ["
        "{id: out, action: traffic.isolate}, {id: rest, action: wait.time, input: {for: 6m}}, "
        "{id: in, action: traffic.restore}]}]\n";
  }
  const spec::Parsed parsed = spec::parse({{"chat.yaml", text}}, spec::Strictness::Apply);
  FETTLE_ASSERT(parsed.spec);
  return *parsed.spec;
}

}  // namespace

Site::Member::Member(Site& site, std::size_t index)
    : number(index),
      name(member_name(index)),
      gateway(site.play_, site.nodes_, index),
      watcher(site.play_, site.nodes_, index, records, gateway,
              {.hurry = [this](const std::string& node, core::Duration gap,
                               core::Question which) { probers.back().hurry(node, gap, which); },
               .report =
                   [this, &site](core::DirectorView view) {
                     auto news =
                         news_of(site.engine_.state(), {name, {{kService, std::move(view)}}});
                     if ((!news.views.empty() || !news.asked.empty()) && !is_away)
                       site.propose(core::command::Heard(std::move(news)));
                   }}) {
  begin_probes(site);
}

void Site::Member::begin_probes(Site& site) {
  if (!probers.empty()) probers.back().retire();
  revision.reset();
  probers.emplace_back(
      site.play_, site.nodes_, number, records,
      Prober::Hooks{
          .users_say = [this](const std::string& node) { return watcher.users_say(node); },
          .probed = [this](const core::Sample& sample,
                           core::Outcome counted) { watcher.probed(sample, counted); },
          .report =
              [this, &site](core::Opinion opinion) {
                site.propose(
                    core::command::Heard({name, incarnation_of(name), {std::move(opinion)}}));
              }});
}

Site::Site(Play& play, Nodes& nodes, Promises& promises)
    : play_(play), nodes_(nodes), promises_(promises) {
  found_cluster();
  for (std::size_t i = 0; i < play.scenario.members; ++i) members_.emplace_back(*this, i);
  watches_changed_ = true;
  follow_state();
  if (const auto drained = play.scenario.drained) {
    play.clock.after(seconds(5), [this, node = node_name(*drained)] {
      apply(core::command::Isolate{.node = node, .by = "fleets", .force = true});
    });
  }
  if (play.scenario.fault == Fault::Restart) {
    play.clock.at(play.scenario.fault_at, [this] { restart_as_operator(); });
  }
  if (play.scenario.parts && play.scenario.parts->loss != TwoParts::Loss::None)
    play.clock.at(play.scenario.fault_at, [this] { lose_workers_member(); });
  each_second();
}

void Site::lose_workers_member() {
  // A closed link shows sooner than a silent one.
  const Instant noticed = seconds(play_.scenario.loses_power() ? 8 : 3);
  Member& member = members_.at(kWorkersHost);
  member.is_away = true;
  member.probers.back().retire();
  play_.clock.after(noticed, [this, &member] {
    apply(core::command::UpdateMembers{.lost = {{member.name, "no link"}}});
  });
  play_.clock.after(play_.scenario.parts->lost_for + seconds(1), [this, &member] {
    member.is_away = false;
    member.begin_probes(*this);
    apply(core::command::UpdateMembers{.back = {member.name}});
  });
}

void Site::found_cluster() {
  const Scenario& scenario = play_.scenario;
  std::vector<core::MemberFacts> voters;
  voters.reserve(scenario.members);
  for (std::size_t i = 0; i < scenario.members; ++i) {
    voters.push_back({.name = member_name(i),
                      .incarnation = incarnation_of(member_name(i)),
                      .level = core::kEngineLevel,
                      .allow = {{"gateway", {GatewayProxy::kListen}}, {"units", {"*"}}}});
  }
  apply(core::command::Found{"fleets", std::move(voters)});
  apply(core::command::RaiseLevel{core::kEngineLevel});
  apply(core::command::ApplySpec{.spec = spec_of(scenario), .by = "fleets"});
  if (!scenario.lost_member) return;
  const std::string name = member_name(scenario.members);
  const core::MemberFacts agent{.name = name,
                                .incarnation = incarnation_of(name),
                                .level = core::kEngineLevel,
                                .role = core::MemberRole::Agent};
  apply(core::command::UpdateMembers{.facts = {agent}});
  apply(core::command::UpdateMembers{.lost = {{name, "its host is off"}}});
}

Proxies Site::gateways() {
  Proxies all;
  for (Member& member : members_) all.push_back(&member.gateway);
  return all;
}

bool Site::is_settled() const {
  if (!engine_.state().open.empty()) return false;
  return std::ranges::all_of(nodes_, [this](const auto& node) {
    const core::NodeState& known = engine_.state().nodes.at(node->name());
    if (kept_out_by_person(known)) return true;
    if (node->compiles() || (node->worker() != nullptr && !node->is_sound())) return false;
    // Such a node is restarted for ever. These starts show that, and that the pauses grow.
    constexpr std::uint32_t kStartsInVain = 4;
    if (play_.scenario.returns == Return::Never && node->starts() >= kStartsInVain) return true;
    if (node->is_sound()) return known.admin == core::Admin::InService && !is_bad(known.verdict);
    if (repair_times_.awaits(*node)) return false;
    if (node->fault() == Fault::DeadModel) return !node->ignores_since();
    // Nothing shows the fault of an Ollama that nobody uses.
    return (play_.scenario.is_ollama() && !is_bad(known.verdict) && !node->has_work()) ||
           next_act(engine_.state(), node->name()).what == core::NextAct::What::Operator;
  });
}

void Site::propose(core::Command command) {
  play_.clock.after(kCommitTakes, [this, command = std::move(command)] { apply(command); });
}

void Site::apply(core::Command command) {
  const core::Time now = play_.now();
  core::LogEntry entry{
      .stamp = now, .wall = core::WallTime{now.ns / 1'000'000}, .command = std::move(command)};
  entry.level = engine_.state().level;
  ++play_.counts[Count::Entries];
  const core::Applied applied = engine_.apply(Index{++index_}, entry);
  for (const core::Effect& effect : applied.effects) take(effect);
  if (const std::string dead_end = dead_ends_.check(engine_); !dead_end.empty()) {
    play_.violate("no dead end: " + dead_end);
  }
  follow_state();
}

void Site::take(const core::Effect& effect) {
  namespace effects = core::effect;
  if (const auto* happened = std::get_if<effects::Happened>(&effect)) {
    take_event(happened->event);
  } else if (const auto* order = std::get_if<effects::Perform>(&effect)) {
    if (!open_tasks_.insert(order->task.key).second) return;
    play_.clock.after(kCommitTakes, [this, task = order->task] { perform(task); });
  } else if (const auto* cancel = std::get_if<effects::Cancel>(&effect)) {
    answer(cancel->key, {.state = core::TaskState::Cancelled});
  } else if (const auto* due = std::get_if<effects::Deliver>(&effect)) {
    propose(core::command::AlertBegun{due->key, member_name(0)});
  } else if (const auto* send = std::get_if<effects::Send>(&effect)) {
    deliver(*send);
  }
  watches_changed_ = watches_changed_ || std::holds_alternative<effects::WatchesChanged>(effect);
}

void Site::take_event(const core::Event& event) {
  play_.note("engine", event.node + " " + event.kind + " " + event.step + " " + event.value + " " +
                           event.reason);
  if (event.kind != "verdict.changed" || event.node.empty()) return;
  if (event.value == to_string(core::Verdict::Degraded)) ++play_.counts[Count::Degraded];
  if (event.value != to_string(core::Verdict::Down)) {
    down_.erase(event.node);
  } else if (down_.insert(event.node).second) {
    promises_.called_down(event.node, event.reason);
  }
}

void Site::follow_state() {
  const bool watches_changed = std::exchange(watches_changed_, false);
  for (Member& member : members_) {
    if (member.is_away) continue;
    if (watches_changed) tell_watches(member);
    for (core::DirectorWatch& watch : engine_.director_watches(member.name)) {
      member.watcher.watch(std::move(watch), Index{index_});
    }
  }
  const core::Time due = engine_.next_wake();
  if (due >= woken_at_) return;
  woken_at_ = due;
  play_.clock.at(std::max(Play::instant_of(due), play_.clock.now() + kHop), [this, due] {
    if (woken_at_ != due) return;
    woken_at_ = core::kNever;
    apply(core::command::Wake{});
  });
}

void Site::tell_watches(Member& member) {
  const std::vector<core::Watch> watches = engine_.watches(member.name);
  if (watches.empty()) return;
  if (member.revision && member.revision != watches.front().revision) member.begin_probes(*this);
  member.revision = watches.front().revision;
  member.probers.back().watch(watches);
}

void Site::each_second() {
  for (Member& member : members_) {
    if (member.is_away) continue;
    core::MemberReport found = member.watcher.outage_reports();
    found.merge(member.probers.back().warnings());
    const core::MemberFacts& known = engine_.state().members.at(member.name);
    if (found == known.report) continue;
    core::MemberFacts facts = known;
    facts.report = std::move(found);
    propose(core::command::UpdateMembers{.facts = {std::move(facts)}});
  }
  promises_.check(engine_.state());
  repair_times_.check();
  play_.clock.after(seconds(1), [this] { each_second(); });
}

void Site::deliver(const core::effect::Send& order) {
  const core::Alert& alert = engine_.state().outbox.at(order.key);
  if (alert.status == core::AlertStatus::Firing) ++play_.counts[Count::Alerts];
  play_.note("ALERT", std::string(to_string(alert.severity)) + ", " +
                          std::string(to_string(alert.status)) + ": " + alert.text);
  promises_.delivered(alert, core::title_of(engine_.state(), alert));
  propose(core::command::AlertFinished{.key = order.key, .by = order.by, .attempt = order.attempt});
}

void Site::perform(const core::Task& task) {
  if (std::ranges::find(members_, task.key.host, &Member::name)->is_away) {
    // The leader sends it again until its deadline.
    if (play_.now() < task.deadline) play_.clock.after(seconds(1), [this, task] { perform(task); });
    return;
  }
  ++play_.counts[Count::Acts];
  if (task.action == "unit.restart") return restart(task);
  if (task.action == "evidence.collect") return answer(task.key, {.state = core::TaskState::Done});
  FETTLE_ASSERT(task.action == "traffic.isolate" || task.action == "traffic.restore");
  steer(task, task.action == "traffic.isolate");
}

void Site::steer(const core::Task& task, bool out) {
  Member& member = *std::ranges::find(members_, task.key.host, &Member::name);
  const gateway::Reply reply = member.gateway.carry_out(
      gateway::SetServer{.service = kService,
                         .server = core::text_option(task.input, "server"),
                         .admin = out ? gateway::Admin::Maint : gateway::Admin::Ready});
  FETTLE_ASSERT(reply.error.empty());
  answer(task.key, {.state = core::TaskState::Done,
                    .output = {{"pid", reply.process},
                               {"found", std::string("ready")},
                               {"set", std::string(out ? "maint" : "ready")}}});
}

void Site::restart(const core::Task& task) {
  Node& whole = *nodes_.at(node_index(core::text_option(task.input, "node")));
  Node& node = task.key.host == member_name(kNodesHost) ? whole : *whole.worker();
  FETTLE_ASSERT(core::text_option(task.input, "unit") == node.name() + ".service");
  follow(task.key, std::make_shared<RestartTask>(play_, node, promises_, task));
}

void Site::follow(const core::TaskKey& key, const std::shared_ptr<RestartTask>& task) {
  if (!open_tasks_.contains(key)) return;
  if (const auto result = task->poll()) return answer(key, *result);
  play_.clock.after(play_.scenario.parts ? RestartTask::kPartPollEvery : RestartTask::kPollEvery,
                    [this, key, task] { follow(key, task); });
}

void Site::restart_as_operator() {
  if (play_.scenario.unseen == Unseen::Playbook)
    return apply(
        core::command::RunPlaybook{.playbook = "rest", .node = node_name(0), .by = "fleets"});
  core::command::Restart order{.by = "fleets"};
  for (const std::size_t i : play_.scenario.faulty) order.names.push_back(node_name(i));
  apply(std::move(order));
}

void Site::answer(const core::TaskKey& key, core::TaskResult result) {
  if (open_tasks_.erase(key) == 0) return;
  propose(core::command::Heard(core::command::TaskFinished{key, std::move(result)}));
}

}  // namespace fettle::sim::fleets
