#include "api/views/doctor_results.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"

namespace fettle::api {
namespace {

constexpr std::size_t kFailedResultsMax = 2048;
/// Before a probe's name, in the entry that holds its encoded cause.
constexpr const char* kCauseOf = "cause/";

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
        if (one.cause) results[node].push_back({kCauseOf + one.probe, {}, encode(*one.cause)});
      }
    }
  }
  return results;
}

std::vector<core::ProbeLooks> unpack_results(const Question& question, const std::string& node) {
  const auto found = question.misses.find(node);
  if (found == question.misses.end()) return {};
  const std::vector<core::ProbeLooks>& packed = found->second;
  std::vector<core::ProbeLooks> results = packed;
  std::erase_if(results, [](const auto& one) { return one.probe.starts_with(kCauseOf); });
  for (core::ProbeLooks& one : results) {
    const auto entry = std::ranges::find(packed, kCauseOf + one.probe, &core::ProbeLooks::probe);
    if (entry != packed.end()) {
      if (const auto cause = decode<core::ProbeCause>(entry->detail)) one.cause = *cause;
    }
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
