// The GPU time of one open DRM device, from its file in /proc/PID/fdinfo. The kernel documents the
// format in gpu/drm-usage-stats.rst.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace fettle::io {

struct DrmUsage {
  static constexpr std::size_t kEnginesMax = 64;

  /// Counters since the device was opened; 0 if the driver has no such counter. One may fall for a
  /// while, and then catches up.
  struct Engine {
    std::uint64_t nanoseconds = 0;
    std::uint64_t cycles = 0;
    std::uint64_t total_cycles = 0;  // the GPU's clock, which also runs while it rests
    friend bool operator==(const Engine&, const Engine&) = default;
  };

  std::string driver;
  /// Descriptors that were duplicated or inherited have the same, and share their counters.
  std::optional<std::uint64_t> client;
  std::map<std::string, Engine> engines;  // amdgpu leaves out those that were never used
};

/// Lines that are unknown or malformed are skipped.
DrmUsage parse_drm_usage(std::string_view fdinfo);

}  // namespace fettle::io
