// Reads a StartRecord from a unit's command, its container, /proc, /sys and the dates of files. It
// runs no program. It may block for good, as on a dead NFS mount: run it by io::BlockingCall.
//
// A start that fails may be gone before anybody sees its process. So only a good start is read from
// its processes, and later the files that those used are read again.
#pragma once

#include <sys/types.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "io/host/start_record.h"

namespace fettle::io {

/// As in io::Container.
struct StartedContainer {
  std::string image;
  std::string image_id;
  std::vector<std::string> command;
  std::map<std::string, std::string> mounts;
};

struct StartSource {
  std::vector<std::string> command;     // core::UnitFacts::command; empty for a container
  std::vector<std::string> unit_files;  // core::UnitFacts::files
  /// The node's, or the one that its unit runs.
  std::optional<StartedContainer> container;
  /// What the record's StartRecord::kImageName stands for now. Empty: not known.
  std::string image_id;
  std::string root;  // of /proc and /sys for the host's facts, in a test
};

/// Of a unit that serves; without `node`, `unit`, `life` and `at`. Nothing: `main` has ended.
std::optional<StartRecord> read_good_start(const StartSource& source, pid_t main);

/// changes_between() that record and what a start would run now.
std::string read_changes(const StartRecord& good, const StartSource& source);

/// Empty if there is no file. The error is a sentence.
Result<GoodStarts> read_good_starts(const std::string& data_dir);

}  // namespace fettle::io
