// Watcher: a member's side of its gateway. It gives the gateway its list and suspicions, polls
// it, and feeds the request judge and the outage judge, as daemon/work/director_watcher.cc,
// diverter.cc and gateway/ do it.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "core/detect/ends/death_witness.h"
#include "core/detect/ends/end_offers.h"
#include "core/detect/outage/outage_judge.h"
#include "core/detect/user_requests.h"
#include "core/model/member_report.h"
#include "directors/gateway/drain_deadlines.h"
#include "directors/gateway/repair_outlook.h"
#include "directors/gateway/service_list.h"
#include "directors/gateway/starting_nodes.h"
#include "tests/sim/fleets/gateway_proxy.h"

namespace fettle::sim::fleets {

class Watcher {
 public:
  struct Hooks {
    std::function<void(const std::string& node, core::Duration gap, core::Question which)> hurry;
    std::function<void(core::DirectorView)> report;
  };

  Watcher(Play& play, Nodes& nodes, std::size_t member, std::shared_ptr<core::WorkRecords> records,
          GatewayProxy& gateway, Hooks hooks);

  /// `applied`: the log index that it is as of.
  void watch(core::DirectorWatch watch, Index applied);
  void probed(const core::Sample& sample, core::Outcome counted);
  [[nodiscard]] core::UsersSay users_say(const std::string& node) const {
    return requests_.say(node, play_.now());
  }
  /// To be called once a second.
  core::MemberReport outage_reports();

 private:
  void poll_at(core::Time due);
  void poll();
  void divert(core::DirectorLook& look);
  void read_models(Node& node);
  void send_suspicions();
  void heard(const gateway::Report& report);
  void call_probes();

  Play& play_;
  std::size_t member_;
  GatewayProxy& gateway_;
  Hooks hooks_;
  core::DirectorWatch watch_;
  Index applied_;
  directors::ServiceList list_;
  directors::RepairOutlook outlook_;
  directors::StartingNodes starting_;
  directors::DrainDeadlines drains_;
  gateway::ServiceConfig config_;
  core::UserRequests requests_;
  core::OutageJudge outages_;
  core::EndOffers offers_{1};
  core::DeathWitness deaths_;
  core::Time due_ = core::kNever;
  core::Time reported_at_;
  std::map<std::string, core::ServerView> reported_;
  std::string suspected_;  // as the trace has it
};

}  // namespace fettle::sim::fleets
