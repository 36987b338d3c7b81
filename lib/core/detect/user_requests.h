// UserRequests: how the requests of a service's users fare at one director of it. Its looks and the
// lines of its log go in; what the group is told comes out, and a word on each node for the probe
// `traffic`. RequestJudge judges the nodes, VersionJudge a rollout; HarmLog gathers what faults
// cost. Pure; it has no clock.
//
// Without a log, or while few requests are written there, the director's counters must do.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/detect/counted_requests.h"
#include "core/detect/log_hearing.h"
#include "core/detect/requests/request_judge.h"
#include "core/detect/requests/suspicions.h"
#include "core/detect/usual_kind.h"
#include "core/detect/versions.h"
#include "core/model/director_view.h"
#include "core/model/harm.h"
#include "core/model/sample.h"

namespace fettle::core {

class UserRequests {
 public:
  /// Each change of DirectorView::saved is an event. It is told once no request has been saved for
  /// kSavesSettleIn, and at the latest after kSavesToldWithin.
  static constexpr Duration kSavesSettleIn = std::chrono::seconds(2);
  static constexpr Duration kSavesToldWithin = std::chrono::seconds(15);
  /// While a service that may divert has traffic, its load balancer is polled this often. Without a
  /// request log only a poll shows a failure.
  static constexpr Duration kPollLogged = std::chrono::milliseconds(200);
  static constexpr Duration kPollUnlogged = std::chrono::milliseconds(100);
  /// The running requests are listed at most once in this time for each of them; ten times as often
  /// while those of a node pause.
  static constexpr Duration kListingPerRequest = std::chrono::milliseconds(1);
  /// How the director's log of requests is read.
  struct Log {
    std::string path;     // empty: the spec names none, or its place is not allowed
    std::string problem;  // why it can't be read
  };

  /// `records`: see RequestJudge.
  explicit UserRequests(std::shared_ptr<WorkRecords> records = std::make_shared<WorkRecords>())
      : judge_(std::move(records)) {}

  /// Takes over what is to be looked at; nodes that stay keep their past.
  void watch(const DirectorWatch& watch, Time at);
  /// What a probe of this host's observer counted as. True: a look is due at once.
  bool probed(const Sample& sample, Outcome counted);
  /// Probes fail at a node, or its verdict is bad.
  bool suspects() const { return judge_.any_node(&JudgedNode::probes_fail); }
  /// A request has run or ended in the last seconds.
  bool has_traffic(Time now) const;
  /// The next poll should list the running requests.
  bool needs_requests(Time now) const;
  /// This host wants a node diverted.
  bool is_diverting() const { return diverts_ && judge_.any_node(&JudgedNode::is_suspected); }
  /// When diversions or rescues need the next poll, after one that began at `began`. kNever: they
  /// need none.
  Time poll_due(Time began) const;
  /// See RequestJudge::looks_wrong(). True: a poll is due at once.
  bool doubted(const std::string& node, Time at);
  /// An operator ended the server's diversion.
  void overruled(const std::string& server, Time at) { judge_.overruled(server, at); }
  /// The probes that traffic or a suspicion has called for since the last call.
  ProbeCalls take_calls() { return judge_.take_calls(); }

  /// A look that began at `began` and is here at `now`. `log`: how the log is read now.
  DirectorView take(const DirectorLook& look, const Log& log, Time began, Time now);
  /// A look that failed.
  DirectorView failed(const std::string& why, Time now);
  /// A line of the log told of a request. True: a poll is due at once.
  bool heard(const EndedRequest& request, Time at);
  /// The gateway told what became of a request.
  void rescued(const RescuedRequest& request, Time at);
  /// That of its service, from watch() on.
  [[nodiscard]] ServiceRecord& record() const { return judge_.record(); }
  /// For the gateway, as of the newest take().
  [[nodiscard]] const Suspicions& suspicions() const { return judge_.suspicions(); }

  UsersSay say(const std::string& node, Time at) const;
  std::uint64_t heard() const { return heard_; }
  /// Why no request is heard though the spec names a log; empty: they are, or it names none.
  const std::string& unheard() const { return unheard_; }
  /// The log can be read, but requests are answered of which it does not tell.
  bool is_deaf() const { return deaf_; }

 private:
  void count(const DirectorLook& look, bool logged, Time now);
  void ended(const std::string& server, const EndedRequest& request, Time at);
  bool has_backup(const DirectorLook& look) const;
  bool is_busy(Time now) const;
  void add_saves(DirectorView& view, Time now);
  /// Those of the gateway and of `harm_`, with nodes in the place of servers.
  std::vector<HarmSpell> spells_of(const DirectorLook& look, Time now) const;

  std::map<std::string, std::string> servers_;  // by node
  UsualKind kind_;
  RequestJudge judge_;
  bool diverts_ = false;
  bool rescues_ = false;  // it is the gateway
  bool counts_running_ = true;
  std::uint64_t running_ = 0;  // at the newest poll
  std::uint64_t asked_ = 0;    // likewise
  std::optional<Time> busy_;   // the newest sign of traffic
  Time listed_;
  std::uint64_t list_size_ = 0;
  VersionJudge versions_;
  CountedRequests counted_;
  std::uint64_t source_ = 0;  // names what is looked at
  LogHearing hearing_;
  HarmLog harm_;  // what the load balancer does not gather itself
  Saves saved_, told_saved_;  // in all
  Time saved_at_, first_untold_at_;
  std::uint64_t starved_ = 0;  // requests that a load balancer does not count as lost
  std::string starved_at_;     // its process
  std::uint64_t heard_ = 0;
  bool logged_ = false;  // each request is heard of
  bool deaf_ = false;
  std::string unheard_ = "the load balancer has not been polled yet";
};

}  // namespace fettle::core
