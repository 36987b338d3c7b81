#include "api/views/doctor_results.h"

#include <utility>

namespace fettle::api {
namespace {

constexpr std::size_t kFailedResultsMax = 2048;

std::string outcome_prefix(core::Outcome outcome) { return std::string(to_string(outcome)) + ": "; }

}  // namespace

std::map<std::string, std::vector<core::ProbeLooks>> pack_results(const Backend& backend) {
  std::map<std::string, std::vector<core::ProbeLooks>> results;
  std::size_t failed = 0;
  for (const std::string& node : backend.watched()) {
    for (const core::ProbeLooks& one : backend.looks(node)) {
      const auto outcome = one.looks.empty() ? core::Outcome::Pass : one.looks.back().outcome;
      if (one.detail.starts_with(core::kNotThere)) {
        results[node].push_back({one.probe, {}, one.detail});
      } else if (outcome != core::Outcome::Pass && ++failed <= kFailedResultsMax) {
        results[node].push_back({one.probe, {}, outcome_prefix(outcome) + one.detail});
      }
    }
  }
  return results;
}

std::vector<core::ProbeLooks> unpack_results(const Question& question, const std::string& node) {
  const auto found = question.misses.find(node);
  if (found == question.misses.end()) return {};
  std::vector<core::ProbeLooks> results = found->second;
  for (core::ProbeLooks& one : results) {
    for (int number = 0; number <= std::to_underlying(enum_last(core::Outcome{})); ++number) {
      const auto outcome = static_cast<core::Outcome>(number);
      const std::string prefix = outcome_prefix(outcome);
      if (!one.detail.starts_with(prefix)) continue;
      one.looks = {{.outcome = outcome}};
      one.detail.erase(0, prefix.size());
      break;
    }
  }
  return results;
}

}  // namespace fettle::api
