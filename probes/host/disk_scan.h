// DiskScan: one pass over the file systems of a node's model cache, and the files of its start.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/file_system.h"
#include "io/host/start_files.h"

namespace fettle::probes {

class DiskScan {
 public:
  static constexpr std::size_t kProcessesMax = 64;
  static constexpr std::size_t kPathsMax = 32;

  /// A path, and the process through whose root it is reached; 0: this one.
  using Paths = std::map<std::string, pid_t>;

  // Set before run().
  std::vector<pid_t> pids;
  bool search = false;  // for more paths, in the processes
  /// run() adds those that it finds, and drops those that a process has lost.
  Paths paths;
  std::vector<io::RunningService> parts;

  /// May block for good.
  void run();
  /// What run() is reading now. From any thread.
  std::string reading() const;

  // Set by run().
  std::vector<core::FileSystem> disks;      // each device once
  std::set<std::string> cgroups;            // of the processes
  std::string error;                        // of the first path that could not be measured
  bool refused = false;                     // a process could not be searched
  std::optional<std::string> missing_file;  // as io::missing_start_file(), of all parts

 private:
  void set_reading(const std::string& path);
  bool measure(const std::string& path, pid_t pid);

  mutable std::mutex mutex_;
  std::string reading_;
};

}  // namespace fettle::probes
