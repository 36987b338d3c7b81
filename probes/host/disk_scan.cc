#include "probes/host/disk_scan.h"

#include <algorithm>
#include <utility>

#include "io/host/file_systems.h"

namespace fettle::probes {

void DiskScan::run() {
  if (pids.size() > kProcessesMax) pids.resize(kProcessesMax);
  std::erase_if(paths, [&](const auto& known) { return !measure(known.first, known.second); });
  for (const pid_t pid : pids) {
    set_reading("/proc/" + std::to_string(pid));
    cgroups.insert(io::memory_cgroup_of(pid));
    refused = refused || !io::may_inspect(pid);
    if (!search) continue;
    for (const std::string& path : io::model_paths_of(pid)) {
      if (paths.size() < kPathsMax && !paths.contains(path) && measure(path, pid)) {
        paths.emplace(path, pid);
      }
    }
  }
  set_reading("its program or model");
  for (const io::RunningService& part : parts) {
    missing_file = io::missing_start_file(part);
    if (!missing_file || !missing_file->empty()) break;
  }
}

std::string DiskScan::reading() const {
  const std::scoped_lock lock(mutex_);
  return reading_;
}

void DiskScan::set_reading(const std::string& path) {
  const std::scoped_lock lock(mutex_);
  reading_ = path;
}

/// False: the path was only a guess, or its process has ended.
bool DiskScan::measure(const std::string& path, pid_t pid) {
  set_reading(path);
  auto disk = io::measure_file_system(path, pid);
  if (!disk) {
    if (pid != 0 && disk.error().code != Code::Io) return false;
    if (error.empty()) error = disk.error().what;
    return true;
  }
  const auto same = std::find_if(disks.begin(), disks.end(),
                                 [&](const auto& other) { return other.device == disk->device; });
  if (same == disks.end()) {
    disks.push_back(*std::move(disk));
  } else if (same->read_only_mount && !disk->read_only_mount) {
    *same = *std::move(disk);
  }
  return true;
}

}  // namespace fettle::probes
