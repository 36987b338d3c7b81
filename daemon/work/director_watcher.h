// DirectorWatcher: looks at the directors that this host owns and tells the group what they hold
// and how their requests fare; the engine decides what it means. It looks once a second; closely
// while a node is suspected, held out or not yet as the log wants it; as often as diversions need
// (core::UserRequests::poll_due); and at once when a suspicion begins. A restart of a director
// shows at the next look: none of them tells of it by itself. A look begins once it is known which
// log index this member has applied, so that it can be told from one before an act. Work loop only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/backend.h"
#include "core/detect/ends/death_witness.h"
#include "core/detect/ends/end_offers.h"
#include "core/detect/user_requests.h"
#include "core/model/sample.h"
#include "core/state/command.h"
#include "daemon/work/container_addresses.h"
#include "daemon/work/diverter.h"
#include "daemon/work/gateway/gateway_service.h"
#include "daemon/work/gateway/service_pruner.h"
#include "daemon/work/gateway/uptime_file.h"
#include "daemon/work/leaderless/own_view.h"
#include "daemon/work/request_logs.h"
#include "daemon/work/traffic_watcher.h"
#include "directors/director.h"
#include "directors/gateway/crash_witness.h"
#include "directors/held.h"
#include "io/loop/timer.h"

namespace fettle::daemon {

class DirectorWatcher {
 public:
  static constexpr core::Duration kEvery = std::chrono::seconds(1);
  static constexpr core::Duration kCloselyEvery = std::chrono::milliseconds(200);
  static constexpr core::Duration kLookTimeout = std::chrono::seconds(2);
  /// After a look a director is left alone this many times as long as that took, but for kEvery at
  /// most; with its running requests for all of that: to list thousands of them is work for it.
  static constexpr std::int64_t kRest = 9;

  /// Answers the log index that this member has applied, and what it is to look at, on the work
  /// loop.
  using Watches = std::function<void(std::function<void(Index, std::vector<core::DirectorWatch>)>)>;
  using Report = std::function<void(std::map<std::string, core::DirectorView>)>;
  using Looked = std::function<void(const directors::DirectorKey&, const directors::Survey&,
                                    core::Time began)>;

  /// `resolver` outlives it.
  DirectorWatcher(directors::DirectorContext context, Watches watches, Report report);
  ~DirectorWatcher();
  DirectorWatcher(const DirectorWatcher&) = delete;
  DirectorWatcher& operator=(const DirectorWatcher&) = delete;

  /// For a check: makes no socket for the log, and tells only of a path that HAProxy could not use.
  void only_look() { context_.only_reads = true; }
  /// `listener` gets each look that succeeded.
  void on_look(Looked listener) { looked_ = std::move(listener); }
  /// `listener` is called while a load balancer has traffic, or cannot be polled.
  void on_traffic(std::function<void()> listener) { on_traffic_ = std::move(listener); }
  /// Carries out diversions by `diverter`, which outlives it, and asks for probes by `hurry`.
  using Hurry =
      std::function<void(const std::string& node, core::Duration gap, core::Question which)>;
  void divert_by(Diverter& diverter, Hurry hurry);
  /// Enters polls and requests in these records, which this host's other judges read.
  void write_to(std::shared_ptr<core::WorkRecords> records) { records_ = std::move(records); }
  void inform(TrafficWatcher& traffic) { traffic_ = &traffic; }
  /// Tells the load balancers where their containers are. `addresses` outlives it.
  void follow(const ContainerAddresses& addresses) { addresses_ = &addresses; }
  /// Runs the gateway's proofs beside the probes of `context`, which outlives it.
  void prove_with(probes::ProbeContext& context) { gateway_host_.probes = &context; }
  /// Reports the gateway's downtimes. It blocks: call it before the loop runs.
  void keep_uptime_in(const std::string& data_dir) {
    uptime_.emplace(context_.loop, context_.files, data_dir);
  }
  /// The nodes that this member probes.
  void watch_probes(const std::vector<core::Watch>& watches);
  /// This member has the group's newest state. Until then it changes no list of the gateway.
  void caught_up();
  /// While there is no leader: what the gateways show, and how they are steered.
  /// `found`: OutageWatch::report().
  OwnView::Sights gateway_sights(const core::MemberReport& found) const;
  void steer_by(const OwnView& view);
  /// A canary of this host has found something that looks like nonsense.
  void doubted(const std::string& node);
  /// After the loop has stopped. See Director::leave().
  void leave();
  /// Looks at all directors now, and from the first call on again and again by itself.
  void look();
  /// What a probe of this host saw of a node; `counted`: core::Judgement::counted.
  void probed(const core::Sample& sample, core::Outcome counted);
  /// By service.
  std::map<std::string, api::RequestsHeard> requests_heard() const;
  std::map<std::string, api::GatewayMetrics> gateway_metrics() const;
  directors::CrashWitness& gateway_crashes() { return gateway_crashes_; }
  /// How a node serves its users, if a director of its service is here.
  core::UsersSay users_say(const std::string& node) const;

 private:
  struct Watched {
    core::Time next() const { return std::max(due, rested); }
    bool is_logged() const { return !log.empty() && requests.unheard().empty(); }

    core::DirectorWatch watch;
    std::unique_ptr<directors::Director> director;
    std::unique_ptr<GatewayService> gateway;  // only of that kind
    core::UserRequests requests;
    std::optional<directors::ServerContainers> containers;  // as the director was told
    core::EndOffers offers;
    core::DeathWitness deaths;
    std::string log;   // the path of its requests' log
    std::string mark;  // of the newest question that `fettle doctor` sent through it
    api::RequestsHeard checked{.polled = false};  // what its polls show, for `fettle doctor`
    bool looking = false;     // or it ends requests: a director takes one call at a time
    core::Time due;           // of the next look
    core::Time rested;        // no look before
    core::Time requests_due;  // of the next one with the running requests
    core::Time reported_at;
    std::map<std::string, core::ServerView> reported;
  };

  void ask();
  void arm();
  void watch(std::vector<core::DirectorWatch> watches);
  void add_abandoned(std::vector<core::DirectorWatch>& watches) const;
  void withdraw_from_unwanted(const std::map<std::string, Watched>& wanted);
  void follow_containers(Watched& watched, const core::DirectorWatch& watch);
  void hasten(Watched& watched);
  void call_probes(Watched& watched);
  void look_at(const std::string& service, Watched& watched, Index applied);
  void seen(const std::string& service, Index applied, core::Time began,
            Result<directors::Survey> survey);
  void end_hung_requests(const std::string& service, Watched& watched,
                         const directors::Survey& survey);
  static void note_abilities(Watched& watched, directors::Survey& survey);
  core::UserRequests::Log read_log(Watched& watched, const std::string& process);
  void heard(const std::string& log, std::string_view line);
  void take_request(Watched& watched, const core::EndedRequest& request);
  // In gateway/watched_gateways.cc:
  void ask_sleepers(const Watched& watched);
  void watch_gateways();
  void watch_gateway(const std::string& service, Watched& watched);
  core::WallSpan gateway_downtime(const Result<directors::Survey>& survey);
  bool heard_report(const std::string& log, std::string_view line);

  directors::DirectorContext context_;
  Watches watches_;
  Report report_;
  Looked looked_;
  std::function<void()> on_traffic_ = [] {};
  Diverter* diverter_ = nullptr;
  std::shared_ptr<core::WorkRecords> records_ = std::make_shared<core::WorkRecords>();
  TrafficWatcher* traffic_ = nullptr;
  const ContainerAddresses* addresses_ = nullptr;
  Hurry hurry_;
  RequestLogs logs_;
  io::Timer timer_;
  GatewayHost gateway_host_;
  ServicePruner pruner_;
  std::optional<UptimeFile> uptime_;
  directors::CrashWitness gateway_crashes_;
  bool has_spec_ = false;
  std::uint64_t salt_;                      // for the clients and paths in the gateway's reports
  bool asking_ = false;                     // for the watches
  std::map<std::string, Watched> watched_;  // by service
  std::vector<std::pair<std::unique_ptr<directors::Director>, core::Time>> withdrawing_;  // until
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::daemon
