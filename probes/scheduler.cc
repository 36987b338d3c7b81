// Happy path: due → look → answer → sample → what it counts as decides when to look next.
#include "probes/scheduler.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/detect/health_path.h"
#include "probes/registry.h"

namespace fettle::probes {
namespace {

core::LookTimes::Now now() {
  const core::Time at = io::Loop::now();
  return {at, core::Duration(io::Loop::wall_now().ms * 1'000'000 - at.ns)};
}

/// What a probe sees of a server that restarts, or is put to sleep.
bool is_interruption(core::Outcome seen, core::From from) {
  using core::Outcome;
  return seen == Outcome::Refused || seen == Outcome::Reset || seen == Outcome::Exited ||
         seen == Outcome::Asleep || (seen == Outcome::BadStatus && from == core::From::Each);
}

bool sends_canary(const core::Watch& watch) {
  return std::ranges::any_of(
      watch.probes, [](const core::ProbeSpec& probe) { return is_canary(probe.question()); });
}

/// The group waits for a canary under the new hints. In a large fleet the first comparisons come in
/// their turn, so that one observer of each node reports its result, and not all at once.
bool calls_for_canary(const core::AgreementHints& before, const core::AgreementHints& now,
                      std::size_t watched) {
  constexpr std::size_t kFewNodes = 32;
  if (!before.enabled) return watched <= kFewNodes || now.generation > 0;
  const auto essence = [](const core::AgreementHints& hints) {
    return std::tie(hints.enforced, hints.generation, hints.round, hints.depth_round);
  };
  return essence(before) != essence(now);
}

/// Many probes at one moment would be a burst, and any other interval would be stretched.
bool allow_rest(const std::vector<core::Watch>& watches) {
  constexpr std::size_t kFewNodes = 8;
  const auto keeps_interval = [](const core::ProbeSpec& probe) {
    return probe.from == core::From::Director ||
           probe.interval % Scheduler::kRestingStep == core::Duration{0};
  };
  return watches.size() <= kFewNodes && std::ranges::all_of(watches, [&](const core::Watch& watch) {
           return std::ranges::all_of(watch.probes, keeps_interval);
         });
}

}  // namespace

Scheduler::Scheduler(ProbeContext context, OnSample on_sample)
    : context_(context), on_sample_(std::move(on_sample)), timer_(context.loop) {
  context_.hints = [this](const std::string& node) {
    const auto found = hints_.find(node);
    return found == hints_.end() ? core::CanaryHints{} : found->second;
  };
  context_.agreement = [this](const std::string& node) {
    const auto found = agreement_.find(node);
    return found == agreement_.end() ? core::AgreementHints{} : found->second;
  };
}

std::vector<std::string> Scheduler::watch(const std::vector<core::Watch>& watches) {
  std::vector<std::string> problems;
  hints_.clear();
  for (const core::Watch& watch : watches) {
    if (watch.hints != core::CanaryHints{}) hints_.emplace(watch.node, watch.hints);
  }
  const core::LookTimes::Changes changes = times_.watch(watches, now());
  for (const std::uint32_t id : changes.gone) {
    probes_[id].reset();
    records_[id].reset();
  }
  for (const auto& [target, watch] : changes.added) {
    auto probe = make(target->spec,
                      {watch->node, watch->address, watch->model, watch->access, watch->service,
                       core::start_period_of(watch->probes), watch->parts},
                      context_);
    if (!probe) {
      problems.push_back(watch->node + "/" + target->spec.name + ": " + probe.error().what);
      times_.drop(*target);
      continue;
    }
    if (probes_.size() <= target->id) probes_.resize(target->id + 1);
    probes_[target->id] = std::move(*probe);
    services_.resize(probes_.size());
    services_[target->id] = watch->service;
    records_.resize(probes_.size());
    if (sends_canary(*watch))
      records_[target->id] = context_.memory->join(watch->service, watch->node);
    probes_[target->id]->set_on_alarm([this, node = watch->node] { alarm(node); });
  }
  auto before = std::exchange(agreement_, {});
  for (const core::Watch& watch : watches) {
    if (sends_canary(watch))
      context_.memory->join(watch.service, watch.node)->observers = watch.turn.of;
    if (!watch.agreement.enabled) continue;
    agreement_.emplace(watch.node, watch.agreement);
    if (calls_for_canary(before[watch.node], watch.agreement, watches.size())) {
      times_.hurry(watch.node, core::LookTimes::kCanaryGap, now());
    }
  }
  may_rest_ = allow_rest(watches);
  stir();
  arm();
  return problems;
}

void Scheduler::hurry(const std::string& node, core::Duration gap, core::Question which) {
  times_.hurry(node, gap, now(), which);
  stir(gap);
  arm();
}

void Scheduler::alarm(const std::string& node) {
  times_.alarm(node, now());
  stir(kRestingStep);
  arm();
}

void Scheduler::stir(core::Duration lasts) {
  const core::Time at = io::Loop::now();
  rests_from_ = std::max(rests_from_, at + lasts);
  if (rested_until_ <= at) return;
  rested_until_ = at;
  arm();
}

void Scheduler::arm() {
  core::Time due = times_.due();
  if (due == core::kNever) return timer_.stop();
  const core::Time at = io::Loop::now();
  if (may_rest_ && due > std::max(at, rests_from_))
    due = rested_until_ = io::rounded_up(due, kRestingStep);
  timer_.start(due - at, [this] { run_due(); });
}

void Scheduler::run_due() {
  const core::LookTimes::Now began = now();
  const core::LookTimes::Looks looks = times_.begin(began);
  counts_.missed += looks.missed;
  for (const auto& [target, overdue] : looks.begin) {
    const core::Duration late = std::clamp(began.at - rested_until_, core::Duration{0}, overdue);
    counts_.late.observe(late);
    if (late >= std::min(kLate, target->spec.interval)) ++counts_.too_late;
    probes_[target->id]->look(target->spec.timeout, [this, target, at = began.at](Look look) {
      finished(*target, at, std::move(look));
    });
  }
  arm();
}

void Scheduler::finished(const Target& target, core::Time began, Look look) {
  if (!look.skipped) counts_.kinds[target.spec.kind].count(look.outcome, look.latency);
  const bool canary =
      is_canary(target.spec.question()) && target.spec.affects == core::Affects::Down;
  const core::Sample sample{
      .node = target.node,
      .probe = target.spec.name,
      .outcome = look.outcome,
      .at = began,
      .latency = look.latency,
      .detail = std::move(look.detail),
      .readings = std::move(look.readings),
      .ranks = std::move(look.ranks),
      .from = target.spec.from,
      .canary = canary,
      .pace = look.pace,
      .sent = look.sent,
      .partial = std::move(look.partial),
      .left_gpu = look.left_gpu,
      .running = look.running,
      .host = std::move(look.host),
      .agreement = std::move(look.agreement),
      .cause = look.cause,
      .unconnected = look.unconnected,
      .measurement = std::move(look.measurement),
      .step = look.step,
      .skipped = look.skipped,
      .cached = look.cached,
      .untimed = is_canary(target.spec.question()) && !target.spec.asks_model(),
      .processes = std::move(look.processes),
      .broken_stream = look.broken_stream,
      .ends = look.ends};
  const core::Judgement judgement = on_sample_(sample);
  const bool failed = !core::is_fine(judgement.seen) && judgement.seen != core::Outcome::Nothing;
  if (failed || judgement.confirm ||
      judgement.speed_check.gauges_every > core::Duration{0})
    stir();
  if (is_interruption(judgement.seen, target.spec.from)) {
    context_.memory->interrupt(services_[target.id], target.node);
  }
  probes_[target.id]->want_details(judgement.needs.details);
  times_.finished(target, judgement, now());
  if (NodeRecord* record = records_[target.id].get()) {
    const core::WorkRecord& work = context_.records->of(services_[target.id], target.node);
    record->policy.probed(target.spec.question(), sample, judgement, work.counters,
                          io::Loop::now());
    const bool has_news = canary || target.spec.from == core::From::Director;
    if (has_news &&
        record->policy.take_hurry(context_.users ? context_.users(target.node) : core::UsersSay{}))
      times_.hurry(target.node, core::LookTimes::kCanaryGap, now());
  }
  arm();
}

}  // namespace fettle::probes
