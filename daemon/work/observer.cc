#include "daemon/work/observer.h"

#include "core/detect/host_readings.h"
#include "daemon/common/log.h"

namespace fettle::daemon {
namespace {

constexpr unsigned kSequenceBits = 40;  // of the opinions of one start; the starts stand above

}  // namespace

Observer::Observer(io::Loop& loop, std::uint64_t starts, Report report, Probed probed, Asks asks)
    : loop_(loop),
      first_sequence_(starts << kSequenceBits),
      report_(std::move(report)),
      probed_(std::move(probed)),
      judge_(asks.records),
      resolver_(loop),
      scheduler_({.loop = loop,
                  .resolver = resolver_,
                  .users = std::move(asks.users),
                  .secrets = std::move(asks.secrets),
                  .doubted = std::move(asks.doubted),
                  .host = asks.host,
                  .records = asks.records},
                 [this](const core::Sample& sample) { return take(sample); }),
      teller_(loop) {
  teller_.start_repeating(kTellAllEvery, [this] {
    tell_all();
    save_if_due();
  });
}

Observer::~Observer() {
  if (file_ && unsaved_) file_->save_last(baselines());
}

void Observer::keep_baselines_in(BaselineFile file) {
  SavedBaselines saved = file_.emplace(std::move(file)).read();
  for (auto& [node, fallback] : saved.fallbacks) fallback.resume(io::Loop::now());
  probe_context().memory->restore(std::move(saved.fallbacks));
  saved_speeds_ = std::move(saved.speeds);
  restore_speeds();
}

void Observer::restore_speeds() {
  for (const auto& [service, saved] : saved_speeds_)
    judge_.speeds()[service].restore(saved, io::Loop::now());
}

SavedBaselines Observer::baselines() {
  return {judge_.speeds(), probe_context().memory->fallbacks()};
}

/// Baselines change little once they are learned, so the writes become rare.
void Observer::save_if_due() {
  constexpr core::Duration kSaveGapMax = std::chrono::minutes(10);
  if (!file_ || !unsaved_) return;
  const auto before = std::exchange(saved_warnings_, judge_.warnings());
  if (before == saved_warnings_ && io::Loop::now() < save_at_) return;
  file_->save(baselines());
  unsaved_ = false;
  save_at_ = io::Loop::now() + save_gap_;
  save_gap_ = std::min(2 * save_gap_, kSaveGapMax);
}

void Observer::watch(const std::vector<core::Watch>& watches) {
  restore_speeds();
  // Before the log is replayed nothing is watched, which must not end the saved warnings.
  if (!watches.empty() || !watched_.empty()) judge_.watch(watches);
  if (!saved_speeds_.empty() && !restoring_.active()) {
    restoring_.start(std::chrono::minutes(1), [this] {
      if (watched_.empty()) return judge_.watch({});
      saved_speeds_.clear();
      probe_context().memory->restore({});
    });
  }
  std::set<core::RecentLooks::Key> probes;
  watched_.clear();
  for (const core::Watch& watch : watches) {
    watched_.push_back(watch.node);
    for (const core::ProbeSpec& probe : watch.probes) probes.emplace(watch.node, probe.name);
  }
  recent_.keep(probes);
  std::erase_if(diagnoses_, [&](const auto& one) {
    return one.second == core::Diagnosis{} || std::ranges::count(watched_, one.first) == 0;
  });
  std::erase_if(start_obstacles_, [&](const auto& one) { return !probes.contains(one.first); });
  for (const std::string& problem : scheduler_.watch(watches))
    log::error("probe.refused: " + problem);
}

void Observer::tell_all() {
  std::vector<core::Opinion> all = judge_.table(io::Loop::now());
  for (core::Opinion& opinion : all) opinion = numbered(std::move(opinion));
  if (!all.empty()) report_(std::move(all));
}

std::map<std::string, std::vector<core::ProbeLooks>> Observer::host_readings() const {
  std::map<std::string, std::vector<core::ProbeLooks>> found;
  for (const std::string& node : watched_) {
    for (core::ProbeLooks& probe : recent_.at(node)) {
      if (!probe.readings.empty() || !probe.devices.empty())
        found[node].push_back(std::move(probe));
    }
  }
  return found;
}

core::MemberReport Observer::report() const {
  core::MemberReport found = judge_.warnings();
  for (const auto& [probe, obstacle] : start_obstacles_) {
    found.start_obstacles.emplace(probe.first, obstacle);
  }
  return found;
}

core::Judgement Observer::take(const core::Sample& sample) {
  if (sample.from == core::From::Host) {
    const std::string obstacle = core::text_reading(sample.readings, core::kStartObstacle);
    start_obstacles_.erase({sample.node, sample.probe});
    if (!obstacle.empty()) start_obstacles_[{sample.node, sample.probe}] = obstacle;
  }
  core::Judgement judgement = judge_.observe(sample, loop_.lag());
  const core::Sample& read = judgement.read ? *judgement.read : sample;
  probed_(read, judgement);
  if (sample.skipped) return judgement;
  recent_.took(read, judgement.seen, judgement.why);
  unsaved_ = unsaved_ || sample.canary;
  if (sample.canary && judgement.opinion) save_at_ = {};
  if (judgement.opinion) report_({numbered(*judgement.opinion)});
  return judgement;
}

core::Opinion Observer::numbered(core::Opinion opinion) const {
  opinion.sequence += first_sequence_;
  if (firings_.contains(opinion.node)) opinion.firings = firings_.at(opinion.node);
  if (diagnoses_.contains(opinion.node)) opinion.diagnosis = diagnoses_.at(opinion.node);
  return opinion;
}

void Observer::diagnose(const std::string& node, const core::Diagnosis& diagnosis) {
  diagnoses_[node] = diagnosis;
  if (const auto opinion = judge_.reissue(node, io::Loop::now())) report_({numbered(*opinion)});
}

void Observer::fire(const std::string& node, const core::Firings& firings) {
  firings_[node] = firings;
  if (firings.empty()) firings_.erase(node);
  if (const auto opinion = judge_.reissue(node, io::Loop::now())) report_({numbered(*opinion)});
}

}  // namespace fettle::daemon
