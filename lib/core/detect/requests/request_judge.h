// RequestJudge: judges the nodes behind one load balancer by users' requests. Start reading here;
// docs/explain/detection.md describes the same for operators. Pure; it has no clock.
//
//   polls, log lines,      request_table.h -> errors.h
//   the engine's       ->  progress.h      -> silence.h   -> signs.h -> circuit_breaker.h
//   counters, canaries     their timings   -> slowness.h
//
// The tables on the left are parts of the node's WorkRecord (record/). JudgedNode runs that for one
// node. An open breaker asks for a diversion, and a failed one changes the verdict. The group
// applies the limits (repair/diversions.h). It also gets two answers from the same record: is a
// node whose probes fail busy or dead (probe_check.h), and would a restart cut a request
// (pending.h)?
//
// This class hands each input to its node, chooses the peers, and has the rules that concern the
// whole service: overload, the rate of reloads, and trust in a canary's first impression.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <ranges>
#include <string>
#include <utility>

#include "core/detect/record/service_record.h"
#include "core/detect/requests/judged_node.h"

namespace fettle::core {

class RequestJudge {
 public:
  /// No suspicion begins for this long after the peers could not carry a node's load.
  static constexpr Duration kPauseAfterOverload = std::chrono::minutes(1);
  /// The same after an operator changed the server's weight during a diversion.
  static constexpr Duration kPauseAfterOperator = std::chrono::minutes(10);
  /// Where a diversion needs a reload, at most so many begin in a minute.
  static constexpr std::size_t kReloadsPerMinute = 4;

  /// `records`: those of this host, which its other judges share.
  explicit RequestJudge(std::shared_ptr<WorkRecords> records = std::make_shared<WorkRecords>())
      : records_(std::move(records)) {}
  /// Its nodes point to each other, so it cannot be copied.
  RequestJudge(RequestJudge&&) noexcept = default;
  RequestJudge& operator=(RequestJudge&&) noexcept = default;

  /// Nodes that stay keep their past. All other calls name a node by its server.
  void watch(const DirectorWatch& watch, Time at);
  /// `logged`: ended() gets each request. Returns the views by node.
  std::map<std::string, ServerView> polled(const DirectorLook& look, bool logged, Time at);
  void poll_failed(Time at) { setting_.missed_at = at; }
  /// Without `logged`, it is made up from counters. Returns what the user lost, if anything.
  std::optional<Loss> ended(const std::string& server, const EndedRequest& request, bool logged,
                            Time at);
  /// Any probe of this host. `counted`: Judgement::counted.
  void probed(const std::string& server, const Sample& sample, Outcome counted);
  /// A canary's first response looks like nonsense, and a longer one is to confirm that.
  void looks_wrong(const std::string& server, Time at);
  /// An operator has ended the server's diversion.
  void overruled(const std::string& server, Time at);

  [[nodiscard]] UsersSay say(const std::string& server, Time at) const {
    return nodes_.at(server).say(at);
  }
  /// From watch() on, that of its service.
  [[nodiscard]] ServiceRecord& record() const { return *service_; }
  /// Null: that server is no node.
  [[nodiscard]] BalancerRecord* requests_at(const std::string& server) const {
    return nodes_.contains(server) ? &nodes_.at(server).requests() : nullptr;
  }
  /// As of the newest poll. Empty at any load balancer but the gateway.
  [[nodiscard]] const Suspicions& suspicions() const { return suspicions_; }
  /// True once after an input that a poll should judge at once.
  bool take_poll_now() { return std::exchange(poll_now_, false); }
  ProbeCalls take_calls() { return std::exchange(calls_, {}); }
  [[nodiscard]] bool any_node(auto is_so) const {
    return std::ranges::any_of(nodes_ | std::views::values, is_so);
  }

 private:
  void choose_peers();
  static bool admit(std::deque<Time>& times, std::size_t most, Duration span, Time at);
  void spare_peers(JudgedNode& node, Time at) const;
  bool may_divert(JudgedNode& node, bool suspected, bool needs_reload, Time at);

  std::shared_ptr<WorkRecords> records_;
  std::shared_ptr<ServiceRecord> service_ = std::make_shared<ServiceRecord>();
  std::map<std::string, JudgedNode> nodes_;  // by server
  BalancerSetting setting_;
  bool diverts_ = false;
  Duration hang_after_{0};          // of the spec
  Duration timeout_ = kHangAfter;   // the load balancer's for a response, which stands in for that
  std::string timeout_of_;          // its process
  double overload_ = 0;             // the share of the newest requests that found no room
  Time overload_at_;                // the newest of them
  std::deque<Time> reloads_;        // the diversions of the last minute
  Time distrust_until_;             // some models repeat themselves now and then
  std::deque<Time> failure_polls_;  // of the last second
  ProbeCalls calls_;
  Suspicions suspicions_;
  bool poll_now_ = false;
};

}  // namespace fettle::core
