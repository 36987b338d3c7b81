#include "directors/gateway/drain_deadlines.h"

#include <algorithm>
#include <utility>

namespace fettle::directors {

void DrainDeadlines::polled(const gateway::Reply& reply, core::Time now) {
  const auto before = std::exchange(drains_, {});
  if (!reply.status) return;
  for (const gateway::ServerStatus& server : reply.status->servers) {
    const bool may_run = server.running > 0 || reply.older_runs;
    if (server.admin == gateway::Admin::Ready || !may_run) continue;
    const auto known = before.find(server.name);
    drains_[server.name] = known == before.end() ? Drain{.since = now} : known->second;
  }
}

std::optional<DrainDeadlines::Due> DrainDeadlines::take_due(core::Duration timeout,
                                                            core::Time now) {
  for (auto& [server, drain] : drains_) {
    if (now - drain.since < timeout - std::min(kMovesWithin, timeout / 2)) continue;
    if (drain.vacated && now - *drain.vacated < kRepeatEvery) continue;
    return Due{server, !std::exchange(drain.vacated, now)};
  }
  return std::nullopt;
}

}  // namespace fettle::directors
