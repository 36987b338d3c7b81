#include "core/paging/situation/cause_text.h"

#include <cctype>

#include "base/text.h"
#include "core/health/incidents.h"
#include "core/health/outage_reports.h"
#include "core/health/serving.h"
#include "core/model/known_errors.h"
#include "core/paging/alert_text.h"
#include "core/repair/menders.h"

namespace fettle::core {
namespace {

std::string quotation_of(const std::string& error) {
  return "Error: \"" + without_mentions(printable(error)) + "\"";
}

std::string sentence_of_clause(std::string clause) {
  if (!clause.empty())
    clause.front() = static_cast<char>(std::toupper(static_cast<unsigned char>(clause.front())));
  return as_sentence(std::move(clause));
}

/// What has gone wrong, unless only the quotation can say that.
std::string cause_sentence(const Diagnosis& found) {
  const bool is_start = found.source == Diagnosis::Source::StartLog;
  const std::string type = found.type.empty() ? "" : "`" + found.type + "`";
  if (!found.cause.empty()) {
    return sentence_of_clause(found.cause +
                              (is_start && is_memory_kind(found.kind) ? " during the start" : "") +
                              (type.empty() ? "" : " (" + type + ")"));
  }
  // A fault's reason has the ending too, but that of a failed start is in no other sentence.
  if (is_start) return found.line.empty() ? sentence_of_clause(found.ending) : "";
  return type.empty() || found.may_be_quoted() ? "" : "The engine failed with " + type + ".";
}

bool fails_at_serving_nodes(const State& state, const Incident& incident) {
  return is_outage(state, incident) && somebody_serves(state, incident.service);
}

}  // namespace

Diagnosis diagnosis_of(const State& state, const Incident& incident) {
  const Diagnosis& found = incident.diagnosis;
  const ServiceSpec* service = find_service(state.spec, incident.service);
  if (found.may_be_quoted() || !found.cause.empty() || service == nullptr ||
      incident.node.empty() || incident.fault_class == FaultClass::Hardware)
    return found;
  // The output of a restart command, and a runtime's refusal, are in no log of the node.
  const Run* run = repaired_in_vain(state, incident);
  if (run == nullptr) return found;
  Diagnosis of_repair = diagnose(Diagnosis::Source::ServingLog, run->reason, service->errors);
  of_repair.line.clear();
  return of_repair.cause.empty() ? found : combined(found, of_repair);
}

bool shows_diagnosis(const State& state, const Incident& incident) {
  if (state.level < kGateCauses) return false;
  return !incident.node.empty() || (fails_at_serving_nodes(state, incident) &&
                                    reported_outage_advice(state, incident.service).empty());
}

std::string cause_text(const State& state, const Incident& incident, AdviceIs advice) {
  if (shows_diagnosis(state, incident)) return cause_text(diagnosis_of(state, incident), advice);
  if (state.level < kGateCauses || !fails_at_serving_nodes(state, incident)) return "";
  // A host's advice ends with a task.
  return advice == AdviceIs::Task ? reported_outage_advice(state, incident.service)
                                  : cause_text(incident.diagnosis, advice);
}

bool have_same_error(const Incident& one, const Incident& other) {
  const Diagnosis& said = one.diagnosis;
  // All errors that are not known have the same empty `cause`.
  return said.cause == other.diagnosis.cause &&
         (!said.cause.empty() || said.line == other.diagnosis.line);
}

bool has_advice(const State& state, const Incident& incident) {
  if (cause_text(state, incident).empty()) return false;
  return !diagnosis_of(state, incident).advice.empty() ||
         (incident.node.empty() && !reported_outage_advice(state, incident.service).empty());
}

std::string cause_text(const Diagnosis& found, AdviceIs advice) {
  const char* label = advice == AdviceIs::Task ? "To do: " : "Advice for later: ";
  const std::string& quoted = found.may_be_quoted() ? found.line : found.probe_error;
  const bool is_withheld = !found.may_be_quoted() && !found.line.empty() && found.advice.empty();
  // A probe's error seldom adds to a known error from the log.
  const bool quotes = !quoted.empty() && (found.may_be_quoted() || found.advice.empty());
  std::vector<std::string> sentences{
      cause_sentence(found),
      found.holder,
      found.changes.empty() ? "" : as_sentence("Since its last good start, " + found.changes),
      found.advice.empty() ? "" : as_sentence(label + found.advice),
      is_withheld ? "The incident has the error." : "",
      quotes ? quotation_of(quoted) : ""};
  std::erase(sentences, "");
  return joined(sentences, " ");
}

std::string private_quotation(const State& state, const Alert& alert) {
  const auto receiver =
      std::ranges::find(state.spec.receivers, alert.receiver, &ReceiverSpec::name);
  if (receiver == state.spec.receivers.end() || !receiver->quote_logs) return "";
  for (const IncidentId id : alert.incidents) {
    const auto incident = state.incidents.find(id);
    if (incident == state.incidents.end()) continue;
    const Diagnosis& found = incident->second.diagnosis;
    if (found.source == Diagnosis::Source::ServingLog && !found.line.empty())
      return ". " + quotation_of(found.line);
  }
  return "";
}

bool has_untold_cause(const Incident& incident) {
  constexpr std::size_t kCausesToldMax = 4;
  const Diagnosis& found = incident.diagnosis;
  return (found.may_be_quoted() || !found.cause.empty() || !found.type.empty()) &&
         incident.told_causes.size() < kCausesToldMax &&
         !incident.told_causes.contains(found.cause);
}

}  // namespace fettle::core
