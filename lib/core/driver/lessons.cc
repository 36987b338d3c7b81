#include "core/driver/lessons.h"

#include <algorithm>
#include <set>

#include "core/detect/signals.h"
#include "core/repair/restarts.h"
#include "core/state/hold.h"
#include "core/state/in_place.h"

namespace fettle::core {
namespace {

using Lessons = std::vector<std::string>;

constexpr std::int64_t kSeenLateMs = 10'000;
constexpr std::int64_t kAnsweredLateMs = 15 * 60'000;

/// Nobody but people could start the node again.
void lesson_of_restart(const State& state, const Incident& incident, const ServiceSpec& service,
                       Lessons& lessons) {
  if (incident.verdict != Verdict::Down || incident.restarts > 0) return;
  if (const auto why = why_no_restart(state, incident.node); why) {
    lessons.push_back("Fettle could not restart " + incident.node + ": " + why->what);
  } else if (service.builtin != BuiltIn::Restart) {
    lessons.push_back("Fettle may not restart " + incident.node +
                      " by itself: `builtin: restart` at " + service.name + " lets it");
  }
}

/// Playbooks that only watched, or waited for a person.
void about_playbooks(const State& state, const Incident& incident, Lessons& lessons) {
  std::set<std::string> told;
  for (const RunId id : incident.runs) {
    const auto run = state.runs.find(id);
    if (run == state.runs.end() || run->second.mode == Mode::Enforce) continue;
    if (run->second.origin != Origin::File || !told.insert(run->second.playbook).second) continue;
    const bool asks = run->second.mode == Mode::Approve;
    lessons.push_back("The playbook `" + run->second.playbook + "` " +
                      (asks ? "asked first" : "only watched") +
                      ": with `mode: enforce` it acts by itself");
  }
}

void about_users(const Incident& incident, const ServiceSpec& service, Lessons& lessons) {
  const bool spare = std::ranges::any_of(
      service.nodes, [](const NodeSpec& node) { return node.role == NodeRole::Standby; });
  if (incident.lost.all() > 0 && incident.verdict == Verdict::Down && !spare) {
    lessons.push_back(
        "No spare node was warm: one with `role: standby` would have taken its place");
  }
  const bool canary = std::ranges::any_of(
      service.probes, [](const ProbeSpec& probe) { return is_canary(probe.question()); });
  // An earlier verdict would not have spared users: the node was diverted already.
  const bool spared = incident.diverted_at && incident.diverted_at->ms < incident.detected_at.ms;
  if (incident.mttd_ms < kSeenLateMs || (canary && spared)) return;
  const std::string took = std::to_string(incident.mttd_ms / 1000) + " s";
  lessons.push_back(canary ? "It took " + took +
                                 " until the fault was seen: a shorter `interval` of its probes "
                                 "finds it sooner"
                           : "It took " + took +
                                 " until the fault was seen: a canary, a small request to the "
                                 "model, finds a hang that `/health` hides");
}

void about_people(const State& state, const Incident& incident, Lessons& lessons) {
  if (!incident.answered || !state.spec.route.escalate.receiver.empty()) return;
  const std::int64_t after = incident.answered->at.ms - incident.detected_at.ms;
  if (after < kAnsweredLateMs) return;
  lessons.push_back(
      "It took " + std::to_string(after / 60'000) +
      " minutes until somebody acknowledged the alert: `escalate` at `route` notifies others");
}

/// What held Fettle back, each rule once. An only node always stays in traffic, which delays no
/// repair.
void about_limits(const State& state, const Incident& incident, Lessons& lessons) {
  std::set<std::string> told;
  if (is_only_node(state, incident.node)) told.insert(to_string(Rule::LastNode));
  for (const TimelineEntry& entry : incident.timeline) {
    if (entry.what != "blocked") continue;
    if (!told.insert(entry.reason.substr(0, entry.reason.find(':'))).second) continue;
    lessons.push_back("A limit held Fettle back: " + entry.reason);
  }
}

}  // namespace

std::vector<std::string> lessons(const State& state, const Incident& incident) {
  Lessons found;
  const ServiceSpec* service = find_service(state.spec, incident.service);
  if (service == nullptr || !state.nodes.contains(incident.node)) return found;
  lesson_of_restart(state, incident, *service, found);
  if (service->observes && !incident.observed.empty()) {
    found.push_back(service->name + " is in observe mode: with `mode: enforce` Fettle acts");
  } else {
    about_playbooks(state, incident, found);
  }
  about_users(incident, *service, found);
  about_limits(state, incident, found);
  about_people(state, incident, found);
  return found;
}

}  // namespace fettle::core
