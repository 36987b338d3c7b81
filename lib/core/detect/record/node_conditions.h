// NodeConditions: under which conditions a canary ran at a node: beside how many requests, and
// beside what on its host. It keeps the recent readings of this member's other probes. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>

#include "core/model/activity.h"
#include "core/model/sample.h"

namespace fettle::core {

/// What a node's host shows that may explain its slowness.
enum class HostCause : std::uint8_t {
  Unseen,  // this member does not read the node's processes
  None,
  Loading,
  CpuNeighbour,  // a restart cures neither this cause nor the following ones
  GpuNeighbour,
  Heat
};

class NodeConditions {
 public:
  /// The host's readings cover a moment only this much later.
  static constexpr Duration kHostLag = std::chrono::seconds(2);
  /// Bounds each list of readings.
  static constexpr std::size_t kReadingsMax = 256;

  struct Span {
    Time from;
    Time to;
  };

  /// A sample of any probe but the canary. `workers`: the signs of its parts on other hosts.
  void take(const Question& question, const Sample& sample,
            const std::set<ActivitySign>& workers = {});

  /// The most requests that ran beside a canary. Nothing: that is not known.
  [[nodiscard]] std::optional<double> load(Span canary) const;
  /// The load balancer had a request there. A canary may then have waited in a queue that the
  /// engine's gauges do not show, as Ollama's.
  [[nodiscard]] bool had_users(Span canary) const { return most_at_balancer(canary) > 0.0; }
  /// For how long in one piece the canary is known to have been the only running request.
  /// `may_queue`: it may have waited during the span, behind the one request that ran.
  [[nodiscard]] Duration alone_for(Span canary, bool may_queue) const;
  [[nodiscard]] HostCause host_cause(Span canary) const;
  /// The node is known to have no work now.
  [[nodiscard]] bool is_idle(Time now) const;
  /// Another program holds GPU memory that the node may need.
  [[nodiscard]] bool is_gpu_shared() const { return gpu_shared_; }

 private:
  struct Count {
    Time at;
    double running = 0;
    std::optional<double> waiting;
  };
  struct Host {
    Time at;
    std::optional<double> contention;
    HostCause other = HostCause::None;
  };

  void take_process(const Sample& sample, const std::set<ActivitySign>& workers);
  [[nodiscard]] std::optional<double> most_at_balancer(Span span) const;

  std::deque<Count> gauges_;    // the engine's own, which include a canary
  std::deque<Count> balancer_;  // each change of the local load balancer's count
  std::deque<Host> host_;
  std::optional<Time> rested_at_;  // when its processes last used next to no CPU
  bool works_ = false;             // by the newest reading of its processes
  bool long_idle_ = false;         // likewise
  bool gpu_shared_ = false;
};

}  // namespace fettle::core
