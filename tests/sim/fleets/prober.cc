#include "tests/sim/fleets/prober.h"

#include <utility>

#include "base/check.h"
#include "core/detect/engine_reading.h"
#include "core/detect/host_readings.h"

namespace fettle::sim::fleets {

Prober::Prober(Play& play, Nodes& nodes, std::size_t member,
               const std::shared_ptr<core::WorkRecords>& records, Hooks hooks)
    : play_(play),
      label_(play.label("probe", member)),
      hooks_(std::move(hooks)),
      records_(records),
      judge_(records) {
  const bool sees_processes = member == kNodesHost && play.scenario.sees_processes;
  for (const auto& node : nodes) {
    const auto users = [this, name = node->name()] { return hooks_.users_say(name); };
    nodes_.push_back({.node = node.get(), .canary = std::make_unique<Canary>(play, *node, users)});
    nodes_.back().progress =
        std::make_unique<ProgressProbe>(play, *node, *nodes_.back().canary, users, sees_processes);
    Node* const local = nodes_.back().local = member == kNodesHost ? node.get() : node->worker();
    if (local == nullptr) continue;
    nodes_.back().stops.heard(play.now(), local->run_facts());
    local->on_change = [this, local, &node = *node] {
      nodes_[node_index(node.name())].stops.heard(play_.now(), local->run_facts());
      times_.alarm(node.name(), {play_.now()});
      arm();
    };
  }
}

/// The spec never changes here, so each probe stays. Those of the GPU and the kernel are left out.
void Prober::watch(const std::vector<core::Watch>& watches) {
  static const std::map<std::string, void (Prober::*)(const Target&)> kLooks{
      {"tcp", &Prober::look_at_port},        {"http", &Prober::look_at_health},
      {"director", &Prober::look_at_users},  {"engine", &Prober::look_at_counters},
      {"process", &Prober::look_at_process}, {"inference", &Prober::ask_canary}};
  judge_.watch(watches);
  for (const core::Watch& watch : watches) {
    Canary& canary = *nodes_[node_index(watch.node)].canary;
    canary.hints = watch.hints;
    canary.observers = watch.turn.of;
    canary.work = &records_->of(watch.service, watch.node);
  }
  const core::LookTimes::Changes changes = times_.watch(watches, {play_.now()});
  FETTLE_ASSERT(changes.gone.empty());
  for (const auto& [target, watch] : changes.added) {
    const auto look = kLooks.find(target->spec.kind);
    probes_.resize(std::max<std::size_t>(probes_.size(), target->id + 1));
    probes_[target->id].look = look == kLooks.end() ? nullptr : look->second;
  }
  arm();
}

void Prober::hurry(const std::string& node, core::Duration gap, core::Question which) {
  times_.hurry(node, gap, {play_.now()}, which);
  arm();
}

void Prober::hurry_for_policy(const Target& target, const core::UsersSay& users) {
  if (probed(target).canary->policy.take_hurry(users))
    times_.hurry(target.node, core::LookTimes::kCanaryGap, {play_.now()});
}

void Prober::arm() {
  const core::Time due = times_.due();
  if (due >= armed_) return;
  armed_ = due;
  play_.clock.at(Play::instant_of(due), [this, due] {
    if (armed_ != due || is_retired_) return;
    for (const auto& [target, late] : times_.begin({play_.now()}).begin) {
      Probe& probe = probes_[target->id];
      probe.began = play_.clock.now();
      if (probe.look != nullptr) (this->*probe.look)(*target);
    }
    armed_ = core::kNever;
    arm();
  });
}

std::function<void(core::Sample)> Prober::await(const Target& target, core::Outcome late) {
  const auto end = [this, &target, number = probes_[target.id].number](core::Sample sample) {
    if (probes_[target.id].number != number) return;
    sample.latency = play_.clock.now() - probes_[target.id].began;
    finish(target, std::move(sample));
  };
  play_.clock.after(target.spec.timeout, [end, late] { end({.outcome = late}); });
  return [this, end](const core::Sample& sample) {
    play_.clock.after(kHop, [end, sample] { end(sample); });
  };
}

/// One more pass leaves all as it is, once the judge has found the node healthy by this probe.
void Prober::pass(const Target& target) {
  if (probes_[target.id].passes < target.spec.rise) {
    return finish(target, {.outcome = core::Outcome::Pass, .running = probed(target).running});
  }
  times_.finished(target, {.counted = core::Outcome::Pass}, {play_.now()});
}

void Prober::look_at_port(const Target& target) {
  if (probed(target).node->listens()) return pass(target);
  finish(target, {.outcome = core::Outcome::Refused});
}

void Prober::look_at_health(const Target& target) {
  using core::Outcome;
  Node& node = *probed(target).node;
  if (!node.listens()) return finish(target, {.outcome = Outcome::Refused});
  node.get_health([end = await(target, Outcome::Timeout)](std::uint16_t status) {
    if (status == 0) return end({.outcome = Outcome::Reset});

    end({.outcome = status == gateway::status::kOk ? Outcome::Pass : Outcome::BadStatus,
         .readings = {{"status", static_cast<double>(status)}}});
  });
}

void Prober::look_at_users(const Target& target) {
  core::UsersSay users = hooks_.users_say(target.node);
  hurry_for_policy(target, users);
  const auto running = users.counts_running ? std::optional(users.running) : std::nullopt;
  const bool is_same = std::exchange(probed(target).running, running) == running;
  if (users.outcome == core::Outcome::Pass && is_same) return pass(target);
  core::Sample sample{.outcome = users.outcome, .detail = std::move(users.why), .running = running};
  if (users.waited > core::Duration{0}) sample.readings[core::kWaited] = users.waited;
  finish(target, std::move(sample));
}

void Prober::look_at_counters(const Target& target) {
  probed(target).progress->read(await(target, core::Outcome::Nothing));
}

void Prober::ask_canary(const Target& target) {
  probed(target).canary->look(target.spec.timeout, [this, &target](core::Sample sample) {
    finish(target, std::move(sample));
  });
}

/// As probes/process.cc does it.
void Prober::look_at_process(const Target& target) {
  using core::Outcome;
  const Node& node = *probed(target).local;
  const core::StopSign stop = probed(target).stops.sign(play_.now());
  if (!play_.scenario.sees_processes) {
    return finish(target, {.outcome = Outcome::Nothing, .host = {.stop = stop}});
  }
  core::Sample sample{.outcome = Outcome::Exited,
                      .host = {.text = "its process has ended", .remedy = core::Remedy::Restart}};
  if (node.has_process() && stop != core::StopSign::Stopped) sample = sample_process(target);
  if (node.is_stopped() && node.unit_facts().forgotten) sample = {.outcome = Outcome::Nothing};
  if (play_.scenario.parts) sample.host.part = part_report(probed(target), stop);
  sample.host.stop = stop;
  sample.host.start.boot = node.boots();
  sample.host.start.sight = &node == probed(target).node ? core::Sight::Port : core::Sight::Engine;
  sample.host.life = node.has_process() ? node.life() + 1 : 0;
  finish(target, std::move(sample));
}

core::PartReport Prober::part_report(const Probed& known, core::StopSign stop) {
  const Node& part = *known.local;
  const std::string unit = part.name() + ".service";
  return {.head = known.local == known.node ? unit : "",
          .lives = {{unit, part.has_process() ? part.life() + 1 : 0}},
          .ended = !part.has_process() && stop == core::StopSign::ByItself ? unit : ""};
}

/// The processes are read once a second, however often their probe runs.
core::Sample Prober::sample_process(const Target& target) {
  Probed& known = probed(target);
  const Node& node = *known.local;
  if (known.node->listens()) known.port_seen_in = node.life();
  const bool port_open = known.port_seen_in == node.life();
  core::Sample sample{.outcome = core::Outcome::Pass};
  sample.host.start.recipe = {.command = 1};
  sample.readings["age"] = core::Duration(play_.clock.now() - node.started_at());
  if (play_.now() - known.sampled_at < milliseconds(500)) return sample;
  const double passed =
      core::seconds_in(play_.now() - std::exchange(known.sampled_at, play_.now()));
  const HostSigns before = std::exchange(known.signs, node.host_signs());
  const HostSigns& signs = known.signs;
  const core::UsersSay users = hooks_.users_say(target.node);
  const core::CanaryHints& hints = known.canary->hints;
  const bool may_start = !port_open || hints.must_prove;
  const bool has_details = may_start || known.wants_details;
  const double core_wait = core::seconds_in(signs.core_wait - before.core_wait) / passed;
  sample.processes = {
      {.at = play_.now(),
       .has_details = has_details,
       .cpu = signs.cpu,
       .stopped_cpu = node.is_frozen() ? std::optional(signs.cpu) : std::nullopt,
       .disk_reads = signs.disk_bytes,
       .io = has_details ? std::optional(signs.io_bytes) : std::nullopt,
       .core_wait = core_wait,
       .faulted_bytes = node.allocates() ? signs.anonymous_bytes : 0,
       .loaded_bytes = has_details ? signs.downloaded_bytes - before.downloaded_bytes : 0,
       .new_clients = has_details ? signs.clients - std::min(signs.clients, before.clients) : 0,
       .anonymous_bytes = signs.anonymous_bytes,
       .gpu = signs.gpu,
       .gpu_neighbour = signs.gpu_neighbour,
       .is_engine = true,
       .port_open = port_open,
       .may_start = may_start,
       .canary_waits = known.canary->waits(),
       .canary_responded = Play::time_of(known.canary->responded_at()),
       .requests_wait = users.unanswered > 0,
       .work_reported = hints.has_work || (node.is_frozen() && hints.must_prove)}};
  sample.readings[core::kContention] = core_wait;
  sample.readings[core::kGpuContended] = signs.gpu_neighbour;
  return sample;
}

void Prober::finish(const Target& target, core::Sample sample) {
  if (is_retired_) return;
  Probe& probe = probes_[target.id];
  ++probe.number;
  ++play_.counts[Count::Looks];
  sample.node = target.node;
  sample.probe = target.spec.name;
  sample.at = Play::time_of(probe.began);
  sample.from = target.spec.from;
  sample.canary = is_canary(target.spec.question()) && target.spec.affects == core::Affects::Down;
  const core::Judgement judgement = judge_.observe(sample, core::Duration{0});
  if (judgement.read) {
    sample = *judgement.read;
    probed(target).wants_details = judgement.needs.details;
    if (play_.tracing && judgement.opinion)
      play_.trace(label_, "activity at " + sample.node + ": " +
                              core::text_reading(sample.readings, "activity"));
  }
  const bool is_news = std::exchange(probe.last, judgement.counted) != judgement.counted;
  if (play_.tracing && (is_news || sample.canary)) {
    play_.trace(label_, sample.probe + " at " + sample.node + ": " +
                            std::string(to_string(sample.outcome)) + ", counted as " +
                            std::string(to_string(judgement.counted)) +
                            (sample.skipped ? " (skipped)" : " ") + sample.detail);
  }
  probe.passes = judgement.counted == core::Outcome::Pass ? probe.passes + 1 : 0;
  hooks_.probed(sample, judgement.counted);
  times_.finished(target, judgement, {play_.now()});
  Canary& canary = *probed(target).canary;
  canary.policy.probed(target.spec.question(), sample, judgement, canary.work->counters,
                       play_.now());
  if (sample.canary) hurry_for_policy(target, hooks_.users_say(target.node));
  arm();
  if (judgement.opinion) hooks_.report(*judgement.opinion);
}

}  // namespace fettle::sim::fleets
