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
      if (std::exchange(node.by_verdict, sleeps) != sleeps) node.sleeps = sleeps;
    }
  }

  /// `counted`: core::Judgement::counted. Only the probe that saw the sleep can see it end.
  void probed(const core::Sample& sample, core::Outcome counted) {
    const auto found = nodes_.find(sample.node);
    if (found == nodes_.end() || sample.skipped) return;
    Node& node = found->second;
    if (counted == core::Outcome::Asleep) node.probe = sample.probe;
    if (sample.probe == node.probe) node.sleeps = counted == core::Outcome::Asleep;
  }

  [[nodiscard]] bool contains(const std::string& name) const {
    const auto node = nodes_.find(name);
    return node != nodes_.end() && node->second.sleeps;
  }

 private:
  struct Node {
    bool sleeps = false;
    bool by_verdict = false;
    std::string probe;  // that has seen it asleep; empty: none of this host has
  };
  std::map<std::string, Node> nodes_;
};

}  // namespace fettle::directors
