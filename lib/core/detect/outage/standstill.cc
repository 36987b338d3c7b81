#include "core/detect/outage/standstill.h"

#include <algorithm>

namespace fettle::core {
namespace {

/// The gateway's estimate for large prompts is generous. It outweighs a probe that finds a stall
/// only for so long, or the alert would come late.
constexpr Duration kPromptExcusesFor = std::chrono::seconds(75);

/// A proxy is idle while its engine works. Without a canary, only a pile of requests can tell.
bool processes_rest(const WorkRecord& node, Time now) {
  const ProcessActivity& activity = node.activity;
  const bool piles_up = node.waiting() >= RequestLedger::kLostMin && node.lived_at() != Time{} &&
                        node.probes.canary_passed_at == Time{};
  const bool is_idle = activity.idle_for >= Standstill::kStandsAfter && !activity.prepares &&
                       (piles_up || !activity.may_be_proxy);
  return (is_idle || node.is_stuck()) && now - activity.read_at < RequestLedger::kSpread;
}

}  // namespace

std::optional<Standstill::Finding> Standstill::follow(const ServiceRecord& service,
                                                      const std::string& name, Time now) {
  using enum RequestLedger::Entry;
  // The requests that come so soon after the first one count as first too, and so do those that
  // leave so soon after it.
  constexpr Duration kFirstWithin = std::chrono::seconds(5);
  const WorkRecord& node = *service.nodes.find(name);
  const Progress& progress = node.balancer.progress;
  const Time lived_at = node.lived_at();
  const Time recent = std::max(lived_at, now - RequestLedger::kSpread);
  Finding found{.given_up = node.ledger.count(GivenUp, std::max(recent, excused_until_)),
                .late_canaries = node.ledger.count(CanaryLate, recent)};
  if (node.waiting() + found.given_up + found.late_canaries == 0) {
    since_ = kNever;
    return std::nullopt;
  }
  Time began = now;
  if (found.given_up > 0) began = node.ledger.newest(GivenUp) - progress.unanswered().longest;
  since_ = std::max(std::min(since_, began), lived_at);

  found.silent_for = now - since_;
  const Duration hang_after = service.balancer().hang_after;
  const auto& stalled = service.balancer().stalled;
  const bool may_read_prompt =
      stalled && (found.silent_for < kPromptExcusesFor || node.probes.stall_found_at <= since_);
  const bool is_stalled =
      (stalled && stalled->contains(name)) || (node.has_counters(now) && !may_read_prompt);
  found.hangs = is_stalled || !node.probes.blocked.empty() || found.silent_for >= hang_after;
  found.is_hopeless = is_hopeless(node, hang_after, now);
  const bool first_still_runs =
      node.waiting() > 0 && progress.waits().open_since <= since_ + kFirstWithin;
  if (first_still_runs && !found.hangs) {
    excused_until_ = now + kFirstWithin;
    if (!found.is_hopeless) found.given_up = 0;
  }
  // Counters prove a standstill only up to when they were read.
  const Time known = node.has_counters(now) ? node.counters.read_at() : now;
  return known - since_ >= kStandsAfter ? std::optional(found) : std::nullopt;
}

bool Standstill::is_hopeless(const WorkRecord& node, Duration hang_after, Time now) const {
  if (node.waiting() == 0) return false;
  const Time since = std::max(since_, node.balancer.progress.newest().trickled);
  const Duration overdue = now - since - node.balancer.served.usual_wait(since);
  return overdue >= (processes_rest(node, now) ? RequestLedger::kSpread : hang_after);
}

}  // namespace fettle::core
