// Leaderless: what an agent with a gateway does while it has no leader. It steers that gateway by
// its own view, and alerts. It restarts nothing, and changes no saved state: its orders expire at
// the gateway, so the group finds all as it left it. Work loop only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "alerts/sender.h"
#include "daemon/work/leaderless/own_alerts.h"
#include "io/loop/timer.h"

namespace fettle::daemon {

class Leaderless {
 public:
  /// An election takes less.
  static constexpr core::Duration kAfter = std::chrono::seconds(5);
  static constexpr core::Duration kEvery = std::chrono::milliseconds(500);

  struct Host {
    std::string self;
    std::uint64_t starts = 1;
    std::function<std::vector<core::Opinion>()> opinions;
    std::function<OwnView::Sights()> sights;
    std::function<void(const OwnView&)> steer;
  };

  /// `sender` outlives it.
  Leaderless(io::Loop& loop, alerts::Sender& sender, Host host);

  /// It does nothing until the first call, which only an agent makes.
  void use(AgentFallback fallback);
  void set_led(bool led);
  /// Takes the group's last word, and revises it while there is no leader.
  void revise(std::vector<core::DirectorWatch>& watches);
  void stop() { timer_.stop(); }

  /// Nothing: this member is a voter, or has not been told yet.
  [[nodiscard]] const std::optional<AgentFallback>& fallback() const { return fallback_; }

 private:
  [[nodiscard]] bool is_on_its_own() const;
  void tick();
  void send(const group::Sending& sending);

  alerts::Sender& sender_;
  Host host_;
  io::Timer timer_;
  std::optional<core::Time> missed_since_;  // nothing: it has a leader
  std::optional<AgentFallback> fallback_;
  std::vector<core::DirectorWatch> watches_;  // as the group told them; only while it has no leader
  std::optional<OwnView> view_;               // only while it is on its own
  std::optional<OwnAlerts> alerts_;
};

}  // namespace fettle::daemon
