#include "core/health/outage_reports.h"

#include <algorithm>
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

/// The longest time that `read` finds in the report of a live member; zero: it finds none.
template <typename Read>
Duration longest_reported(const State& state, Read read) {
  std::chrono::milliseconds longest{0};
  for (const auto& [name, facts] : state.members) {
    const std::optional<std::chrono::milliseconds> length = read(facts.report);
    if (length && is_live(state, name)) longest = std::max(longest, *length);
  }
  return std::min(longest, MemberReport::kAgeMax);
}

/// The first text that `read` finds in the report of a live member; empty: it finds none.
template <typename Read>
std::string first_reported(const State& state, Read read) {
  for (const auto& [name, facts] : state.members) {
    const std::string* text = read(facts.report);
    if (text != nullptr && !text->empty() && is_live(state, name)) return *text;
  }
  return "";
}

}  // namespace

std::string reported_outage(const State& state, const std::string& service) {
  if (state.level < kGateOutage) return "";
  std::map<std::string, std::string> reports;  // by member
  for (const auto& [name, facts] : state.members) {
    const OutageReport* outage = find_entry(facts.report.outages, service);
    if (outage != nullptr && is_live(state, name) && !is_host_quiet(state, name))
      reports[name] = outage->clause;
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
  return longest_reported(state, [&](const MemberReport& report) {
    const OutageReport* outage = find_entry(report.outages, service);
    return outage == nullptr ? std::nullopt : outage->age;
  });
}

Duration reported_lapse(const State& state, const std::string& service) {
  if (state.level < kGateLapsedOutages) return Duration{0};
  return longest_reported(state, [&](const MemberReport& report) {
    const auto* ago = find_entry(report.lapses, service);
    return ago == nullptr ? std::nullopt : std::optional(*ago);
  });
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

std::string reported_outage_advice(const State& state, const std::string& service) {
  return first_reported(state, [&](const MemberReport& report) {
    const OutageReport* outage = find_entry(report.outages, service);
    return outage == nullptr ? nullptr : &outage->advice;
  });
}

std::string reported_outage_error(const State& state, const std::string& service) {
  return first_reported(state, [&](const MemberReport& report) {
    const OutageReport* outage = find_entry(report.outages, service);
    return outage == nullptr ? nullptr : &outage->user_error;
  });
}

std::string reported_loss_error(const State& state, const ServicePart& losing) {
  return first_reported(state, [&](const MemberReport& report) {
    const LossReport* loss = find_entry(report.losses, losing);
    return loss == nullptr ? nullptr : &loss->user_error;
  });
}

std::string reported_bypass(const State& state, const std::string& service) {
  return first_reported(
      state, [&](const MemberReport& report) { return find_entry(report.bypassed, service); });
}

}  // namespace fettle::core
