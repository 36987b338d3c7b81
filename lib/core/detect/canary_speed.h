// CanarySpeed: how fast the nodes of one service answer one observer's canaries, against their own
// past. It needs no load balancer, so it takes the load from the engine's gauges. Pure.
//
// A node crawls if it has become far slower and most peers have not. Two things are no fault of a
// node, and only get a warning: that it has always been far slower, and that all have become slow.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/detect/requests/finding.h"
#include "core/detect/requests/usual.h"
#include "core/model/sample.h"

namespace fettle::core {

class CanarySpeed {
 public:
  /// A canary crawls at kCrawlsAt times its usual time, but not below kCrawlsFrom.
  static constexpr double kCrawlsAt = 10;
  static constexpr Duration kCrawlsFrom = std::chrono::milliseconds(500);
  /// A node is slow at this multiple. One that crawls goes on crawling until it is quicker than
  /// that.
  static constexpr double kSlowAt = 3;
  /// A warning needs so many canaries at each node.
  static constexpr std::uint32_t kWarnAfter = 3;

  /// Forgets all other nodes, and the past of those whose number (DirectorWatch::versions) is new.
  void keep(const std::map<std::string, std::uint64_t>& versions);
  /// The requests that run or wait there, by the engine's gauges.
  void loaded(const std::string& node, double requests) {
    nodes_[node].load = std::max(0.0, requests);
  }
  /// A canary that passed, or timed out while the engine worked. True: it crawls.
  bool crawls(const Sample& sample);
  /// Of the newest canary, if the node crawls.
  [[nodiscard]] std::optional<Measurement> measurement(const std::string& node) const;
  /// By node, or under the empty name for all of them. The words stay the same while it lasts.
  [[nodiscard]] std::map<std::string, std::string> warnings(const std::string& service) const;

 private:
  struct Node {
    std::uint64_t version = 0;
    UsualSpeed usual{1};
    Work work;  // of its newest canary that passed
    std::optional<double> load;
    double slowdown = 1;  // of its newest canary, against its time at its lowest load
    bool crawls = false;
    Measurement judged;  // by which it does or not
    std::uint32_t passed = 0;
    double fastest = 0;             // seconds
    std::uint32_t slow_tokens = 0;  // rises with each slow canary, and falls with each other one
    bool slow = false;              // from kWarnAfter of them until none is left
    std::optional<Time> timed_at;   // of the newest that counted for these
  };

  [[nodiscard]] Peers<Node> peers_of(const std::string& node) const;
  static void time_tokens(Node& node, const Sample& sample);

  std::map<std::string, Node> nodes_;
  Time newest_;  // canary
};

}  // namespace fettle::core
