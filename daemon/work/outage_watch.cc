#include "daemon/work/outage_watch.h"

#include <utility>

#include "core/health/history.h"
#include "core/health/outage_reports.h"

namespace fettle::daemon {

void OutageWatch::probes(const std::vector<core::Watch>& watches) {
  probed_.clear();
  for (const core::Watch& watch : watches) probed_[watch.node] = watch.service;
  keep_judges();
}

/// It is called before every poll, and seldom has news.
void OutageWatch::steers(const std::vector<core::DirectorWatch>& watches) {
  const auto is_known = [this](const core::DirectorWatch& watch) {
    const auto known = steered_.find(watch.service);
    return known != steered_.end() && known->second == watch.servers;
  };
  if (watches.size() == steered_.size() && std::ranges::all_of(watches, is_known)) return;
  steered_.clear();
  for (const core::DirectorWatch& watch : watches) steered_[watch.service] = watch.servers;
  keep_judges();
}

void OutageWatch::keep_judges() {
  std::map<std::string, std::set<std::string>> nodes;  // by service
  for (const auto& [node, service] : probed_) nodes[service].insert(node);
  for (const auto& [service, servers] : steered_) {
    for (const auto& [node, server] : servers) nodes[service].insert(node);
  }
  std::erase_if(judges_, [&](const auto& judge) { return !nodes.contains(judge.first); });
  for (const auto& [service, names] : nodes) judges_[service].keep(names);
}

void OutageWatch::probed(const core::Sample& sample, core::Outcome counted) {
  if (!sample.canary && sample.from != core::From::Turn && sample.from != core::From::Each) return;
  const auto service = probed_.find(sample.node);
  if (service != probed_.end()) judges_.at(service->second).probed(sample, counted);
}

core::OutageJudge* OutageWatch::of(const std::string& service) {
  const auto judge = judges_.find(service);
  return judge == judges_.end() ? nullptr : &judge->second;
}

bool OutageWatch::judge(core::Time now) {
  std::map<std::string, std::string> reports;
  for (auto& [service, judge] : judges_) {
    const std::string& outage = judge.judge(now);
    if (outage.empty()) continue;
    reports[core::outage_key(service)] = outage;
    reports[core::outage_age_key(service)] = std::to_string(core::to_ms(judge.age_when_found()));
  }
  return std::exchange(reports_, reports) != reports;
}

}  // namespace fettle::daemon
