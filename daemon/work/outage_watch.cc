#include "daemon/work/outage_watch.h"

#include <sys/stat.h>
#include <unistd.h>

#include <utility>

#include "core/driver/outage_facts.h"
#include "core/state/report_codec.h"
#include "io/loop/files.h"

namespace fettle::daemon {

void OutageWatch::keep_in(io::Loop& loop, io::Worker& files, const std::string& data_dir) {
  constexpr std::size_t kFileBytesMax = std::size_t{1} << 20U;
  const std::string path = data_dir + "/outages";
  const auto entries = decode<core::Texts>(io::read_file(path, kFileBytesMax).value_or(""));
  const core::MemberReport stored = core::decode_report(entries.value_or(core::Texts{}), "");
  for (const auto& [service, outage] : stored.outages)
    saved_.outages[service].clause = outage.clause;
  for (const auto& [losing, loss] : stored.losses) saved_.losses[losing].text = loss.text;
  report_ = saved_;
  restored_at_ = io::Loop::now();
  save_ = [this, &loop, &files, path] {
    files.submit(
        loop,
        [path, reports = core::encode_report(report_, "")] {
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
  if (now - restored_at_ > core::RequestLedger::kKeptFor) saved_.losses.clear();
  if (now - restored_at_ > std::chrono::minutes(1)) saved_.outages.clear();
  core::MemberReport found;
  std::erase_if(judges_, [&](const auto& one) { return !records_->services.find(one.first); });
  for (const auto& [service, record] : records_->services.all()) {
    if (record->nodes.all().empty()) {
      judges_.erase(service);
      continue;
    }
    core::OutageJudge& judge = judges_[service];
    if (const auto saved = saved_.outages.extract(service))
      judge.resume(saved.mapped().clause, now);
    judge.judge(*record, now);
    found.merge(core::outage_facts(service, *record, judge, errors_[service], now));
  }
  found.merge(saved_);
  if (std::exchange(report_, found) == found) return false;
  save_();
  return true;
}

}  // namespace fettle::daemon
