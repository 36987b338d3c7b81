#include "api/views/diagnosis_view.h"

#include <nlohmann/json.hpp>

#include "core/paging/situation/cause_text.h"

namespace fettle::api {

using nlohmann::ordered_json;

ordered_json diagnosis_view(const core::State& state, const core::Incident& incident) {
  const core::Diagnosis found = core::diagnosis_of(state, incident);
  if (found == core::Diagnosis{}) return nullptr;
  const auto known = [](const std::string& text) {
    return text.empty() ? ordered_json(nullptr) : ordered_json(text);
  };
  return {{"text", core::cause_text(found)},
          {"kind", known(found.kind)},
          {"cause", known(found.cause)},
          {"advice", known(found.advice)},
          {"error_type", known(found.type)},
          {"error", known(found.may_be_quoted() ? found.line : found.probe_error)},
          {"error_withheld", !found.may_be_quoted() && !found.line.empty()},
          {"ending", known(found.ending)},
          {"memory", known(found.holder)},
          {"changes", known(found.changes)},
          {"failed_start", found.source == core::Diagnosis::Source::StartLog},
          {"needs_operator", found.needs_operator()}};
}

ordered_json diagnosis_view(const core::State& state, const std::string& service,
                            const std::string& node) {
  std::optional<IncidentId> id;
  if (const auto known = state.nodes.find(node); known != state.nodes.end())
    id = known->second.incident;
  if (const auto outage = state.outages.find(service); !id && outage != state.outages.end())
    id = outage->second;
  if (!id || !state.incidents.contains(*id) || state.incidents.at(*id).resolved_at) return nullptr;
  return diagnosis_view(state, state.incidents.at(*id));
}

}  // namespace fettle::api
