// LostGpu: notices that a container can no longer use its GPU, as after a `systemctl daemon-reload`
// on its host. An engine that has the GPU open goes on. A new one gets it only in a restarted
// container, so Fettle exits for the restart policy: once, until an engine has served on a GPU.
#pragma once

#include <functional>

#include "cli/up/own_alerts.h"

namespace fettle::cli::up {

/// The GPUs' device files that this process may use now. If there are none: those that Fettle has
/// exited for, and that the container still has.
setup::Words gpus_of_container(const Paths& paths);

class LostGpu {
 public:
  struct Events {
    std::function<bool()> engine_is_up;
    std::function<void(const OwnAlert&)> on_alert;
    std::function<void(const std::string& why)> on_exit;
  };

  /// `settings` outlives it, and has a container. The engine runs below `guard`.
  LostGpu(io::Loop& loop, const Settings& settings, pid_t guard, Events events);

  /// A start of the engine has shown whether it found a GPU. True: the GPU is lost, and this class
  /// reports that.
  bool take_start(bool is_on_cpu);

 private:
  [[nodiscard]] bool is_lost() const;
  void check();

  const Settings& settings_;
  pid_t guard_;
  Events events_;
  bool had_good_start_ = false;  // in this container
  bool is_on_cpu_ = false;
  bool is_reported_ = false;
  io::Timer timer_;
};

}  // namespace fettle::cli::up
