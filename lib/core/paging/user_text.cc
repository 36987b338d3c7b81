#include "core/paging/user_text.h"

#include <algorithm>

#include "base/text.h"
#include "core/health/dropped_jobs.h"
#include "core/paging/alert_text.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace {

/// With whole seconds before its detection, because the sentence has no finer times.
WallTime beginning_of_fault(const Incident& incident) {
  constexpr std::int64_t kSecondMs = 1000;
  if (crash_loop(incident) && !incident.timeline.empty()) return incident.timeline.front().at;
  const std::int64_t unseen = (incident.detected_at.ms - incident.fault_at.ms) / kSecondMs;
  return {incident.detected_at.ms - (unseen * kSecondMs)};
}

}  // namespace

std::string counted_noun(std::size_t number, const std::string& noun) {
  return std::to_string(number) + " " + noun + (number == 1 ? "" : "s");
}

const NodeSpec* only_node_of(const State& state, const std::string& service) {
  const ServiceSpec* spec = find_service(state.spec, service);
  const bool is_one =
      state.level >= kGateRestartInPlace && spec != nullptr && spec->nodes.size() == 1;
  return is_one ? &spec->nodes.front() : nullptr;
}

std::string outage_in_words(const State& state, const Incident& outage) {
  const std::string& name = outage.service;
  if (!crash_loop(outage)) {
    return name + (outage.verdict == Verdict::Down ? " does not serve: " : ": ") + outage.reason +
           ".";
  }
  return name + " keeps going down: " + std::to_string(outage.falls) + " times in " +
         in_words(state.now - outage.opened) +
         (outage.resolved_at ? "." : ", and now " + outage.reason + ".");
}

std::string loss_sentences(const std::vector<const Incident*>& incidents) {
  Losses lost;
  bool spans_more = false;
  std::vector<std::string> sentences;
  for (const Incident* one : incidents) {
    lost += one->lost;
    // The alert's times are those of the newest fault, and the counts those of the whole incident.
    spans_more =
        spans_more || (one->lost.all() > 0 && !one->earlier_faults.empty() &&
                       one->earlier_faults.front().began < one->fault_at && !crash_loop(*one));
    if (const std::string jobs = dropped_jobs_of(*one); !jobs.empty())
      sentences.push_back(as_sentence(incidents.size() == 1 ? jobs : one->node + ": " + jobs));
  }
  std::vector<std::string> parts;
  if (lost.failed > 0) parts.push_back(counted_noun(lost.failed, "request") + " failed");
  if (lost.cut > 0) parts.push_back(counted_noun(lost.cut, "response") + " broke off");
  if (lost.late > 0) parts.push_back(counted_noun(lost.late, "response") + " came late");
  const char* scope = spans_more ? "With the incident's earlier faults, " : "";
  if (!parts.empty()) sentences.insert(sentences.begin(), as_sentence(scope + joined(parts)));
  return joined(sentences, " ");
}

std::string saves_sentence(const std::vector<const Incident*>& incidents) {
  Saves saves;
  for (const Incident* incident : incidents) saves += incident->saved;
  return saves.all() == 0 ? "" : "The gateway " + saved_text(saves) + ".";
}

std::string duration_sentence(const State& state, const Incident& incident,
                              const Incident* of_node) {
  WallTime from = beginning_of_fault(incident);
  // A node that was only degraded may have served for long.
  if (of_node != nullptr && of_node->verdict == Verdict::Down && !crash_loop(*of_node) &&
      !of_node->reason_since)
    from = std::min(from, beginning_of_fault(*of_node));
  const WallTime to = state.level >= kGateTrueReports && incident.mttr_ms
                          ? WallTime{incident.fault_at.ms + *incident.mttr_ms}
                          : incident.resolved_at.value_or(state.wall);
  const Duration length = std::chrono::milliseconds(to.ms - from.ms);
  // An operator must know which results to discard.
  const bool exact = length < std::chrono::minutes(2) ||
                     (of_node != nullptr ? *of_node : incident).cause == Outcome::Nonsense;
  return "The fault lasted " + in_words(length) + " (" + clock_time(from, state.wall, exact) +
         " to " + clock_time(to, state.wall, exact) + ")." +
         (crash_loop(incident) ? " It went down " + std::to_string(incident.falls) + " times."
                               : "");
}

}  // namespace fettle::core
