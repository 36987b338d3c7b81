// Behind: does this host come to its looks in time? If not, it has more to look at than its CPU
// allows: faults are seen late, and people should know. No node is to blame. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "core/detect/look_counts.h"
#include "core/model/time.h"

namespace fettle::core {

class Behind {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(10);
  /// It is behind once one look in this many began too late within a window...
  static constexpr std::uint64_t kBeginsAt = 10;
  /// ...until fewer than one in this many did.
  static constexpr std::uint64_t kEndsAt = 100;
  /// It is behind as well if its loop never rested: looks that are still under way when they are
  /// due again are left out, and none seems late.
  static constexpr Duration kNoRest = kWindow * 95 / 100;

  /// Takes the counts so far, once a window, and for how long the loop has worked in all.
  void take(const LookCounts& counts, Duration worked);
  /// Empty: it is in time. Else what to tell people.
  std::string why(const std::string& member) const;

 private:
  std::uint64_t looks_ = 0;
  std::uint64_t late_ = 0;
  Duration worked_{0};
  bool behind_ = false;
};

}  // namespace fettle::core
