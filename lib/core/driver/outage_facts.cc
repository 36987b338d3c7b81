#include "core/driver/outage_facts.h"

#include <algorithm>
#include <format>
#include <ranges>

#include "base/text.h"
#include "core/act/confidences.h"
#include "core/detect/activity/explain_waits.h"
#include "core/model/error_text.h"
#include "core/paging/situation/cause_text.h"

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

LossReport loss_report(const ServicePart& losing, const UserHarm& harm, const Texts& errors) {
  const Diagnosis found = diagnosis_of(harm.error, errors);
  std::string text = std::format("{} {}{}: {}. {}", losing.service,
                                 losing.part.empty() ? "loses requests" : "does not serve ",
                                 losing.part, clause_with_status(harm), cause_text(found));
  if (found.advice.empty()) {
    text.append(text.ends_with(' ') ? "" : " ")
        .append("To do: read its nodes' logs, and check their load.");
  }
  return {.text = std::move(text), .user_error = found.line};
}

std::chrono::milliseconds reported_age(Duration age) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
      std::clamp<Duration>(age, Duration{0}, MemberReport::kAgeMax));
}

void add_dead_part(const std::string& node, WaitFindings::DeadPart part, MemberReport& report) {
  if (part == WaitFindings::DeadPart::None) return;
  const std::string& sign = report.dead_models[node] =
      "all requests for one model or path wait while its processes are idle";
  if (part == WaitFindings::DeadPart::Confirmed)
    report.restarts[node] = {.cause = RestartCause::DeadModel, .text = sign};
}

}  // namespace

MemberReport outage_facts(const std::string& service, const ServiceRecord& record,
                          const OutageJudge& judge, const Texts& errors, Time now) {
  MemberReport report;
  if (const UserHarm& outage = judge.outage(); !outage.clause.empty()) {
    report.outages[service] = {.clause = clause_with_status(outage),
                               .age = reported_age(judge.age_when_found()),
                               .advice = judge.advice()};
  }
  for (const auto& [part, harm] : judge.warnings() | std::views::take(MemberReport::kLossesMax)) {
    const ServicePart losing{service, part};
    report.losses[losing] = loss_report(losing, harm, errors);
  }
  if (const auto ago = judge.lapsed_after(now)) report.lapses[service] = reported_age(*ago);
  std::vector<std::string> bypassed;
  for (const auto& [name, node] : record.nodes.all()) {
    if (now < node->bypassed_until) bypassed.push_back(name);
    add_dead_part(name, explain_waits(*node, now).dead_part, report);
    const auto& activity = node->activity;
    if (activity.dropped_jobs > 0 && now - activity.dropped_at < std::chrono::minutes(1))
      report.dropped_jobs[name] = {.found_at = activity.dropped_at, .count = activity.dropped_jobs};
  }
  if (!bypassed.empty()) report.bypassed[service] = few(bypassed);
  return report;
}

}  // namespace fettle::core
