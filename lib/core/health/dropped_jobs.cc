#include "core/health/dropped_jobs.h"

#include <format>
#include <ranges>

namespace fettle::core {
namespace {

constexpr const char* kJobsDropped = "jobs.dropped";
/// The report may arrive just after the node is healthy again.
constexpr std::int64_t kDroppedJobsLagMs = 30'000;

}  // namespace

void record_dropped_jobs(Applying& ap, const MemberFacts& facts) {
  const State& state = ap.state;
  if (state.level < kGateFreeWording) return;
  const auto known = state.members.find(facts.name);
  for (const auto& [name, jobs] : facts.report.dropped_jobs) {
    const DroppedJobsReport* before = known == state.members.end()
                                          ? nullptr
                                          : find_entry(known->second.report.dropped_jobs, name);
    if (before != nullptr && before->found_at == jobs.found_at) continue;
    const auto id = state.nodes.contains(name) ? state.nodes.at(name).last_incident : std::nullopt;
    if (!id || !state.incidents.contains(*id)) continue;
    const WallTime ended = state.incidents.at(*id).resolved_at.value_or(state.wall);
    if (state.wall.ms - ended.ms > kDroppedJobsLagMs) continue;
    note(ap, *id, kJobsDropped,
         std::format("The restart dropped {} queued job{}, which users must send again", jobs.count,
                     jobs.count == 1 ? "" : "s"));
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
