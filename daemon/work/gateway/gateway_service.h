// GatewayService: what this host does for one service at Fettle's own gateway, beyond what it does
// at any load balancer. It keeps the service's list up to date, sends the suspicions, vacates
// servers at the end of a drain, and runs the proof. Work loop only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "api/backend.h"
#include "api/metrics.h"
#include "core/detect/requests/suspicions.h"
#include "daemon/work/gateway/model_watcher.h"
#include "daemon/work/gateway/proof_book.h"
#include "directors/gateway/drain_deadlines.h"
#include "directors/gateway/gateway_director.h"
#include "directors/gateway/repair_outlook.h"
#include "directors/gateway/sleeping_nodes.h"
#include "directors/gateway/starting_nodes.h"
#include "gateway/protocol/refusal_reason.h"
#include "probes/canary/follow_up.h"

namespace fettle::daemon {

/// What the services of a host share; it outlives them.
struct GatewayHost {
  /// This member has caught up with the group since it started, so its spec is not an old one.
  bool knows_spec = false;
  probes::ProbeContext* probes = nullptr;       // null: no proof is run
  std::map<std::string, core::Watch> canaries;  // by node: where this member sends a canary
  struct Probed {
    core::AccessSpec access;
    core::Duration start_period{0};
  };
  std::map<std::string, Probed> probed;  // by service, if this member probes any of its nodes
  std::set<std::string> avoided, spare;  // nodes, as OwnView has them
};

class GatewayService {
 public:
  static constexpr core::Duration kRenewEvery = std::chrono::seconds(2);
  static constexpr core::Duration kOrderTimeout = std::chrono::seconds(1);
  /// A member that does not catch up in this time gives its list to a gateway that has none.
  static constexpr core::Duration kAddsAfter = std::chrono::seconds(5);

  /// `fettle doctor` fails for so long after the gateway has refused a user for a shortage.
  static constexpr core::Duration kShortageFailsFor = std::chrono::minutes(5);

  /// `director` and `host` outlive it. `changed`: the list has news, so a poll should follow.
  GatewayService(const directors::DirectorContext& context, directors::GatewayDirector& director,
                 const GatewayHost& host, std::function<void()> changed);

  [[nodiscard]] const directors::ServiceList& list() const { return director_.list(); }
  void watch(const core::DirectorWatch& watch);
  /// After each poll. `responded`: it succeeded. The suspicions go out at once if they are news,
  /// and else every kRenewEvery.
  void polled(bool responded, const core::Suspicions& judged);
  /// A probe of this host has ended at one of its nodes. `counted`: core::Judgement::counted.
  void probed(const core::Sample& sample, core::Outcome counted);
  void attempt_ended(const gateway::AttemptReport& attempt);

  [[nodiscard]] const std::string& name() const { return director_.name(); }
  [[nodiscard]] bool sleeps(const std::string& node) const {
    return sleeping_.contains(node, io::Loop::now());
  }
  [[nodiscard]] bool responds() const { return responds_; }
  [[nodiscard]] const gateway::Reply& last_reply() const { return director_.last_reply(); }
  /// As DirectorView has it.
  [[nodiscard]] core::WallTime left_until() const {
    const std::optional<gateway::ServiceStatus>& status = director_.last_reply().status;
    return {responds_ && status ? static_cast<std::int64_t>(status->left_until_ms) : 0};
  }
  /// Adds its lines for `fettle doctor`.
  void describe(api::RequestsHeard& heard) const;
  /// Nothing: the gateway does not respond.
  [[nodiscard]] std::optional<api::GatewayMetrics> metrics() const;

 private:
  [[nodiscard]] gateway::Suspicions suspicions() const;
  void send_orders();
  void send_suspicions();
  void watch_models();
  void take_models(bool names_changed);
  bool is_still_loaded(const std::string& node, const std::string& model);
  void note_refusals();
  void describe_refusals(api::RequestsHeard& heard) const;
  void note_canary(const core::Sample& sample);
  void update_list();
  void ask_for_canaries();
  void prove();
  void yield_slot();
  void take_response(const ProofBook::Key& key, const Result<io::HttpAnswer>& response);
  [[nodiscard]] bool has_v1_users(const std::string& node, const std::string& model) const;
  [[nodiscard]] bool may_prove_at(const std::string& node) const;
  [[nodiscard]] std::string why_unproven() const;

  directors::GatewayDirector& director_;
  const GatewayHost& host_;
  std::function<void()> changed_;
  core::Time made_;
  bool only_reads_;
  bool responds_ = false;

  directors::ControlClient client_;  // of its own, so that no suspicion waits for a long survey
  core::Suspicions judged_;
  std::string sent_;     // the line that the gateway has
  std::string sent_to_;  // its process
  core::Time sent_at_;

  directors::RepairOutlook outlook_;
  directors::StartingNodes starting_;
  directors::SleepingNodes sleeping_;
  directors::DrainDeadlines drains_;
  core::Duration drain_timeout_{0};

  GatewayHost::Probed probed_;
  std::optional<ModelWatcher> models_;    // only with GatewayHost::probes
  std::vector<std::string> differences_;  // between the servers' lists

  gateway::RefusalCounts refusals_;
  std::map<std::string, core::Time> refused_at_;  // by reason: the newest that this process saw

  struct V1Request {
    std::string server;
    std::uint64_t model = 0;
    core::Time ended;
  };
  std::optional<V1Request> v1_request_;  // the newest, unless its server has had another kind since

  ProofBook book_;
  bool adopted_ = false;            // the gateway's proof was read back
  std::deque<std::string> passed_;  // some nodes whose canary has passed, the newest first
  std::unique_ptr<probes::FollowUp> request_;      // of the proof
  std::string proving_at_;                         // the node of the newest one
  core::Time proved_at_;                           // when that ended
  std::optional<ProofBook::Key> erred_;            // of the newest one, if it got a 5xx
  std::optional<core::Time> has_only_slot_since_;  // the running one
  int yields_ = 0;                                 // since one last ended
  core::Time resumes_at_;                          // after the newest of those
  io::Timer pause_;                                // between two of them
};

}  // namespace fettle::daemon
