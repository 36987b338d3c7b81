#include "probes/host/runtime_facts.h"

#include <algorithm>

namespace fettle::probes {
namespace {

using RunIs = core::RunFacts::Is;

RunIs state_of_unit(const core::UnitFacts& unit) {
  // systemd also deactivates a unit after a crash, but without a job.
  if (unit.active == "deactivating") return unit.job ? RunIs::Stopped : RunIs::JustEnded;
  if (core::is_up(unit)) return RunIs::Running;
  if (unit.job) return RunIs::Queued;
  if (unit.active == "activating") return RunIs::Ended;  // it waits for `RestartSec`
  if (unit.told_to_stop) return RunIs::Stopped;
  return unit.forgotten ? RunIs::Unknown : RunIs::Ended;
}

RunIs state_of_ended(const io::Container& container, const io::ContainerEvents& events,
                     core::WallTime now) {
  if (!container.error.empty()) return RunIs::StartFailed;
  const io::EndedBy by = io::ended_by(container, events);
  if (by == io::EndedBy::Order) return RunIs::Stopped;
  if (io::has_just_ended(container, now)) return RunIs::JustEnded;
  return by == io::EndedBy::Itself ? RunIs::Ended : RunIs::Unknown;
}

RunIs state_of_container(const io::Container& container, const io::ContainerEvents& events,
                         core::WallTime now) {
  const std::string& status = container.status;
  if (status == "restarting") return RunIs::Ended;
  if (status == "stopping") return RunIs::Stopped;
  if (status != "running" && status != "paused") return state_of_ended(container, events, now);
  if (io::is_being_stopped(container, events, now)) return RunIs::Stopped;
  return status == "paused" ? RunIs::Paused : RunIs::Running;
}

core::RunFacts facts_with(RunIs is, const io::Container& container) {
  return {.is = is,
          .name = container.id,
          .start = std::to_string(container.started.ms),
          .restarts = static_cast<std::uint64_t>(std::max<std::int64_t>(container.restarts, 0))};
}

}  // namespace

core::RunFacts run_facts_of(const core::UnitFacts& unit) {
  return {.is = state_of_unit(unit),
          .name = "unit",
          .start = unit.invocation,
          .age = unit.age,
          .restarts = unit.restarts};
}

core::RunFacts run_facts_of(const io::Container& container, const io::ContainerEvents& events,
                            core::WallTime now) {
  core::RunFacts facts = facts_with(state_of_container(container, events, now), container);
  constexpr std::int64_t kStopsWithinMs = 60'000;
  constexpr std::int64_t kYearMs = std::int64_t{365} * 24 * 3600 * 1000;
  facts.age = std::chrono::milliseconds(
      std::clamp<std::int64_t>(now.ms - container.started.ms, 0, kYearMs));
  facts.after_order = events.stopped.ms >= events.died.ms - kStopsWithinMs;
  return facts;
}

/// The removal of one that has crashed is no stop. With `--rm` it follows each crash.
core::RunFacts run_facts_of_removed(const io::Container& container,
                                    const io::ContainerEvents& events) {
  const bool had_ended = container.auto_remove || events.died > container.started;
  const bool crashed = had_ended && events.stopped <= container.started;
  return facts_with(crashed ? RunIs::Ended : RunIs::Stopped, container);
}

}  // namespace fettle::probes
