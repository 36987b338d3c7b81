#include "core/health/dropped_jobs.h"

#include <ranges>
#include <string_view>

namespace fettle::core {
namespace {

constexpr std::string_view kDroppedJobsKey = "dropped-jobs/";
constexpr const char* kJobsDropped = "jobs.dropped";
/// The report may arrive just after the node is healthy again.
constexpr std::int64_t kDroppedJobsLagMs = 30'000;

}  // namespace

std::string dropped_jobs_key(const std::string& node, Time at) {
  return std::string(kDroppedJobsKey) + node + "/" + std::to_string(at.ns);
}

void record_dropped_jobs(Applying& ap, const MemberFacts& facts) {
  const State& state = ap.state;
  if (state.level < kGateFreeWording) return;
  const auto known = state.members.find(facts.name);
  for (const auto& [key, jobs] : facts.lacks) {
    if (!key.starts_with(kDroppedJobsKey)) continue;
    if (known != state.members.end() && known->second.lacks.contains(key)) continue;
    const std::string rest = key.substr(kDroppedJobsKey.size());
    const std::string name = rest.substr(0, rest.rfind('/'));
    const auto id = state.nodes.contains(name) ? state.nodes.at(name).last_incident : std::nullopt;
    if (!id || !state.incidents.contains(*id)) continue;
    const WallTime ended = state.incidents.at(*id).resolved_at.value_or(state.wall);
    if (state.wall.ms - ended.ms > kDroppedJobsLagMs) continue;
    note(ap, *id, kJobsDropped,
         "The restart dropped " + jobs + (jobs == "1" ? " queued job" : " queued jobs") +
             ", which users must send again");
  }
}

std::string dropped_jobs_of(const Incident& incident) {
  for (const TimelineEntry& entry : std::views::reverse(incident.timeline)) {
    if (entry.what == kJobsDropped) return entry.reason;
    if (entry.what == "incident.opened") break;
  }
  return "";
}

}  // namespace fettle::core
