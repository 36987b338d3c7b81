// TimeZone: how far the clocks of a place are from UTC, and when that changes, as its TZif file
// tells (RFC 9636; /usr/share/zoneinfo/Europe/Berlin). Pure: somebody else reads the file. The
// engine asks none: two voters may have files of different years.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "core/model/time.h"

namespace fettle::core {

class TimeZone {
 public:
  /// UTC.
  TimeZone() = default;
  /// Corrupt: the bytes are not a TZif file of version 2 or later.
  static Result<TimeZone> read(std::string_view bytes);

  /// What is added to UTC then.
  std::chrono::seconds offset_at(WallTime time) const;

  /// A change of the clocks that comes every year: `M3.5.0/2` is the last Sunday of March at 2.
  struct Yearly {
    unsigned month = 0;  // 0: there is none
    unsigned week = 0;   // 5: the last one
    unsigned weekday = 0;
    std::chrono::seconds time{0};  // since midnight, as clocks show it until then
  };

 private:
  struct Change {
    std::int64_t at = 0;  // seconds since the Unix epoch
    std::chrono::seconds offset{0};
  };
  std::chrono::seconds by_rule(std::int64_t at) const;

  std::vector<Change> changes_;  // the oldest first
  // After the last of them:
  std::chrono::seconds standard_{0}, summer_{0};
  Yearly summer_begins_, summer_ends_;
};

}  // namespace fettle::core
