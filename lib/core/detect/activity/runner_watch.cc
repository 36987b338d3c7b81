#include "core/detect/activity/runner_watch.h"

#include <algorithm>
#include <utility>

namespace fettle::core {

void RunnerWatch::take(const std::vector<RunnerReading>& readings, Time now) {
  const auto before = std::exchange(runners_, {});
  for (const RunnerReading& reading : readings) {
    Followed& runner = runners_[reading.pid] = before.contains(reading.pid)
                                                   ? before.at(reading.pid)
                                                   : Followed{.seen_at = has_read_ ? now : kNever};
    const RunnerReading last = std::exchange(runner.last, reading);
    if (reading.is_loaded && runner.seen_at != kNever)
      runner.loads_within = std::max(kLoadMin, 2 * (now - std::exchange(runner.seen_at, kNever)));
    const bool has_moved = reading.moved_at != last.moved_at;
    const bool stands = reading.is_busy && !has_moved;
    runner.stands_since = stands ? std::min(runner.stands_since, now) : kNever;
    // A slot that takes a request moves too, even if it then hangs.
    const bool has_worked = last.is_loaded && last.is_busy && reading.is_loaded && has_moved;
    if (missing_ && has_worked && reading.file == missing_->runner.file &&
        reading.pid != missing_->runner.pid)
      missing_.reset();
  }
  has_read_ = true;
}

std::optional<RunnerWatch::Suspect> RunnerWatch::suspect() const {
  const auto is_fine = [](const auto& one) {
    return one.second.last.is_loaded && one.second.stands_since == kNever;
  };
  if (std::ranges::none_of(runners_, is_fine)) return std::nullopt;
  const auto& [pid, runner] = *std::ranges::min_element(
      runners_, {}, [](const auto& one) { return one.second.stands_since; });
  if (runner.stands_since == kNever || runner.last.file.empty()) return std::nullopt;
  return Suspect{pid, runner.last.file, runner.loads_within};
}

void RunnerWatch::ended(const Suspect& runner, const std::string& model, Time now) {
  runners_.erase(runner.pid);
  missing_ = {runner, model, now + runner.loads_within + kMissedFor};
}

std::string RunnerWatch::missing_model(Time now) const {
  return missing_ && now < missing_->until ? missing_->model : "";
}

}  // namespace fettle::core
