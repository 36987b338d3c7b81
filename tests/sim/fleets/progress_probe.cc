#include "tests/sim/fleets/progress_probe.h"

#include <array>
#include <utility>

#include "core/detect/engine_counters.h"
#include "core/detect/engine_reading.h"
#include "core/detect/record/step_limit.h"

namespace fettle::sim::fleets {

ProgressProbe::ProgressProbe(Play& play, Node& node, const Canary& canary, Canary::UsersSay users,
                             bool sees_processes)
    : play_(play),
      node_(node),
      canary_(canary),
      users_(std::move(users)),
      sees_processes_(sees_processes) {}

void ProgressProbe::read(const Done& done) {
  if (play_.scenario.is_ollama()) return read_runner(done);
  if (!node_.listens()) return done({.outcome = core::Outcome::Nothing});
  if (play_.scenario.slots == Slots::Never) return read_metrics(done, false);
  // This stands for /props, which comes first.
  node_.get_health([this, done](std::uint16_t status) {
    if (status == 0) return done({.outcome = core::Outcome::Nothing});
    if (!knows_of_work() && metrics_.empty()) return read_metrics(done, false);
    read_slots([this, done] {
      slots_.is_known() && slots_.step().silent ? done(passed(true)) : read_metrics(done, true);
    });
  });
}

bool ProgressProbe::knows_of_work() {
  const bool computes = std::exchange(busy_for_, node_.busy_for()) != node_.busy_for();
  return (computes && sees_processes_) || users_().running > 0 || canary_.waits() ||
         canary_.is_suspect() || !slots_.is_known() || slots_.running() > 0;
}

void ProgressProbe::read_runner(const Done& done) {
  core::Sample nothing{.outcome = core::Outcome::Nothing};
  if (!sees_processes_ || !node_.model() || play_.scenario.slots == Slots::Never) {
    const bool rests = sees_processes_ && node_.has_process() && !node_.model();
    nothing.cause.obstacle = rests ? core::Obstacle::Resting : core::Obstacle::NoMetrics;
    return done(nothing);
  }
  if (std::exchange(runner_, node_.runner()) != node_.runner()) {
    slots_ = core::SlotProgress(play_.scenario.machines.front().chunk);
  }
  if (!knows_of_work()) return done(passed(false));
  read_slots([this, done, nothing] { done(slots_.is_known() ? passed(true) : nothing); });
}

void ProgressProbe::read_slots(std::function<void()> then) {
  constexpr Instant kSilentAfter = seconds(2);
  after_slots_ = std::move(then);
  play_.clock.after(kSilentAfter, [this, read = ++reads_] {
    if (read != reads_ || !after_slots_) return;
    slots_.unanswered();
    std::exchange(after_slots_, nullptr)();
  });
  if (std::exchange(request_is_open_, true)) return;
  node_.get_slots([this](std::uint16_t status) {
    request_is_open_ = false;
    slots_.take(status == gateway::status::kOk ? node_.slots() : std::vector<core::Slot>{},
                play_.now());
    if (after_slots_) std::exchange(after_slots_, nullptr)();
  });
}

void ProgressProbe::read_metrics(const Done& done, bool has_read_slots) {
  node_.get_metrics([this, done, has_read_slots](std::uint16_t status) {
    const bool are_off = status == gateway::status::kNotImplemented;
    if (status == gateway::status::kOk) metrics_ = node_.counters();
    if (status == gateway::status::kOk || (are_off && slots_.is_known()))
      return done(passed(has_read_slots));
    core::Sample sample{.outcome = core::Outcome::Nothing, .cause = {.status = status}};
    if (are_off) sample.cause.obstacle = core::Obstacle::NoMetrics;
    done(sample);
  });
}

core::Sample ProgressProbe::passed(bool has_read_slots) {
  core::Sample sample{.outcome = core::Outcome::Pass, .readings = metrics_};
  if (slots_.is_known()) {
    sample.step = counters_.add(std::array{&std::as_const(slots_)}, sample.readings);
    sample.step.model = runner_;
    if (!has_read_slots) sample.readings.clear();
  }
  const core::UsersSay users = users_();
  if (users.unanswered > 0) sample.readings[core::kGiven] = static_cast<double>(users.unanswered);
  const double running = core::EngineCounters::in(sample.readings).running.value_or(0);
  const double own = canary_.waits() && !sample.step.from_slots ? 1 : 0;
  sample.step.may_prepare =
      core::may_prepare(sample.step, users, play_.scenario.has_pictures(), running - own);
  sample.step.unread_bytes = users.unread_bytes;
  return sample;
}

}  // namespace fettle::sim::fleets
