// StuckState: two states in which an engine lives and stays until it is restarted: its model has
// left the GPU, or it refuses everything with 503 although it has nothing to do. Pure. One object
// serves one start of a node.
#pragma once

#include <algorithm>
#include <string>

#include "core/detect/record/node_conditions.h"
#include "core/model/slow_limits.h"

namespace fettle::core {

class StuckState {
 public:
  /// Any sample of the canary.
  void take(const Sample& canary, const NodeConditions& conditions) {
    constexpr std::uint32_t kUnavailable = 503;
    now_ = canary.at + canary.latency;
    has_served_ = has_served_ || canary.outcome == Outcome::Pass;
    const bool refuses = has_served_ && canary.outcome == Outcome::Full &&
                         canary.cause.status == kUnavailable && conditions.is_idle(now_);
    refuses_since_ = refuses ? std::min(refuses_since_, canary.at) : kNever;
    crowded_out_ = canary.left_gpu && conditions.is_gpu_shared();
    const bool loads =
        conditions.host_cause({canary.at - NodeConditions::kHostLag, now_}) == HostCause::Loading;
    const bool on_cpu = canary.left_gpu && !crowded_out_ && !loads;
    on_cpu_since_ = on_cpu ? std::min(on_cpu_since_, canary.at) : kNever;
  }

  /// A clause; empty: it needs no restart.
  [[nodiscard]] std::string why_restart() const {
    const Time latest = now_ - kSlowRestartsAfter;
    if (on_cpu_since_ <= latest) return "its model has left the GPU, on which it fitted before";
    return refuses_since_ <= latest ? "it is idle, and responds only with 503" : "";
  }
  /// Its model has left the GPU, and a restart would find another program there.
  [[nodiscard]] bool is_crowded_out() const { return crowded_out_; }

 private:
  Time now_;
  Time refuses_since_ = kNever;
  Time on_cpu_since_ = kNever;
  bool has_served_ = false;
  bool crowded_out_ = false;
};

}  // namespace fettle::core
