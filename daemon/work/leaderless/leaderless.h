// Leaderless: what a member does while it has no leader. It drives core::OwnRepair, which judges
// and restarts this host's nodes, and it steers this host's gateway by those verdicts. Its orders
// expire at the gateway, so the cluster finds that as it left it. An agent with a gateway also
// alerts. Work loop only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/driver/own_repair.h"
#include "daemon/work/leaderless/open_alert_file.h"
#include "daemon/work/leaderless/own_alerts.h"
#include "daemon/work/leaderless/repair_file.h"
#include "daemon/work/performer.h"
#include "io/loop/timer.h"

namespace fettle::daemon {

class Leaderless {
 public:
  static constexpr core::Duration kEvery = std::chrono::milliseconds(500);

  struct Host {
    std::string self;
    std::uint64_t starts = 1;
    std::string data_dir;
    std::shared_ptr<store::Reserve> reserve;
    std::function<std::vector<core::Opinion>()> opinions;
    std::function<OwnView::Sights()> sights;
    std::function<void(const OwnView&)> steer;
    std::function<void(const std::vector<core::Watch>&)> watch;
    std::string why_absent;  // as OwnAlerts::explain() takes it
  };

  /// Reads its file, and blocks. `sender` and `performer` outlive it.
  Leaderless(io::Loop& loop, OpenAlertFile& sender, Performer& performer, Host host);

  /// Only an agent has one.
  void use(AgentFallback fallback);
  /// As GroupEvents::extract.
  void take_extract(const std::string& extract, std::set<std::string> spare);
  void set_led(bool led);
  /// Takes the probes that the cluster has assigned; Host::watch follows.
  void watch(std::vector<core::Watch> assigned);
  /// Takes the cluster's last word, and revises it while there is no leader.
  void revise(std::vector<core::DirectorWatch>& watches);
  void stop() { timer_.stop(); }

  [[nodiscard]] core::OwnRepair& repair() { return repair_; }
  /// Nothing: this member is a voter, or has not been told yet.
  [[nodiscard]] const std::optional<AgentFallback>& fallback() const { return fallback_; }

 private:
  void tick();
  void send(const group::Sending& sending);

  OpenAlertFile& sender_;
  Host host_;
  io::Timer timer_;
  RepairFile file_;
  core::OwnRepair repair_;
  std::optional<AgentFallback> fallback_;
  std::vector<core::Watch> assigned_;
  std::set<std::string> spare_;
  std::vector<core::DirectorWatch> watches_;  // as the group told them; only while it has no leader
  std::optional<OwnView> view_;               // only while it is on its own
  std::optional<OwnAlerts> alerts_;
};

}  // namespace fettle::daemon
