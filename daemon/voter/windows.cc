#include "daemon/voter/windows.h"

#include "core/model/calendar.h"
#include "daemon/common/log.h"
#include "daemon/common/time_zones.h"

namespace fettle::daemon {

bool Windows::due() {
  const core::Time now = io::Loop::now();
  if (now - looked_ < kLookEvery) return false;
  looked_ = now;
  return true;
}

std::map<std::string, core::Duration> Windows::left(const std::vector<core::WindowSpec>& windows) {
  std::map<std::string, core::Duration> left;
  const core::WallTime now = io::Loop::wall_now();
  for (const core::WindowSpec& window : windows) {
    const auto* zone = zone_of(window.location);
    if (zone == nullptr) continue;
    left[window.name] = core::open_for(window, *zone, now).value_or(core::Duration{0});
  }
  return left;
}

std::map<std::string, core::DrillClock> Windows::clocks(
    const std::vector<core::DrillSpec>& drills) {
  std::map<std::string, core::DrillClock> clocks;
  const core::WallTime now = io::Loop::wall_now();
  for (const core::DrillSpec& drill : drills) {
    const auto* zone = zone_of(drill.location);
    if (zone == nullptr) continue;
    core::DrillClock& clock = clocks[drill.name];
    clock.works = core::is_working_time(*zone, now);
    const auto schedule = core::parse_schedule(drill.schedule);
    if (schedule) clock.newest = core::newest_of(*schedule, *zone, now);
  }
  return clocks;
}

const std::chrono::time_zone* Windows::zone_of(const std::string& location) {
  const Zone& place = zones_[location];
  if (place.asked.ns == 0 || io::Loop::now() - place.asked >= kReadEvery) read(location);
  return place.zone;
}

void Windows::read(const std::string& location) {
  zones_[location].asked = io::Loop::now();
  auto found = std::make_shared<Result<const std::chrono::time_zone*>>();
  const bool queued = worker_.submit(
      loop_, [found, location] { *found = find_time_zone(location); },
      [this, alive = alive_, found, location] {
        if (!*alive) return;
        if (*found) {
          zones_[location].zone = **found;
        } else {
          log::warn("the time zone " + location + ": " + found->error().what);
        }
      });
  if (!queued) zones_[location].asked = core::Time{};
}

}  // namespace fettle::daemon
