// CanarySpeed: the judge of slowness in one observer's canaries at the nodes of one service, each
// against its own baseline. It needs no load balancer, and takes the load from the gauges. Pure.
//
//   what is slower     times  needs                                        leads to
//   its tokens         3      three canaries over 30 s, beyond their load  a warning
//   its steps too      5      2 minutes, two canaries that ran alone       a request for a restart
//   the whole canary   10     peers that are not, since it may be a queue  Outcome::Crawls
//
// A long prompt or a full batch slows a canary down as a fault does. So any canary can end a spell,
// but only one that ran alone confirms it, and only if the host shows no other cause.
// repair/slow_restart.h decides on the restart. A node that has always been far slower than its
// peers only gets a warning.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "core/detect/requests/finding.h"
#include "core/detect/requests/usual.h"
#include "core/detect/speed/draft_yield.h"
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
  /// A canary crawls at kCrawlsAt times its usual time, but not below this one. It goes on crawling
  /// until it is quicker than kSlowAt times.
  static constexpr Duration kCrawlsFrom = std::chrono::milliseconds(500);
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
  /// The tokens of one canary against the baseline.
  struct Timed {
    std::uint64_t model = 0;
    NodeConditions::Span span;  // from its request to its last timed token
    std::optional<double> load;
    Duration step{0};  // zero: it had no stream
    /// Multiples of the usual time for a step: at an idle node, at its load, and while it ran
    /// alone. The last is 0 if it is not known to have.
    double times = 1, at_load = 1, alone = 0;
    double yield = 1;  // makes them multiples for a token (DraftYield)

    [[nodiscard]] bool is_slow(double steps) const { return steps * yield >= kSlowAt; }
    /// Lost drafts are no reason for a restart, since they may depend on the canary's text.
    [[nodiscard]] bool is_severe(double steps) const {
      return steps * std::min(yield, 1.0) >= kSlowRestartsAt;
    }
  };
  /// What slow canaries have shown since the node was last quick.
  struct Spell {
    std::uint64_t model = 0;
    std::uint32_t score = 0;  // rises with each slow canary, and halves with each quick one
    bool warns = false;
    bool was_alone = false;  // a slow canary ran alone
    double load_at_warning = 0;
    Time began;
    Time severe_since = kNever;
    std::uint32_t confirmations = 0;  // severe canaries that ran alone, with no cause on the host
    Time confirmed_at;
    std::optional<Timed> unchecked;  // a slow canary that the host's readings do not yet cover
    Time checked_at;
    HostCause cause = HostCause::Unseen;
  };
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
    DraftYield drafts;
    Timed newest;
    Spell spell;
    StuckState stuck;
    std::uint64_t life = 0;        // HostReport::life
    std::optional<Time> timed_at;  // of the newest canary that could show slowness

    /// Of a spell, only the warning outlives the daemon. The level is the file's format.
    template <typename Archive>
    friend void fields(Archive& ar, Node& v) {
      ar(v.version, v.usual, v.work, v.passed, v.fastest, v.spell.model, v.spell.score,
         v.spell.warns, v.spell.was_alone, v.spell.load_at_warning, v.timed_at);
      since(ar, 2, v.drafts);
    }
  };

  [[nodiscard]] Peers<Node> peers_of(const std::string& node) const;
  static void time_tokens(Node& node, Sample sample, const NodeConditions& conditions);
  static void follow_spell(Node& node, const Timed& canary, bool late);
  static void check_host(Spell& spell, const NodeConditions& conditions, Time now);
  [[nodiscard]] static bool needs_restart(const Spell& spell);
  [[nodiscard]] bool are_all_slow() const;
  [[nodiscard]] std::string warning_of(const std::string& name, const Node& node) const;

  std::map<std::string, Node> nodes_;
  Time newest_;  // canary
};

}  // namespace fettle::core
