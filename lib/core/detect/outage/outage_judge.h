// OutageJudge: did most requests of one service fail or stand still within the last minute, as this
// host sees them? It reads the load balancer, the canaries and the engines' counters itself, and no
// verdict, so no other rule can silence it (docs/guide/alerting.md#outages). Pure; it has no clock.
//
// A node stands still once it has had work and given no sign of life for kStandsAfter. These are
// signs of life: its counters move, a response completes or grows by more than keep-alive comments,
// a canary passes. What waits at such a node counts as failed if it is stalled, by its counters,
// its health path or the gateway's requests, or silent for `hang_after`. Else the node may write
// one long response, so what is given up there counts only once the requests that were there first
// have gone too.
//
// At the gateway only what users got counts: a failed attempt does not, and a request does that was
// not saved, or that waits because no server is left. Starvation finds users who get nothing at
// nodes that do not stand still.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/detect/engine_counters.h"
#include "core/detect/outage/recent_count.h"
#include "core/detect/outage/starvation.h"
#include "core/model/sample.h"

namespace fettle::core {

class OutageJudge {
 public:
  static constexpr std::int64_t kFailedMin = 3;
  static constexpr Duration kStandsAfter = std::chrono::seconds(45);
  /// Failures are no outage if Fettle has ended them within this time.
  static constexpr Duration kTimeToRepair = std::chrono::seconds(30);
  /// An outage is over once requests have been served for so long since the last failure.
  static constexpr Duration kOverAfter = std::chrono::seconds(10);
  /// A client that leaves sooner has changed its mind, and not given up.
  static constexpr Duration kPatienceMin = std::chrono::seconds(2);
  /// Keep-alive comments add fewer bytes a second to a response than this, and tokens more.
  static constexpr std::uint64_t kIdleBytesPerSecond = 64;
  /// While a node has been silent for so long, the running requests are listed so often.
  static constexpr Duration kListEvery = std::chrono::seconds(5);

  /// The nodes that this host probes or steers. Forgets all others.
  void keep(const std::set<std::string>& nodes);
  /// `counted`: Judgement::counted.
  void probed(const Sample& sample, Outcome counted);
  /// An empty look stands for a poll that failed. `logged`: ended() gets every request.
  /// `stalled`: Suspicions::stalled.
  void polled(const DirectorWatch& watch, const DirectorLook& look, bool logged,
              const std::vector<std::string>& stalled, Time at);
  /// A line of the request log.
  void ended(const EndedRequest& request, Time at);
  /// The gateway told what became of a request.
  void rescued(const RescuedRequest& request, Time at);
  /// The next poll should list the running requests.
  [[nodiscard]] bool needs_requests(Time now) const;

  /// To be called about once a second. Returns what began the outage, as a clause that stays the
  /// same until a request shows that it is over. Empty: there is none.
  const std::string& judge(Time now);
  /// An outage from before this member's restart lasts until a request shows that it is over.
  void resume(std::string outage, Time now) {
    outage_ = std::move(outage);
    bad_at_ = failed_at_ = now;
  }
  /// `requests.running` and `requests.idle` of the node; none without a load balancer that counts.
  [[nodiscard]] Values requests_at(const std::string& name, Time now) const;
  /// Starvation::advice() as of the outage's beginning.
  [[nodiscard]] const std::string& advice() const { return advice_; }
  /// How long the present outage had lasted when judge() found it.
  [[nodiscard]] Duration age_when_found() const { return age_when_found_; }

 private:
  struct Node {
    // At the load balancer.
    bool gets_traffic = true;
    bool counted = false;  // `running` has all its requests
    std::int64_t running = 0;
    std::int64_t waiting = 0;     // of these, for the engine and not for their client
    std::optional<bool> stalled;  // at the gateway
    bool prepares = false;        // by its host: it compiles or loads, and so writes no response
    std::optional<ServerCounts> counts;
    Time used_at;         // by a user, or else first polled
    RecentCount headers;  // responses that began well, where no log says how they ended
    // The engine's counters.
    std::optional<Time> read_at;
    EngineCounters counters;
    // The health path and the port, by probe.
    std::set<std::string> respond_beside_work;
    std::set<std::string> blocked;  // of those
    // The canary.
    bool canary_has_passed = false;
    bool canary_fails = false;
    RecentCount failed_canaries;
    // Since its last sign of life.
    Time lived_at;
    std::optional<Time> silent_since;  // with work
    RecentCount given_up;
    RecentCount late_canaries;
    std::optional<std::set<std::uint64_t>> first;  // those of its first list that still run

    void has_work(Time at) { silent_since = silent_since.value_or(std::max(at, lived_at)); }
    void lives(Time at);
    /// No request waits there. It has no work, unless some were given up lately.
    void rest_unless_abandoned(Time now);
    [[nodiscard]] bool has_counters(Time now) const;
    [[nodiscard]] bool stands_still(Time now) const;
    [[nodiscard]] bool hangs(Time now, Duration hang_after) const;
    /// `ids`: of all its requests that wait for the engine.
    void listed(std::set<std::uint64_t> ids, Duration hang_after, Time now);
  };
  struct Tally {
    std::int64_t served = 0;
    std::int64_t failed = 0;
    std::int64_t still = 0;
    bool old = false;  // failures began kTimeToRepair ago or more
    Duration failing_for{0};
    std::optional<Duration> still_for;  // of the node that was the last to stand still
  };

  static void take_counters(Node& node, const Sample& sample);
  static void take_health(Node& node, const Sample& sample, Outcome counted);
  void take_canary(Node& node, Outcome outcome, Time at);
  void take_counts(Node& node, const ServerCounts& counts, bool logged, Time at);
  void take_running(const RequestsLook& requests, Time at);
  Node* node_at(const std::string& server);
  void look_for_starvation(Time now);
  [[nodiscard]] Tally tally(Time now) const;

  std::map<std::string, Node> nodes_;
  std::map<std::string, std::string> servers_;  // by node
  std::map<std::string, std::string> names_;    // by server
  Duration hang_after_ = kHangAfter;
  std::string process_;
  std::uint64_t errors_ = 0;                      // that the load balancer has counted
  std::map<std::uint64_t, std::uint64_t> bytes_;  // of each running response, at `listed_`
  Time listed_;
  /// The service takes POSTs, so no other request counts: a hung engine's web server answers those.
  bool posts_ = false;
  RecentCount served_, failed_;  // users' requests in the log
  RecentCount unlogged_;  // errors that the load balancer counted, and no line of its log has
  RecentCount passed_canaries_;
  Time served_at_, failed_at_;  // the newest request of a user
  Time canary_passed_at_, canary_failed_at_;
  Time bad_at_;              // when anything last failed or stood still
  std::int64_t queued_ = 0;  // requests that wait for a server at the gateway
  Time queued_since_;
  Starvation starvation_;
  bool starves_ = false;  // the outage is its finding
  std::string advice_;
  std::string outage_;
  Duration age_when_found_{0};
};

}  // namespace fettle::core
