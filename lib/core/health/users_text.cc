#include "core/health/users_text.h"

#include <algorithm>
#include <array>

namespace fettle::core {
namespace {

template <typename Key, typename Value>
std::vector<Key> keys_in(const Table<Key, Value>& table) {
  std::vector<Key> keys;
  for (const auto& entry : table) keys.push_back(entry.first);
  return keys;
}

void withhold_error(Diagnosis& found) {
  if (!found.may_be_quoted()) found.line.clear();
}

void withhold_log_line(Values& values) {
  if (values.contains(kLogLine)) values[kLogLine] = std::string();
}

}  // namespace

bool quotes_logs(const Spec& spec) {
  return std::ranges::any_of(spec.receivers, &ReceiverSpec::quote_logs);
}

bool may_hold_users_text(std::string_view evidence) {
  constexpr std::array<std::string_view, 6> kOfTheHost{"container", "gpus",      "kernel",
                                                       "metrics",   "processes", "python"};
  return !std::ranges::contains(kOfTheHost, evidence.substr(0, evidence.find(' ')));
}

void remove_users_text(State& state) {
  for (const IncidentId id : keys_in(state.incidents)) {
    Incident& incident = state.incidents.at(id);
    withhold_error(incident.diagnosis);
    std::erase_if(incident.evidence,
                  [](const auto& one) { return may_hold_users_text(one.first); });
  }
  for (const RunId id : keys_in(state.runs)) withhold_log_line(state.runs.at(id).bound);
  for (const std::string& name : keys_in(state.nodes)) {
    for (auto& [member, opinion] : state.nodes.at(name).opinions) {
      withhold_error(opinion.diagnosis);
      for (auto& [playbook, firing] : opinion.firings) withhold_log_line(firing.values);
    }
  }
  for (auto& [host, views] : state.directors) {
    for (auto& [service, view] : views) view.deaths.clear();
  }
  for (auto& [name, member] : state.members) {
    for (auto& [service, outage] : member.report.outages) outage.user_error.clear();
    for (auto& [losing, loss] : member.report.losses) loss.user_error.clear();
    member.report.unknown.clear();
  }
}

}  // namespace fettle::core
