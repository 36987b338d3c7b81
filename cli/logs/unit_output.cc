// Reads a systemd unit's output from the journal.
#include <unistd.h>

#include "cli/logs/sources.h"
#include "core/model/unit_name.h"
#include "io/host/journal.h"

namespace fettle::cli::logs {

Status print_of_unit(const std::string& unit, const Options& options) {
  const io::JournalStart start = io::journal_of_start(unit, options.previous, options.lines);
  if (!start.has_unit) {
    // The journal shows a user without the right nothing, and reports no error.
    return fail(Code::NotFound,
                "The journal has no output of " + printable(core::systemd_unit_of(unit).name) +
                    (geteuid() == 0 ? ". Its `StandardOutput=` may send that elsewhere."
                                    : " that you may read. Use sudo, or join the group "
                                      "systemd-journal."));
  }
  if (start.position.empty()) return no_previous_start();
  for (const std::string& line : start.lines) print_line(line);
  const auto print = [](core::WallTime /*written*/, const std::string& line) { print_line(line); };
  for (std::string position = start.position; options.follow;) {
    FETTLE_CHECK(await_more());
    FETTLE_TRY(const io::LogRead read, io::follow_journal(unit, position, print));
    if (!read.position.empty()) position = read.position;
  }
  return {};
}

}  // namespace fettle::cli::logs
