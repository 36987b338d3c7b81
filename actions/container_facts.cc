#include "actions/container_facts.h"

#include <algorithm>

#include "core/model/ip_range.h"

namespace fettle::actions {
namespace {

using io::kPolicyLag;
using std::chrono::milliseconds;

std::string end_of(const io::Container& container) {
  if (!container.error.empty()) return container.error;
  const bool ended = container.pid == 0 || container.status == "restarting";
  if (container.finished.ms == 0 || !ended) return "";
  return "exit code " + std::to_string(container.exit_code) +
         (container.oom_killed ? ", out of memory (OOMKilled)" : "");
}

/// Where the runtime has kept no events. A doubt counts as an operator's stop.
bool looks_stopped(const io::Container& container) {
  if (container.oom_killed) return false;
  const std::int64_t signal = container.exit_code - 128;
  return container.exit_code == 0 || signal == 2 || signal == 9 || signal == 15;
}

void describe_end(const io::Container& container, const std::optional<io::ContainerEvents>& events,
                  core::WallTime now, core::UnitFacts& facts) {
  facts.active = "inactive";
  if (!container.error.empty()) return;
  const milliseconds ago(now.ms - container.finished.ms);
  const bool by_policy = policy_restarts(container) && ago < kPolicyLag && ago > -kPolicyLag;
  if (!events) {
    facts.restarting = by_policy;
    return;
  }
  const io::EndedBy by = ended_by(container, *events);
  const bool stopped = by == io::EndedBy::Order;
  facts.job = has_just_ended(container, now) || (by_policy && !stopped);
  // Only an operator's stop keeps a restart policy from acting.
  facts.told_to_stop = stopped || policy_restarts(container) ||
                       (by == io::EndedBy::Unknown && looks_stopped(container));
}

}  // namespace

core::UnitFacts facts_of(const io::Container& container,
                         const std::optional<io::ContainerEvents>& events, core::WallTime now,
                         const std::string& program) {
  const std::string& status = container.status;
  core::UnitFacts facts{
      .load = "loaded",
      .active = "active",
      .result = status,
      .invocation = container.id + std::to_string(container.started.ms),
      .end = end_of(container),
      .age = milliseconds(std::clamp<std::int64_t>(now.ms - container.started.ms, 0, now.ms)),
      .how_to_start = program + (status == "paused" ? " unpause " : " start ") + container.name};
  if (status == "stopping" || status == "removing" ||
      (status == "running" && events && is_being_stopped(container, *events, now))) {
    facts.active = "deactivating";
    facts.job = true;
  } else if (status == "running") {
    facts.pid = container.pid;
  } else if (status == "restarting") {
    facts.restarting = true;
  } else if (status == "paused") {
    facts.active = "inactive";
    facts.told_to_stop = true;
  } else {
    describe_end(container, events, now, facts);
  }
  facts.out_of_memory = container.oom_killed && status != "running";
  constexpr std::int64_t kSecondsMax = core::kStopTimeoutMax / std::chrono::seconds(1);
  const std::int64_t own = container.stop_timeout_s;  // negative: without an end
  facts.stop_timeout = std::chrono::seconds(own < 0 ? kSecondsMax : std::min(own, kSecondsMax));
  if (facts.restarting) facts.active = "activating";
  return facts;
}

io::ContainerEvents with_kept(io::ContainerEvents events, const io::ContainerEvents& kept) {
  events.died = std::max(events.died, kept.died);
  events.signalled = std::max(events.signalled, kept.signalled);
  events.stopped = std::max(events.stopped, kept.stopped);
  return events;
}

std::string address_mismatch(const io::Container& container, const std::string& name,
                             const std::string& host) {
  std::string now;
  for (const auto& [ip, bits, gateway] : container.addresses) {
    if (host == ip || host == gateway) return "";
    if (bits > 0 && core::is_in_range(host, ip + "/" + std::to_string(bits))) now = ip;
  }
  if (now.empty()) return "";
  return "container " + name + " now has the address " + now + ", and the spec says " + host +
         ". Write `port` in the place of `address`, and Fettle follows the container";
}

std::string state_in_words(const io::Container& container) {
  std::string text = container.name + " (" + container.id.substr(0, io::kShortIdDigits) +
                     "): " + container.status +
                     "\nExitCode: " + std::to_string(container.exit_code) +
                     "\nOOMKilled: " + (container.oom_killed ? "true" : "false") +
                     "\nRestartPolicy: " + container.restart_policy +
                     "\nRestartCount: " + std::to_string(container.restarts) + "\n";
  if (container.started.ms != 0) text += "StartedAt: " + to_string(container.started) + "\n";
  if (container.finished.ms != 0) text += "FinishedAt: " + to_string(container.finished) + "\n";
  if (!container.health.empty()) text += "Health: " + container.health + "\n";
  if (!container.error.empty()) text += "Error: " + container.error + "\n";
  return text;
}

}  // namespace fettle::actions
