// ServiceRecord: the WorkRecord of each node of one service, and what its users got at this host's
// load balancer. WorkRecords has one for each service that this host probes or steers. Pure; it has
// no clock.
//
// At the gateway only what users got counts: a failed attempt does not, and a request does that was
// not saved.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/detect/record/joint_streak.h"
#include "core/detect/record/repeated_requests.h"
#include "core/detect/record/service_parts.h"
#include "core/detect/record/user_errors.h"
#include "core/detect/record/waiting_users.h"
#include "core/detect/record/work_record.h"

namespace fettle::core {

/// Records by name. One lasts until forget_unused() finds that no judge holds it.
template <typename Record>
class SharedRecords {
 public:
  std::shared_ptr<Record> join(const std::string& name) {
    std::shared_ptr<Record>& record = all_[name];
    if (!record) record = std::make_shared<Record>();
    return record;
  }
  /// Null: there is none.
  [[nodiscard]] Record* find(const std::string& name) const {
    const auto found = all_.find(name);
    return found == all_.end() ? nullptr : found->second.get();
  }
  void forget_unused() {
    std::erase_if(all_, [](const auto& one) { return one.second.use_count() == 1; });
  }
  [[nodiscard]] const std::map<std::string, std::shared_ptr<Record>>& all() const { return all_; }

 private:
  std::map<std::string, std::shared_ptr<Record>> all_;
};

class ServiceRecord {
 public:
  /// What the load balancer is told, and shows, beside its servers.
  struct Balancer {
    bool paused = false;                       // DirectorWatch::paused
    std::optional<Duration> usual_hold;        // GatewayWatch::usual_hold()
    std::map<std::string, std::string> nodes;  // by server
    bool is_gateway = false;
    std::int64_t held = 0;  // requests that wait for a node at the gateway
    Time held_since;
    Time released_at;  // the last of them went to a node
    std::string process;
    std::uint64_t errors = 0;  // that it has counted
  };

  /// Any sample of this host. `counted`: Judgement::counted.
  void probed(const Sample& sample, Outcome counted);

  void watch(const DirectorWatch& watch, Time at);
  /// After the nodes' Progress has got the poll. An empty look stands for a poll that failed.
  /// `logged`: ended() gets every request.
  void polled(const DirectorLook& look, bool logged, Time at);
  /// A line of the request log.
  void ended(const EndedRequest& request, Time at);
  /// The gateway told what became of a request.
  void rescued(const RescuedRequest& request, Time at);
  /// This host no longer steers the load balancer.
  void forget_balancer();
  /// The losses so far have been reported and are over, so they must not count again.
  void forget_losses();

  [[nodiscard]] const Balancer& balancer() const { return balancer_; }
  [[nodiscard]] const RequestLedger& ledger() const { return ledger_; }
  [[nodiscard]] const WaitingUsers& users() const { return users_; }
  [[nodiscard]] const UserErrors& errors() const { return errors_; }
  /// When a user's request last failed, also if only the load balancer's count shows that.
  [[nodiscard]] Time failed_at() const { return failed_at_; }

  SharedRecords<WorkRecord> nodes;
  ServiceParts parts;
  JointStreak joint_streak;
  /// A repeated request begins no outage, but it shows that one goes on. So it counts during one.
  bool has_outage = false;

 private:
  using Entry = RequestLedger::Entry;

  [[nodiscard]] WorkRecord* node_at(const std::string& server) const;
  void take_canary(WorkRecord& node, const Sample& canary);
  void take_server(WorkRecord& node, const DirectorLook& look, const std::string& server,
                   bool logged, Time at);
  void take_list(const std::vector<RequestLook>& running, Time at);
  void take_abandoned(WorkRecord& node, const EndedRequest& request, Time at);
  void take_loss(const RescuedRequest& request, Entry entry, Time at);
  /// For the whole service, and not only for its path.
  [[nodiscard]] bool counts(bool speaks) const { return speaks || !takes_posts_; }

  Balancer balancer_;
  RequestLedger ledger_;
  WaitingUsers users_;
  UserErrors errors_;
  RepeatedRequests repeats_;
  Time failed_at_;
  bool takes_posts_ = false;  // so no GET counts: a hung engine's web server responds to those
};

/// All records of one host, which its judges share.
class WorkRecords {
 public:
  SharedRecords<ServiceRecord> services;

  /// An empty record if this host neither probes nor steers that node.
  [[nodiscard]] const WorkRecord& of(const std::string& service, const std::string& node) const;
  void forget_unused();
};

/// A load balancer logged that its client left with nothing, after kUnservedAfter or more. The
/// gateway reports that as Rescue::Unserved instead.
bool has_starved(const EndedRequest& request);

}  // namespace fettle::core
