#include "tests/sim/noise/old/pending_requests.h"

#include <algorithm>

namespace fettle::core::old {

void PendingRequests::watch(const DirectorWatch& watch, Time at) {
  declared_ = watch.hang_after;
  std::erase_if(nodes_, [&](const auto& node) { return !watch.servers.contains(node.first); });
  for (const auto& [name, server] : watch.servers) {
    Node& node = nodes_[name];
    const auto unfit = watch.unfit.find(name);
    const auto cause = unfit == watch.unfit.end() ? std::nullopt : std::optional(unfit->second);
    if (cause != node.cause) node.cause_since = at;
    node.cause = cause;
  }
}

void PendingRequests::probed(const Sample& sample, Outcome counted) {
  const auto found = nodes_.find(sample.node);
  if (found == nodes_.end() || is_on_site(sample.from)) return;
  Node& node = found->second;
  const Time ended = sample.at + sample.latency;
  node.probed = ended;
  if (is_slowness(counted)) node.failed[counted] = sample.at;
  if (counted == Outcome::Timeout) {
    node.silent.try_emplace(sample.probe, Silence{ended, ended}).first->second.newest = ended;
  } else {
    node.silent.erase(sample.probe);
  }
}

void PendingRequests::learn_timeout(const std::string& process, const RequestsLook& requests) {
  Duration longest = process == process_ ? timeout_ : Duration{0};
  for (const RequestLook& request : requests.running) longest = std::max(longest, request.timeout);
  if (longest == Duration{0}) return;
  timeout_ = longest;
  process_ = process;
}

Duration PendingRequests::hang_after() const {
  if (declared_ > Duration{0}) return declared_;
  return timeout_ > Duration{0} ? timeout_ : kHangAfter;
}

/// Its verdict does not rest on probes that waited behind a user's request.
bool PendingRequests::is_confirmed(const Node& node, Time at) {
  if (!node.cause || !is_slowness(*node.cause) || !node.ran) return true;
  const bool observes = node.probed && at - *node.probed < kProbeGoneAfter;
  if (!observes) return at - *node.ran >= kOthersAskWithin;
  const auto failed = node.failed.find(*node.cause);
  return failed != node.failed.end() && failed->second > *node.ran;
}

Time PendingRequests::silent_since(const Node& node) {
  Time since = node.cause_since;
  for (const auto& [probe, silence] : node.silent) since = std::min(since, silence.since);
  return since;
}

Pending PendingRequests::take(const std::string& name, bool runs, std::optional<Time> moved,
                              Time at) {
  Node& node = nodes_[name];
  if (runs) node.ran = at;
  std::erase_if(node.silent,
                [at](const auto& probe) { return at - probe.second.newest >= kProbeGoneAfter; });
  if (!node.cause) return Pending::Unknown;
  if (!runs && is_confirmed(node, at)) return Pending::None;
  const auto lately = [at](std::optional<Time> when) { return when && at - *when < kUnseenFor; };
  if (lately(missed_) && !lately(moved)) return Pending::Unknown;
  const bool waits = node.cause == Outcome::Timeout || node.cause == Outcome::NoProgress;
  const Time still =
      std::max({silent_since(node), moved.value_or(Time{}), missed_.value_or(Time{})});
  return waits && at - still >= hang_after() ? Pending::Hung : Pending::Running;
}

}  // namespace fettle::core::old
