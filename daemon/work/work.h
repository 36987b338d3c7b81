// Work: what runs on the work loop: looking, acting, telling people, the API. Takes the group's
// messages and gives it opinions, answers and what people ask for.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "alerts/sender.h"
#include "api/server/server.h"
#include "core/detect/behind.h"
#include "daemon/common/group_side.h"
#include "daemon/common/member_files.h"
#include "daemon/work/at_hand.h"
#include "daemon/work/cause_watcher.h"
#include "daemon/work/change_watcher.h"
#include "daemon/work/container_check.h"
#include "daemon/work/data_disk.h"
#include "daemon/work/director_watcher.h"
#include "daemon/work/firewall_keeper.h"
#include "daemon/work/held_file.h"
#include "daemon/work/leaderless/leaderless.h"
#include "daemon/work/lost_history.h"
#include "daemon/work/observer.h"
#include "daemon/work/outage_watch.h"
#include "daemon/work/performer.h"
#include "daemon/work/replica_reporter.h"
#include "daemon/work/trigger_watcher.h"
#include "daemon/work/unit_reports.h"
#include "io/clients/http_post.h"
#include "probes/host/host_context.h"

namespace fettle::daemon {

struct WorkConfig {
  std::string self;
  std::string data_dir;  // DataPlace::folder
  core::AllowList allow;
  std::string container_socket;
  std::string gateway_socket;
  std::uint64_t starts = 1;  // HostStore::count_start
  store::LoadedHost loaded;
  alerts::Secrets secrets;
  bool votes = true;  // false: an agent
  Certificates certificates;
  std::string api_address;  // for other hosts; empty: it listens on loopback
  /// Called before a person's spec is committed, with the digest of its files; `then` goes on.
  /// Empty: this member's own files are not the spec.
  std::function<void(std::uint64_t digest, std::function<void()> then)> before_apply;
  std::function<void(api::HostRequest, std::function<void(Result<std::string>)>)> add_host{};
  std::shared_ptr<store::Reserve> reserve{};  // of the data directory; required
  DataPlace place{};                          // required
  std::function<void()> on_room{};            // as of DataDisk
  std::string why_absent{};                   // as of Stores
  bool has_lost_log = false;
  bool keeps_firewall = false;                // this is the system's daemon
};

class Work final : public api::Backend {
 public:
  Work(io::Loop& loop, io::Worker& disk, io::Worker& parser, store::HostStore& store,
       WorkConfig config);
  Work(const Work&) = delete;
  Work& operator=(const Work&) = delete;

  /// What the group is to call.
  GroupEvents events();
  /// Before the loop runs; `group` outlives every later call.
  Status start(GroupSide& group, const api::ServerConfig& api);
  /// From now on; acts under way end as they began.
  void use(core::AllowList allow, std::string container_socket, std::string gateway_socket,
           alerts::Secrets secrets);
  void use(Certificates certificates);
  void set_repair_without_leader(bool on) { leaderless_.repair().set_enabled(on); }
  /// After both loops stopped; turns the work loop.
  void close();

  void read(api::Question question, bool linearizable, api::ReadDone done) override;
  void read_kv(api::KvQuery query, bool linearizable,
               std::function<void(Result<api::KvRead>)> done) override;
  void write(core::Command command, std::string key, core::Caller caller,
             std::function<void(Result<core::ClientAnswer>)> done) override;
  void parse(std::vector<core::SourceFile> files,
             std::function<void(api::ParseOutcome)> done) override;
  void change_members(api::MemberChange change,
                      std::function<void(Result<std::string>)> done) override;
  void add_host(api::HostRequest request, std::function<void(Result<std::string>)> done) override {
    if (firewall_ != nullptr) firewall_->admit_joining(request.member, request.caller.from);
    config_.add_host(std::move(request), std::move(done));
  }
  void transfer(std::string to, std::function<void(Result<std::string>)> done) override;
  void test_receiver(std::string receiver, std::string who,
                     std::function<void(Result<std::string>)> done) override;
  void snapshot_file(std::function<void(Result<std::string>)> done) override;
  void metrics(std::function<void(Result<api::Metrics>)> done) override;
  std::vector<std::string> watched() const override { return observer_.watched(); }
  std::vector<core::ProbeLooks> looks(const std::string& node) const override {
    return observer_.looks(node);
  }
  std::map<std::string, api::RequestsHeard> requests_heard() const override {
    return directors_.requests_heard();
  }
  core::Texts conditions_at(const std::string& node) const override {
    return triggers_.explain(node);
  }
  const api::TrafficBook& traffic() const override { return traffic_.book(); }
  void requests(api::RequestQuery query, TrafficWatcher::Listed done) override {
    traffic_.list_requests(query, std::move(done));
  }
  /// What the previous start found belongs in this member's first facts, or it would seem solved.
  const core::MemberReport& first_report() const { return findings_; }
  std::string ca_pin() const override;
  std::string api_address() const override { return config_.api_address; }
  Result<io::KeyAndCertificate> authority() const override;
  core::Time log_time() const override { return log_time_; }
  bool ready() override { return ready_; }
  bool was_ready() const override { return was_ready_; }

 private:
  static constexpr core::Duration kLogTimeEvery = std::chrono::seconds(1);

  directors::DirectorContext director_context();
  void leader_changed(const std::string& leader, std::uint64_t generation, Term term);
  void get_ready();
  void watch(const std::vector<core::Watch>& watches);
  void read_own_view(const api::Question& question, api::ReadDone done);
  void ask_for_directors(GroupSide::DirectorWatches done);
  void take_fallback(AgentFallback fallback);
  void note_engine_secrets(const std::vector<core::Watch>& watches);
  void ask_for_needs(std::function<void(const core::NeededThings&)> done);
  void look_at_hand();
  void send_test(const core::ReceiverSpec& receiver, const alerts::Delivery& test,
                 std::function<void(Result<std::string>)> done);
  void send_report();

  io::Loop& loop_;
  io::Worker& parser_;
  WorkConfig config_;
  GroupSide* group_ = nullptr;
  io::HttpPoster poster_;
  io::MailPoster mail_;
  alerts::Sender sender_;
  io::Resolver resolver_;  // of directors: the looks at them keep their names fresh for the acts
  actions::Door scripts_{loop_, parser_,
                         config_.allow};  // of probes, which must not crowd out a step
  probes::HostContext host_;
  ContainerAddresses addresses_;
  ReplicaReporter replicas_;
  HeldFile held_;
  Diverter diverter_;
  Performer performer_;
  std::shared_ptr<core::WorkRecords> records_ = std::make_shared<core::WorkRecords>();
  OutageWatch outages_{records_};
  Observer observer_;
  ChangeWatcher changes_;
  CauseWatcher causes_;
  TriggerWatcher triggers_;
  TrafficWatcher traffic_;
  DirectorWatcher directors_;
  OpenAlertFile open_alerts_{loop_, parser_, sender_, config_.data_dir};
  Leaderless leaderless_;
  std::vector<std::string> engine_secrets_;  // their names; only on an agent with a gateway
  AtHand at_hand_;
  core::HostProblems lacks_;     // as at_hand_ found them
  core::MemberReport findings_;  // what is collected each second
  ContainerCheck containers_;
  core::HostProblems container_problems_;
  core::Behind behind_;
  DataDisk data_disk_;
  LostHistory lost_history_{config_.has_lost_log};
  UnitReports units_{loop_, parser_};
  std::unique_ptr<FirewallKeeper> firewall_;
  io::Timer counting_;
  io::Timer judging_;
  io::Timer readying_;
  io::Timer telling_time_;
  core::Time log_time_;  // as of kLogTimeEvery ago at most
  bool led_ = false;     // a leader is known
  bool ready_ = false;
  bool was_ready_ = false;
  std::unique_ptr<api::Server> server_;
};

}  // namespace fettle::daemon
