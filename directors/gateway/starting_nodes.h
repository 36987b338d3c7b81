// StartingNodes: the nodes whose canary has had no response since they crashed or hung. Their
// health path may pass long before that, as Ollama's does. Pure.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "core/model/sample.h"

namespace fettle::directors {

class StartingNodes {
 public:
  void watch(const core::GatewayWatch& watch, core::Time now) {
    std::erase_if(nodes_, [&](const auto& one) { return !watch.nodes.contains(one.first); });
    for (const auto& [name, is] : watch.nodes) {
      Node& node = nodes_[name];
      if (!std::exchange(node.hangs, is.hangs) && is.hangs) node.failed_at = now;
      if (!std::exchange(node.healthy, is.healthy) && is.healthy) node.failed_at.reset();
    }
  }

  /// A canary that rests or is refused ends the wait too, because no better one may come.
  void probed(const core::Sample& sample) {
    constexpr std::uint32_t kLoading = 503;
    const auto found = nodes_.find(sample.node);
    if (found == nodes_.end() || sample.from == core::From::Director) return;
    std::optional<core::Time>& failed_at = found->second.failed_at;
    if (core::is_death(sample.outcome)) {
      failed_at = sample.at;
    } else if (sample.canary && sample.at >= failed_at &&
               sample.outcome != core::Outcome::Timeout && sample.cause.status != kLoading) {
      failed_at.reset();
    }
  }

  /// Only for a node whose canary this host sends.
  [[nodiscard]] bool contains(const std::string& name) const {
    const auto node = nodes_.find(name);
    return node != nodes_.end() && node->second.failed_at && !node->second.healthy;
  }

 private:
  struct Node {
    bool healthy = false;
    bool hangs = false;
    std::optional<core::Time> failed_at;
  };
  std::map<std::string, Node> nodes_;
};

}  // namespace fettle::directors
