#include "cli/commands/systemd_reload.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <format>
#include <map>

#include "base/text.h"
#include "cli/commands/service.h"
#include "io/clients/container_answers.h"
#include "io/host/proc_files.h"
#include "io/loop/files.h"

namespace fettle::cli {
namespace {

/// One process of each scope of the system's systemd.
std::map<std::string, pid_t> processes_of_scopes() {
  std::map<std::string, pid_t> scopes;
  for (const pid_t pid : io::all_processes()) {
    for (const io::ControlGroup& group : io::control_groups_of(pid)) {
      if (group.path.starts_with("/user.slice/")) continue;
      for (const std::string_view part : io::split_at(group.path, '/')) {
        if (part.ends_with(".scope") && part != "init.scope") scopes.emplace(part, pid);
      }
    }
  }
  return scopes;
}

std::vector<dev_t> gpu_devices_of(pid_t pid) {
  std::vector<dev_t> devices;
  for (const char* pattern : {"nvidia*", "kfd", "dri/*", "accel/*"}) {
    for (const std::string& path : io::glob(std::format("/proc/{}/root/dev/{}", pid, pattern))) {
      struct stat file{};
      if (lstat(path.c_str(), &file) == 0 && S_ISCHR(file.st_mode)) devices.push_back(file.st_rdev);
    }
  }
  return devices;
}

/// Of `docker-ID.scope` or `libpod-ID.scope`. Any other scope stands for itself.
std::string container_in_scope(const std::string& scope) {
  const bool is_docker = scope.starts_with("docker-");
  if (!is_docker && !scope.starts_with("libpod-")) return scope;
  const std::string id = scope.substr(scope.find('-') + 1, io::kShortIdDigits);
  const auto name =
      run_system_program({is_docker ? "docker" : "podman", "inspect", "--format", "{{.Name}}", id});
  return name ? name->substr(name->find_last_of("/\n") + 1) : id;
}

}  // namespace

bool scope_keeps_device(const std::string& properties, unsigned major_number, unsigned minor_number,
                        const std::string& drivers) {
  constexpr std::string_view kAllow = "DeviceAllow=", kAllOf = "char-";
  bool has_list = false;
  for (const std::string_view line : io::split_at(properties, '\n')) {
    has_list = has_list || line == "DevicePolicy=strict" || line == "DevicePolicy=closed";
    if (!line.starts_with(kAllow) || line == kAllow) continue;
    has_list = true;
    const std::string_view device = line.substr(kAllow.size(), line.rfind(' ') - kAllow.size());
    // Runtimes let a container create any device, which does not let it open one.
    if (!line.substr(line.rfind(' ') + 1).contains('r')) continue;
    if (device == std::format("/dev/char/{}:{}", major_number, minor_number)) return true;
    if (!device.starts_with(kAllOf)) continue;
    const std::string_view driver = device.substr(kAllOf.size());
    if (driver == "*" || driver == std::to_string(major_number) ||
        drivers.contains(std::format("\n{:3} {}\n", major_number, driver)))
      return true;
  }
  return !has_list;
}

std::vector<std::string> containers_losing_gpus() {
  constexpr std::size_t kTextBytesMax = std::size_t{1} << 20U;
  const std::string drivers = io::read_file("/proc/devices", kTextBytesMax).value_or("");
  std::vector<std::string> names;
  for (const auto& [scope, pid] : processes_of_scopes()) {
    const std::vector<dev_t> devices = gpu_devices_of(pid);
    if (devices.empty()) continue;
    const auto properties = run_system_program(
        {"systemctl", "show", "--property=DevicePolicy,DeviceAllow", "--", scope}, {},
        kTextBytesMax);
    const auto keeps = [&](dev_t device) {
      return scope_keeps_device(properties.value_or(""), major(device), minor(device), drivers);
    };
    if (!std::ranges::all_of(devices, keeps)) names.push_back(printable(container_in_scope(scope)));
  }
  return names;
}

Status check_reload_keeps_gpus(const std::string& advice) {
  const std::vector<std::string> names = containers_losing_gpus();
  if (names.empty()) return {};
  return fail(Code::Conflict,
              "A reload of systemd would take the GPUs from these containers until they restart: " +
                  joined(names) + ". " + advice);
}

Status reload_systemd_if_harmless() {
  FETTLE_CHECK(check_reload_keeps_gpus(
      "So systemd was not reloaded. Fettle's services keep their former unit files until its next "
      "reload, or the next boot."));
  FETTLE_CHECK(run_system_program({"systemctl", "daemon-reload"}));
  return {};
}

Status change_boot_start(const std::string& verb, const std::string& unit) {
  // With --no-reload alone, a newer systemd asks for a reload at each later command.
  FETTLE_CHECK(run_system_program({"systemctl", "--no-reload", verb, unit}, {"SYSTEMD_OFFLINE=1"}));
  return {};
}

}  // namespace fettle::cli
