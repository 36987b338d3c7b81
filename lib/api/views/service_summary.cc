#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/views/summary.h"
#include "base/text.h"
#include "core/health/outage_reports.h"
#include "core/health/serving.h"
#include "core/health/standing.h"
#include "core/paging/alert_text.h"
#include "core/paging/node_text.h"
#include "core/repair/next/gateway_watches.h"
#include "core/repair/next/next_act.h"
#include "core/repair/slow_restart.h"
#include "core/repair/unwatched_units.h"
#include "core/state/time_words.h"
#include "spec/advised_commands.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

/// Of a service with many faults, only so many nodes are read.
constexpr std::size_t kSummarizedNodesMax = 16;

struct ServiceSummary {
  NodeSummary about;  // `is` follows the service's name
  std::string users;
  std::string node;  // of a service with several: the one that `about` is mostly of
};

class ServiceReader {
 public:
  ServiceReader(const core::State& state, const core::ServiceSpec& service)
      : state_(state),
        service_(service),
        serving_(core::serving_of(state, service.name)),
        has_gateway_(service.traffic.kind == core::kGatewayKind) {}

  [[nodiscard]] ServiceSummary summary() const {
    if (service_.nodes.empty()) {
      return {{Condition::Down, "has no node", "None was discovered so far.",
               "Fettle adds each node that it discovers.", "Start its servers."},
              "Nobody is served."};
    }
    const core::NodeSpec& first = service_.nodes.front();
    if (const std::string* why = core::why_unwatched(state_, first);
        why != nullptr && service_.nodes.size() == 1) {
      return {{Condition::Unknown, "is not watched", *why, "Fettle neither relays nor repairs it.",
               "Remove the cause, and run: systemctl restart " + first.unit},
              "Clients reach the engine directly. It is not known whether they are served."};
    }
    ServiceSummary all = service_.nodes.size() == 1 ? of_only_node() : of_replicas();
    add_outage(all);
    add_lesser_trouble(all);
    if (all.about.condition == Condition::Healthy) add_outlook(all.about);
    if (state_.on_its_own) add_missing_leader(all);
    return all;
  }

 private:
  [[nodiscard]] ServiceSummary of_only_node() const {
    const std::string& name = service_.nodes.front().name;
    ServiceSummary all{summary_of_node(state_, name)};
    const Condition condition = all.about.condition;
    if (condition == Condition::Unknown) {
      all.users = "It is not known whether requests are served.";
    } else if (serving_.serving == 0 || condition == Condition::Down) {
      all.users = users_without_node();
    } else if (all.about.is == "is slow") {
      all.users = "Requests are served, but slowly.";
    } else {
      const bool is_fit = state_.nodes.at(name).verdict == core::Verdict::Healthy;
      all.users = is_fit ? "Requests are served." : "Requests reach it, but some may fail or wait.";
    }
    return all;
  }

  /// The most urgent node, and of those first one that needs an operator.
  [[nodiscard]] std::pair<std::string, NodeSummary> worst_node() const {
    std::vector<std::pair<int, std::string>> ranked;
    for (const core::NodeSpec& spec : service_.nodes) {
      const core::NodeState& node = state_.nodes.at(spec.name);
      const bool is_usual = node.verdict == core::Verdict::Healthy && !node.incident &&
                            !node.work && !state_.diversions.contains(spec.name) &&
                            (node.admin == core::Admin::InService || !core::is_active(spec, node));
      ranked.emplace_back(node.incident ? 0 : is_usual ? 2 : 1, spec.name);
    }
    std::ranges::stable_sort(ranked, {}, &std::pair<int, std::string>::first);
    ranked.resize(std::min(ranked.size(), kSummarizedNodesMax));
    std::vector<std::pair<std::string, NodeSummary>> read;
    read.reserve(ranked.size());
    for (const auto& [rank, name] : ranked) read.emplace_back(name, summary_of_node(state_, name));
    return *std::ranges::max_element(read, {}, [](const auto& one) {
      return std::pair(one.second.condition, !one.second.to_do.empty());
    });
  }

  [[nodiscard]] ServiceSummary of_replicas() const {
    const auto [name, worst] = worst_node();
    ServiceSummary all{worst, "Requests are served.", name};
    NodeSummary& about = all.about;
    const std::string count = std::to_string(serving_.serving) + " of " +
                              std::to_string(service_.nodes.size()) + " can serve requests";
    if (worst.condition == Condition::Healthy) {
      about = {.is = "is healthy: " + count, .next = protection_of_replicas()};
      all.node.clear();
      return all;
    }
    about.cause = name + " " + worst.is + ".";
    add_sentence(about.cause, worst.cause);
    for (std::string* text : {&about.next, &about.to_do}) {
      if (!text->empty()) *text = name + ": " + *text;
    }
    if (core::service_verdict(state_, service_.name) == core::Verdict::Unknown) {
      about.is = "has not been checked yet";
      all.users = "It is not known whether requests are served.";
    } else if (serving_.serving == 0) {
      about.is =
          (worst.condition == Condition::Paused ? "is stopped on purpose: " : "is down: ") + count;
      all.users = users_without_node();
    } else {
      about.condition = std::min(worst.condition, Condition::Impaired);
      about.is = (worst.condition < Condition::Impaired ? "serves: " : "is degraded: ") + count;
      all.users = users_of_some_nodes();
    }
    return all;
  }

  [[nodiscard]] std::string protection_of_replicas() const {
    std::string of_node = summary_of_node(state_, service_.nodes.front().name).next;
    if (service_.observes) return of_node;
    return (service_.traffic.kind.empty() ? "Fettle watches each node. "
                                          : "A node that fails is taken out of traffic. ") +
           of_node;
  }

  [[nodiscard]] std::string users_of_some_nodes() const {
    std::vector<std::string> failing;
    std::vector<std::string> degraded;
    for (const core::NodeSpec& spec : service_.nodes) {
      const core::Verdict verdict = state_.nodes.at(spec.name).verdict;
      if (!core::is_bad(verdict) || !core::gets_traffic(state_, spec.name)) continue;
      (core::fails_users(state_, spec.name) ? failing : degraded).push_back(spec.name);
    }
    if (!failing.empty() && has_gateway_ && !service_.observes)
      return "Requests are served. The gateway moves those that fail at " + few(failing) + ".";
    if (!failing.empty())
      return "Requests that go to " + few(failing) + " fail. Others are served.";
    if (!degraded.empty())
      return "Requests are served. Those that go to " + few(degraded) + " may be slow, or fail.";
    return serving_.serving < serving_.active ? "Requests are served, with less capacity."
                                              : "Requests are served.";
  }

  [[nodiscard]] std::string users_without_node() const {
    if (core::has_backup(state_, service_))
      return "Only the load balancer's backup server can serve requests.";
    if (!has_gateway_) return "Nobody is served. Requests fail.";
    const core::GatewayWatch gateway = core::gateway_watch(state_, service_);
    std::string text = "Nobody is served. ";
    if (gateway.stopped) {
      text += "Requests get status 503.";
    } else if (gateway.recovering) {
      text += "Requests wait at the gateway, and get status 503 if that takes too long.";
    } else {
      text += "Requests wait a while, and then get status 503.";
    }
    if (!core::reported_bypass(state_, service_.name).empty())
      text += " Those of clients that bypass the gateway fail at once.";
    return text;
  }

  /// Users can fail although no node has a fault.
  void add_outage(ServiceSummary& all) const {
    const std::string shown = core::shown_outage(state_, service_.name);
    if (!shown.empty() && shown != core::reported_outage(state_, service_.name)) {
      all = {{Condition::Down, "is down: its load balancer does not run", core::as_sentence(shown),
              "Fettle does not restart a load balancer.", "Start the load balancer."},
             "Nobody is served. Requests fail."};
      return;
    }
    if (serving_.serving == 0 || all.about.condition == Condition::Down) return;
    const auto id = state_.outages.find(service_.name);
    const bool is_open = id != state_.outages.end() && state_.incidents.contains(id->second) &&
                         !state_.incidents.at(id->second).resolved_at;
    if (shown.empty() && !is_open) return add_unsure_balancer(all);
    NodeSummary& about = all.about;
    bool restarts = false;
    if (about.condition == Condition::Healthy) {
      const core::NextAct next = core::next_act(state_, service_.nodes.front().name);
      restarts = next.restarts;
      about = {.next = restarts ? next.text : "No restart is due while its health checks pass."};
      const core::DeadModelOutlook dead = core::dead_model_outlook(state_, service_.name);
      if (!restarts && !dead.text.empty()) about.next = dead.text;
      restarts = restarts || dead.restarts;
    }
    if (is_open) add_diagnosis(state_, state_.incidents.at(id->second), about);
    if (about.to_do.empty() && !restarts)
      about.to_do = "Find and correct the cause. The engine's log: fettle logs " +
                    service_.nodes.front().name;
    if (shown.empty()) {
      about.condition = Condition::Impaired;
      about.is = "has not shown yet that it serves again";
      all.users = core::as_statement(state_.incidents.at(id->second).reason);
      return;
    }
    about.condition = Condition::Down;
    about.is = "is down: " + shown;
    all.users = "Most or all requests fail.";
  }

  void add_unsure_balancer(ServiceSummary& all) const {
    if (all.about.condition != Condition::Healthy ||
        core::shown_verdict(state_, service_.name) != core::Verdict::Unknown)
      return;
    all = {{Condition::Unknown, "may be unreachable", "Its load balancer does not respond.",
            "Fettle keeps asking it.", "Check the load balancer."},
           "It is not known whether requests are served."};
  }

  /// Warnings that users notice, and that no verdict shows.
  void add_lesser_trouble(ServiceSummary& all) const {
    if (all.about.condition != Condition::Healthy) return;
    for (const auto& [about, id] : state_.troubles) {
      const bool is_slow = about.trouble == core::Trouble::Slow;
      if (about.service != service_.name || (!is_slow && about.trouble != core::Trouble::Losses))
        continue;
      all.about = {Condition::Impaired, is_slow ? "is slow" : "fails some requests",
                   core::as_sentence(state_.incidents.at(id).reason),
                   is_slow ? "Fettle keeps measuring." : "Fettle has no repair planned.",
                   is_slow ? "Check its load and its log." : "See which: fettle requests"};
      all.users = is_slow ? "Requests are served, but slowly." : "Some requests fail.";
      if (!is_slow) break;
    }
    const core::DeadModelOutlook dead = core::dead_model_outlook(state_, service_.name);
    if (dead.text.empty()) return;
    all.about = {Condition::Impaired, "fails some requests", all.about.cause, dead.text,
                 "See which: fettle requests"};
    all.users = "Some requests get nothing.";
  }

  /// Without a leader nothing restores an isolated node, but the gateway uses it as a last resort.
  void add_missing_leader(ServiceSummary& all) const {
    std::string to_do = "Bring back enough voters for a leader.";
    if (service_.nodes.size() == 1) add_sentence(to_do, all.about.to_do);
    all.about.to_do = std::move(to_do);
    if (!has_gateway_ || serving_.serving > 0) return;
    std::vector<std::string> usable;
    for (const core::NodeSpec& spec : service_.nodes) {
      const core::NodeState& node = state_.nodes.at(spec.name);
      if (node.verdict == core::Verdict::Healthy && !core::kept_out_by_person(node))
        usable.push_back(spec.name);
    }
    if (usable.empty()) return;
    all.about.condition = Condition::Impaired;
    all.about.is = "is degraded: its only healthy nodes are isolated";
    all.users = "The gateway can still send requests to " + few(usable) + ".";
  }

  /// What a fault would mean for a healthy service.
  void add_outlook(NodeSummary& about) const {
    for (const core::FreezeState& freeze : state_.freezes) {
      if (!freeze.service.empty() && freeze.service != service_.name) continue;
      about.next = "Fettle repairs nothing until " +
                   core::clock_time(freeze.wall_until, state_.wall) +
                   ", because of `fettle freeze`.";
      return;
    }
    if (service_.nodes.size() > 1 || !about.next.starts_with("Fettle restarts it")) return;
    about.next += has_gateway_ ? " Requests wait meanwhile." : " Requests fail meanwhile.";
  }

  const core::State& state_;
  const core::ServiceSpec& service_;
  core::Serving serving_;
  bool has_gateway_;
};

ordered_json summary_document(const core::State& state, const std::string& name,
                              const ServiceSummary& all) {
  constexpr std::array kConditions{"healthy", "paused", "unknown", "starting", "impaired", "down"};
  const auto text = [&](const std::string& one) {
    return spec::with_engine_names(state.spec, one);
  };
  return {{"condition", kConditions.at(std::to_underlying(all.about.condition))},
          {"headline", name + " " + all.about.is},
          {"users", all.users},
          {"cause", text(all.about.cause)},
          {"next", text(all.about.next)},
          {"to_do", text(all.about.to_do)},
          {"node", all.node}};
}

}  // namespace

ordered_json service_summary_view(const core::State& state, const core::ServiceSpec& service) {
  return summary_document(state, service.name, ServiceReader(state, service).summary());
}

ordered_json node_summary_view(const core::State& state, const std::string& name) {
  const core::ServiceSpec& service = *core::find_service(state.spec, state.nodes.at(name).service);
  const ServiceSummary all = ServiceReader(state, service).summary();
  if (service.nodes.size() == 1) return summary_document(state, service.name, all);
  return summary_document(state, name + " of " + service.name,
                          {summary_of_node(state, name), all.users, name});
}

}  // namespace fettle::api
