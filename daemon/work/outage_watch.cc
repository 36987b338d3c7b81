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
  errors_.clear();
  for (const core::Watch& watch : watches) errors_.try_emplace(watch.service, watch.errors);
}

bool OutageWatch::judge(core::Time now) {
  // A warning stands until the new judge has had the time to find it again.
  std::erase_if(saved_, [&](const auto& one) {
    const bool warns = one.first.starts_with(core::kLossesKey);
    return now - restored_at_ > (warns ? core::RequestLedger::kKeptFor : std::chrono::minutes(1));
  });
  std::map<std::string, std::string> reports;
  std::erase_if(judges_, [&](const auto& one) { return !records_->services.find(one.first); });
  for (const auto& [service, record] : records_->services.all()) {
    if (record->nodes.all().empty()) {
      judges_.erase(service);
      continue;
    }
    core::OutageJudge& judge = judges_[service];
    if (const auto saved = saved_.extract(core::outage_key(service)))
      judge.resume(saved.mapped(), now);
    judge.judge(*record, now);
    reports.merge(core::outage_facts(service, *record, judge, errors_[service], now));
  }
  reports.insert(saved_.begin(), saved_.end());
  if (std::exchange(reports_, reports) == reports) return false;
  save_();
  return true;
}

}  // namespace fettle::daemon
