#include "core/health/outage_reports.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>

#include "core/health/director_hosts.h"
#include "core/health/liveness.h"
#include "core/health/shared_work.h"
#include "core/state/maintained_hosts.h"

namespace fettle::core {
namespace {

/// The view of each load balancer of the service. None if one has no problem, or is not heard.
std::vector<const DirectorView*> balancer_problems(const State& state, const std::string& service) {
  const ServiceSpec* spec = find_service(state.spec, service);
  if (spec == nullptr) return {};
  std::vector<const DirectorView*> problems;
  for (const std::string& host : director_hosts(state, *spec)) {
    const DirectorView* view = live_view(state, host, service);
    if (view == nullptr || view->problem.empty()) return {};
    problems.push_back(view);
  }
  return problems;
}

/// Of the milliseconds that live members report under this key.
Duration longest_reported(const State& state, const std::string& key) {
  constexpr std::uint32_t kAgeMsMax = 24 * 3600 * 1000;
  std::uint32_t longest = 0;
  for (const auto& [name, facts] : state.members) {
    const auto age = facts.lacks.find(key);
    if (age == facts.lacks.end() || !is_live(state, name)) continue;
    std::uint32_t ms = 0;
    std::from_chars(age->second.data(), age->second.data() + age->second.size(), ms);
    longest = std::max(longest, std::min(ms, kAgeMsMax));
  }
  return std::chrono::milliseconds(longest);
}

}  // namespace

std::string reported_outage(const State& state, const std::string& service) {
  if (state.level < kGateOutage) return "";
  const std::string key = outage_key(service);
  std::map<std::string, std::string> reports;  // by member
  for (const auto& [name, facts] : state.members) {
    const auto report = facts.lacks.find(key);
    if (report != facts.lacks.end() && is_live(state, name) && !is_host_quiet(state, name))
      reports[name] = report->second;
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

Duration reported_outage_age(const State& state, const std::string& service) {
  if (reported_outage(state, service).empty()) return Duration{0};
  return longest_reported(state, outage_age_key(service));
}

Duration reported_lapse(const State& state, const std::string& service) {
  if (state.level < kGateLapsedOutages) return Duration{0};
  return longest_reported(state, outage_lapse_key(service));
}

bool is_balancer_down(const State& state, const DirectorView& view) {
  const bool typed = state.level >= kGateTypedCauses;
  return typed ? view.down : view.problem.contains(" is down: ");
}

std::string shown_outage(const State& state, const std::string& service) {
  const auto views = balancer_problems(state, service);
  const auto is_down = [&](const DirectorView* view) { return is_balancer_down(state, *view); };
  const bool down = !views.empty() && std::ranges::all_of(views, is_down);
  return down ? views.front()->problem : reported_outage(state, service);
}

Verdict shown_verdict(const State& state, const std::string& service) {
  if (!shown_outage(state, service).empty()) return Verdict::Down;
  const Verdict verdict = service_verdict(state, service);
  const auto trouble = state.troubles.find({.trouble = Trouble::Steer, .service = service});
  const bool away = trouble != state.troubles.end() &&
                    state.incidents.at(trouble->second).severity == Severity::Critical &&
                    !balancer_problems(state, service).empty();
  return away && verdict == Verdict::Healthy ? Verdict::Unknown : verdict;
}

std::string reported_fact(const State& state, const std::string& key) {
  for (const auto& [name, facts] : state.members) {
    const auto fact = facts.lacks.find(key);
    if (fact != facts.lacks.end() && is_live(state, name)) return fact->second;
  }
  return "";
}

std::string reported_outage_advice(const State& state, const std::string& service) {
  return reported_fact(state, outage_advice_key(service));
}

}  // namespace fettle::core
