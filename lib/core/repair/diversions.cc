#include "core/repair/diversions.h"

#include <algorithm>
#include <utility>

#include "core/health/liveness.h"
#include "core/health/measurements.h"
#include "core/health/observed.h"
#include "core/health/serving.h"
#include "core/health/troubles.h"
#include "core/repair/limits.h"
#include "core/repair/observe_mode.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

/// A trial lets a few requests through. A diversion so soon after the last one continues it.
constexpr Duration kRowGap = std::chrono::seconds(30);

Concern about_diversion(const std::string& node) {
  return {.trouble = Trouble::Diverted, .node = node};
}

/// It is diverted, or would be. Either takes room.
bool is_in_force(const Diversion& one) { return one.active || one.observed; }

bool asks_before_isolating(const PlaybookSpec& playbook, const std::string& service) {
  const auto& services = playbook.trigger.services;
  const bool matches = services.empty() || std::ranges::count(services, service) > 0;
  return matches && playbook.mode == Mode::Approve && playbook.trigger.verdict != Trigger::Manual &&
         std::ranges::any_of(playbook.steps, [](const StepSpec& step) {
           return step.declared.means.does == Does::TakeOut;
         });
}

struct Suspected {
  DivertCause cause = DivertCause::None;
  std::set<std::string> witnesses;
};

Suspected suspicion_of(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const bool out = node.admin != Admin::InService;
  if (out || would_be_isolated(state, name)) return {};
  Suspected found;
  for (const auto& [host, views] : state.directors) {
    const auto view = views.find(node.service);
    const bool live = is_live(state, host);
    if (view == views.end() || !live) continue;
    const auto server = view->second.servers.find(name);
    if (server == view->second.servers.end()) continue;
    if (server->second.suspected == DivertCause::None) continue;
    found.cause = std::max(found.cause, server->second.suspected);
    found.witnesses.insert(host);
  }
  return found;
}

/// How many nodes of a service are diverted, and how many serve beside them.
class Room {
 public:
  Room(const State& state, const ServiceSpec& service)
      : state_(state), service_(service), serving_(serving_of(state, service.name)) {}

  /// Why the node cannot be diverted in addition to those that were added.
  [[nodiscard]] std::optional<Hold> hold_for(const std::string& node) const {
    const std::size_t most = std::max<std::size_t>(serving_.active / 3, 1);
    if (diverted_ >= most) {
      return Hold{Rule::DivertLimit, "at most " + std::to_string(most) + " of " +
                                         std::to_string(serving_.active) +
                                         " nodes may be diverted"};
    }
    const std::size_t left = serving_.serving - (serves(state_, node) ? 1 : 0);
    const auto needed = std::max<std::size_t>({(serving_.active + 1) / 2, service_.min_healthy, 1});
    if (left >= needed) return std::nullopt;
    return Hold{Rule::DivertLimit, "it would leave " + std::to_string(left) + " of " +
                                       std::to_string(serving_.active) + " nodes serving, and " +
                                       std::to_string(needed) + " must"};
  }
  void add(const std::string& node) {
    ++diverted_;
    if (serves(state_, node)) --serving_.serving;
  }

 private:
  const State& state_;
  const ServiceSpec& service_;
  Serving serving_;
  std::size_t diverted_ = 0;
};

/// What forbids the node's diversion, apart from the limits.
std::optional<Hold> hold_of(const State& state, const std::string& name, const Diversion& one) {
  const NodeState& node = state.nodes.at(name);
  const bool operators = node.owner == Owner::Person;
  if (operators || one.spared_until > state.now) {
    return Hold{Rule::Person, "an operator gave " + name + " its traffic"};
  }
  if (spec_of(state, name)->role == NodeRole::Leaving) {
    return Hold{Rule::DivertLimit, name + " is leaving the spec"};
  }
  const Rollout* rollout = open_rollout(state, node.service);
  const bool compared =
      rollout != nullptr && std::ranges::count(rollout->fresh, name, &ChangedNode::name) > 0;
  if (compared || !node.shares.empty()) {
    return Hold{Rule::DivertLimit, "a rollout judges " + name + " by its requests"};
  }
  return is_in_force(one) ? std::nullopt : freeze_hold(state, node.service);
}

void announce(Applying& ap, const std::string& name, Event event) {
  const NodeState& node = ap.state.nodes.at(name);
  event.service = node.service;
  event.node = name;
  event.incident = node.incident;
  if (node.incident)
    note(ap, *node.incident, event.kind, with_measurement(event.reason, event.measurement));
  ap.happened(std::move(event));
  ap.watches_changed = true;
}

void begin_diversion(Applying& ap, const ServiceSpec& service, const std::string& name,
                     Diversion& one) {
  const bool fails = one.cause == DivertCause::Failures || one.cause == DivertCause::Canary;
  const Duration hang_after = service.hang_after > Duration{0} ? service.hang_after : kHangAfter;
  one.active = !service.observes;
  one.observed = service.observes;
  one.since = ap.state.wall;
  if (one.began.ns == 0) one.began = ap.state.now;
  one.alert_at = one.began + (fails ? kDivertedAlertAfter : hang_after);
  one.forget_at = kNever;
  const auto incident = std::as_const(ap.state.nodes).at(name).incident;
  if (one.active && incident && ap.state.level >= kGateShortAlerts) {
    std::optional<WallTime>& first = ap.state.incidents.at(*incident).diverted_at;
    if (!first) first = one.since;
  }
  const bool alone = ap.state.members.size() == 1;
  const std::string witness = alone ? "" : " (reported by " + *one.witnesses.begin() + ")";
  announce(ap, name,
           {.kind = one.observed ? "node.would_divert" : "node.diverted",
            .value = std::string(to_string(one.cause)),
            .reason = std::string(in_plain_words(one.cause)) + witness,
            .measurement = suspicion_measurement(ap.state, name)});
}

void end_diversion(Applying& ap, const std::string& name, Diversion& one, std::string reason) {
  if (!is_in_force(one)) return;
  if (one.observed) record_diversion(ap, name, one);
  const char* kind = one.observed ? "node.would_divert_ended" : "node.diversion_ended";
  one.active = one.observed = false;
  one.alert_at = kNever;
  one.forget_at = ap.state.now + kRowGap;
  announce(ap, name, {.kind = kind, .reason = std::move(reason)});
}

/// An incident of the node itself alerts by its own rules.
void alert_if_due(Applying& ap, const std::string& name, const Diversion& one) {
  const Concern about = about_diversion(name);
  const bool due = one.alert_at <= ap.state.now && !ap.state.nodes.at(name).incident;
  if (!due || ap.state.troubles.contains(about)) return;
  const Duration lasted = std::chrono::floor<std::chrono::seconds>(ap.state.now - one.began);
  const char* is = one.observed ? " (observe mode) would have been" : " has been";
  open_trouble(ap, about,
               name + " of " + one.service + is + " diverted for " + to_string(lasted) + ": " +
                   std::string(in_plain_words(one.cause)) + ". See: fettle why " + name);
  // The route's `warn_after` has been waited for already.
  ap.state.incidents.at(ap.state.troubles.at(about)).since = one.began;
}

/// Takes over what the hosts suspect now, and ends the diversions that lack a suspicion.
void follow_hosts(Applying& ap, const ServiceSpec& service, const std::string& name,
                  Diversion& one) {
  const bool allowed = diverts(ap.state, service);
  Suspected now = allowed ? suspicion_of(ap.state, name) : Suspected{};
  if (one.active && (one.cause != now.cause || one.witnesses != now.witnesses)) {
    ap.watches_changed = true;
  }
  if (is_in_force(one) && one.observed != service.observes) {
    end_diversion(ap, name, one, "the `mode` of " + service.name + " has changed");
    one.forget_at = ap.state.now;  // what follows does not continue it
  }
  if (now.cause == DivertCause::None) {
    const bool out = ap.state.nodes.at(name).admin != Admin::InService;
    const char* why = out ? "it is out of traffic" : "the suspicion has ended";
    if (would_be_isolated(ap.state, name)) why = "it would be out of traffic";
    end_diversion(ap, name, one, allowed ? why : "`divert` is off");
  }
  one.cause = now.cause;
  one.witnesses = std::move(now.witnesses);
  if (one.forget_at > ap.state.now) return;
  one.began = Time{};
  one.forget_at = kNever;
  close_trouble(ap, about_diversion(name),
                name + (service.observes ? " would not be" : " is not") + " diverted any more");
}

/// Diversions in force come first, so that a new suspicion displaces none.
void apply_limits(Applying& ap, const ServiceSpec& service) {
  std::optional<Room> room;
  for (const bool active : {true, false}) {
    for (auto& [name, one] : ap.state.diversions) {
      const bool suspected = one.service == service.name && one.cause != DivertCause::None;
      const bool waits = is_in_force(one) != active;
      if (!suspected || waits) continue;
      if (!room) room.emplace(ap.state, service);
      auto hold = hold_of(ap.state, name, one);
      if (!hold) hold = room->hold_for(name);
      if (hold) {
        end_diversion(ap, name, one, hold->reason);
        continue;
      }
      room->add(name);
      if (!is_in_force(one)) {
        begin_diversion(ap, service, name, one);
      }
      const auto incident = std::as_const(ap.state.nodes).at(name).incident;
      if (one.observed && incident) ap.state.incidents.at(*incident).observed.insert(kWouldDivert);
      alert_if_due(ap, name, one);
    }
  }
}

}  // namespace

bool diverts(const State& state, const ServiceSpec& service) {
  if (state.level < kGateDivert || service.traffic.kind.empty()) return false;
  if (service.divert != Divert::Auto) return service.divert == Divert::On;
  return service.builtin != BuiltIn::Off && service.max_isolated > 0 &&
         std::ranges::none_of(state.spec.playbooks, [&](const PlaybookSpec& playbook) {
           return asks_before_isolating(playbook, service.name);
         });
}

bool is_diverted(const State& state, const std::string& node) {
  const auto found = state.diversions.find(node);
  return found != state.diversions.end() && found->second.active;
}

bool is_diverted_at(const State& state, const std::string& node, const std::string& host) {
  if (!is_diverted(state, node)) return false;
  const Diversion& one = state.diversions.at(node);
  return one.cause == DivertCause::Canary || one.witnesses.contains(host);
}

std::optional<Hold> why_not_diverted(const State& state, const std::string& node) {
  const auto found = state.diversions.find(node);
  if (found == state.diversions.end()) return std::nullopt;
  const Diversion& own = found->second;
  if (is_in_force(own) || own.cause == DivertCause::None) return std::nullopt;
  if (auto hold = hold_of(state, node, own)) return hold;
  Room room(state, *find_service(state.spec, own.service));
  for (const auto& [name, other] : state.diversions) {
    if (is_in_force(other) && other.service == own.service) room.add(name);
  }
  return room.hold_for(node);
}

void weigh_diversions(Applying& ap, const ServiceSpec& service, const std::set<std::string>& news) {
  auto& all = ap.state.diversions;
  for (const std::string& name : news) {
    if (suspicion_of(ap.state, name).cause != DivertCause::None) all[name].service = service.name;
  }
  if (all.empty()) return;
  forget_removed_diversions(ap);
  for (auto& [name, one] : all) {
    if (one.service == service.name) follow_hosts(ap, service, name, one);
  }
  apply_limits(ap, service);
  std::erase_if(all, [&](const auto& entry) {
    const Diversion& one = entry.second;
    return one.cause == DivertCause::None && one.began.ns == 0 && one.spared_until <= ap.state.now;
  });
}

void forget_removed_diversions(Applying& ap) {
  std::erase_if(ap.state.diversions, [&](const auto& entry) {
    const auto& [name, one] = entry;
    const auto node = std::as_const(ap.state.nodes).find(name);
    if (node != std::as_const(ap.state.nodes).end() && node->second.service == one.service) {
      return false;
    }
    if (one.observed) record_diversion(ap, name, one);
    close_trouble(ap, about_diversion(name), name + " has left its service");
    ap.watches_changed = true;
    return true;
  });
}

bool spare(Applying& ap, const std::string& node, const std::string& reason) {
  if (!is_diverted(ap.state, node)) return false;
  Diversion& one = ap.state.diversions.at(node);
  one.spared_until = ap.state.now + kSparedFor;
  end_diversion(ap, node, one, reason);
  return true;
}

Time diversions_due(const State& state) {
  Time due = kNever;
  for (const auto& [name, one] : state.diversions) {
    for (const Time time : {one.alert_at, one.forget_at, one.spared_until}) {
      if (time > state.now) due = std::min(due, time);
    }
  }
  return due;
}

}  // namespace fettle::core
