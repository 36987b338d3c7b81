// StartRecord: what one start of a node's unit ran, and on what. Of flags it has only the names,
// and it has no variable. Two of them show what has changed since the last good start. No I/O.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "core/model/time.h"

namespace fettle::io {

struct StartRecord {
  static constexpr std::size_t kFlagsMax = 128, kFilesMax = 16, kTextBytesMax = 512;

  /// The keys of `facts`, and the roles of `files`. They are stored.
  static constexpr const char *kImage = "image", *kImageName = "image_name", *kProgram = "program",
                              *kScript = "script", *kPackages = "packages", *kModel = "model",
                              *kDriver = "driver", *kKernel = "kernel", *kGpus = "gpus";
  /// The value of a fact, or the stamp of a file, that is known to be absent.
  static constexpr const char* kNone = "none";

  struct File {
    std::string role;
    std::string path;
    std::string stamp;  // it changes with the content; empty: not known
    friend bool operator==(const File&, const File&) = default;
  };

  std::string node;
  std::string unit;  // as in core/model/unit_name.h, but a restart command is `command`
  std::string life;  // names the main process, also across boots
  core::WallTime at;
  std::map<std::string, std::string> facts;    // one that is not known is left out
  std::optional<std::set<std::string>> flags;  // nothing: not known
  std::vector<File> files;
  friend bool operator==(const StartRecord&, const StartRecord&) = default;
};

/// A word that may be a value is left out. Nothing: there is no command, or it has too many flags.
std::optional<std::set<std::string>> flag_names(const std::vector<std::string>& command);

/// For core::Diagnosis::changes. What either record lacks is no change. Empty: there is none.
std::string changes_between(const StartRecord& good, const StartRecord& now);

/// The file `good-starts` in the data directory.
struct GoodStarts {
  static constexpr int kFormat = 1;
  static constexpr std::size_t kRecordsMax = 256, kBytesMax = std::size_t{16} << 20U;

  static std::string path_in(const std::string& data_dir) { return data_dir + "/good-starts"; }
  /// Takes any bytes. The error is a clause.
  static Result<GoodStarts> parse(std::string_view text);
  [[nodiscard]] std::string text() const;

  /// Null: that unit has had no good start.
  [[nodiscard]] const StartRecord* find(const std::string& node, const std::string& unit) const;
  /// Replaces the unit's record. The oldest one makes room.
  void add(StartRecord record);

  std::vector<StartRecord> records;  // the oldest first
};

}  // namespace fettle::io
