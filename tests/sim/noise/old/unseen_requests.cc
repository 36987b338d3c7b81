#include "tests/sim/noise/old/unseen_requests.h"

#include <algorithm>

#include "core/detect/engine_reading.h"
#include "core/detect/signals.h"

namespace fettle::core::old {

void UnseenRequests::watch(const DirectorWatch& watch) {
  timeout_ = watch.drain_timeout - std::min(kBeforeTimeout, watch.drain_timeout / 2);
  std::erase_if(out_, [&](const auto& node) { return !watch.servers.contains(node.first); });
}

void UnseenRequests::probed(const Sample& sample) {
  const auto out = out_.find(sample.node);
  if (out == out_.end() || sample.at < out->second.since + kReachesGauges) return;
  const std::optional<double> running = engine_reading(sample, kRunning);
  if (running.value_or(0) > 0 || engine_reading(sample, kWaiting).value_or(0) > 0) {
    out->second.busy_until = sample.at + kGaugesLastFor;
  } else if (running) {
    out->second.drained = true;
  }
}

UnseenRequests::Runs UnseenRequests::take(const std::string& node, bool uncounted,
                                          ServerAdmin admin, Time now) {
  if (admin == ServerAdmin::Ready || admin == ServerAdmin::Mixed) {
    out_.erase(node);
    return uncounted ? Runs::Maybe : Runs::None;
  }
  const Out& out =
      out_.try_emplace(node, Out{.since = now, .busy_until = now, .drained = false}).first->second;
  if (!uncounted || out.drained) return Runs::None;
  return now - out.since < timeout_ || now < out.busy_until ? Runs::Maybe : Runs::Overdue;
}

}  // namespace fettle::core::old
