// The part of Node that is its systemd unit: stops, starts, `Restart=` and the start limit.
#include <utility>

#include "tests/sim/fleets/node.h"

namespace fettle::sim::fleets {
namespace {

// The defaults of systemd.
constexpr Instant kRestartSec = milliseconds(100);
constexpr Instant kStopTimeout = seconds(90);
constexpr Instant kStartLimitInterval = seconds(10);
constexpr std::size_t kStartLimitBurst = 5;

constexpr Instant kStopTakes = milliseconds(100);

}  // namespace

core::UnitFacts Node::unit_facts() const {
  core::UnitFacts facts{.load = "loaded",
                        .active = has_job_ ? "deactivating" : "active",
                        .result = "success",
                        .invocation = std::to_string(starts_),
                        .pid = has_process() ? 1000 + starts_ : 0,
                        .age = play_.clock.now() - started_at_,
                        .job = has_job_,
                        .enabled = true,
                        .restarts = supervised_starts_};
  if (has_process()) return facts;
  if (is_stopped()) {
    facts.active = "inactive";
    facts.forgotten = started_at_ < struck_at_ && boots_ > 1;
    facts.told_to_stop = !facts.forgotten;
    return facts;
  }
  facts.active = awaited_ ? "activating" : "failed";
  facts.result = "exit-code";
  facts.end = "exit code 1";
  return facts;
}

core::RunFacts Node::run_facts() const {
  using Is = core::RunFacts::Is;
  const Is with_job = has_process() ? Is::Stopped : Is::Queued;
  const Is stopped = unit_facts().forgotten ? Is::Unknown : Is::Stopped;
  const Is without_job = has_process() ? Is::Running : is_stopped() ? stopped : Is::Ended;
  return {.is = has_job_ ? with_job : without_job,
          .name = name_,
          .start = std::to_string(starts_),
          .age = play_.clock.now() - started_at_,
          .restarts = supervised_starts_};
}

void Node::restart() {
  if (std::exchange(has_job_, true)) return;
  on_change();
  after(stands() && scenario_.ignores_stop ? kStopTimeout : kStopTakes, [this] { kill(); });
}

/// A stop also cancels the start that `Restart=` has planned.
void Node::stop() {
  stays_stopped_ = true;
  has_process() ? restart() : kill();
}

void Node::start_on_order() {
  stays_stopped_ = false;
  has_job_ = true;
  start();
}

void Node::kill() {
  exit();
  if (stays_stopped_) {
    has_job_ = false;
    return on_change();
  }
  awaited_ = !has_job_ && scenario_.returns == Return::ByItself;
  on_change();
  if (!has_job_ && !awaited_) return;
  after(awaited_ && scenario_.crashes() ? scenario_.returns_after : kRestartSec,
        [this] { start(); });
}

void Node::start() {
  const Instant now = play_.clock.now();
  ++life_;
  supervised_starts_ = has_job_ ? 0 : supervised_starts_ + 1;
  has_job_ = awaited_ = false;
  std::erase_if(recent_starts_, [now](Instant at) { return now - at >= kStartLimitInterval; });
  if (recent_starts_.size() < kStartLimitBurst) {
    play_.note(name_, "starts");
    recent_starts_.push_back(now);
    ++starts_;
    ++play_.starting;
    process_ = Process::Starting;
    started_at_ = now;
    worker_ ? meet_worker() : load_or_fail();
    update_meters();
  } else {
    play_.note(name_, "has reached its start limit");
  }
  on_change();
}

void Node::load_or_fail() {
  const bool is_hit = has_had_fault_ && (is_faulty_part() || scenario_.fault == Fault::SlowStart);
  const Fault fault = is_hit ? scenario_.fault : Fault::None;
  start_works_ = false;
  if ((fault == Fault::HungStart || fault == Fault::SpinningStart) &&
      !std::exchange(start_has_hung_, true)) {
    fault_ = fault;
    return set_busy(fault == Fault::SpinningStart);
  }
  set_busy(true);
  const bool collides = fault == Fault::SharedGpu && play_.starting > 1;
  if (collides) play_.violate("repair: two nodes start at once on one GPU");
  const bool is_broken =
      (has_had_fault_ && scenario_.returns == Return::Never) ||
      (fault == Fault::FailingStarts && started_at_ < struck_at_ + scenario_.trouble_lasts);
  if (collides || is_broken) return after(scenario_.start_fails_after, [this] { kill(); });
  if (head_ != nullptr) return serve_after(scenario_.parts->worker_is_ready);
  start_works_ = true;
  if (fault != Fault::LongDownload)
    return serve_after(fault == Fault::SlowStart ? scenario_.trouble_lasts : scenario_.start_takes);
  downloads_ = true;
  set_busy(false);
  after(scenario_.trouble_lasts, [this] {
    downloads_ = false;
    serve_after(scenario_.start_takes);
  });
}

void Node::serve_after(Instant takes) {
  set_busy(true);
  after(takes, [this] {
    if (fault_ == Fault::HungStart) return;  // it has lost its worker
    play_.note(name_, "serves");
    if (head_ == nullptr) play_.started_up_at = play_.clock.now();
    --play_.starting;
    process_ = Process::Serving;
    set_busy(false);
    sound_from_ = play_.clock.now();
  });
}

}  // namespace fettle::sim::fleets
