#include "actions/container_log.h"

#include <algorithm>
#include <sstream>

#include "io/clients/container_answers.h"

namespace fettle::actions {

ContainerLog::ContainerLog(const std::string& position, core::WallTime started)
    : started_(started), since_(started) {
  if (!position.empty()) std::istringstream(position) >> since_.ms >> known_;
}

io::LogRead ContainerLog::read(const std::string& body, const io::TakeLine& take) const {
  constexpr std::int64_t kSecondMs = 1000;
  const auto entries = io::parse_stamped_log(body);
  const bool is_full = entries.size() >= lines_;
  core::WallTime newest = since_;
  std::size_t at_newest = 0;
  std::size_t at_since = 0;
  io::LineSplitter lines;
  for (const auto& [stamp, text] : entries) {
    if (stamp > newest) at_newest = 0;
    newest = std::max(newest, stamp);
    if (std::max(stamp, since_) == newest) ++at_newest;
    if (stamp <= since_ && ++at_since <= known_) continue;
    // Podman's stamps may have only whole seconds.
    const bool is_at_start = stamp.ms == started_.ms / kSecondMs * kSecondMs;
    lines.finish(text, std::bind_front(take, is_at_start ? started_ : stamp));
  }
  if (newest == since_) at_newest = std::max(at_newest, known_);
  return {std::to_string(newest.ms) + " " + std::to_string(at_newest), started_,
          is_full && (newest > since_ || at_newest > known_)};
}

core::WallTime log_begins(core::WallTime started, core::WallTime finished) {
  constexpr std::int64_t kEarlierMsMax = 5000;
  const std::int64_t gap = finished <= started ? started.ms - finished.ms : 2 * kEarlierMsMax;
  return {std::max<std::int64_t>(0, started.ms - std::min(gap / 2, kEarlierMsMax))};
}

}  // namespace fettle::actions
