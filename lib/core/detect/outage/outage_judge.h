// OutageJudge: are the users of one service served, as this host sees them? It reads what happens
// to requests, and whether nodes work. It knows no verdict, run or plan, so no other rule can
// silence it (docs/guide/alerting.md#outages). Pure; it has no clock.
//
//   finding                                                    read by         is
//   most requests of a minute fail, or wait at stalled nodes   NodeWork        an outage
//   one request waits at a node that rests, or for any node    NodeWork        an outage
//   most requests get nothing, although the nodes work         Starvation      an outage
//   three requests in a row are lost, over a minute or more    RequestLedger   an outage
//   jobs wait in the queues of nodes that rest                 NodeWork        an outage
//   one model or path fails while others are served            ServiceParts    a warning
//   a tenth of the requests is lost for 5 minutes              RequestLedger   a warning
//
// At the gateway only what users got counts: a failed attempt does not, and a request does that was
// not saved.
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
#include "core/detect/outage/node_work.h"
#include "core/detect/outage/repeated_requests.h"
#include "core/detect/outage/service_parts.h"
#include "core/detect/outage/starvation.h"
#include "core/model/sample.h"

namespace fettle::core {

class OutageJudge {
 public:
  static constexpr std::int64_t kFailedMin = RequestLedger::kLostMin;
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
  void take_models(const ServiceParts::ModelsByServer& listed,
                   const ServiceParts::ModelsByServer& loaded) {
    parts_.take_models(listed, loaded);
  }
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
    outage_ = {.harm = {std::move(outage)}};
    bad_at_ = failed_at_ = now;
  }
  /// `requests.running` and `requests.idle` of the node; none without a load balancer that counts.
  [[nodiscard]] Values requests_at(const std::string& name, Time now) const;
  /// Starvation::advice() as of the outage's beginning.
  [[nodiscard]] const std::string& advice() const { return outage_.advice; }
  /// How long the present outage had lasted when judge() found it.
  [[nodiscard]] Duration age_when_found() const { return outage_.age; }
  [[nodiscard]] const UserHarm& outage() const { return outage_.harm; }
  /// As of judge(), by part. A share of all requests has the empty name.
  [[nodiscard]] const std::map<std::string, UserHarm>& warnings() const { return warnings_; }
  /// The nodes that users have lately reached without the load balancer.
  [[nodiscard]] std::vector<std::string> bypassed(Time now) const;

 private:
  struct Outage {
    enum class By : std::uint8_t { Majority, Starvation, Streak, Queue };
    UserHarm harm;
    By by = By::Majority;
    Duration age{0};
    std::string advice;
  };
  struct Tally {
    std::int64_t served = 0;
    std::int64_t failed = 0;
    std::int64_t still = 0;
    bool old = false;          // failures began kTimeToRepair ago or more
    bool is_hopeless = false;  // one of `still` is enough
    Duration failing_for{0};
    std::optional<Duration> still_for;  // of the node that was the last to stand still
  };

  void take_canary(NodeWork& node, Outcome outcome, Time at);
  void take_counts(NodeWork& node, const ServerCounts& counts, bool logged, Time at);
  void take_running(const RequestsLook& requests, Time at);
  NodeWork* node_at(const std::string& server);
  void take_queue(const DirectorWatch& watch, const DirectorLook& look, Time at);
  /// For the whole service, and not only for its path.
  [[nodiscard]] bool counts(bool speaks) const;
  void take_loss(const RescuedRequest& request, Time at);
  void add_queue(Tally& all, Time now) const;
  [[nodiscard]] Outage find_outage(const Tally& all, Time now) const;
  [[nodiscard]] bool is_over(const Tally& all, Time now) const;
  [[nodiscard]] bool held_requests_wait() const;
  [[nodiscard]] bool queues_stall() const;
  void update_warnings(Time now);
  [[nodiscard]] Tally tally(Time now) const;

  std::map<std::string, NodeWork> nodes_;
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
  Time released_at_;  // the last of them went to a node
  Time queue_usual_until_;
  Starvation starvation_;
  RequestLedger ledger_;
  RepeatedRequests repeats_;
  UserErrors user_errors_;
  ServiceParts parts_;
  Outage outage_;
  UserHarm lost_share_;
  std::map<std::string, UserHarm> warnings_;
};

}  // namespace fettle::core
