#include "cli/setup/unit/restore_units.h"

#include <unistd.h>

#include "cli/commands/service.h"
#include "cli/setup/unit/closed_ports.h"
#include "cli/setup/unit/find_units.h"
#include "cli/setup/unit/follow_unit.h"
#include "cli/setup/write.h"
#include "io/host/port_filter.h"

namespace fettle::cli::setup {

Status restore_units(Words& report) {
  Status result;
  const auto succeeds = [&](const auto& step) {
    if (!step && result) result = std::unexpected(step.error());
    return step.has_value();
  };
  const auto filtered = io::read_filtered_ports();
  Words units;
  for (const std::string& unit : find_moved_units()) {
    const std::string path = drop_in_path_of(unit);
    if (!succeeds(put_file({path}, std::nullopt))) continue;
    report.push_back("Removed " + path + ".");
    units.push_back(unit);
  }
  succeeds(update_follow_unit());
  if (units.empty() || access("/run/systemd/system", F_OK) != 0) return result;
  if (!succeeds(run_system_program({"systemctl", "daemon-reload"}))) return result;
  for (const std::string& unit : units) {
    if (has({"inactive", "failed"}, show_unit(unit, "ActiveState")["ActiveState"])) {
      report.push_back(unit + " does not run. It will start at its own address.");
    } else if (succeeds(run_system_program({"systemctl", "restart", "--no-block", "--", unit}))) {
      report.push_back(unit + " is restarting at its own address.");
    }
  }
  remove_port_filter(filtered);
  return result;
}

}  // namespace fettle::cli::setup
