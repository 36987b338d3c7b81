// ServicePruner: removes the services that have left the spec from this host's gateway. Work loop
// only.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "directors/gateway/control_client.h"

namespace fettle::daemon {

class ServicePruner {
 public:
  /// A gateway that was started with an old list is corrected within this time.
  static constexpr core::Duration kRepeatEvery = std::chrono::seconds(10);
  static constexpr core::Duration kRetryAfter = std::chrono::seconds(1);

  explicit ServicePruner(const directors::DirectorContext& context)
      : context_(context), client_(context) {}

  /// `services`: all that this host has at the gateway, by a spec that is known to be current.
  void keep_only(const std::set<std::string>& services);

 private:
  directors::DirectorContext context_;
  directors::ControlClient client_;
  std::optional<std::set<std::string>> sent_;
  core::Time due_;
};

}  // namespace fettle::daemon
