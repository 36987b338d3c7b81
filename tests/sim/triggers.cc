#include "tests/sim/triggers.h"

#include <algorithm>
#include <array>
#include <cstdio>

#include "base/check.h"
#include "base/rng.h"
#include "core/detect/trigger_judge.h"
#include "core/driver/virtual_group.h"
#include "core/repair/start_obstacles.h"
#include "spec/parse.h"

namespace fettle::sim::triggers {
namespace {

using core::Time;
using std::chrono::seconds;
namespace command = core::command;

/// Fettle must know of an engine's start or end after this time.
constexpr seconds kNoticedWithin(10);
constexpr int kChaosSeconds = 300;
constexpr int kSettlesWithinSeconds = 1800;

std::string drawn_playbook(const std::string& name, const std::string& trigger, bool steered,
                           Rng& rng) {
  const std::string pause =
      "{id: pause, action: wait.time, input: {for: " + std::to_string(rng.between(5, 40)) + "s}}, ";
  const std::string restart = "{id: restart, action: unit.restart}";
  const std::array shapes{
      restart, pause + restart,
      "{id: stop, action: unit.stop}, " + pause + "{id: start, action: unit.start}",
      "{id: out, action: traffic.isolate}, " + pause + restart +
          ", {id: well, action: wait.healthy}, {id: back, action: traffic.restore}"};
  return "  - {name: " + name + ", mode: enforce, trigger: {" + trigger +
         "}, limits: {max_attempts: 10}, steps: [" + shapes.at(rng.between(0, steered ? 3 : 2)) +
         "]}\n";
}

core::Spec drawn_spec(Rng& rng, std::uint32_t level) {
  const bool steered = rng.chance(50);
  std::string text = "version: 2\nservices:\n  - name: chat\n    engine: generic\n    nodes:\n";
  for (std::uint64_t i = rng.between(1, 3); i > 0; --i) {
    const std::string number = std::to_string(i);
    text.append("      - {name: n" + number)
        .append(", address: '127.0.0.1:800" + number)
        .append("', host: m1, unit: n" + number + ".service}\n");
  }
  if (steered) text += "    traffic: {kind: gateway, host: m1, listen: '127.0.0.1:8080'}\n";
  text +=
      "receivers: [{name: oncall, kind: webhook, url: 'http://127.0.0.1/'}]\nroute: {receiver: "
      "oncall}\nplaybooks:\n";
  text += drawn_playbook("nightly", "schedule: every 2m", steered, rng);
  text += drawn_playbook("line", "log: no usable GPU", steered, rng);
  text += drawn_playbook("leak", "when: gpu.memory_percent > 95", steered, rng);
  if (level >= core::kGateStopTable) {
    text +=
        "  - {name: heat, mode: enforce, protective: true, trigger: {when: gpu.temperature > 90}, "
        "limits: {max_attempts: 100}, "
        "steps: [{id: stop, action: unit.stop}, {id: cool, action: wait.time, input: {for: 15s}}, "
        "{id: start, action: unit.start}]}\n";
  }
  const spec::Parsed parsed = spec::parse({{"chat.yaml", text}}, spec::Strictness::Apply);
  FETTLE_ASSERT(parsed.spec);
  return *parsed.spec;
}

/// What is true of a node, whatever Fettle thinks.
struct Engine {
  Time serves_from;  // kNever: it has no process
  Time absent_since;
  Time model_returns_at;
  Time hot_since = core::kNever;
  std::optional<RunId> out_by;  // the run that took it out of traffic
  bool leaks = false;
  bool is_maintained = false;
  core::TriggerJudge judge;
};

enum class OrderedBy : std::uint8_t { Nobody, Operator, Force };

class Play {
 public:
  Play(std::uint64_t seed, std::uint32_t level, bool tracing)
      : rng_(seed), level_(level), tracing_(tracing), group_(drawn_spec(rng_, level), level) {
    core::TriggerWatches watches;
    for (const core::PlaybookSpec& playbook : group_.state().spec.playbooks)
      watches[playbook.name] = {playbook.trigger, true};
    for (const auto& [name, node] : group_.state().nodes) engines_[name].judge.watch(watches);
    group_.set_heard([this](const std::vector<core::Effect>& effects) { heard(effects); });
  }

  Outcome run() {
    group_.live_until(now() + (2 * kNoticedWithin));
    for (int second = 0; second < kChaosSeconds; ++second) {
      if (rng_.chance(7)) disturb();
      live_a_second();
    }
    for (auto& [name, engine] : engines_) {
      engine.judge.watch({});
      engine.hot_since = core::kNever;
      if (engine.is_maintained) toggle_maintenance(name);
    }
    for (int second = 0; second < kSettlesWithinSeconds && !is_settled(); ++second) live_a_second();
    if (!is_settled()) broken("a node stays down or out of traffic, or a run stays open");
    return outcome_;
  }

 private:
  [[nodiscard]] Time now() const { return group_.now(); }
  [[nodiscard]] core::WallTime wall() const { return {now().ns / 1'000'000}; }
  seconds some_seconds(std::uint64_t least, std::uint64_t most) {
    return seconds(rng_.between(least, most));
  }

  void note(const std::string& what) {
    outcome_.trace_hash = (outcome_.trace_hash * 31) + stable_hash(what);
    if (tracing_)
      std::fprintf(stderr, "%8.3f %s\n", static_cast<double>(wall().ms) / 1000, what.c_str());
  }
  void broken(const std::string& what) {
    note("BROKEN " + what);
    if (outcome_.violation.empty()) outcome_.violation = what;
  }

  [[nodiscard]] bool is_settled() const {
    return group_.state().open.empty() && std::ranges::all_of(engines_, [this](const auto& one) {
             return one.second.serves_from <= now() &&
                    group_.state().nodes.at(one.first).admin == core::Admin::InService;
           });
  }

  void disturb() {
    auto& [name, engine] = *std::next(
        engines_.begin(), static_cast<std::ptrdiff_t>(rng_.between(0, engines_.size() - 1)));
    const std::array kinds{"freeze", "crash",   "line", "leak",
                           "model",  "restart", "heat", "maintain"};
    const std::string kind = kinds.at(rng_.between(0, level_ >= core::kGateStopTable ? 7 : 5));
    note(name + ": " + kind);
    if (kind == "freeze" && frozen_until_ < now()) {
      frozen_until_ = now() + some_seconds(10, 50);
      group_.order(command::Freeze{.length = frozen_until_ - now()});
    }
    if (kind == "crash") end_process(engine);
    if (kind == "line") engine.judge.matched("line", "no usable GPU", wall());
    if (kind == "leak") engine.leaks = true;
    if (kind == "model") engine.model_returns_at = now() + some_seconds(20, 60);
    if (kind == "restart") restart(name);
    if (kind == "heat" && engine.serves_from != core::kNever)
      engine.hot_since = std::min(engine.hot_since, now());
    if (kind == "maintain") toggle_maintenance(name);
  }

  void restart(const std::string& name) {
    const bool force = rng_.chance(25);
    ordering_ = force ? OrderedBy::Force : OrderedBy::Operator;
    group_.order(command::Restart{.names = {name}, .force = force, .cut_requests = true});
    ordering_ = OrderedBy::Nobody;
  }

  void toggle_maintenance(const std::string& name) {
    bool& is_maintained = engines_.at(name).is_maintained;
    is_maintained = !is_maintained;
    if (is_maintained) group_.order(command::Maintain{.node = name, .until_restored = true});
    if (!is_maintained) group_.order(command::Restore{.node = name});
  }

  void end_process(Engine& engine) {
    if (engine.serves_from <= now()) engine.absent_since = now();
    engine.serves_from = engine.hot_since = core::kNever;
    engine.leaks = false;
  }

  void live_a_second() {
    core::MemberFacts facts = group_.state().members.at("m1");
    facts.report = {};
    for (const auto& [name, engine] : engines_) {
      if (engine.model_returns_at > now())
        facts.report.start_obstacles[name] = "its model is missing";
    }
    if (facts.report != group_.state().members.at("m1").report)
      group_.order(command::UpdateMembers{.facts = {facts}});
    for (auto& [name, engine] : engines_) {
      const bool is_hot = engine.hot_since != core::kNever;
      if (is_hot && (frozen_until_ > now() || engine.is_maintained)) engine.hot_since = now();
      if (is_hot && engine.hot_since + (2 * kNoticedWithin) < now())
        broken(name + " runs hot, and is not stopped");
      group_.set_seen(name,
                      {engine.serves_from <= now() ? core::Outcome::Pass : core::Outcome::Refused});
      engine.judge.read("gpu.",
                        {{"gpu.temperature", is_hot ? 99.0 : 60.0},
                         {"gpu.memory_percent", engine.leaks ? 99.0 : 50.0}},
                        core::kNever);
      group_.set_firings(name, engine.judge.judge(now(), wall(), {}));
    }
    group_.live_until(now() + seconds(1));
  }

  void heard(const std::vector<core::Effect>& effects) {
    ++outcome_.counts[Count::Entries];
    for (const core::Effect& effect : effects) {
      if (const auto* order = std::get_if<core::effect::Perform>(&effect)) perform(order->task);
      const auto* told = std::get_if<core::effect::Happened>(&effect);
      if (told == nullptr) continue;
      const core::Event& event = told->event;
      note(event.node + " " + event.kind + " " + event.step + " " + event.value + ": " +
           event.reason);
      if (event.kind != "run.started" || !event.run) continue;
      runs_[*event.run] = {event.value,
                           event.value == "operator-restart" ? ordering_ : OrderedBy::Nobody};
    }
  }

  void perform(const core::Task& task) {
    if (task.action.starts_with("traffic.")) {
      engines_.at(core::text_option(task.input, "server")).out_by =
          task.action == "traffic.isolate" ? std::optional(task.key.run) : std::nullopt;
    }
    if (!task.action.starts_with("unit.")) return;
    ++outcome_.counts[Count::Acts];
    const std::string name = core::text_option(task.input, "node");
    Engine& engine = engines_.at(name);
    if (task.action != "unit.start") {
      check_stop(name, task);
      end_process(engine);
    }
    if (task.action == "unit.stop" || engine.serves_from != core::kNever) return;
    engine.serves_from = now() + some_seconds(3, 20);
    engine.judge.started(wall());
  }

  void check_stop(const std::string& name, const core::Task& task) {
    const auto& [playbook, ordered_by] = runs_.at(task.key.run);
    const Engine& engine = engines_.at(name);
    const std::string stops = playbook + " stops " + name;
    const bool serves = engine.serves_from <= now() - kNoticedWithin;
    if (ordered_by == OrderedBy::Nobody) {
      if (frozen_until_ > now()) broken(stops + " during a freeze");
      // A failed node is repaired for as long as its maintenance waits for the limits.
      const bool must_rest = serves || engines_.size() == 1;
      if (engine.is_maintained && must_rest) broken(stops + " during its maintenance");
    }
    if (!serves || ordered_by == OrderedBy::Force || playbook == "heat") return;
    if (engine.model_returns_at > now()) broken(stops + ", whose model is missing");
    const bool is_last =
        engines_.size() > 1 && std::ranges::all_of(engines_, [&](const auto& peer) {
          return peer.first == name || (peer.second.serves_from > now() &&
                                        peer.second.absent_since + kNoticedWithin < now());
        });
    // Users lose nothing by the stop of a node that was out of service before the run.
    const bool was_out =
        engine.is_maintained || engine.out_by.value_or(task.key.run) != task.key.run;
    if (is_last && !was_out) broken(stops + ", the last node that serves");
  }

  Rng rng_;
  std::uint32_t level_;
  bool tracing_;
  core::VirtualGroup group_;
  std::map<std::string, Engine> engines_;
  std::map<RunId, std::pair<std::string, OrderedBy>> runs_;  // with the playbook's name
  OrderedBy ordering_ = OrderedBy::Nobody;
  Time frozen_until_;
  Outcome outcome_;
};

}  // namespace

Outcome run_seed(std::uint64_t seed, std::uint32_t level, bool tracing) {
  return Play(seed, level, tracing).run();
}

}  // namespace fettle::sim::triggers
