#include "core/repair/drift.h"

#include <algorithm>

#include "base/text.h"
#include "core/health/at_directors.h"
#include "core/health/canaries.h"
#include "core/health/director_hosts.h"
#include "core/health/history.h"
#include "core/health/incidents.h"
#include "core/health/ledger.h"
#include "core/health/request_counts.h"
#include "core/health/liveness.h"
#include "core/health/observed.h"
#include "core/health/shared_work.h"
#include "core/health/slo.h"
#include "core/health/troubles.h"
#include "core/health/verdicts.h"
#include "core/repair/ends/death_evidence.h"
#include "core/repair/ends/end_orders.h"
#include "core/repair/ends/saved_requests.h"
#include "core/repair/runs.h"
#include "core/repair/shares.h"
#include "core/repair/spec_files.h"
#include "core/repair/traffic.h"
#include "core/repair/views/view_bounds.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

/// A run is at a traffic step of the node: what its director holds is in the making.
bool traffic_under_way(const State& state, const std::string& node) {
  return std::ranges::any_of(runs_at(state, node), [&](const Run& run) {
    const StepProgress* step = step_of(run);
    return step != nullptr && step->node == node && moves_traffic(step->means.does) &&
           (step->attempt > 0 || !step->tasks.empty());
  });
}

Admin admin_of(ServerAdmin set, Admin before) {
  switch (set) {
    case ServerAdmin::Ready:
      return Admin::InService;
    case ServerAdmin::Drain:
      return Admin::Draining;
    case ServerAdmin::Maint:
      return Admin::Isolated;
    case ServerAdmin::Mixed:
      break;
  }
  return before;
}

/// What Fettle itself did at the other directors is made undone there too, or the log would say in
/// service of a node that some of them keep out.
void undo_elsewhere(const Applying& ap, NodeState& node, const std::string& host) {
  for (const auto& [other, hold] : node.holds) {
    if (other == host || !is_fettles(hold)) continue;
    if (has_director(ap.state, *ap.service(node.service), other)) node.pending_hosts.insert(other);
  }
}

/// A person changed the director, or had its file say so: that stands, whatever the log wanted, and
/// runs on the node end.
void adopt(Applying& ap, const std::string& name, const std::string& host,
           const DirectorView& view) {
  NodeState& node = ap.state.nodes.at(name);
  const ServerView& server = view.servers.at(name);
  const ServerAdmin now = server.admin;
  node.holds[host] = {view.process, now, now};
  const Admin admin = admin_of(now, node.admin);
  if (admin == Admin::InService && node.admin == Admin::InService) return;  // mixed: still in
  node.traffic_index = ap.index;
  if (node.pending_hosts.erase(host) > 0) {
    close_trouble(ap, about_restart(host, name), "an operator decided on " + name + " at " + host);
  }
  if (admin == Admin::InService) undo_elsewhere(ap, node, host);
  const std::string where = " at the load balancer on " + host;
  const std::string why =
      server.disabled
          ? "external: " + name + " is `disabled` in the file of the load balancer on " + host
          : "external: an operator set " + name + " to " + std::string(to_string(now)) + where;
  cancel_runs_of(ap, name, why);
  is_peoples(ap.state, name);
  if (admin == Admin::InService) node.role = NodeRole::Active;  // also a standby
  // After a copy was made the lost group may have done it, and no person.
  const bool simply_in =
      admin == Admin::InService && (node.verdict == Verdict::Healthy || node.from_copy);
  if (node.from_copy && !simply_in && !kept_out_by_person(node)) ask_who_isolated(ap, name);
  set_admin(ap, name, admin, simply_in ? Owner::Nobody : Owner::Person, why);
}

/// An agent check changed the state that Fettle left: it is no person. Only what puts a node back
/// that is to be out is undone; where it takes one out, people are told (at_directors.h).
void answer_agent(Applying& ap, const std::string& name, const std::string& host, ServerAdmin now) {
  NodeState& node = ap.state.nodes.at(name);
  if (node.admin == Admin::InService || now != ServerAdmin::Ready) return;
  if (node.pending_hosts.insert(host).second) tell_undone(ap, name, host);
}

void tell_restart(Applying& ap, const std::string& name, const std::string& host,
                  const std::string& before, const std::string& after) {
  open_trouble(ap, about_restart(host, name),
               "the load balancer on " + host + " was restarted (process " + before + " → " +
                   after + ") and had " + name + " in its traffic");
}

/// The director had the standby out of traffic when it was first seen, perhaps by its file: that is
/// as it should be, and no person's word.
bool stands_by_already(Applying& ap, const std::string& name, const std::string& host,
                       const DirectorView& view) {
  NodeState& node = ap.state.nodes.at(name);
  const auto hold = node.holds.find(host);
  const bool known = hold != node.holds.end() && hold->second.process == view.process;
  const ServerAdmin now = view.servers.at(name).admin;
  const bool out = now == ServerAdmin::Maint || now == ServerAdmin::Drain;
  if (node.role != NodeRole::Standby || node.owner == Owner::Person || known || !out) return false;
  node.holds[host] = {view.process, ServerAdmin::Ready, now};
  node.pending_hosts.erase(host);
  set_admin(ap, name, Admin::Isolated, Owner::Fettle, name + " stands by");
  return true;
}

/// A standby that took another one's place is `disabled` in the director's file: a director that
/// has started anew, or is new here, holds it out, and no person.
bool was_forgotten(const State& state, const std::string& name, const std::string& host,
                   const DirectorView& view) {
  const NodeState& node = state.nodes.at(name);
  const NodeSpec* spec = spec_of(state, name);
  const auto hold = node.holds.find(host);
  const bool anew = hold == node.holds.end() || hold->second.process != view.process;
  return anew && view.servers.at(name).disabled && node.admin == Admin::InService &&
         spec != nullptr && spec->role == NodeRole::Standby;
}

/// In observe mode a server is taken out again only for an operator's order to Fettle. Any other
/// that a director has in its traffic stays there.
bool stays_in_traffic(Applying& ap, const std::string& name, const std::string& host,
                      const DirectorView& view) {
  NodeState& node = ap.state.nodes.at(name);
  if (!only_observes(ap.state, node.service) || node.admin == Admin::InService) return false;
  if (view.servers.at(name).admin != ServerAdmin::Ready || node.pending_hosts.contains(host)) {
    return false;
  }
  const auto by_fettle = [](const auto& held) { return is_fettles(held.second); };
  if (node.owner == Owner::Person && (node.work || std::ranges::any_of(node.holds, by_fettle))) {
    return false;
  }
  node.holds[host] = {view.process, ServerAdmin::Ready, ServerAdmin::Ready};
  const auto is_ready = [](const auto& held) { return held.second.set == ServerAdmin::Ready; };
  if (std::ranges::all_of(node.holds, is_ready)) {
    set_admin(ap, name, Admin::InService, Owner::Nobody,
              "external: the load balancer on " + host + " has " + name + " in its traffic");
  }
  return true;
}

void reconcile_host(Applying& ap, const std::string& name, const std::string& host,
                    const DirectorView& view) {
  NodeState& node = ap.state.nodes.at(name);
  const auto seen = view.servers.find(name);
  if (seen == view.servers.end()) return;
  const ServerView& server = seen->second;
  const ServerAdmin now = server.admin;
  if (stands_by_already(ap, name, host, view) || stays_in_traffic(ap, name, host, view)) return;
  if (was_forgotten(ap.state, name, host, view)) return void(node.pending_hosts.insert(host));
  const bool stands_by = node.role == NodeRole::Standby && node.admin != Admin::InService;
  if (server.disabled && node.owner != Owner::Person && !stands_by) {
    return adopt(ap, name, host, view);
  }
  const bool wants_out = node.admin != Admin::InService;
  const auto hold = node.holds.find(host);
  // Fettle took the server out before the host's member was replaced, or for another node.
  const bool left_over = !wants_out && hold != node.holds.end() && is_fettles(hold->second);
  if (left_over) node.pending_hosts.insert(host);
  const bool pending = node.pending_hosts.contains(host);
  const bool same_process = hold != node.holds.end() && hold->second.process == view.process;
  const bool agent = server.steered;
  const bool returned = node.owner == Owner::Fettle && !stands_by && now == ServerAdmin::Ready;
  if (node.from_copy && wants_out && returned) return adopt(ap, name, host, view);
  if (same_process && !pending) {
    if (now == hold->second.set) {
      // A person took it out at another director only. Once it is down it leaves this one too.
      const bool hurts = wants_out && now == ServerAdmin::Ready && node.verdict == Verdict::Down;
      if (hurts) node.pending_hosts.insert(host);
      return;
    }
    return agent ? answer_agent(ap, name, host, now) : adopt(ap, name, host, view);
  }
  const bool as_wanted = now != ServerAdmin::Mixed && wants_out == (now != ServerAdmin::Ready);
  if (as_wanted) {
    node.holds[host] = {view.process, same_process ? hold->second.found : now, now};
    if (node.pending_hosts.erase(host) > 0) {
      close_trouble(ap, about_restart(host, name), name + " is in the wanted state at " + host);
    }
    return;
  }
  // The director missed an act, and a person changed it. An act that failed half-way leaves Mixed.
  const bool changed = same_process && now != hold->second.set && now != ServerAdmin::Mixed;
  if (changed && !agent) return adopt(ap, name, host, view);
  if (!wants_out && !pending) {
    if (!server.steered) return adopt(ap, name, host, view);
    node.holds[host] = {view.process, ServerAdmin::Ready, ServerAdmin::Ready};
    return;
  }
  if (!node.pending_hosts.insert(host).second || hold == node.holds.end()) return;
  tell_restart(ap, name, host, hold->second.process, view.process);
}

bool misses_something(const State& state, const std::string& host, const std::string& service) {
  return std::ranges::any_of(state.nodes.rows(), [&](const NodeRow& node) {
    return node.pending && node.service == service && node.value().pending_hosts.contains(host);
  });
}

/// The host has counted more requests than the log knows of.
bool is_news(const State& state, const std::string& host, const std::string& service,
             const Asked& asked) {
  if (asked.process == 0) return false;
  const auto history = state.histories.find(service);
  if (history == state.histories.end()) return true;
  const auto known = history->second.asked.find(host);
  if (known == history->second.asked.end()) return true;
  const Asked& before = known->second;
  const auto is_known = [&](const HarmSpell& one) {
    return std::ranges::contains(before.spells, one);
  };
  if (state.level >= kGateTrueReports &&
      (before.open != asked.open || !std::ranges::all_of(asked.spells, is_known)))
    return true;
  return before.process != asked.process || before.source != asked.source ||
         before.requests != asked.requests;
}

bool same_sight(const DirectorView& a, const DirectorView& b) {
  return a.process == b.process && a.servers == b.servers && a.problem == b.problem &&
         a.backup == b.backup && a.lost == b.lost && a.compared == b.compared && a.hung == b.hung &&
         a.deaths == b.deaths && a.others == b.others && a.saved == b.saved &&
         a.saved_at == b.saved_at && a.down == b.down && a.losses == b.losses &&
         a.left_until == b.left_until && (a.downtime == b.downtime || b.downtime == WallSpan{}) &&
         (a.kind == b.kind || b.kind == RequestKind::Unknown);
}

/// The nodes of which the new look shows something else, or the first since their last act; of a
/// whole view all.
std::set<std::string> shown_anew(const State& state, const std::string& service,
                                 const DirectorView& before, const DirectorView& now) {
  std::set<std::string> names;
  if (now.since.value == 0 || now.seen > before.seen) {
    for (const NodeRow& node : state.nodes.rows()) {
      const Index act = node.traffic_index;
      const bool first = before.seen < act && now.seen >= act;
      if ((first || now.since.value == 0) && node.service == service) names.insert(node.key);
    }
  }
  for (const auto& [name, server] : now.servers) names.insert(name);
  return names;
}

/// One look may be the first since hundreds of isolations. These nodes count as out already, so
/// they can wait for their turn (core/engine/settle.h).
void put_off_the_isolated(Applying& ap, const std::string& service, const DirectorView& view,
                          std::set<std::string>& anew) {
  if (anew.size() <= ap.bounds.weighed) return;
  for (auto next = anew.begin(); next != anew.end();) {
    const auto name = next++;
    if (view.servers.contains(*name) || ap.state.nodes.row(*name).admin == Admin::InService)
      continue;
    ap.state.queues[service].told.insert(anew.extract(name));
  }
}

/// Without the servers that are as in `before`.
DirectorView changes_since(const DirectorView& before, DirectorView now) {
  const bool comparable = before.process == now.process && before.problem.empty() &&
                          now.problem.empty() && before.seen.value > 0;
  const auto is_there = [&](const auto& server) { return now.servers.contains(server.first); };
  if (!comparable || !std::ranges::all_of(before.servers, is_there)) return now;
  now.since = before.seen;
  std::erase_if(now.servers, [&](const auto& server) {
    const auto old = before.servers.find(server.first);
    return old != before.servers.end() && old->second == server.second;
  });
  return now;
}

/// True: it shares other work than before (health/shared_work.h).
bool take_view(const State& state, const std::string& host, const std::string& service,
               DirectorView& kept, const DirectorView& view) {
  std::map<std::string, ServerView> before = std::move(kept.servers);
  const bool was_down = kept.down;
  const RequestKind kind = kept.kind;
  const WallSpan downtime = kept.downtime;
  kept = bounded(state, host, service, view);
  const bool shares_news = kept.down != was_down || shares_other_work(before, kept);
  if (view.since.value == 0) before.clear();
  if (kept.downtime == WallSpan{}) kept.downtime = downtime;
  if (kept.kind == RequestKind::Unknown) kept.kind = kind;  // its host may only have restarted
  kept.since = Index{};
  for (auto& [node, server] : std::exchange(kept.servers, std::move(before))) {
    kept.servers.insert_or_assign(node, std::move(server));
  }
  return shares_news && state.level >= kGateSharedWork;
}

/// The kept view is from before a node's last traffic act, and one as of `seen` is not.
bool outdated(const State& state, const std::string& service, const DirectorView& kept,
              Index seen) {
  return std::ranges::any_of(state.nodes.rows(), [&](const NodeRow& node) {
    return kept.seen < node.traffic_index && seen >= node.traffic_index && node.service == service;
  });
}

/// A director could not be asked since then. What failed meanwhile says nothing of the next try,
/// and must not delay it.
void forget_failures(State& state, const std::string& service, Time since) {
  constexpr auto kNoticedWithin = std::chrono::seconds(10);  // an outage, after it began
  for (auto& [playbook, failures] : state.failures) {
    std::erase_if(failures, [&](const RunMark& failure) {
      if (failure.at + kNoticedWithin < since) return false;
      const auto node = state.nodes.find(failure.node);
      return node != state.nodes.end() && node->second.service == service;
    });
  }
}

}  // namespace

void directors_back(Applying& ap, const std::string& host, Time since) {
  for (const ServiceSpec& service : ap.state.spec.services) {
    if (has_director(ap.state, service, host)) forget_failures(ap.state, service.name, since);
  }
}

void take_directors(Applying& ap, const command::ReportDirectors& report) {
  if (!ap.state.members.contains(report.host)) return;
  for (const auto& [service, view] : report.views) {
    const ServiceSpec* spec = ap.service(service);
    if (spec == nullptr || !has_director(ap.state, *spec, report.host)) continue;
    DirectorView& kept = ap.state.directors[report.host][service];
    if (view.seen < kept.seen) continue;
    if (view.since.value > 0 && view.since != kept.seen) continue;  // the host looks again soon
    const bool as_before = kept.at.ns != 0 && kept.problem.empty() == view.problem.empty();
    const Time since = as_before ? kept.at : ap.state.now;
    if (!kept.problem.empty() && view.problem.empty()) {
      forget_failures(ap.state, service, kept.at);
    }
    for (const auto& [node, lost] : view.lost) {
      count_losses(ap, node, more_than(kept.lost[node], lost));
    }
    count_saves(ap, service, kept, view);
    std::set<std::string> anew = shown_anew(ap.state, service, kept, view);
    put_off_the_isolated(ap, service, view, anew);
    ap.news.nodes.insert(anew.begin(), anew.end());
    const RequestKind kind = kept.kind;
    const std::map<std::string, DeathReport> known_deaths = kept.deaths;
    const WallSpan downtime = kept.downtime;
    if (take_view(ap.state, report.host, service, kept, view)) ap.watches_changed = true;
    if (kept.downtime != downtime) {
      note_gateway_downtime(ap, *spec, report.host);
      record_gateway_gap(ap.state, service, report.host, kept.downtime);
    }
    if (kept.kind != kind) ap.watches_changed = true;
    kept.at = since;
    for (const std::string& node : anew) update_verdict(ap, node);
    take_hung_requests(ap, *spec, report.host, kept);
    keep_deaths(ap, *spec, report.host, kept, known_deaths);
    ap.touched.insert(service);
  }
  for (const auto& [service, asked] : report.asked) {
    const ServiceSpec* spec = ap.service(service);
    if (spec == nullptr || !has_director(ap.state, *spec, report.host)) continue;
    take_asked(ap, report.host, service, asked);
    watch_budget(ap, service);
  }
}

void close_missed(Applying& ap, const ServiceSpec& service) {
  for (const std::string& host : director_hosts(ap.state, service)) {
    const Concern about = about_director(host, service.name);
    if (!ap.state.troubles.contains(about) || misses_something(ap.state, host, service.name)) {
      continue;
    }
    if (readable_view(ap.state, host, service.name) == nullptr) continue;
    close_trouble(ap, about,
                  "the load balancer of " + service.name + " on " + host +
                      " is reached again and in the wanted state");
  }
}

void reconcile(Applying& ap, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  const ServiceSpec* service = ap.service(node.service);
  if (service == nullptr) return;
  if (node.owner == Owner::Person && node.admin == Admin::InService &&
      node.verdict == Verdict::Healthy) {
    node.owner = Owner::Nobody;  // what a person put back is well: the next fault is ours again
  }
  const bool unclear = node.isolation_in_doubt || node.restoration_in_doubt;
  const std::vector<std::string> hosts = director_hosts(ap.state, *service);
  const std::set<std::string> pending = node.pending_hosts;
  bool shown = false;
  for (const std::string& host : hosts) {
    const DirectorView* view = fresh_view(ap.state, host, node);
    if (view == nullptr) continue;
    if (unclear || traffic_under_way(ap.state, name)) continue;
    reconcile_host(ap, name, host, *view);
    shown = shown || view->servers.contains(name);
  }
  if (shown) node.from_copy = false;
  // A node in service counts as out while a director still has it out.
  if (node.admin == Admin::InService && node.pending_hosts != pending) ap.count_again(name);
  tell_of_directors(ap, *service, hosts, name);
}

std::vector<std::string> returned_hosts(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  std::vector<std::string> hosts;
  for (const std::string& host : node.pending_hosts) {
    if (is_live(state, host) && fresh_view(state, host, node) != nullptr) hosts.push_back(host);
  }
  return hosts;
}

std::vector<std::string> hosts_of_other_share(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  std::vector<std::string> hosts;
  if (node.admin != Admin::InService) return hosts;
  const std::uint32_t wanted = wanted_share(state, name);
  for (const auto& [host, hold] : node.holds) {
    const DirectorView* view = is_live(state, host) ? fresh_view(state, host, node) : nullptr;
    if (view == nullptr) continue;
    const auto given = node.shares.find(host);
    const bool usual = given == node.shares.end();
    const bool known = usual || given->second.process == view->process;
    const std::uint32_t share = usual ? kWholeShare : known ? given->second.percent : 0;
    if (share != wanted) hosts.push_back(host);
  }
  return hosts;
}

command::ReportDirectors news_of(const State& state, const command::ReportDirectors& report) {
  command::ReportDirectors news{report.host, {}, {}};
  const auto of_host = state.directors.find(report.host);
  for (const auto& [service, told] : report.views) {
    const ServiceSpec* spec = find_service(state.spec, service);
    if (spec == nullptr || !has_director(state, *spec, report.host)) continue;
    const DirectorView view = bounded(state, report.host, service, told);
    const DirectorView* kept = nullptr;
    if (of_host != state.directors.end()) {
      const auto found = of_host->second.find(service);
      if (found != of_host->second.end()) kept = &found->second;
    }
    if (kept == nullptr || !same_sight(*kept, view) || outdated(state, service, *kept, view.seen)) {
      DirectorView changes = kept == nullptr ? view : changes_since(*kept, view);
      changes.asked = {};
      news.views.emplace(service, std::move(changes));
    }
    if (!is_news(state, report.host, service, view.asked)) continue;
    news.asked.emplace(service, view.asked).first->second.seen = view.seen;
  }
  return news;
}

}  // namespace fettle::core
