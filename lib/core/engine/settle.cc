#include "core/engine/settle.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/check.h"
#include "core/engine/apply_spec.h"
#include "core/engine/discovery.h"
#include "core/health/agreement.h"
#include "core/health/calm.h"
#include "core/health/gateway_traffic.h"
#include "core/health/host_reports.h"
#include "core/health/incidents.h"
#include "core/health/panic.h"
#include "core/health/planned_stops.h"
#include "core/health/slo.h"
#include "core/health/troubles.h"
#include "core/health/verdicts.h"
#include "core/paging/follow_up.h"
#include "core/paging/heartbeat.h"
#include "core/paging/outbox.h"
#include "core/paging/pages.h"
#include "core/paging/run_notices.h"
#include "core/paging/tales.h"
#include "core/planned/drills.h"
#include "core/planned/rollouts.h"
#include "core/repair/diversions.h"
#include "core/repair/drift.h"
#include "core/repair/host_maintenance.h"
#include "core/repair/maintenance.h"
#include "core/repair/preflight.h"
#include "core/repair/run_history.h"
#include "core/repair/runs.h"
#include "core/repair/slow_restart.h"
#include "core/repair/stops/intended_stop.h"
#include "core/repair/stops/operator_stop.h"
#include "core/repair/triggers.h"
#include "core/repair/weigh.h"

namespace fettle::core {
namespace {

/// To start a run costs as much as weighing so many nodes.
constexpr std::size_t kCostOfStart = 9;

bool was_found_stopped(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  return node.planned_stop.sign != StopSign::None && node.incident &&
         was_stopped_by_operator(state, state.incidents.at(*node.incident));
}

/// Answers what it cost.
std::size_t take(Applying& ap, const std::string& node) {
  const std::uint64_t runs = ap.state.next_run;
  if (update_agreement(ap, node)) update_verdict(ap, node);
  if (was_found_stopped(ap.state, node) && take_late_stop(ap, node)) update_verdict(ap, node);
  open_after_restart(ap, node, false);
  continue_maintenance(ap, node);
  continue_operator_stop(ap, node);
  withdraw_slow_restart(ap, node);
  weigh(ap, node);
  continue_intended_stop(ap, node);
  consider_triggers(ap, node);
  consider_slow_restart(ap, node);
  update_blind(ap, node);
  update_host_warnings(ap, node);
  resolve_if_over(ap, node);
  return 1 + kCostOfStart * (ap.state.next_run - runs);
}

/// It waited for its turn: what its directors show may not have been read yet.
void catch_up(Applying& ap, const std::string& node) {
  if (!ap.state.nodes.contains(node)) return;
  if (ap.state.nodes.row(node).admin != Admin::InService) {
    update_verdict(ap, node);
    ap.news.nodes.erase(node);  // it has its turn now, and would else ask for the next one for ever
  }
  reconcile(ap, node);
}

void look_after(Applying& ap, const ServiceSpec& service) {
  close_missed(ap, service);
  continue_rollout(ap, service.name);
  check_directors(ap, service.name);
  watch_gateway_traffic(ap, service);
  if (needs_watch(ap.state, service.name)) watch_budget(ap, service.name);
}

/// The next one, or the first again; by name.
template <typename Names>
auto or_first(const Names& names, typename Names::const_iterator next) {
  return next == names.end() ? names.begin() : next;
}

/// More ask for a decision than one entry may weigh: first those of which something is new.
void weigh_some(Applying& ap, Queue& queue, const std::vector<std::string>& waiting) {
  std::size_t work = 0;
  const std::size_t most = ap.bounds.weighed;
  while (work < most && !queue.told.empty()) {
    const auto next =
        queue.told.extract(or_first(queue.told, queue.told.upper_bound(queue.last_told)));
    queue.last_told = next.value();
    catch_up(ap, next.value());
    if (ap.state.nodes.contains(next.value())) work += take(ap, next.value());
  }
  // A node that began to wait just now must not take the turn of another in the next entry.
  const auto newcomers_max = static_cast<std::uint32_t>(work);
  for (; work < most && queue.left > 0; --queue.left) {
    queue.last = *or_first(waiting, std::ranges::upper_bound(waiting, queue.last));
    work += take(ap, queue.last);
  }
  if (queue.left > 0) queue.left += newcomers_max;
}

/// False: only some of its nodes were weighed.
bool settle_service(Applying& ap, const ServiceSpec& service, const News& news) {
  update_panic(ap, service.name);
  std::set<std::string> told = told_of(ap.state, service, news);
  // Whoever is out at a director counts as out before anything is decided.
  for (const std::string& name : told) reconcile(ap, name);
  weigh_diversions(ap, service, told);
  const bool goes_on = ap.goes_on && ap.state.queues.contains(service.name);
  Queue queue;
  if (auto rest = ap.state.queues.extract(service.name); !rest.empty()) {
    queue = std::move(rest.mapped());
  }
  const bool waited = !queue.told.empty();
  queue.told.merge(told);
  told = std::move(queue.told);
  std::vector<std::string> waiting = waiting_nodes(ap.state, service);
  const std::size_t events = ap.changed.size();
  // Each node with news may start a run. A small service is decided in one entry all the same.
  const std::size_t cost_of_news = service.nodes.size() > ap.bounds.weighed ? 1 + kCostOfStart : 1;
  const bool whole = told.size() * cost_of_news + waiting.size() <= ap.bounds.weighed;
  if (whole) {
    if (waited) {
      for (const std::string& name : told) catch_up(ap, name);
    }
    for (const std::string& name : waiting) reconcile(ap, name);
  }
  look_after(ap, service);
  told.merge(told_of(ap.state, service, ap.news));
  if (ap.changed.size() > events) waiting = waiting_nodes(ap.state, service);
  if (whole) {
    told.insert(waiting.begin(), waiting.end());
    for (const std::string& name : in_order(ap.state, told)) take(ap, name);
    return true;
  }
  const auto all = static_cast<std::uint32_t>(waiting.size());
  queue.left = goes_on ? std::min(queue.left, all) : all;
  queue.told = std::move(told);
  weigh_some(ap, queue, waiting);
  if (!queue.told.empty() || queue.left > 0) ap.state.queues[service.name] = std::move(queue);
  close_missed(ap, service);
  return false;
}

/// Their nodes have their turn with the next entry.
void put_off(Applying& ap, const ServiceSpec& service, const News& news) {
  Queue& queue = ap.state.queues[service.name];
  queue.told.merge(told_of(ap.state, service, news));
  queue.left = static_cast<std::uint32_t>(service.nodes.size());
}

/// The services that it is about.
void touch(Applying& ap, const News& news) {
  ap.touched.insert(news.services.begin(), news.services.end());
  for (const std::string& name : news.nodes) {
    const auto node = ap.state.nodes.find(name);
    if (node != ap.state.nodes.end()) ap.touched.insert(node->second.service);
  }
}

/// Whoever is left alone needs nothing.
void prove_rest(Applying& ap) {
  const auto acts = [](const std::optional<Intent>& intent) { return intent && intent->starts(); };
  for (const auto& [name, node] : ap.state.nodes) {
    if (ap.state.queues.contains(node.service)) continue;
    const Plan plan = plan_for(ap.state, name, ap.census());
    if (!acts(plan.traffic) && !acts(plan.repair)) continue;
    const auto& wanted = acts(plan.traffic) ? plan.traffic : plan.repair;
    const std::string why = name + " is left alone, and needs an act: " + wanted->reason;
    FETTLE_ASSERT_MSG(false, why.c_str());
  }
}

}  // namespace

void settle(Applying& ap) {
  for (const RunId id : std::set<RunId>(ap.state.orphans)) continue_run(ap, id);
  forget_removed_diversions(ap);
  continue_host_maintenance(ap);
  constexpr int kRoundsMax = 8;
  std::set<std::string> settled;
  std::set<std::string> in_part;
  for (int round = 0; !ap.touched.empty() || !ap.news.empty(); ++round) {
    let_leavers_go(ap);
    follow_sources(ap);
    const News news = std::exchange(ap.news, {});
    touch(ap, news);
    const auto touched = std::exchange(ap.touched, {});
    settled.insert(touched.begin(), touched.end());
    for (const std::string& name : touched) {
      const ServiceSpec* service = ap.service(name);
      if (service == nullptr) continue;
      if (in_part.contains(name) || round >= kRoundsMax) {
        put_off(ap, *service, news);
      } else if (!settle_service(ap, *service, news)) {
        in_part.insert(name);
      }
    }
    continue_drill(ap);
    continue_host_maintenance(ap);
  }
  if (ap.bounds.proves) prove_rest(ap);
  const bool news = !ap.goes_on || !ap.changed.empty();
  send_left_over(ap);
  tell_people(ap, news ? settled : std::set<std::string>{});
  follow_up(ap);
  beat(ap);
  send_due_alerts(ap);
  if (ap.watches_changed) ap.effects.emplace_back(effect::WatchesChanged{});
}

bool is_unsettled(const State& state) {
  return !state.queues.empty() || !in_a_round(state).empty();
}

void take_turns_on(Applying& ap) {
  ap.goes_on = true;
  for (const auto& [service, queue] : ap.state.queues) ap.touched.insert(service);
}

}  // namespace fettle::core
