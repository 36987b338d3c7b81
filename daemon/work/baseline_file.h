// BaselineFile: keeps the nodes' usual speeds and GPU shares over a restart of this member, in the
// data directory. Otherwise a node's slowness would become its baseline. A file that is damaged, or
// of a newer format, is ignored. Work loop only.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "core/detect/canary_speed.h"
#include "core/detect/cpu_fallback.h"
#include "io/loop/loop.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

struct SavedBaselines {
  std::map<std::string, core::CanarySpeed> speeds;     // by service
  std::map<std::string, core::CpuFallback> fallbacks;  // by node
};

template <typename Archive>
void fields(Archive& ar, SavedBaselines& v) {
  ar(v.speeds, v.fallbacks);
}

class BaselineFile {
 public:
  static constexpr std::size_t kBytesMax = std::size_t{64} << 20U;

  /// `loop` and `files` outlive it.
  BaselineFile(io::Loop& loop, io::Worker& files, const std::string& data_dir);

  /// Blocks: call it before the loop runs.
  [[nodiscard]] SavedBaselines read() const;
  /// Writes on the worker. A failure is logged.
  void save(const SavedBaselines& baselines);
  /// Blocks. No earlier save() overwrites it.
  void save_last(const SavedBaselines& baselines);

 private:
  struct Writer;

  io::Loop& loop_;
  io::Worker& files_;
  std::shared_ptr<Writer> writer_;
};

}  // namespace fettle::daemon
