#include "core/paging/heartbeat.h"

#include <utility>

#include "core/paging/outbox.h"

namespace fettle::core {

void beat(Applying& ap) {
  State& state = ap.state;
  if (beat_due(state) > state.now) return;
  state.heartbeat = state.now;
  Alert alert{.receiver = state.spec.deadman.receiver, .severity = Severity::Info};
  alert.purpose = Purpose::Heartbeat;
  alert.key = state.cluster + "/heartbeat/firing/" + message_number(state, ap.index.value);
  alert.text = "Fettle watches " + state.cluster + ". Raise an alert if no heartbeat comes for " +
               to_string(3 * state.spec.deadman.interval);
  queue_alert(ap, std::move(alert));
}

Time beat_due(const State& state) {
  const DeadmanSpec& deadman = state.spec.deadman;
  if (deadman.receiver.empty()) return kNever;
  return state.heartbeat.ns == 0 ? state.now : state.heartbeat + deadman.interval;
}

}  // namespace fettle::core
