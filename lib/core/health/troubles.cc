#include "core/health/troubles.h"

#include <array>

#include "core/health/incidents.h"

namespace fettle::core {
namespace {

Concern about_blind(const std::string& node) { return {.trouble = Trouble::Blind, .node = node}; }

Concern about_isolation(const std::string& node) {
  return {.trouble = Trouble::Restarted, .node = node, .thing = "recovery"};
}

}  // namespace

std::string to_string(Trouble trouble) {
  static const std::array kWords{"address", "blind", "director",  "drift",    "files",
                                 "steer",   "lacks", "masters",   "member",   "unsent",
                                 "budget",  "state", "canary",    "diverted", "host",
                                 "differs", "slow",  "discovery", "given_up", "losses"};
  return kWords.at(static_cast<std::size_t>(trouble));
}

IncidentId open_service_incident(Applying& ap, const std::string& service, const std::string& value,
                                 const std::string& reason, Severity severity) {
  Incident& incident = new_incident(ap, service, "");
  incident.reason = reason;
  incident.severity = severity;
  ap.touched.insert(service);
  note(ap, incident.id, "incident.opened", reason);
  ap.happened({.kind = "incident.opened",
               .service = service,
               .incident = incident.id,
               .value = value,
               .reason = reason});
  return incident.id;
}

void close_service_incident(Applying& ap, IncidentId id, const std::string& why) {
  end_incident(ap, ap.state.incidents.at(id), why, Duration{0});
}

void open_trouble(Applying& ap, const Concern& about, const std::string& reason,
                  Severity severity) {
  if (ap.state.troubles.contains(about)) return;
  ap.state.troubles[about] =
      open_service_incident(ap, kOwnService, to_string(about.trouble), reason, severity);
}

void update_trouble(Applying& ap, const Concern& about, const std::string& reason,
                    Severity severity) {
  Incident& incident = ap.state.incidents.at(ap.state.troubles.at(about));
  if (incident.reason == reason && incident.severity == severity) return;
  if (severity > incident.severity) incident.since = ap.state.now;
  // Other words alone may only be those of another version.
  if (severity != incident.severity || ap.state.level < kGateFreeWording) {
    ap.touched.insert(kOwnService);
  }
  incident.reason = reason;
  incident.severity = severity;
  note(ap, incident.id, "verdict.changed", reason);
}

void keep_warning(Applying& ap, const Concern& about, const std::string& reason) {
  open_trouble(ap, about, reason);
  update_trouble(ap, about, reason, Severity::Warning);
}

void close_trouble(Applying& ap, const Concern& about, const std::string& why) {
  const auto open = ap.state.troubles.find(about);
  if (open == ap.state.troubles.end()) return;
  const IncidentId id = open->second;
  ap.state.troubles.erase(open);
  close_service_incident(ap, id, why);
}

std::string words_of(const State& state, const Concern& about) {
  return state.incidents.at(state.troubles.at(about)).reason;
}

void update_blind(Applying& ap, const std::string& name) {
  const NodeState& node = ap.state.nodes.at(name);
  if (node.blind_since.ns == 0) {
    return close_trouble(ap, about_blind(name), "the probes of " + name + " work again");
  }
  if (ap.state.now - node.blind_since < kBlindAfter) return;
  if (ap.state.troubles.contains(about_blind(name))) return;
  open_trouble(
      ap, about_blind(name),
      "probes of " + name +
          " cannot check it, so its verdict may be out of date. Which, and why: fettle nodes " +
          name);
  // It has stood for longer than a warning waits.
  ap.state.incidents.at(ap.state.troubles.at(about_blind(name))).since = node.blind_since;
}

Time blind_due(const State& state, const std::string& name, const NodeState& node) {
  if (node.blind_since.ns == 0 || state.troubles.contains(about_blind(name))) return kNever;
  return node.blind_since + kBlindAfter;
}

void ask_who_isolated(Applying& ap, const std::string& node) {
  open_trouble(ap, about_isolation(node),
               node + " is out of traffic, and Fettle does not know why: " + kRecovered +
                   ". To let it return once it is healthy: fettle restore " + node +
                   ". To keep it out: fettle isolate " + node);
}

void close_who_isolated(Applying& ap, const std::string& node) {
  close_trouble(ap, about_isolation(node), "an operator has decided on " + node);
}

}  // namespace fettle::core
