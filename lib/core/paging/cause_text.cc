#include "core/paging/cause_text.h"

#include "base/text.h"
#include "core/health/incidents.h"
#include "core/health/outage_reports.h"
#include "core/health/serving.h"
#include "core/model/known_errors.h"
#include "core/paging/alert_text.h"
#include "core/repair/menders.h"

namespace fettle::core {
namespace {

std::string quotation_of(const Diagnosis& found) {
  return "Error: \"" + without_mentions(printable(found.line)) + "\"";
}

/// The output of a failed repair, and a kill by the kernel, are in no log of the node.
Diagnosis diagnosis_for(const State& state, const Incident& incident) {
  const Diagnosis& found = incident.diagnosis;
  const ServiceSpec* service = find_service(state.spec, incident.service);
  if (found.may_be_quoted() || !found.cause.empty() || service == nullptr ||
      incident.fault_class == FaultClass::Hardware)
    return found;
  const Run* run = repaired_in_vain(state, incident);
  return diagnose(Diagnosis::Source::ServingLog, run != nullptr ? run->reason : incident.reason,
                  service->errors);
}

}  // namespace

std::string cause_text(const State& state, const Incident& incident) {
  if (state.level < kGateCauses) return "";
  if (incident.node.empty())
    return is_outage(state, incident) && somebody_serves(state, incident.service)
               ? reported_outage_advice(state, incident.service)
               : "";
  return cause_text(diagnosis_for(state, incident));
}

std::string cause_text(const Diagnosis& found) {
  std::vector<std::string> sentences;
  if (!found.cause.empty())
    sentences = {as_sentence("Cause: " + found.cause), as_sentence("To do: " + found.advice)};
  if (found.may_be_quoted()) sentences.push_back(quotation_of(found));
  return joined(sentences, " ");
}

std::string private_quotation(const State& state, const Alert& alert) {
  const auto receiver =
      std::ranges::find(state.spec.receivers, alert.receiver, &ReceiverSpec::name);
  if (receiver == state.spec.receivers.end() || !receiver->quote_logs) return "";
  for (const IncidentId id : alert.incidents) {
    const auto incident = state.incidents.find(id);
    if (incident != state.incidents.end() &&
        incident->second.diagnosis.source == Diagnosis::Source::ServingLog)
      return ". " + quotation_of(incident->second.diagnosis);
  }
  return "";
}

bool has_untold_cause(const Incident& incident) {
  constexpr std::size_t kCausesToldMax = 4;
  const Diagnosis& found = incident.diagnosis;
  return (found.may_be_quoted() || !found.cause.empty()) &&
         incident.told_causes.size() < kCausesToldMax &&
         !incident.told_causes.contains(found.cause);
}

}  // namespace fettle::core
