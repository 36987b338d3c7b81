// The part of a removal that concerns `fettle setup` and `fettle join` with the system's systemd.
#include <unistd.h>

#include <cstdio>

#include "base/text.h"
#include "cli/commands/release.h"
#include "cli/commands/service.h"
#include "cli/commands/system_fettled.h"
#include "cli/commands/systemd_reload.h"
#include "cli/setup/found.h"
#include "cli/setup/look.h"
#include "cli/setup/unit/find_units.h"
#include "cli/setup/unit/restore_units.h"
#include "cli/uninstall/removal.h"
#include "io/loop/files.h"

namespace fettle::cli::uninstall {
namespace {

constexpr const char* kDaemonUnit = "fettled.service";

bool exists(const std::string& path) { return access(path.c_str(), F_OK) == 0; }

bool is_in_use(const std::string& unit) {
  return run_system_program({"systemctl", "--quiet", "is-active", unit}) ||
         run_system_program({"systemctl", "--quiet", "is-enabled", unit});
}

Step stop_step(const std::string& unit, bool disables) {
  return {(disables ? "Stop and disable " : "Stop ") + unit, [=]() -> Status {
            if (exists("/run/systemd/system"))
              FETTLE_CHECK(run_system_program({"systemctl", "stop", unit}));
            return disables ? change_boot_start("disable", unit) : Status{};
          }};
}

Status give_traffic_back(const std::string& data_dir) {
  const int code = release({}, {.data_dir = data_dir, .logs = true});
  if (code == 0) return {};
  if (code == exit_code(Code::Conflict))
    return fail(Code::Conflict, "Nothing else was undone, because fettled still runs.");
  return fail(Code::Io,
              "The load balancer may still keep servers out of traffic. To give one back, send "
              "'set server BACKEND/SERVER state ready' to HAProxy's admin socket. At any other "
              "load balancer, put the server back in the file named above, and reload.");
}

Status give_addresses_back() {
  constexpr mode_t kReadable = 0644;
  std::ignore = io::write_file_atomic(  // it fails if the configuration is gone too
      kUninstalledMark,
      "The engines were moved back. To watch them again: fettle setup --in-place\n", kReadable);
  setup::Words report;
  Status restored = setup::restore_units(report);
  for (const std::string& line : report) std::puts(printable(line).c_str());
  return restored;
}

}  // namespace

void add_system_services(bool package_goes, Removal& removal) {
  const bool has_gateway = is_in_use(setup::kGatewayUnit);
  // The package enables fettled, which starts only with a configuration.
  const bool has_daemon = exists(setup::kMemberPath) && is_in_use(kDaemonUnit);
  if (geteuid() != 0) {
    if (has_daemon || has_gateway)
      removal.notes.emplace_back("Only root can undo `fettle setup`: sudo fettle uninstall");
    return;
  }
  const spec::MemberFile member = system_configuration().value_or(spec::MemberFile{});
  const setup::Words moved = setup::find_moved_units();
  const bool is_set_up = has_daemon || has_gateway || !moved.empty();
  if (!package_goes && !is_set_up && !holds_servers(member.data_dir)) return;
  // dpkg keeps a removed package's units enabled, so that they run again after a reinstallation.
  const bool disables = !package_goes || !moved.empty();
  if (has_daemon) add_stopped_engines(removal);
  removal.steps.push_back(stop_step(kDaemonUnit, disables));
  if (exists(member.data_dir)) {
    removal.steps.push_back({"Give all traffic back at the load balancers, also to unhealthy nodes",
                             [=] { return give_traffic_back(member.data_dir); }});
  }
  // Only now, because the gateway is one of those load balancers.
  if (has_gateway) removal.steps.push_back(stop_step(setup::kGatewayUnit, disables));
  if (!moved.empty()) {
    removal.steps.push_back({"Remove Fettle's drop-in from " + joined(moved) +
                                 ", and restart each engine at its own address",
                             give_addresses_back});
    removal.reloads_systemd = true;
  } else if (has_gateway) {
    removal.notes.emplace_back("Send the gateway's clients to the engines' own addresses.");
  }
  if (!member.tls_ca.empty()) {
    removal.notes.push_back("If the cluster goes on, run on another of its hosts: fettle member " +
                            ("remove " + member.name));
  }
}

}  // namespace fettle::cli::uninstall
