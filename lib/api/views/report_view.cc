#include "api/views/report_view.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <ranges>

#include "api/request_text.h"
#include "api/views/or_null.h"
#include "core/health/slo.h"

namespace fettle::api {
namespace reporting {
namespace {

using core::LedgerRow;
using core::Outcome;
using core::RowKind;
using nlohmann::ordered_json;

struct Period {
  core::Duration length = std::chrono::days(7);
  std::uint64_t rows_max = 100;
};

Result<Period> period_of(const Question& question) {
  Period period;
  if (const auto given = question.query.find("since"); given != question.query.end()) {
    period.length = to_duration(given->second).value_or(core::Duration{0});
    if (period.length < std::chrono::minutes(5) || period.length > core::kYear)
      return fail(Code::Invalid, "since is a duration from 5m to 365d, such as 7d");
  }
  if (const auto given = question.query.find("limit"); given != question.query.end()) {
    period.rows_max = to_number(given->second).value_or(0);
    if (period.rows_max == 0) return fail(Code::Invalid, "limit is a whole number from 1 on");
  }
  return period;
}

std::string cause_in_words(const core::State& state, Outcome cause) {
  if (cause == Outcome::Exited) return "crashed";
  if (cause == Outcome::NoProgress) return "hung";
  return std::string(in_plain_words(cause, state.level));
}

std::string in_words(const core::State& state, const LedgerRow& row) {
  switch (row.kind) {
    case RowKind::Fault:
      return cause_in_words(state, row.cause) + (row.restarted ? "; restarted" : "");
    case RowKind::PlannedWork:
      return cause_in_words(state, row.cause) + " during planned work";
    case RowKind::Outage:
      return "no request was served";
    case RowKind::Gateway:
      return row.cause == Outcome::Exited ? "its gateway crashed" : "its gateway was down";
    case RowKind::PlannedStop:
      break;
  }
  return "planned stop";
}

std::uint64_t lost_in(const LedgerRow& row) { return row.harm.lost.failed + row.harm.lost.cut; }

std::int64_t length_ms(const core::State& state, const LedgerRow& row) {
  return std::max<std::int64_t>(row.ended.value_or(state.wall).ms - row.began.ms, 0);
}

ordered_json row_view(const core::State& state, const LedgerRow& row) {
  constexpr std::array kKinds{"fault", "planned_work", "outage", "gateway", "planned_stop"};
  return {{"kind", kKinds.at(std::to_underlying(row.kind))},
          {"subject", row.subject.empty() ? ordered_json() : ordered_json(row.subject)},
          {"what", in_words(state, row)},
          {"incident", state.incidents.contains(row.incident) ? ordered_json(row.incident.value)
                                                              : ordered_json()},
          {"began_at", to_string(row.began)},
          {"ended_at", or_null(row.ended)},
          {"length_ms", length_ms(state, row)},
          {"lost", lost_in(row)},
          {"lost_is_estimate", row.kind == RowKind::Gateway && lost_in(row) > 0},
          {"waited", row.harm.saved.all()},
          {"longest_wait_ms", row.harm.longest_wait_ms}};
}

/// Adds the newest rows, and the figures of all. `from`: where the ledger knows the period.
void add_rows(ordered_json& view, const core::State& state, const core::History& history,
              core::WallTime from, std::uint64_t rows_max) {
  ordered_json rows = ordered_json::array();
  std::uint64_t left_out = 0;
  std::int64_t faults = 0;
  std::int64_t ended = 0;
  std::int64_t ended_ms = 0;
  for (const LedgerRow& row : history.rows | std::views::reverse) {
    if (row.ended && *row.ended < from) continue;
    if (row.kind == RowKind::PlannedWork && row.harm.is_none()) continue;
    if (rows.size() < rows_max) {
      rows.push_back(row_view(state, row));
    } else {
      ++left_out;
    }
    if (row.kind == RowKind::PlannedWork || row.kind == RowKind::PlannedStop) continue;
    ++faults;
    if (!row.ended) continue;
    ++ended;
    ended_ms += length_ms(state, row);
  }
  const auto mean = [](std::int64_t sum, std::int64_t count) {
    return count == 0 ? ordered_json() : ordered_json(sum / count);
  };
  view["faults"] = faults;
  view["mtbf_ms"] = mean(std::max<std::int64_t>(state.wall.ms - from.ms, 0), faults);
  view["mttr_ms"] = mean(ended_ms, ended);
  view["rows"] = std::move(rows);
  view["rows_left_out"] = left_out;
}

/// Null: no load balancer counts the service's requests.
ordered_json requests_view(const core::History& history, const core::Fared& fared) {
  if (history.asked.empty() && fared.sum.requests == 0) return {};
  return {{"count", fared.sum.requests + fared.refused()},
          {"lost", fared.sum.lost + fared.refused()},
          {"lost_estimate", fared.sum.estimated + fared.refused()},
          {"waited", fared.sum.saved},
          {"longest_wait_ms", fared.sum.longest_wait_ms}};
}

/// One entry for each stretch of the period. Those from before the history are null.
ordered_json steps_view(const core::State& state, const core::History& history,
                        const core::Fared& fared) {
  const core::Stretches& stretches = core::stretches_for(fared.window_ms);
  const auto& tallies = history.*stretches.tallies;
  const std::int64_t last = state.wall.ms / stretches.ms;
  const std::int64_t first = last - ((fared.window_ms - 1) / stretches.ms);
  ordered_json steps = ordered_json::array();
  for (std::int64_t number = first; number <= last; ++number) {
    if (number < fared.from.ms / stretches.ms) {
      steps.push_back(nullptr);
      continue;
    }
    const core::Tally tally = tallies.contains(number) ? tallies.at(number) : core::Tally{};
    steps.push_back({{"requests", tally.requests}, {"lost", tally.lost}, {"waited", tally.saved}});
  }
  return {{"from", to_string(core::WallTime{first * stretches.ms})},
          {"step_ms", stretches.ms},
          {"counts", std::move(steps)}};
}

ordered_json service_view(const core::State& state, const std::string& name, const Period& period) {
  static const core::History kNone;
  const core::History& history = state.histories.contains(name) ? state.histories.at(name) : kNone;
  const core::Fared fared = core::fared(state, name, period.length);
  const core::WallTime detailed =
      std::max(history.detailed_since.ms == 0 ? state.wall : history.detailed_since, fared.from);
  ordered_json view{
      {"service", name},
      {"from", to_string(fared.from)},
      {"to", to_string(state.wall)},
      {"detailed_from", detailed > fared.from ? ordered_json(to_string(detailed)) : ordered_json()},
      {"availability", or_null(fared.of_time())},
      {"availability_without_planned", or_null(fared.of_time_without_planned())},
      {"requests", requests_view(history, fared)},
      {"down_ms", fared.sum.down_ms - fared.sum.planned_ms},
      {"planned_stops", fared.sum.planned_stops},
      {"planned_ms", fared.sum.planned_ms}};
  add_rows(view, state, history, detailed, period.rows_max);
  view["steps"] = steps_view(state, history, fared);
  return view;
}

}  // namespace
}  // namespace reporting

Result<nlohmann::ordered_json> report_view(const core::State& state, const Question& question,
                                           const std::string& service) {
  FETTLE_TRY(const reporting::Period period, reporting::period_of(question));
  auto services = nlohmann::ordered_json::array();
  for (const core::ServiceSpec& one : state.spec.services) {
    if (service.empty() || one.name == service)
      services.push_back(reporting::service_view(state, one.name, period));
  }
  if (!service.empty() && services.empty())
    return fail(Code::NotFound, "no service named " + service);
  return nlohmann::ordered_json{{"services", std::move(services)}};
}

}  // namespace fettle::api
