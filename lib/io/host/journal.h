// Journal: what a unit wrote to this host's systemd journal. It reads files, so never call it on a
// loop.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "core/model/time.h"
#include "io/host/log_lines.h"

namespace fettle::io {

/// The newest lines of the unit's own processes, the oldest first; none if there is no journal.
/// With them comes the time of the newest run's first line, or zero if that is not among them.
/// `until`: all lines are older; zero for no bound.
std::pair<std::vector<std::string>, core::WallTime> journal_tail(const std::string& unit,
                                                                 std::size_t lines_max,
                                                                 core::WallTime since,
                                                                 core::WallTime until);

struct JournalStart {
  bool has_unit = false;           // the journal has a line of the unit that this user may read
  std::vector<std::string> lines;  // the oldest first
  std::string position;            // for follow_journal(); empty: there is no such start
};
/// The last lines of the unit's newest run, or of the one before, also from an earlier boot.
JournalStart journal_of_start(const std::string& unit, bool previous, std::size_t lines_max);

/// The unit's lines after `position`, or else those of its newest run in this boot. One call reads
/// a bounded number, and the next goes on. Lines that journald's rate limit dropped are `skipped`.
Result<LogRead> follow_journal(const std::string& unit, const std::string& position,
                               const TakeLine& take);

/// The newest lines of this host's kernel that tell of a fault of a GPU, or of a process that was
/// killed because memory ran out, within the last hour; the oldest first.
std::vector<std::string> kernel_faults(std::size_t lines_max);

/// Whether the newest that systemd itself wrote of the unit since this host started is an order to
/// stop it; nothing: it wrote nothing.
std::optional<bool> was_stopped(const std::string& unit);

}  // namespace fettle::io
