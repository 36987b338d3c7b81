// Decides how long setup waits for a unit that it has restarted. Pure.
#pragma once

#include "cli/setup/unit/drop_in.h"
#include "core/model/model.h"

namespace fettle::cli::setup {

/// For `systemctl show`.
inline constexpr const char* kStartProperties = "InvocationID,ActiveState,SubState,CPUUsageNSec";

class StartWatch {
 public:
  static constexpr core::Duration kIdleMax = std::chrono::minutes(2);
  static constexpr core::Duration kStartMax = std::chrono::minutes(30);

  /// `invocation`: the ID of the start that is watched.
  StartWatch(std::string invocation, core::Time now)
      : invocation_(std::move(invocation)), began_(now), progressed_(now) {}

  /// Takes the unit's properties while it does not serve. An error says, as a clause, why it is not
  /// going to. CPU time counts as progress.
  Status update(Variables properties, core::Time now);

 private:
  std::string invocation_;
  core::Time began_;
  core::Time progressed_;
  std::uint64_t cpu_ns_ = 0;  // at `progressed_`
};

}  // namespace fettle::cli::setup
