#include "api/views/slo_views.h"

#include <nlohmann/json.hpp>

#include "api/request_text.h"
#include "api/views/or_null.h"
#include "core/health/history.h"
#include "core/health/slo.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

constexpr std::string_view kSlo = "/v1/slo";
constexpr std::string_view kOneSlo = "/v1/slo/";

ordered_json mean(std::uint64_t sum, std::uint64_t count) {
  return count == 0 ? ordered_json() : ordered_json(sum / count);
}

/// What it may lose in the window, and how much of that is lost.
ordered_json budget_of(const core::State& state, const core::ServiceSpec& service,
                       const core::Fared& fared) {
  const auto allowed = core::allowed_loss(service.slo.availability);
  if (!allowed) return {};
  constexpr std::uint64_t kMillion = 1'000'000;
  const auto burning = [&](core::Duration lately) {
    return core::fared(state, service.name, lately).spent(*allowed);
  };
  return {{"requests", fared.sum.requests * *allowed / kMillion},
          {"time_ms", std::uint64_t(fared.window_ms) * *allowed / kMillion},
          {"spent", fared.spent(*allowed)},
          {"burn_rate_1h", burning(std::chrono::hours(1))},
          {"burn_rate_6h", burning(std::chrono::hours(6))}};
}

ordered_json service_view(const core::State& state, const core::ServiceSpec& service,
                          core::Duration window) {
  const core::Fared fared = core::fared(state, service.name, window);
  const core::Tally& sum = fared.sum;
  return {{"service", service.name},
          {"window", core::to_string(window)},
          {"from", to_string(fared.from)},
          {"promised", service.slo.availability.empty() ? ordered_json()
                                                        : ordered_json(service.slo.availability)},
          {"by_requests",
           {{"availability", or_null(fared.of_requests())},
            {"requests", sum.requests},
            {"lost", sum.lost},
            {"refused_estimate", fared.refused()},
            {"cut_estimate", sum.estimated}}},
          {"by_time",
           {{"availability", or_null(fared.of_time())},
            {"down_ms", sum.down_ms},
            {"gateway_down_ms", sum.gateway_down_ms},
            {"planned_ms", sum.planned_ms},
            {"outages", sum.outages},
            {"mtbf_ms", or_null(fared.ms_between())},
            {"mttr_ms", or_null(fared.ms_down())}}},
          {"budget", budget_of(state, service, fared)},
          {"faults",
           {{"count", sum.faults},
            {"mttd_ms", mean(sum.detected_ms, sum.faults)},
            {"mtta_ms", mean(sum.acknowledged_ms, sum.acknowledged)},
            {"mttr_ms", mean(sum.mended_ms, sum.faults)}}}};
}

}  // namespace

ordered_json users_around(const core::State& state, const core::Incident& incident) {
  ordered_json list = ordered_json::array();
  const auto history = state.histories.find(incident.service);
  if (history == state.histories.end()) return list;
  constexpr std::int64_t kBefore = 30 * 60'000, kAfter = 15 * 60'000;
  const std::int64_t from = incident.fault_at.ms - kBefore;
  const std::int64_t to = incident.resolved_at.value_or(state.wall).ms + kAfter;
  const auto& moments = history->second.moments;
  const bool kept = !moments.empty() && moments.begin()->first * core::kMoments.ms <= from;
  const core::Stretches& stretches = kept ? core::kMoments : core::kHours;
  for (const auto& [number, tally] : history->second.*stretches.tallies) {
    const std::int64_t at = number * stretches.ms;
    if (at + stretches.ms <= from || at > to) continue;
    list.push_back({{"at", to_string(core::WallTime{at})},
                    {"ms", stretches.ms},
                    {"requests", tally.requests},
                    {"lost", tally.lost}});
  }
  return list;
}

bool is_slo(std::string_view path) { return path == kSlo || path.starts_with(kOneSlo); }

Result<ordered_json> slo_view(const core::State& state, const Question& question) {
  std::optional<core::Duration> window;
  if (const auto given = question.query.find("window"); given != question.query.end()) {
    window = to_duration(given->second);
    if (!window || *window < std::chrono::minutes(5) || *window > core::kYear) {
      return fail(Code::Invalid, "window is a duration from 5m to 365d, such as 7d");
    }
  }
  const bool all = question.path == kSlo;
  const std::string name = all ? "" : question.path.substr(kOneSlo.size());
  ordered_json services = ordered_json::array();
  for (const core::ServiceSpec& service : state.spec.services) {
    if (!all && service.name != name) continue;
    services.push_back(service_view(state, service, window.value_or(service.slo.window)));
  }
  if (!all && services.empty()) return fail(Code::NotFound, "no service named " + name);
  return ordered_json{{"services", std::move(services)}};
}

}  // namespace fettle::api
