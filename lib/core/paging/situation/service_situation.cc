#include <algorithm>
#include <utility>

#include "core/health/outage_reports.h"
#include "core/health/serving.h"
#include "core/health/standing.h"
#include "core/paging/alert_text.h"
#include "core/paging/situation/narrator.h"
#include "core/paging/situation/situation.h"
#include "core/repair/next/gateway_watches.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/slow_restart.h"
#include "core/repair/unwatched_units.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace service_situation {
namespace {

using Is = UserEffect::Is;

/// Of a service with many faults, only so many nodes are read.
constexpr std::size_t kReadNodesMax = 16;

class ServiceReader {
 public:
  ServiceReader(const State& state, const ServiceSpec& service)
      : state_(state),
        service_(service),
        serving_(serving_of(state, service.name)),
        has_gateway_(service.traffic.kind == kGatewayKind) {}

  [[nodiscard]] ServiceSituation read() const {
    if (service_.nodes.empty()) {
      return {{.condition = Condition::HasNoNode,
               .cause = "None was discovered so far.",
               .next = {.text = "Fettle adds each node that it discovers."},
               .task = "start its servers"},
              {Is::Fail}};
    }
    const NodeSpec& first = service_.nodes.front();
    if (const std::string* why = why_unwatched(state_, first);
        why != nullptr && service_.nodes.size() == 1) {
      return {{.condition = Condition::Unwatched,
               .cause = *why,
               .next = {.text = "Fettle neither relays nor repairs it.",
                        .advice = "Remove the cause, and run: systemctl restart " + first.unit}},
              {Is::Direct}};
    }
    ServiceSituation all = service_.nodes.size() == 1 ? of_only_node() : of_replicas();
    add_outage(all);
    if (is_healthy(all)) add_lesser_trouble(all);
    if (is_healthy(all)) add_freeze(all.about.next);
    if (state_.on_its_own) add_last_resort(all);
    all.effect.outage = shown_outage(state_, service_.name);
    return all;
  }

 private:
  static bool is_healthy(const ServiceSituation& all) {
    return urgency_of(all.about.condition) == Urgency::Healthy;
  }

  [[nodiscard]] ServiceSituation of_only_node() const {
    const std::string& name = service_.nodes.front().name;
    ServiceSituation all{situation_of_node(state_, name)};
    if (urgency_of(all.about.condition) == Urgency::Unknown) {
      all.effect.is = Is::Unknown;
    } else if (serving_.serving == 0) {
      all.effect.is = effect_without_node();
    } else if (fails_users(state_, name)) {
      all.effect.is = Is::FailOrStall;
    } else if (is_bad(state_.nodes.at(name).verdict)) {
      all.effect.is = all.about.condition == Condition::Slow ? Is::Slow : Is::SomeMayFail;
    }
    return all;
  }

  /// The most urgent node, and of those first one that needs an operator.
  [[nodiscard]] std::pair<std::string, Situation> worst_node() const {
    std::vector<std::pair<int, std::string>> ranked;
    for (const NodeSpec& spec : service_.nodes) {
      const NodeState& node = state_.nodes.at(spec.name);
      const bool is_usual = node.verdict == Verdict::Healthy && !node.incident && !node.work &&
                            !state_.diversions.contains(spec.name) &&
                            (node.admin == Admin::InService || !is_active(spec, node));
      const int without_incident = is_usual ? 2 : 1;
      ranked.emplace_back(node.incident ? 0 : without_incident, spec.name);
    }
    std::ranges::stable_sort(ranked, {}, &std::pair<int, std::string>::first);
    ranked.resize(std::min(ranked.size(), kReadNodesMax));
    std::vector<std::pair<std::string, Situation>> read;
    read.reserve(ranked.size());
    for (const auto& [rank, name] : ranked)
      read.emplace_back(name, situation_of_node(state_, name));
    return *std::ranges::max_element(read, {}, [&](const auto& one) {
      const Narration said = narrate(state_, one.second);
      return std::pair(said.urgency, !said.to_do.empty());
    });
  }

  [[nodiscard]] ServiceSituation of_replicas() const {
    auto [name, worst] = worst_node();
    ServiceSituation all{std::move(worst)};
    ServiceSituation::Replicas& replicas =
        all.replicas.emplace(serving_.serving, service_.nodes.size());
    if (is_healthy(all)) {
      all.about = {.next = {.text = protection_of_replicas()}};
      return all;
    }
    replicas.node = name;
    replicas.are_unchecked = service_verdict(state_, service_.name) == Verdict::Unknown;
    if (replicas.are_unchecked) {
      all.effect.is = Is::Unknown;
    } else {
      all.effect =
          serving_.serving == 0 ? UserEffect{effect_without_node()} : effect_of_some_nodes();
    }
    return all;
  }

  [[nodiscard]] std::string protection_of_replicas() const {
    std::string of_node = situation_of_node(state_, service_.nodes.front().name).next.text;
    if (service_.observes) return of_node;
    return (service_.traffic.kind.empty() ? "Fettle watches each node. "
                                          : "A node that fails is taken out of traffic. ") +
           of_node;
  }

  [[nodiscard]] UserEffect effect_of_some_nodes() const {
    std::vector<std::string> failing;
    std::vector<std::string> degraded;
    for (const NodeSpec& spec : service_.nodes) {
      if (!is_bad(state_.nodes.at(spec.name).verdict) || !gets_traffic(state_, spec.name)) continue;
      (fails_users(state_, spec.name) ? failing : degraded).push_back(spec.name);
    }
    if (!failing.empty())
      return {has_gateway_ && !service_.observes ? Is::MovedFrom : Is::FailAt, failing};
    if (!degraded.empty()) return {Is::SlowAt, degraded};
    return {serving_.serving < serving_.active ? Is::LessCapacity : Is::Served};
  }

  [[nodiscard]] Is effect_without_node() const {
    if (has_backup(state_, service_)) return Is::OnlyBackup;
    const NodeState& first = state_.nodes.at(service_.nodes.front().name);
    const bool is_only = service_.nodes.size() == 1;
    if (!has_gateway_) {
      const bool hangs = is_only && is_bad(first.verdict) && is_slowness(first.cause);
      return hangs ? Is::Unanswered : Is::Fail;
    }
    if (!reported_bypass(state_, service_.name).empty()) return Is::Bypass;
    const GatewayWatch gateway = gateway_watch(state_, service_);
    if (gateway.stopped) return Is::Refused;
    const bool is_in_vain =
        is_only && first.incident && keeps_trying(state_, state_.incidents.at(*first.incident));
    return gateway.recovering && !is_in_vain ? Is::Held : Is::FailAfterWait;
  }

  /// Users can fail although no node has a fault.
  void add_outage(ServiceSituation& all) const {
    const std::string shown = shown_outage(state_, service_.name);
    if (!shown.empty() && shown != reported_outage(state_, service_.name)) {
      all = {{.condition = Condition::Down,
              .detail = ": its load balancer does not run",
              .cause = as_sentence(shown),
              .next = {.text = "Fettle does not restart a load balancer."},
              .task = "start the load balancer"},
             {Is::Fail}};
      return;
    }
    if (serving_.serving == 0) return;
    const auto id = state_.outages.find(service_.name);
    const bool is_open = id != state_.outages.end() && state_.incidents.contains(id->second) &&
                         !state_.incidents.at(id->second).resolved_at;
    if (shown.empty() && !is_open) return add_unsure_balancer(all);
    if (!all.replicas && urgency_of(all.about.condition) == Urgency::Down) {
      if (!shown.empty()) all.effect.is = Is::MostFail;
      return;
    }
    Situation& about = all.about;
    if (is_healthy(all)) about = {.next = next_act_without_fault(state_, service_)};
    if (all.replicas && !all.replicas->node.empty()) name_node(about, all.replicas->node);
    all.replicas.reset();
    if (is_open) about.diagnosed.push_back(&state_.incidents.at(id->second));
    if (!about.next.restarts && about.search.empty()) {
      about.search = "Find and correct the cause. The engine's log: fettle logs " +
                     service_.nodes.front().name;
    }
    about.condition = shown.empty() ? Condition::Unproven : Condition::Down;
    about.detail = shown.empty() ? "" : ": " + shown;
    all.effect = {shown.empty() ? Is::SomeMayFail : Is::MostFail};
  }

  /// The condition is about to become the service's, and the sentences stay those of this node.
  static void name_node(Situation& about, const std::string& node) {
    const std::string symptom = about.symptom.empty() ? "" : ": " + about.symptom;
    about.symptom.clear();
    about.cause = as_sentence(node + " " + in_short(about.condition) + symptom);
    if (!about.next.text.empty()) about.next.text.insert(0, node + ": ");
  }

  void add_unsure_balancer(ServiceSituation& all) const {
    if (!is_healthy(all) || shown_verdict(state_, service_.name) != Verdict::Unknown) return;
    all = {{.condition = Condition::MayBeUnreachable,
            .cause = "Its load balancer does not respond.",
            .next = {.text = "Fettle keeps asking it."},
            .task = "check the load balancer"},
           {Is::Unknown}};
  }

  /// Warnings that users notice, and that no verdict shows.
  void add_lesser_trouble(ServiceSituation& all) const {
    constexpr const char* kSeeWhich = "See which: fettle requests";
    for (const auto& [about, id] : state_.troubles) {
      const bool is_slow = about.trouble == Trouble::Slow;
      if (about.service != service_.name || (!is_slow && about.trouble != Trouble::Losses))
        continue;
      all = {
          {.condition = is_slow ? Condition::Slow : Condition::FailsSome,
           .cause = as_sentence(state_.incidents.at(id).reason),
           .next = {.text = is_slow ? "Fettle keeps measuring." : "Fettle has no repair planned."},
           .search = is_slow ? "Check its load and its log." : kSeeWhich},
          {is_slow ? Is::Slow : Is::SomeFail}};
      if (!is_slow) break;
    }
    const DeadModelOutlook dead = dead_model_outlook(state_, service_.name);
    if (dead.text.empty()) return;
    all = {{.condition = Condition::FailsSome,
            .cause = all.about.cause,
            .next = {.text = dead.text},
            .search = kSeeWhich},
           {Is::SomeGetNothing}};
  }

  /// Without a leader nothing restores an isolated node, but the gateway uses it as a last resort.
  void add_last_resort(ServiceSituation& all) const {
    if (!has_gateway_ || serving_.serving > 0) return;
    std::vector<std::string> usable;
    for (const NodeSpec& spec : service_.nodes) {
      const NodeState& node = state_.nodes.at(spec.name);
      if (node.verdict == Verdict::Healthy && !kept_out_by_person(node))
        usable.push_back(spec.name);
    }
    if (usable.empty()) return;
    if (all.replicas && !all.replicas->node.empty()) name_node(all.about, all.replicas->node);
    all.replicas.reset();
    all.about.condition = Condition::OnlyIsolated;
    all.about.detail.clear();
    all.effect = {Is::OnlyAt, usable};
  }

  void add_freeze(NextAct& next) const {
    for (const FreezeState& freeze : state_.freezes) {
      if (!freeze.service.empty() && freeze.service != service_.name) continue;
      next.text = "Fettle repairs nothing until " + clock_time(freeze.wall_until, state_.wall) +
                  ", because of `fettle freeze`.";
      return;
    }
  }

  const State& state_;
  const ServiceSpec& service_;
  Serving serving_;
  bool has_gateway_;
};

}  // namespace
}  // namespace service_situation

NextAct next_act_without_fault(const State& state, const ServiceSpec& service) {
  for (const NodeSpec& node : service.nodes) {
    if (state.nodes.at(node.name).incident) continue;
    NextAct next = next_act(state, node.name);
    if (!next.restarts) continue;
    const std::string subject = service.nodes.size() == 1 ? "It" : node.name;
    next.text.insert(0, subject + " is idle, although it has work. ");
    return next;
  }
  DeadModelOutlook dead = dead_model_outlook(state, service.name);
  if (!dead.text.empty()) return {.text = std::move(dead.text), .restarts = dead.restarts};
  return {.what = NextAct::What::Operator,
          .text = service.nodes.size() == 1 ? "Its probes pass, so no repair is due."
                                            : "No node fails its probes, so no repair is due."};
}

ServiceSituation situation_of_service(const State& state, const ServiceSpec& service) {
  return service_situation::ServiceReader(state, service).read();
}

}  // namespace fettle::core
