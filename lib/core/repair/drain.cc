#include "core/repair/drain.h"

#include <algorithm>

#include "core/health/hangs.h"
#include "core/health/standing.h"
#include "core/repair/maintenance.h"

namespace fettle::core {

std::optional<Hold> drain_hold(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (state.level < kGateProofOfHang || service == nullptr) return std::nullopt;
  const bool hung = is_hung(state, *service, name);
  if (is_gone(node) || node.halted || hung) return std::nullopt;
  const Pending pending = pending_at(state, name);
  const bool in_traffic = node.admin == Admin::InService;
  // A request may have come just before it left traffic, so only a view since then counts.
  const bool drained =
      !lost_director(state, name) && pending != Pending::Running && work_can_begin(state, name);
  if (in_traffic ? pending == Pending::None : drained) return std::nullopt;
  if (node.cause == Outcome::Timeout && in_traffic) {
    return Hold{Rule::LastAnswers,
                name + " may be writing a long response: it is restarted once nothing has moved " +
                    "there for `hang_after`",
                node.hung_at};
  }
  const Time until = node.verdict_at + service->traffic.drain_timeout;
  if (service->traffic.kind.empty() || until <= state.now) return std::nullopt;
  // The proof of a hang may come first.
  const bool proof_ends_it = state.level >= kGateRequestJudge;
  return Hold{Rule::LastAnswers,
              name + " is restarted once its requests have ended, or after `drain_timeout`",
              proof_ends_it ? std::min(until, node.hung_at) : until};
}

}  // namespace fettle::core
