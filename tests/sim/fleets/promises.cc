#include "tests/sim/fleets/promises.h"

#include <algorithm>

#include "core/health/outage_reports.h"

namespace fettle::sim::fleets {
namespace {

constexpr std::size_t kMinute = 60;
/// A failure counts for so many seconds. So an outage has shown for this much longer than it
/// lasted.
constexpr std::size_t kRecent = 30;
constexpr int kFailedMin = 3;
/// The gateway lets a request wait so long for a repair.
constexpr Instant kHeldFor = minutes(15);

bool is_held_up(const Node& node) { return node.has_neighbour() || node.compiled_lately(); }

}  // namespace

bool Promises::can_be_rescued(const Request& request) const {
  const Scenario& scenario = play_.scenario;
  const Play::Fate& fate = play_.fates[request.id];
  return scenario.fault != Fault::Errors && scenario.waiting_max == 0 &&
         (scenario.proven || !fate.got_tokens) && request.api != Api::Responses && !fate.got_call;
}

/// A chat outlives the death or hang of one node, if it has a peer with room.
bool Promises::must_be_saved(const Request& request) const {
  return play_.scenario.faulty.size() == 1 && nodes_.size() > 1 && can_be_rescued(request);
}

/// Without such a peer, a request waits for the repair. The gateway cannot tell a fatal request
/// from another that was at two nodes when they failed.
bool Promises::must_be_held(const Request& request, const std::string& error) const {
  const Scenario& scenario = play_.scenario;
  const bool may_fail_twice =
      scenario.has_fatal_request() || (scenario.faulty.size() > 1 && !scenario.crashes());
  if (may_fail_twice && error.contains("The server failed twice")) return false;
  return scenario.returns != Return::Never && !scenario.loses_power() && !request.fatal &&
         play_.clock.now() < play_.fates[request.id].asked_at + kHeldFor && can_be_rescued(request);
}

void Promises::try_ended(const Request& request, TryEnd end, const std::string& error) {
  if (!play_.behind_fettle) return;
  Second& now = seconds_.front();
  const bool is_impatient = end == TryEnd::GaveUp && !is_stuck(play_.fates[request.id]);
  ++(end == TryEnd::Whole ? now.served : is_impatient ? now.impatient : now.failed);
  if (end == TryEnd::Whole) clients_.served(request);
  if (end == TryEnd::Whole || end == TryEnd::GaveUp) return;
  if (!request.fatal) clients_.failed(request);
  const std::string which = request_name(request) + " " + error;
  if (end == TryEnd::CutCleanly) {
    play_.violate("no harm: a response is cut, and ends cleanly: " + which);
  } else if (play_.scenario.fault == Fault::None && end == TryEnd::ProxyError) {
    play_.violate("no harm: the gateway fails a request of a healthy fleet: " + which);
  } else if (must_be_saved(request)) {
    play_.violate("rescue: a request is lost beside a healthy peer: " + which);
  } else if (must_be_held(request, error)) {
    play_.violate("rescue: a request is lost although its node can be repaired: " + which);
  }
}

/// A slow node may take any time for its queue.
void Promises::still_waits(const Request& request) {
  const Scenario& scenario = play_.scenario;
  const bool is_slow = scenario.fault == Fault::Slow || scenario.fault == Fault::StaysSlow;
  if (!ignored_.must_end(request)) return;
  if (!play_.behind_fettle || is_slow || scenario.returns == Return::Never) return;
  if (play_.clock.now() < play_.fates[request.id].asked_at + kHeldFor ||
      scenario.has_fatal_request())
    return;
  play_.violate("rescue: a request never ends: " + request_name(request));
}

/// After a fault, a response that has only reasoned begins anew. So it may at a node that suddenly
/// reads far slower, which counts as stalled.
void Promises::got_twice(const Request& request, bool only_reasoning) {
  const bool may_stall = play_.scenario.fault != Fault::None || is_held_up(*nodes_.front());
  if (only_reasoning && may_stall) return;
  play_.violate(std::string("no harm: a client gets ") +
                (only_reasoning ? "its reasoning twice: " : "text twice, or with a gap: ") +
                request_name(request));
}

void Promises::harmed(const Node& node, const std::string& how) {
  if (!node.is_sound()) return;
  play_.violate((node.has_had_fault() ? "no harm: a recovered node " : "no harm: a healthy node ") +
                how + "; " + node.state());
}

/// Such a node may leave traffic, which never excuses its restart.
bool Promises::fails_health_while_working(const Node& node) const {
  return node.compiled_lately() && play_.scenario.compilation.health != Compilation::Health::Passes;
}

void Promises::called_down(const std::string& node, const std::string& reason) {
  const Node& called = *nodes_.at(node_index(node));
  if (nodes_.size() > 1 && fails_health_while_working(called)) return;
  down_in_life_[node] = called.life();
  harmed(called, "is called down: " + reason);
}

/// A process that was rightly called down may be restarted, even if its fault has ended unseen.
void Promises::restarts(const std::string& node, const std::string& reason) {
  const Node& restarted = *nodes_.at(node_index(node));
  const Scenario& scenario = play_.scenario;
  const bool is_ordered =
      scenario.fault == Fault::Restart && std::ranges::count(scenario.faulty, node_index(node)) > 0;
  if (restarted_.insert(node).second && is_ordered) return;
  const Node* worker = restarted.worker();
  if (worker != nullptr && worker->is_off())
    play_.violate("no harm: a part is restarted while the other's host is off: " + reason);
  forecasts_.restarts(node);
  // Nothing shows whether a part that its supervisor has just started will meet the other.
  const bool has_just_begun =
      worker != nullptr && play_.clock.now() < restarted.started_at() + seconds(10);
  if (restarted.start_works() && !has_just_begun)
    play_.violate("no harm: a start that works is aborted: " + reason);
  if (restarted.compiles()) play_.violate("no harm: a compilation is aborted: " + reason);
  const auto down = down_in_life_.find(node);
  if (down != down_in_life_.end() && down->second == restarted.life()) return;
  harmed(restarted, "is restarted: " + reason);
}

void Promises::delivered(const core::Alert& alert, const std::string& title) {
  forecasts_.delivered(alert, title);
  clients_.delivered(alert);
  ignored_.delivered(alert);
  if (alert.status == core::AlertStatus::Resolved) {
    critical_pages_.erase(alert.page);
    return;
  }
  if (play_.scenario.parts) check_parts_alert(alert);
  if (alert.severity != core::Severity::Critical) return;
  critical_pages_.insert(alert.page);
  if (play_.scenario.fault != Fault::None) return;
  ++play_.counts[Count::HealthyCritical];
  if (play_.clock.now() > may_alert_until_) {
    play_.violate("no harm: a critical alert for a healthy fleet: " + alert.text);
  }
}

void Promises::check_parts_alert(const core::Alert& alert) {
  const Scenario& scenario = play_.scenario;
  const Node& head = *nodes_.front();
  // A warning of slowness leaves minutes after its cause, so it can be about the time before.
  const bool is_of_slowness =
      alert.severity == core::Severity::Warning && alert.text.contains("three times slower");
  if (head.worker()->is_off() && !is_of_slowness && !alert.text.contains(member_name(kWorkersHost)))
    play_.violate("told: an alert does not name the host that is off: " + alert.text);
  if (head.worker()->is_off() && alert.text.contains("still serves"))
    play_.violate("no false green: a host of the node is off: " + alert.text);
  const std::string sound = scenario.parts->worker_fails ? "n0.service on m1" : "n1.service on m2";
  if (alert.text.contains(sound + " failed: its process"))
    play_.violate("told: an alert blames the part that was sound: " + alert.text);
}

/// It waits at stalled nodes alone, or for a node.
bool Promises::is_stuck(const Play::Fate& fate) const {
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (fate.connections.at(i) > 0 && !nodes_[i]->is_stalled()) return false;
  }
  return true;
}

Promises::Open Promises::open_requests() const {
  Open open;
  for (const Play::Fate& fate : play_.fates) {
    if (fate.open) ++(is_stuck(fate) ? open.stuck : open.moving);
    if (fate.open && !fate.got_tokens && play_.clock.now() - fate.asked_at >= seconds(kMinute))
      ++open.starved;
  }
  return open;
}

Promises::Second Promises::last(std::size_t count) const {
  Second sum;
  for (std::size_t i = 0; i < std::min(count, seconds_.size()); ++i) {
    sum.served += seconds_[i].served;
    sum.failed += seconds_[i].failed;
    sum.impatient += seconds_[i].impatient;
  }
  return sum;
}

/// Between the outage that must be told and the one that may be, Fettle is free to choose.
void Promises::check(const core::State& state) {
  const Open open = open_requests();
  const Second minute = last(kMinute);
  const int troubled = minute.failed + minute.impatient + open.stuck;
  const bool is_held =
      is_held_up(*nodes_.front()) || std::ranges::any_of(nodes_, &Node::loads_slowly);
  const bool is_starved = (minute.served == 0 && is_held) ||
                          open.starved + minute.impatient >= std::max(3, minute.served);
  if ((troubled > 0 && troubled >= minute.served) || is_starved) {
    may_alert_until_ = play_.clock.now() + seconds(kRecent);
  }
  check_told(state, open);
  clients_.check();
  ignored_.check();
  forecasts_.check();
  check_fatal();
  seconds_.emplace_front();
  seconds_.resize(std::min(seconds_.size(), kMinute));
}

void Promises::check_told(const core::State& state, const Open& open) {
  const Second recent = last(kRecent);
  const int failed = recent.failed + open.stuck;
  if (failed < kFailedMin || failed <= 2 * (recent.served + recent.impatient + open.moving)) {
    is_told_ = false;
    return outage_since_.reset();
  }
  outage_since_ = outage_since_.value_or(play_.clock.now());
  is_told_ = is_told_ || !critical_pages_.empty();
  // The promise allows 130 s. Only a stuck load and a hang in a slot's prompt need all of that.
  const auto hangs_in_prompt = [](const auto& node) {
    return node->stands() && !node->only_writes();
  };
  const bool is_late =
      play_.scenario.fault == Fault::StuckLoad ||
      (play_.scenario.slots != Slots::Never && std::ranges::any_of(nodes_, hangs_in_prompt));
  if (play_.clock.now() < *outage_since_ + seconds(is_late ? 130 : kMinute + kRecent)) return;
  // Its failures are still recent when it is over, and its alert resolved.
  const bool serves_again = recent.served > 0 && std::ranges::any_of(nodes_, [](const auto& node) {
                              return node->has_had_fault() && node->is_sound();
                            });
  if (is_told_ && (serves_again || std::ranges::all_of(nodes_, &Node::is_sound))) return;
  // What is left at a hung node is most only because the scenario has run out of users.
  const bool users_gone = play_.clock.now() > play_.scenario.last_request_at + seconds(kMinute);
  if (users_gone && std::ranges::any_of(nodes_, &Node::is_sound)) return;
  const std::string& service = state.spec.services.front().name;
  if (critical_pages_.empty()) {
    play_.violate("told: most requests have failed for 60 s, and no critical alert is sent");
  } else if (core::shown_verdict(state, service) == core::Verdict::Healthy) {
    play_.violate("told: most requests have failed for 60 s, and the status is green");
  }
}

void Promises::check_fatal() {
  if (!play_.scenario.has_fatal_request()) return;
  if (std::ranges::count_if(nodes_, &Node::has_had_fault) > 2) {
    play_.violate("fatal request: it has ended three nodes");
  }
}

}  // namespace fettle::sim::fleets
