// RequestJudge: judges the nodes behind one load balancer by users' requests. Start reading here;
// docs/explain/detection.md describes the same for operators. Pure; it has no clock.
//
//   polls, log lines,      RequestTable      errors.h        Breaker      suspected: a diversion
//   engine's counters  ->  of each node  ->  silence.h   ->           ->  convicted: a verdict
//   and canaries                             slowness.h
//
// This class hands each input to its node, and chooses the peers. JudgedNode connects the rest.
// ProbeCheck and PendingRequests read the same table, for two questions of the group: is a node
// whose probes fail busy or dead, and would a restart cut a request? The group applies the limits
// (repair/diversions.h).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/detect/requests/judged_node.h"
#include "core/model/losses.h"

namespace fettle::core {

class RequestJudge {
 public:
  /// No suspicion begins for this long after the peers could not carry a node's load.
  static constexpr Duration kPauseAfterOverload = std::chrono::minutes(1);
  /// The same after an operator changed the server's weight during a diversion.
  static constexpr Duration kPauseAfterOperator = std::chrono::minutes(10);
  /// Where a diversion needs a reload, at most so many begin in a minute.
  static constexpr std::size_t kReloadsPerMinute = 4;

  /// By node and probe (kCanary or kProgress): the time from the start of its last run to the next.
  using Calls = std::map<std::pair<std::string, Question>, Duration>;

  RequestJudge() = default;
  RequestJudge(RequestJudge&&) = default;
  RequestJudge& operator=(RequestJudge&&) = default;

  /// Nodes that stay keep their past. All other calls name a node by its server.
  void watch(const DirectorWatch& watch, Time at);
  /// A poll that began at `at`. `logged`: ended() gets each request. Returns the views by node.
  std::map<std::string, ServerView> polled(const DirectorLook& look, bool logged, Time at);
  void poll_failed(Time at) { missed_at_ = at; }
  /// Without `logged`, it is made up from counters. Returns what the user lost, if anything.
  std::optional<Loss> ended(const std::string& server, const EndedRequest& request, bool logged,
                            Time at);
  /// Any probe of this host. `counted`: Judgement::counted.
  void probed(const std::string& server, const Sample& sample, Outcome counted);
  /// A canary's first response looks like nonsense, and a longer one is to confirm that.
  void doubted(const std::string& server, Time at);
  /// An operator has ended the server's diversion.
  void overruled(const std::string& server, Time at);

  [[nodiscard]] UsersSay say(const std::string& server, Time at) const;
  /// True once after an input that the next poll should judge at once.
  bool take_news() { return std::exchange(news_, false); }
  Calls take_calls() { return std::exchange(calls_, {}); }
  /// At the newest poll: probes fail at a node; a breaker is open; requests make no progress.
  [[nodiscard]] bool doubts_probes() const { return doubts_probes_; }
  [[nodiscard]] bool has_open_breaker() const { return has_open_breaker_; }
  [[nodiscard]] bool has_pause() const { return has_pause_; }

 private:
  JudgedNode* node_at(const std::string& server);
  void choose_peers();
  void fill_tables(const DirectorLook& look, bool logged, Time at);
  void review(JudgedNode& node, bool costly, Time at);
  void call_probes(const JudgedNode& node, Time at);
  bool time(JudgedNode& node, const Timing& timing, bool ended = true) const;

  std::map<std::string, JudgedNode> nodes_;  // by server
  JudgedNode::Setting setting_;
  bool diverts_ = false;
  Duration hang_after_{0};  // of the spec
  Duration timeout_{0};     // the load balancer's for a response; zero: not known
  Duration drain_timeout_{0};
  std::string process_;
  Time missed_at_;
  double overload_ = 0;       // the share of the newest requests that found no room
  Time overload_at_;          // the newest of them
  std::deque<Time> reloads_;  // the diversions of the last minute
  Time trusts_doubts_from_;   // some models repeat themselves now and then
  Calls calls_;
  bool news_ = false;
  bool doubts_probes_ = false, has_open_breaker_ = false, has_pause_ = false;
};

}  // namespace fettle::core
