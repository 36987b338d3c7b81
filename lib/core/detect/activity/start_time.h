// StartTime: how long the start of a running process took, by its log or its unit. That is needed
// where Fettle has not watched it. A time that is too short would get a healthy start restarted, so
// a sign counts only if it cannot come before the model is loaded. Pure.
#pragma once

#include <optional>
#include <set>
#include <string_view>

#include "core/model/time.h"

namespace fettle::core {

/// A unit of `Type=notify` has said that it is ready.
struct ReadyNotice {
  Duration after{0};       // the start of its main process
  bool by_server = false;  // by its only process, and not by a script or the parent of workers
};

class StartTime {
 public:
  /// The process's command comes first, and then its log. A line may be repeated.
  void take(WallTime written, std::string_view line);
  void take(const ReadyNotice& notice);

  /// In whole seconds. `began`: the process. Nothing: no sign shows it.
  [[nodiscard]] std::optional<Duration> since(WallTime began) const;
  /// It listens without a model, so its start takes until then, plus the longest load.
  [[nodiscard]] bool loads_on_demand() const { return listened_.has_value(); }

 private:
  std::set<std::size_t> expected_, seen_;  // rows of the table of ready lines
  std::optional<WallTime> ready_, listened_;
  std::optional<Duration> longest_load_, notified_;
};

}  // namespace fettle::core
