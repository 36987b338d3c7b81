// SleepingNodes: the nodes whose engine was put to sleep or paused, and needs an order to wake. The
// newest news counts, be that the group's verdict or a probe of this host. Pure.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "core/model/sample.h"

namespace fettle::directors {

class SleepingNodes {
 public:
  void watch(const core::DirectorWatch& watch) {
    std::erase_if(nodes_, [&](const auto& one) { return !watch.servers.contains(one.first); });
    for (const auto& [name, server] : watch.servers) {
      const auto bad = watch.bad.find(name);
      const bool sleeps = bad != watch.bad.end() && bad->second == core::Outcome::Asleep;
      Node& node = nodes_[name];
      if (std::exchange(node.by_verdict, sleeps) != sleeps) node.probe_counts_until = {};
    }
  }

  /// `counted`: core::Judgement::counted. Only the probe that saw the sleep can see it end.
  void probed(const core::Sample& sample, core::Outcome counted) {
    const auto found = nodes_.find(sample.node);
    if (found == nodes_.end() || sample.skipped) return;
    Node& node = found->second;
    if (counted == core::Outcome::Asleep) node.probe = sample.probe;
    if (sample.probe != node.probe) return;
    node.by_probe = counted == core::Outcome::Asleep;
    node.probe_counts_until = sample.at + kProbeCountsFor;
  }

  [[nodiscard]] bool contains(const std::string& name, core::Time now) const {
    const auto found = nodes_.find(name);
    if (found == nodes_.end()) return false;
    const Node& node = found->second;
    return now < node.probe_counts_until ? node.by_probe : node.by_verdict;
  }

 private:
  /// This host may stop probing the node, and would then never see it wake.
  static constexpr core::Duration kProbeCountsFor = std::chrono::seconds(30);

  struct Node {
    bool by_verdict = false;
    bool by_probe = false;
    core::Time probe_counts_until;
    std::string probe;  // that has seen it asleep; empty: none of this host has
  };
  std::map<std::string, Node> nodes_;
};

}  // namespace fettle::directors
