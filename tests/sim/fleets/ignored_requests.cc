#include "tests/sim/fleets/ignored_requests.h"

#include <algorithm>

namespace fettle::sim::fleets {
namespace {

constexpr Instant kDroppedAfter = minutes(2);
/// The engine has no other user's work for so long, so that several readings of its counters show
/// none.
constexpr Instant kEmptyFor = seconds(20);
constexpr Instant kSentAgainWithin = seconds(20);
/// With the time for which an alert is held back, so that others can join it.
constexpr Instant kAlertWithin = seconds(60);

}  // namespace

void IgnoredRequests::delivered(const core::Alert& alert) {
  if (alert.status == core::AlertStatus::Resolved) {
    alerts_.erase(alert.page);
  } else if (alert.page) {
    alerts_.insert(alert.page);
  }
}

bool IgnoredRequests::must_end(const Request& request) const {
  const Scenario& scenario = play_.scenario;
  if (request.is_dropped) return scenario.shows_progress() && request.api != Api::Responses;
  return scenario.fault != Fault::DeadModel || !scenario.is_for_dead_model(request) ||
         scenario.host != HostKind::UnreadableLoad;
}

void IgnoredRequests::check() {
  if (play_.scenario.fault == Fault::DeadModel) return check_dead_model();
  for (const auto& node : nodes_) {
    if (const auto since = node->ignores_since()) check_dropped(*node, *since);
  }
}

/// An operator hears of it, also if no restart is due.
void IgnoredRequests::check_dead_model() {
  if (!nodes_.front()->ignores_since() || !alerts_.empty()) return untold_since_.reset();
  untold_since_ = untold_since_.value_or(play_.clock.now());
  if (play_.clock.now() - *untold_since_ > kDroppedAfter + (2 * kAlertWithin))
    play_.violate("told: the requests for a dead model wait, and no alert is sent");
}

void IgnoredRequests::check_dropped(const Node& node, Instant since) {
  const Instant now = play_.clock.now();
  const bool shows = now - since >= kDroppedAfter && node.responded_at() > since &&
                     now - node.worked_for_users_at() >= kEmptyFor &&
                     play_.scenario.shows_progress();
  if (!shows) return shown_at_.reset();
  shown_at_ = shown_at_.value_or(now);
  const Request& request = *std::ranges::find(play_.scenario.requests, true, &Request::is_dropped);
  if (must_end(request)) {
    if (now - *shown_at_ > kSentAgainWithin)
      play_.violate("dropped request: it is not sent again: " + request_name(request));
  } else if (now - *shown_at_ > kAlertWithin && alerts_.empty()) {
    play_.violate("told: a dropped request waits, and no alert is sent: " + request_name(request));
  }
}

}  // namespace fettle::sim::fleets
