#include "daemon/work/log_positions.h"

#include <utility>

#include "base/bytes.h"
#include "daemon/common/log.h"
#include "io/loop/files.h"

namespace fettle::daemon {

LogPositions::LogPositions(const std::string& data_dir) : path_(data_dir + "/log-positions") {
  constexpr std::size_t kBytesMax = std::size_t{16} << 20U;
  if (const auto bytes = io::read_file(path_, kBytesMax))
    positions_ = decode<core::Texts>(*bytes).value_or(core::Texts{});
}

std::string LogPositions::of(const std::string& log) const {
  return positions_.contains(log) ? positions_.at(log) : "";
}

void LogPositions::save(const core::Texts& positions, io::Loop& loop, io::Worker& files) {
  if (std::exchange(positions_, positions) == positions) return;
  const auto write = [path = path_, bytes = encode(positions)] {
    if (const Status written = io::write_file_atomic(path, bytes, 0600); !written)
      log::warn("log_positions.not_saved: " + written.error().what);
  };
  files.submit(loop, write, [] {});
}

}  // namespace fettle::daemon
