#include "core/paging/incident_summary.h"

#include <algorithm>
#include <ranges>

#include "base/text.h"
#include "core/health/incidents.h"
#include "core/health/symptom.h"
#include "core/paging/alert_subject.h"
#include "core/paging/alert_text.h"
#include "core/paging/node_text.h"
#include "core/paging/situation/cause_text.h"
#include "core/paging/situation/narrator.h"
#include "core/paging/user_text.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/repair/slow_restart.h"

namespace fettle::core {
namespace incident_summary {
namespace {

std::string paragraph(std::vector<std::string> sentences) {
  std::erase(sentences, "");
  return joined(sentences, " ");
}

/// is_outage() knows only the newest one of a service.
bool is_any_outage(const Incident& incident) {
  return incident.node.empty() && incident.service != kOwnService &&
         incident.severity == Severity::Critical;
}

/// A relapse continues an incident, so it may have begun before its newest fault.
WallTime first_opened(const Incident& incident) {
  return incident.timeline.empty() ? incident.detected_at : incident.timeline.front().at;
}

bool are_one_fault(const State& state, const Incident& outage, const Incident& of_node) {
  if (!is_any_outage(outage) || of_node.node.empty() || of_node.service != outage.service)
    return false;
  if (!outage.resolved_at && of_node.resolved_at) return false;
  return first_opened(outage) <= of_node.resolved_at.value_or(state.wall) &&
         first_opened(of_node) <= outage.resolved_at.value_or(state.wall);
}

/// The newest one that is wanted, of a service with one node; or null.
const Incident* find_beside(const State& state, const Incident& incident, const auto& wanted) {
  if (only_node_of(state, incident.service) == nullptr) return nullptr;
  const auto found = std::ranges::find_if(state.incidents.rbegin(), state.incidents.rend(),
                                          [&](const auto& other) { return wanted(other.second); });
  return found == state.incidents.rend() ? nullptr : &found->second;
}

std::string users_of_node(const State& state, const Incident& incident) {
  const Incident* outage = find_beside(
      state, incident, [&](const Incident& one) { return are_one_fault(state, one, incident); });
  const std::string losses = loss_sentences({&incident});
  const std::string saves = saves_sentence({&incident});
  if (!incident.resolved_at)
    return paragraph({serving_sentence(state, incident.service), losses, saves});
  const bool is_unknown = outage == nullptr && losses.empty() && saves.empty();
  return paragraph({outage != nullptr ? incident.service + " did not serve." : "",
                    is_unknown ? "Fettle saw no request fail." : "",
                    duration_sentence(state, outage != nullptr ? *outage : incident,
                                      outage != nullptr ? &incident : nullptr),
                    losses, saves});
}

std::string cause_at_node(const State& state, const Incident& incident) {
  return paragraph({as_statement(symptom_of(incident)), cause_text(state, incident)});
}

std::string what_was_done(const State& state, const Incident& incident) {
  const Run* run = newest_repair(state, incident);
  if (run != nullptr && run->origin == Origin::File)
    return "The playbook `" + run->playbook + (has_failed(run->state) ? "` failed." : "` ran.");
  if (incident.restarts > 1)
    return "Fettle restarted it " + std::to_string(incident.restarts) + " times.";
  if (incident.restarts == 1) return "Fettle restarted it.";
  return run != nullptr ? "It was restarted." : "Fettle did not restart it.";
}

std::string action_at_node(const State& state, const Incident& incident) {
  if (incident.resolved_at || !state.nodes.contains(incident.node))
    return paragraph({what_was_done(state, incident), ending_sentence(state, incident)});
  const Situation found = situation_of_fault(state, incident.node);
  const std::string next = paragraph({found.next.in_full(), task_sentence(found)});
  return next.empty() ? "No repair is due." : next;
}

IncidentSummary of_outage(const State& state, const Incident& outage) {
  if (outage.resolved_at) {
    const auto& faults = outage.earlier_faults;
    const bool was_partly_back = outage.verdict != Verdict::Down && !faults.empty();
    return {outage.service + " did not serve. " + duration_sentence(state, outage, nullptr),
            as_statement(was_partly_back ? faults.back().reason : outage.reason),
            as_sentence(outage.ended)};
  }
  const std::string cause = cause_text(state, outage);
  const ServiceSpec* service = find_service(state.spec, outage.service);
  IncidentSummary summary{outage_in_words(state, outage),
                          cause.empty() ? "No error is known." : cause, "No repair is due."};
  const NextAct next = service == nullptr ? NextAct{} : next_act_without_fault(state, *service);
  if (next.what != NextAct::What::Operator && !next.text.empty()) summary.action = next.in_full();
  const std::vector<const Incident*> nodes = subject_of(state, {outage.id}).nodes;
  if (nodes.empty()) return summary;
  const Incident& first = *nodes.front();
  summary.cause = first.node + ": " + cause_at_node(state, first);
  summary.action = first.node + ": " + action_at_node(state, first);
  return summary;
}

}  // namespace
}  // namespace incident_summary

const Incident* listed_in_place_of(const State& state, const Incident& outage) {
  using namespace incident_summary;
  if (!is_any_outage(outage)) return nullptr;
  return find_beside(state, outage,
                     [&](const Incident& one) { return are_one_fault(state, outage, one); });
}

IncidentSummary summary_of(const State& state, const Incident& incident) {
  using namespace incident_summary;
  if (const Incident* of_node = listed_in_place_of(state, incident))
    return summary_of(state, *of_node);
  if (is_any_outage(incident)) return of_outage(state, incident);
  if (incident.node.empty()) {
    const bool repeats = incident.ended.contains(incident.reason);
    std::string repair;
    for (const auto& [about, id] : state.troubles) {
      if (id == incident.id && about.trouble == Trouble::Losses)
        repair = dead_model_outlook(state, about.service).text;
    }
    if (repair.empty()) repair = "It has no repair of its own.";
    return {"This incident counts no requests.", as_sentence(incident.reason),
            !incident.resolved_at ? repair
            : repeats             ? "It is solved."
                                  : as_sentence(incident.ended)};
  }
  return {users_of_node(state, incident), cause_at_node(state, incident),
          action_at_node(state, incident)};
}

}  // namespace fettle::core
