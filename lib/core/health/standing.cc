#include "core/health/standing.h"

#include <algorithm>
#include <utility>

#include "core/health/director_hosts.h"
#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/liveness.h"
#include "core/health/serving.h"
#include "core/health/votes.h"

namespace fettle::core {
namespace {

/// Calls `look` with what each living director of the service last showed of the node.
template <typename Look>
void each_view(const State& state, const std::string& name, Look look) {
  const auto node = state.nodes.find(name);
  if (node == state.nodes.end()) return;
  for (const auto& [host, services] : state.directors) {
    if (!is_live(state, host)) continue;
    const auto view = services.find(node->second.service);
    if (view == services.end() || !view->second.problem.empty()) continue;
    const auto server = view->second.servers.find(name);
    if (server != view->second.servers.end()) look(server->second);
  }
}

}  // namespace

bool is_unreachable(const NodeState& node) {
  return node.verdict == Verdict::Down && node.cause == Outcome::Timeout &&
         node.cause_of.from == From::Each &&
         count_finding(node, node.cause_of, &Findings::accepted) == 0;
}

Standing standing_of(const NodeState& node) {
  switch (node.verdict) {
    case Verdict::Unknown:
      return Standing::Unknown;
    case Verdict::Healthy:
    case Verdict::Degraded:
      return Standing::Serves;
    case Verdict::Down:
      break;
  }
  if (is_death(node.cause) || node.cause == Outcome::GpuLost) return Standing::Dead;
  const bool by_users = node.cause == Outcome::NoProgress && is_convicted(node);
  const bool silent = node.cause == Outcome::Timeout || has_idle_processes(node) || by_users;
  return silent ? Standing::Silent : Standing::Faulty;
}

bool serves_nobody(Standing standing) {
  return standing == Standing::Dead || standing == Standing::Silent;
}

bool Witness::against(Standing standing) const {
  if (answers) return false;
  return fails || (waits && standing == Standing::Silent);
}

Witness witness_of(const State& state, const std::string& node) {
  Witness witness;
  each_view(state, node, [&witness](const ServerView& server) {
    witness.answers = witness.answers || server.evidence == Evidence::Answers;
    witness.queue_moves = witness.queue_moves || server.queue_moves;
    witness.fails = witness.fails || server.evidence == Evidence::Fails;
    witness.waits = witness.waits || server.evidence == Evidence::Waits;
    witness.avoids = witness.avoids || server.convicted != Conviction::None ||
                     server.suspected == DivertCause::Failures ||
                     server.suspected == DivertCause::Waiting;
  });
  return witness;
}

bool is_host_gone(const State& state, const ServiceSpec& service, const std::string& host) {
  if (state.level < kGateWhatIsLeft || !state.lost.contains(host)) return false;
  bool has_node = false;
  for (const NodeSpec& spec : service.nodes) {
    if (spec.host != host) continue;
    if (!is_unreachable(state.nodes.at(spec.name))) return false;
    has_node = true;
  }
  return has_node;
}

Pending pending_at(const State& state, const std::string& node) {
  std::set<Pending> said;
  std::size_t views = 0;
  each_view(state, node, [&](const ServerView& server) {
    said.insert(server.pending);
    ++views;
  });
  // Requests go on through a director whose host is lost, or that cannot be asked.
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(node).service);
  const auto may_send = [&](const std::string& host) {
    return !is_host_gone(state, *service, host);
  };
  if (service == nullptr ||
      std::cmp_less(views, std::ranges::count_if(director_hosts(state, *service), may_send))) {
    said.insert(Pending::Unknown);
  }
  for (const Pending first : {Pending::Running, Pending::Unknown, Pending::Hung, Pending::None}) {
    if (said.contains(first)) return first;
  }
  return Pending::Unknown;
}

Conviction conviction_of(const State& state, const ServiceSpec& service, const std::string& node) {
  if (service.traffic.kind.empty()) return Conviction::None;
  std::optional<Conviction> strongest;
  bool serving = false;
  each_view(state, node, [&](const ServerView& server) {
    serving = serving || server.serving;
    strongest = std::max(strongest.value_or(Conviction::None), server.convicted);
  });
  const NodeState& known = state.nodes.at(node);
  const bool ended = state.level >= kGateNoHarm && is_gone(known);
  return serving ? Conviction::None
                 : strongest.value_or(ended ? Conviction::None : known.convicted);
}

bool needs_every_node(const State& state, const ServiceSpec& service) {
  const Serving serving = serving_of(state, service.name);
  return serving.few() || serving.serving < service.min_healthy;
}

bool has_backup(const State& state, const ServiceSpec& service) {
  return std::ranges::any_of(state.directors, [&](const auto& host) {
    const auto view = host.second.find(service.name);
    return view != host.second.end() && is_live(state, host.first) &&
           view->second.problem.empty() && view->second.backup;
  });
}

std::optional<Time> directors_away_since(const State& state, const ServiceSpec& service) {
  std::optional<Time> since;
  for (const std::string& host : director_hosts(state, service)) {
    const auto lost = state.lost.find(host);
    if (lost != state.lost.end()) {
      since = std::max(since.value_or(Time{}), lost->second.since);
      continue;
    }
    const auto services = state.directors.find(host);
    if (services == state.directors.end()) continue;  // it never told of any
    const auto view = services->second.find(service.name);
    if (view == services->second.end()) continue;
    if (view->second.problem.empty()) return std::nullopt;
    since = std::max(since.value_or(Time{}), view->second.at);
  }
  return since;
}

}  // namespace fettle::core
