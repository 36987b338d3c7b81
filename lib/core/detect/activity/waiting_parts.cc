#include "core/detect/activity/waiting_parts.h"

#include <algorithm>
#include <map>

namespace fettle::core {
namespace joining_parts {
namespace {

using Part = OpenRequests::Part;
using Waits = OtherBalancers::PartWaits;

/// The parts whose requests wait at this host's load balancer, or have lately given up there.
std::map<Part, Waits> waits_here(const WorkRecord& record, Time now) {
  const OpenRequests& open = record.balancer.open;
  std::map<Part, Waits> all;
  // A tool that the server runs may take any time, and keep the others waiting.
  if (!open.is_listed(now) ||
      std::ranges::any_of(open.requests(), &OpenRequests::Request::stateful))
    return all;
  for (const auto& [part, streak] : open.streaks()) {
    const std::int64_t requests = streak.waiting + streak.gone;
    if (requests == 0 || now - streak.until >= RequestLedger::kSpread) continue;
    all[part] = {
        .since = streak.since + time_for_long_jobs(record) + (open.listed_at() - streak.until),
        .requests = requests,
        .is_overtaken = is_overtaken(open, streak.since, now)};
  }
  return all;
}

}  // namespace
}  // namespace joining_parts

bool is_overtaken(const OpenRequests& open, Time began, Time now) {
  return open.served_began() > began + Progress::kTogether &&
         now - open.served_at() < kDroppedAfter;
}

Duration time_for_long_jobs(const WorkRecord& record) {
  if (record.counters.exist()) return Duration{0};
  const Duration usual = std::min<Duration>(
      kStepsOfAHang * record.balancer.served.longest_response(), record.balancer.hang_after);
  return std::max<Duration>(usual - kDroppedAfter, Duration{0});
}

WaitingParts find_waiting_parts(const WorkRecord& record, Time now) {
  using namespace joining_parts;
  std::map<Part, Waits> own = waits_here(record, now);
  std::map<Part, Waits> heard = record.elsewhere.waiting_parts();
  for (const auto& [part, waits] : heard) own.try_emplace(part);
  WaitingParts found;
  for (auto& [part, here] : own) {
    const Waits& there = heard[part];
    const Time since = std::min(here.since, there.since);
    if (now - since < WaitingPart::kReportedAfter) continue;
    here.has_served = record.balancer.served.has_served(part.model, part.target);
    // Users may have entered here while the part served, and enter elsewhere now.
    if ((here.requests > 0 || here.has_served) && found.report.size() < WaitingPart::kListedMax) {
      found.report.push_back({.model = part.model,
                              .target = part.target,
                              .requests = static_cast<std::uint8_t>(
                                  std::min<std::int64_t>(here.requests, WaitingPart::kSeveral)),
                              .has_served = here.has_served,
                              .is_overtaken = here.is_overtaken});
    }
    const bool is_passed = here.is_overtaken || there.is_overtaken ||
                           (there.requests > 0 && is_overtaken(record.balancer.open, since, now));
    if (here.requests + there.requests < WaitingPart::kSeveral || !is_passed ||
        (!here.has_served && !there.has_served))
      continue;
    found.suspected.insert(part);
    // Another gateway does not know that the part has served here meanwhile.
    const auto& streaks = record.balancer.open.streaks();
    const Time served = streaks.contains(part) ? streaks.at(part).served_began : Time{};
    found.since = std::min(found.since, std::max(since, served));
  }
  return found;
}

}  // namespace fettle::core
