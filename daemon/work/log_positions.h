// LogPositions: keeps how far each followed log was read over a restart of this member, so that no
// line is missed or counted twice. A damaged file is ignored. Work loop only.
#pragma once

#include <string>

#include "core/model/model.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

class LogPositions {
 public:
  /// Blocks: make it before the loop runs.
  explicit LogPositions(const std::string& data_dir);

  /// Empty: the log is new.
  [[nodiscard]] std::string of(const std::string& log) const;
  /// Replaces all positions, and writes them on `files` if they have changed. A failure is logged.
  void save(const core::Texts& positions, io::Loop& loop, io::Worker& files);
  [[nodiscard]] bool empty() const { return positions_.empty(); }

 private:
  std::string path_;
  core::Texts positions_;
};

}  // namespace fettle::daemon
