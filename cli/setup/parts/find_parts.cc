#include "cli/setup/parts/find_parts.h"

#include "base/text.h"
#include "cli/setup/look.h"
#include "cli/setup/process_owner.h"
#include "io/host/read_command.h"

namespace fettle::cli::setup {
namespace {

/// As for a server. A worker's name says nothing of an engine, so its start script counts too.
bool unit_exists_for(const PartProcess& part, const std::string& unit,
                     const ProcessTable& processes) {
  if (is_runtime_unit(unit)) return false;
  if (part.role.kind == spec::PartRole::Kind::Ray) return true;  // the operator confirms it
  const auto main = processes.find(main_pid_of(unit).value_or(0));
  if (main == processes.end()) return false;
  const Words& arguments = main->second.arguments;
  const bool is_script = runs_program(arguments, "sh") || runs_program(arguments, "bash");
  return (is_script && processes.at(part.pid).parent == main->first) ||
         owns_unit({.pids = {std::to_string(part.pid)}, .unit = unit}, std::to_string(main->first),
                   joined(arguments, " "));
}

void find_unit_of_part(const Options& options, const ProcessTable& processes,
                       const Containers& containers, PartProcess& part) {
  if (const Container* container = container_of(containers, processes, part.pid)) {
    part.no_restart = reason_not_to_restart(*container);
    if (!part.no_restart.empty()) return;
    part.unit =
        container->unit.empty() ? core::unit_of_container(container->spec_name) : container->unit;
    return;
  }
  std::string unit = processes.at(part.pid).unit;
  // Any user can run such a process, and could then have the node restarted.
  if (unit.empty() && !options.yes) unit = user_unit_of("/proc/" + std::to_string(part.pid));
  if (unit.empty()) {
    part.no_restart = "it runs in no system service";
  } else if (unit_exists_for(part, unit, processes)) {
    part.unit = unit;
  } else {
    part.no_restart = "it runs inside " + unit + ", which may run other programs too";
  }
}

}  // namespace

std::vector<PartProcess> find_part_processes(const Options& options, const ProcessTable& processes,
                                             const Containers& containers) {
  constexpr std::size_t kProcessesMax = 256;
  std::vector<PartProcess> parts;
  for (const auto& [pid, process] : processes) {
    if (parts.size() == kProcessesMax) break;
    auto role = spec::role_of(io::read_command(pid));
    if (!role) continue;
    parts.push_back({.role = std::move(*role), .pid = pid});
    find_unit_of_part(options, processes, containers, parts.back());
  }
  return parts;
}

}  // namespace fettle::cli::setup
