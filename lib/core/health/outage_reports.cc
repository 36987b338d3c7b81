#include "core/health/outage_reports.h"

#include <algorithm>
#include <map>
#include <set>

#include "core/health/director_hosts.h"
#include "core/health/liveness.h"
#include "core/health/quiet.h"

namespace fettle::core {

std::string reported_outage(const State& state, const std::string& service) {
  if (state.level < kGateOutage) return "";
  const std::string key = outage_key(service);
  std::map<std::string, std::string> reports;  // by member
  for (const auto& [name, facts] : state.members) {
    const auto report = facts.lacks.find(key);
    if (report != facts.lacks.end() && is_live(state, name)) reports[name] = report->second;
  }
  const ServiceSpec* spec = reports.empty() ? nullptr : find_service(state.spec, service);
  if (spec == nullptr) return "";
  const std::vector<std::string> hosts = director_hosts(state, *spec);
  for (const std::string& host : hosts) {
    if (reports.contains(host)) return reports.at(host) + (hosts.size() > 1 ? " on " + host : "");
  }
  if (!hosts.empty()) return "";
  std::set<std::string> observers;
  for (const NodeSpec& node : spec->nodes) {
    const std::vector<std::string>& some = state.nodes.at(node.name).observers;
    observers.insert(some.begin(), some.end());
  }
  std::erase_if(reports, [&](const auto& report) { return !observers.contains(report.first); });
  return reports.size() * 2 > observers.size() ? reports.begin()->second : "";
}

bool is_outage_expected(const State& state, const std::string& service) {
  return std::ranges::all_of(state.nodes, [&](const auto& entry) {
    const auto& [name, node] = entry;
    return node.service != service || node.role != NodeRole::Active || node.work ||
           kept_out_by_person(node) || is_quiet(state, name);
  });
}

Verdict shown_verdict(const State& state, const std::string& service) {
  return reported_outage(state, service).empty() ? service_verdict(state, service) : Verdict::Down;
}

}  // namespace fettle::core
