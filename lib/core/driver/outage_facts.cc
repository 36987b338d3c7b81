#include "core/driver/outage_facts.h"

#include <ranges>

#include "base/text.h"
#include "core/act/confidences.h"
#include "core/health/dropped_jobs.h"
#include "core/health/history.h"
#include "core/health/outage_reports.h"
#include "core/model/error_text.h"
#include "core/paging/cause_text.h"

namespace fettle::core {
namespace {

std::string clause_with_status(const UserHarm& harm) {
  constexpr std::uint16_t kFirstError = 400;
  if (harm.error.status < kFirstError) return harm.clause;
  return harm.clause + ", most often with status " + std::to_string(harm.error.status);
}

/// Of a warning. CauseWatcher finds that of an outage.
Diagnosis diagnosis_of(const UserError& error, const Texts& errors) {
  return diagnose_users_error(without_confidences(error.message), error.is_shared, errors);
}

}  // namespace

std::map<std::string, std::string> outage_facts(const std::string& service,
                                                const ServiceRecord& record,
                                                const OutageJudge& judge, const Texts& errors,
                                                Time now) {
  constexpr std::size_t kWarningsMax = 8;
  std::map<std::string, std::string> facts;
  if (const UserHarm& outage = judge.outage(); !outage.clause.empty()) {
    facts[outage_key(service)] = clause_with_status(outage);
    facts[outage_age_key(service)] = std::to_string(to_ms(judge.age_when_found()));
    facts[outage_advice_key(service)] = judge.advice();
  }
  for (const auto& [part, harm] : judge.warnings() | std::views::take(kWarningsMax)) {
    const Diagnosis found = diagnosis_of(harm.error, errors);
    const std::string key = losses_key(service) + part;
    facts[key]
        .append(service)
        .append(part.empty() ? " loses requests" : " does not serve ")
        .append(part)
        .append(": ")
        .append(clause_with_status(harm))
        .append(". ")
        .append(cause_text(found));
    if (found.advice.empty()) {
      facts[key]
          .append(facts[key].ends_with(' ') ? "" : " ")
          .append("To do: read its nodes' logs, and check their load.");
    }
    facts[user_error_key(key)] = found.line;
  }
  if (const auto ago = judge.lapsed_after(now))
    facts[outage_lapse_key(service)] = std::to_string(to_ms(*ago));
  std::vector<std::string> bypassed;
  for (const auto& [name, node] : record.nodes.all()) {
    if (now < node->bypassed_until) bypassed.push_back(name);
    const ProcessActivity& activity = node->activity;
    if (activity.dropped_jobs > 0 && now - activity.dropped_at < std::chrono::minutes(1))
      facts[dropped_jobs_key(name, activity.dropped_at)] = std::to_string(activity.dropped_jobs);
  }
  if (!bypassed.empty()) facts[bypass_key(service)] = few(bypassed);
  std::erase_if(facts, [](const auto& fact) { return fact.second.empty(); });
  return facts;
}

}  // namespace fettle::core
