// CanarySpeed: how fast the nodes of one service answer one observer's canaries, against their own
// past. It needs no load balancer, so it takes the load from the engine's gauges. Pure.
//
// A node crawls if it has become far slower and most peers have not. That needs peers, and changes
// its verdict. The time of a token needs none: it leads to a warning and to one restart
// (SlowSpell). A node that has always been far slower than its peers only gets a warning.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/detect/requests/finding.h"
#include "core/detect/requests/usual.h"
#include "core/detect/speed/slow_spell.h"
#include "core/detect/speed/stuck_state.h"
#include "core/model/sample.h"

namespace fettle::core {

/// The extra probes that a slow node needs. Zero: none.
struct SpeedCheck {
  Duration canary_in{0};
  Duration gauges_every{0};  // while the next canary runs
  bool is_slow = false;  // the newest canary was slow or a warning stands, so none may be skipped
};

class CanarySpeed {
 public:
  /// A canary crawls at kCrawlsAt times its usual time, but not below kCrawlsFrom.
  static constexpr double kCrawlsAt = 10;
  static constexpr Duration kCrawlsFrom = std::chrono::milliseconds(500);
  /// A node is slow at this multiple. One that crawls goes on crawling until it is quicker than
  /// that.
  static constexpr double kSlowAt = SlowSpell::kWarnsAt;
  /// Bounds the nodes that one member warns of, and those whose restart it asks for.
  static constexpr std::size_t kReportsMax = 16;

  /// Forgets all other nodes, and the past of those whose number (DirectorWatch::versions) is new.
  void keep(const std::map<std::string, std::uint64_t>& versions);
  /// The requests that run or wait there, by the engine's gauges. A slow node nearly always holds a
  /// canary of each of its `observers`, and those must not excuse its slowness.
  void loaded(const std::string& name, double requests, std::uint32_t observers);
  /// A canary that passed, or timed out while the engine worked. True: it crawls.
  bool crawls(const Sample& sample, const NodeConditions& conditions);
  /// Findings::host_cause. It outlasts the cause, since observers see a recovery one by one.
  [[nodiscard]] bool has_host_cause(const std::string& node) const;
  /// Of the newest canary, if the node crawls.
  [[nodiscard]] std::optional<Measurement> measurement(const std::string& node) const;
  /// Every sample of every probe, before crawls().
  void observe(const Question& question, const Sample& sample, const NodeConditions& conditions);
  [[nodiscard]] SpeedCheck check_of(const std::string& node) const;
  /// By node: why it needs a restart.
  [[nodiscard]] std::map<std::string, std::string> restarts() const;
  /// By node, or under the empty name for all of several.
  [[nodiscard]] std::map<std::string, std::string> warnings(const std::string& service) const;

  /// Takes over the nodes of a decoded one, unless they have a baseline here. keep() follows.
  void restore(const CanarySpeed& saved, Time now);
  template <typename Archive>
  friend void fields(Archive& ar, CanarySpeed& v) {
    ar(v.nodes_);
  }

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
    double fastest = 0;  // seconds
    Time host_cause_until;
    SlowSpell spell;
    StuckState stuck;
    std::uint64_t life = 0;        // HostReport::life
    std::optional<Time> timed_at;  // of the newest canary that could show slowness
    Duration token_time{0};        // of the newest that was timed

    template <typename Archive>
    friend void fields(Archive& ar, Node& v) {
      ar(v.version, v.usual, v.work, v.passed, v.fastest, v.spell, v.timed_at);
    }
  };

  [[nodiscard]] Peers<Node> peers_of(const std::string& node) const;
  static void time_tokens(Node& node, Sample sample, const NodeConditions& conditions);
  [[nodiscard]] bool are_all_slow() const;
  [[nodiscard]] std::string warning_of(const std::string& name, const Node& node) const;

  std::map<std::string, Node> nodes_;
  Time newest_;  // canary
};

}  // namespace fettle::core
