#include "core/repair/views/view_bounds.h"

#include <algorithm>

#include "base/text.h"
#include "core/health/director_hosts.h"
#include "core/health/shared_work.h"
#include "core/repair/ends/death_evidence.h"

namespace fettle::core {

DirectorView bounded(const State& state, const std::string& host, const std::string& service,
                     DirectorView view) {
  constexpr std::size_t kTextBytesMax = 200;
  const auto is_elsewhere = [&](const auto& entry) {
    const auto node = state.nodes.find(entry.first);
    return node == state.nodes.end() || node->second.service != service;
  };
  std::erase_if(view.servers, is_elsewhere);
  std::erase_if(view.lost, is_elsewhere);
  std::erase_if(view.saved_at, is_elsewhere);
  if (state.level < kGateGateway) view.saved = {};
  if (state.level < kGateGateway) view.saved_at.clear();
  if (state.level < kGateTypedCauses) view.down = false;
  if (state.level < kGateHostMaintenance) view.left_until = {};
  const bool is_span = WallTime{} < view.downtime.from && view.downtime.from < view.downtime.to;
  if (state.level < kGateGatewayDowntime || !is_span) view.downtime = {};
  const auto keep_few = [&](auto& reports) {
    std::erase_if(reports, is_elsewhere);
    const std::size_t most = state.level < kGateEndRequests ? 0 : kRequestReportsMax;
    while (reports.size() > most) reports.erase(std::prev(reports.end()));
  };
  keep_few(view.hung);
  keep_few(view.deaths);
  for (auto& [node, hung] : view.hung) hung.problem = beginning(hung.problem, kTextBytesMax);
  for (auto& [node, death] : view.deaths) shorten(death);
  std::erase_if(view.others, [](const auto& other) {
    return std::max(other.first.size(), other.second.size()) > kTextBytesMax;
  });
  const std::size_t others_max = state.level < kGateDiscovery ? 0 : kFoundMax;
  while (view.others.size() > others_max) view.others.erase(std::prev(view.others.end()));
  if (state.level < kGateCanaryHints) view.kind = RequestKind::Unknown;
  // ServerView::serving only contradicts another host, and is not worth an entry without one.
  const bool several = state.level >= kGateDivert &&
                       director_hosts(state, *find_service(state.spec, service)).size() > 1;
  const bool is_bounded = view.losses.lost_at.size() <= SharedWork::kCountedMax;
  if (!several || state.level < kGateSharedWork || !is_bounded) view.losses = {};
  const bool needs_use = several || needs_use_of_nodes(state, *find_service(state.spec, service));
  for (auto& [node, server] : view.servers) {
    server.work = needed_work(state, state.nodes.at(node), host, needs_use, std::move(server.work));
    if (state.level < kGateProofOfHang) server.pending = Pending::Unknown;
    if (state.level < kGateAssessment) server.queue_moves = false;
    server.serving = server.serving && several;
    if (state.level < kGateDivert) {
      server.suspected = DivertCause::None;
      server.convicted = Conviction::None;
      server.diverted = false;
    }
    if (state.level < kGateMeasurements) server.measurement.reset();
    if (server.measurement) server.measurement = bounded(*server.measurement);
    if (server.address.size() > kTextBytesMax) server.address.clear();
    if (server.why_not.size() <= kTextBytesMax) continue;
    server.why_not = std::string(beginning(server.why_not, kTextBytesMax / 2));
  }
  return view;
}

}  // namespace fettle::core
