#include "daemon/work/outage_watch.h"

#include <sys/stat.h>
#include <unistd.h>

#include <utility>

#include "core/driver/outage_facts.h"
#include "core/health/outage_reports.h"
#include "io/loop/files.h"

namespace fettle::daemon {

void OutageWatch::keep_in(io::Loop& loop, io::Worker& files, const std::string& data_dir) {
  constexpr std::size_t kFileBytesMax = std::size_t{1} << 20U;
  const std::string path = data_dir + "/outages";
  saved_ =
      decode<decltype(saved_)>(io::read_file(path, kFileBytesMax).value_or("")).value_or(saved_);
  std::erase_if(saved_, [](const auto& one) {
    return !one.first.starts_with(core::outage_key("")) && !one.first.starts_with(core::kLossesKey);
  });
  reports_ = saved_;
  restored_at_ = io::Loop::now();
  save_ = [this, &loop, &files, path] {
    files.submit(
        loop,
        [path, reports = reports_] {
          if (reports.empty() || !io::write_file_atomic(path, encode(reports), S_IRUSR | S_IWUSR))
            unlink(path.c_str());
        },
        [] {});
  };
}

void OutageWatch::probes(const std::vector<core::Watch>& watches) {
  probed_.clear();
  errors_.clear();
  for (const core::Watch& watch : watches) {
    probed_[watch.node] = watch.service;
    errors_.try_emplace(watch.service, watch.errors);
  }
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
  if (sample.from == core::From::Director) return;
  const auto service = probed_.find(sample.node);
  if (service != probed_.end()) judges_.at(service->second).probed(sample, counted);
}

core::OutageJudge* OutageWatch::of(const std::string& service) {
  const auto judge = judges_.find(service);
  return judge == judges_.end() ? nullptr : &judge->second;
}

bool OutageWatch::judge(core::Time now) {
  // A warning stands until the new judge has had the time to find it again.
  std::erase_if(saved_, [&](const auto& one) {
    const bool warns = one.first.starts_with(core::kLossesKey);
    return now - restored_at_ > (warns ? core::RequestLedger::kKeptFor : std::chrono::minutes(1));
  });
  std::map<std::string, std::string> reports;
  for (auto& [service, judge] : judges_) {
    if (const auto saved = saved_.extract(core::outage_key(service)))
      judge.resume(saved.mapped(), now);
    judge.judge(now);
    reports.merge(core::outage_facts(service, judge, errors_[service], now));
  }
  reports.insert(saved_.begin(), saved_.end());
  if (std::exchange(reports_, reports) == reports) return false;
  save_();
  return true;
}

}  // namespace fettle::daemon
