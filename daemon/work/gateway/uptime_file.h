// UptimeFile: keeps core::GatewayUptime over a restart of this member or a reboot of its host. The
// time at which the gateway last served is the modification time of an empty file in the data
// directory. It is not synced, so after a power cut it may be half a minute early. Work loop only.
#pragma once

#include <string>

#include "core/detect/outage/gateway_uptime.h"
#include "io/loop/loop.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

class UptimeFile {
 public:
  /// So each poll of an idle gateway is saved.
  static constexpr core::Duration kSaveEvery = std::chrono::milliseconds(500);

  /// Reads the file, and blocks: call it before the loop runs. `loop` and `files` outlive it.
  UptimeFile(io::Loop& loop, io::Worker& files, const std::string& data_dir);
  /// Writes the newest time, and blocks.
  ~UptimeFile();
  UptimeFile(const UptimeFile&) = delete;
  UptimeFile& operator=(const UptimeFile&) = delete;

  /// As in core::GatewayUptime.
  void responded(core::WallTime started);
  void failed() { uptime_.failed(); }
  [[nodiscard]] core::WallSpan downtime() const { return uptime_.downtime(); }
  /// No service uses the gateway now, so it may stop without a downtime.
  void forget();

 private:
  io::Loop& loop_;
  io::Worker& files_;
  std::string path_;
  core::GatewayUptime uptime_;
  core::Time due_;  // of the next write
};

}  // namespace fettle::daemon
