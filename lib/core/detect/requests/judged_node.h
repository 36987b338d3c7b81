// JudgedNode: one node behind one load balancer. It enters each input in the node's record, runs
// the three tests, moves the circuit breaker, and says what the group is told. Pure; it has no
// clock.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "core/detect/footprint/response_watch.h"
#include "core/detect/record/work_record.h"
#include "core/detect/requests/pending.h"
#include "core/detect/requests/probe_check.h"
#include "core/detect/requests/signs.h"
#include "core/detect/requests/suspicions.h"
#include "core/detect/requests/users_say.h"

namespace fettle::core {

/// By node and probe (kCanary or kProgress): the time from the start of its last run to the next.
using ProbeCalls = std::map<std::pair<std::string, Question>, Duration>;

class JudgedNode {
 public:
  /// Requests that ended longer ago say nothing of the node.
  static constexpr Duration kQuietAfter = std::chrono::minutes(1);
  /// Probes are called for at most so often; at a breaker that has been open for long, more rarely.
  static constexpr Duration kCallGap = std::chrono::seconds(1);
  /// A sign of a queue holds for so long. Meanwhile the engine's gauges are read each kCallGap.
  static constexpr Duration kQueueLastsFor = std::chrono::seconds(3);

  JudgedNode(std::string name, std::shared_ptr<WorkRecord> record)
      : name_(std::move(name)), record_(std::move(record)) {}

  void watch(const DirectorWatch& watch, const std::map<std::string, Outcome>& bad, Time at);
  /// Its server has left the load balancer.
  void leave() const { record_->forget_balancer(); }
  void compare_with(Peers<JudgedNode> peers) { peers_ = std::move(peers); }
  /// `seen`: null if the load balancer lacks the server. `list`: its part of `look.requests`.
  void polled(const DirectorLook& look, const ServerLook* seen,
              std::span<const RequestLook* const> list, const BalancerSetting& setting, Time at);
  /// Returns what the user lost, if anything.
  std::optional<Loss> ended(const EndedRequest& request, const BalancerSetting& setting,
                            ProbeCalls& calls, Time at);
  /// True: the node should be reviewed at once.
  bool probed(const Sample& sample, Outcome counted, const BalancerSetting& setting);
  /// After polled() of all nodes.
  void review(const BalancerSetting& setting, ProbeCalls& calls, Time now);
  /// Sets what the judge adds to a view.
  void describe(ServerView& view, bool runs, const BalancerSetting& setting, Time now);
  [[nodiscard]] UsersSay say(Time now) const;

  [[nodiscard]] const std::string& name() const { return name_; }
  /// It gets requests and is not suspected, so other nodes may be compared with it.
  [[nodiscard]] bool is_peer() const { return found_.in_traffic && !backup_ && !is_suspected(); }
  [[nodiscard]] bool is_suspected() const { return breaker_.is_open(); }
  [[nodiscard]] const NodeFindings& found() const { return found_; }
  [[nodiscard]] bool probes_fail() const { return failure_onset(*record_).at != kNever; }
  /// Adds its server to the lists, by the newest review().
  void suspect(Suspicions& all, const std::string& server, Time now) const;
  CircuitBreaker& breaker() { return breaker_; }
  CanaryRecord& canaries() { return canaries_; }
  [[nodiscard]] BalancerRecord& requests() const { return record_->balancer; }
  bool diverting = false;  // this host asks for a diversion

 private:
  template <typename Part>
  [[nodiscard]] Peers<Part> of_peers(Part JudgedNode::* part) const {
    Peers<Part> parts;
    parts.reserve(peers_.size());
    for (const JudgedNode* peer : peers_) parts.push_back(&(peer->*part));
    return parts;
  }
  [[nodiscard]] Progress& progress() const { return requests().progress; }
  [[nodiscard]] RequestTable& table() const { return requests().table; }
  void begin_life(Time at);
  void find(const BalancerSetting& setting, Time now);
  [[nodiscard]] bool are_all_overtaken(Time now) const;
  [[nodiscard]] bool all_time_out(Time now) const;
  [[nodiscard]] UserActivity activity() const;
  void note_pauses(const BalancerSetting& setting, Time now) const;
  void follow_standstill(Time now) const;
  void call_probes(ProbeCalls& calls, Time now) const;
  bool time(const Timing& timing, const BalancerSetting& setting);
  void time_canary(const Sample& canary, const BalancerSetting& setting);

  std::string name_;
  std::shared_ptr<WorkRecord> record_;
  std::uint64_t version_ = 0;   // DirectorWatch::versions
  std::uint32_t restarts_ = 0;  // DirectorWatch::restarts
  Peers<JudgedNode> peers_;

  CanaryRecord canaries_;
  std::optional<Work> canary_work_;  // of the newest canary that passed
  SilenceTest silence_;
  SlownessTest slowness_;
  ResponseWatch responses_;
  NodeFindings found_;
  CircuitBreaker breaker_;
  std::optional<Measurement> measurement_;  // when the breaker got its cause or conviction
  PendingRequests pending_{*record_};
  SharedWork shared_;  // the newest report

  bool backup_ = false;
  bool may_run_ = false;               // requests that the load balancer does not count
  std::set<std::string> port_closed_;  // for these probes; the empty name is the verdict
  Time returned_at_;                   // into traffic
  Time diverted_at_;
  Time bound_at_;        // a request last reached it during a diversion
  Time full_at_;         // it last had no room
  bool queued_ = false;  // at the newest reading of its gauges
  Time queue_until_;
  Time result_at_;  // a request for inference was last served or failed
  Time tested_at_;  // for errors
};

}  // namespace fettle::core
