#include "probes/host/start_time_reader.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "base/text.h"
#include "core/model/container_name.h"
#include "core/model/unit_name.h"
#include "io/host/journal.h"
#include "io/host/proc_files.h"
#include "probes/host/host_context.h"
#include "probes/host/part_processes.h"

namespace fettle::probes {

StartTimeReader::StartTimeReader(HostContext& host, const PartProcesses& part, Done done)
    : done_(std::move(done)), reading_(host.loop(), io::BlockingCall::unique_key()) {
  const PartProcesses::State& state = part.state();
  if (!state.main) return;
  pid_ = state.main->pid;
  const auto age = io::Loop::now() - state.main->began;
  began_ = {io::Loop::wall_now().ms - (age / std::chrono::milliseconds(1))};
  const core::UnitKind kind = core::unit_kind(part.unit());
  if (kind == core::UnitKind::Container) {
    container_.emplace(host.loop(), io::container_sockets(host.settings().container_socket),
                       core::container_of(part.unit()));
    container_->inspect([this](const Result<io::Container>& found) {
      if (found) read_container(*found);
    });
    return;
  }
  if (kind != core::UnitKind::System && kind != core::UnitKind::User) return;
  // Podman notifies when its container runs, which may be after a long pull.
  const bool wraps_container = state.usage.container_main != 0 || state.usage.hidden_container;
  if (const auto notice = part.ready_notice(); notice && !wraps_container) {
    signs_.take({notice->after, notice->by_server && state.usage.pids.size() == 1});
  }
  judge([unit = part.unit()](core::StartTime& signs, core::WallTime& began) {
    const auto read = io::follow_journal(
        unit, "", [&](core::WallTime at, const std::string& line) { signs.take(at, line); });
    // The clock may have been set forward since.
    if (read && read->started.ms != 0) began = std::min(began, read->started);
  });
}

/// Reads the log's beginning, and its end for the loads of an engine that loads on demand.
void StartTimeReader::read_container(const io::Container& container) {
  // A runtime notes the start after the first lines. Twice a longer start exceeds `start_period`.
  constexpr std::int64_t kEarlierMs = 5000, kBeginningMs = 600'000;
  constexpr std::size_t kLastLines = 5000;
  began_ = container.started;
  const core::WallTime since = std::max(container.finished, {began_.ms - kEarlierMs});
  const auto read_end = [this, since](const Result<std::string>& beginning) {
    if (!beginning) return;
    const auto read_both = [this, beginning = *beginning](const Result<std::string>& end) {
      judge([bodies = std::array{beginning, end.value_or("")}](core::StartTime& signs,
                                                               core::WallTime& /*began*/) {
        for (const std::string& body : bodies) {
          for (const auto& [at, line] : io::parse_stamped_log(body)) signs.take(at, line);
        }
      });
    };
    container_->stamped_log(kLastLines, since, read_both);
  };
  container_->stamped_log_between(since, {began_.ms + kBeginningMs}, read_end);
}

void StartTimeReader::judge(ReadLog read_log) {
  const auto found = std::make_shared<std::pair<core::StartTime, core::WallTime>>(signs_, began_);
  reading_.start(
      [found, pid = pid_, read_log = std::move(read_log)] {
        auto& [signs, began] = *found;
        signs.take(began, joined(io::arguments_of(pid), " "));
        read_log(signs, began);
      },
      [this, found] {
        const auto& [signs, began] = *found;
        if (const auto took = signs.since(began)) done_(*took, signs.loads_on_demand());
      });
}

}  // namespace fettle::probes
