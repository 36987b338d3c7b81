// Windows: which maintenance windows of the spec are open now, and which drills are due, by this
// host's clock and its time zones. Lives on the group loop; a worker reads the files of the zones,
// and again every hour, for they change now and then.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/model/model.h"
#include "core/planned/drills.h"
#include "io/loop/loop.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

class Windows {
 public:
  static constexpr core::Duration kLookEvery = std::chrono::seconds(1);
  static constexpr core::Duration kReadEvery = std::chrono::hours(1);

  /// Both outlive it.
  Windows(io::Loop& loop, io::Worker& worker) : loop_(loop), worker_(worker) {}
  ~Windows() { *alive_ = false; }
  Windows(const Windows&) = delete;
  Windows& operator=(const Windows&) = delete;

  /// True once in kLookEvery.
  bool due();
  /// For how long each is still open; 0: it is closed. One whose time zone is not read is left out.
  std::map<std::string, core::Duration> left(const std::vector<core::WindowSpec>& windows);
  /// What the calendar says of each; one whose time zone is not read is left out.
  std::map<std::string, core::DrillClock> clocks(const std::vector<core::DrillSpec>& drills);

 private:
  struct Zone {
    const std::chrono::time_zone* zone = nullptr;
    core::Time asked;
  };
  const std::chrono::time_zone* zone_of(const std::string& location);
  void read(const std::string& location);

  io::Loop& loop_;
  io::Worker& worker_;
  core::Time looked_;
  std::map<std::string, Zone> zones_;  // by location
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::daemon
