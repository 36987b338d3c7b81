#include "core/detect/recent_looks.h"

namespace fettle::core {

void RecentLooks::keep(const std::set<Key>& probes) {
  std::erase_if(looks_, [&](const auto& entry) { return !probes.contains(entry.first); });
}

void RecentLooks::took(const Sample& sample, Outcome counted, const std::string& why) {
  ProbeLooks& probe = looks_[{sample.node, sample.probe}];
  probe.probe = sample.probe;
  if (probe.looks.size() == kKept) probe.looks.erase(probe.looks.begin());
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(sample.latency).count();
  probe.looks.push_back({counted, static_cast<std::uint32_t>(took)});
  probe.detail = !why.empty() ? why : sample.detail;
  probe.cause = sample.cause;
  if (sample.from == From::Host) {
    probe.readings = sample.readings;
    probe.devices = sample.ranks;
  }
  const bool says_nothing = probe.detail.empty() && counted != Outcome::Pass;
  if (says_nothing) probe.detail = in_plain_words(counted);
}

std::vector<ProbeLooks> RecentLooks::at(const std::string& node) const {
  std::vector<ProbeLooks> all;
  for (auto one = looks_.lower_bound({node, ""}); one != looks_.end(); ++one) {
    if (one->first.first != node) break;
    all.push_back(one->second);
  }
  return all;
}

}  // namespace fettle::core
