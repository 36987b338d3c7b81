#include "core/health/slo.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "base/text.h"
#include "core/health/history.h"
#include "core/health/observed.h"
#include "core/health/quiet.h"
#include "core/health/request_counts.h"
#include "core/health/standing.h"
#include "core/health/troubles.h"

namespace fettle::core {
namespace {

constexpr double kMillion = 1e6;
constexpr std::int64_t kMsPerHour = 3'600'000;

/// So many times as fast as the budget lasts, in both times: a short one, so that it ends soon
/// after the trouble, and a long one, so that a moment is none. The rates are those of Google's
/// "Site Reliability Workbook": a fiftieth of a month's budget in an hour, a twentieth in six.
struct Burn {
  Duration lately, longer;
  std::uint64_t tenths;
  const char* in;
};
constexpr std::array kBurns{
    Burn{std::chrono::minutes(10), std::chrono::hours(1), 144, "the last hour"},
    Burn{std::chrono::minutes(30), std::chrono::hours(6), 60, "the last 6 hours"}};
constexpr std::uint64_t kLostMin = 10;  // fewer requests are nobody's night

/// People hear of the cause already, or did while the newest losses came.
bool is_explained(const State& state, const std::string& service) {
  constexpr std::int64_t kNewestMs = 35 * 60'000;
  return std::ranges::any_of(state.incidents, [&](const auto& entry) {
    const Incident& incident = entry.second;
    if (incident.service != service || is_hushed(state, incident)) return false;
    if (is_diversion_record(incident)) return false;  // nobody was told of it
    return !incident.resolved_at || state.wall.ms - incident.resolved_at->ms < kNewestMs;
  });
}

std::string lost_of(const Fared& fared) {
  return std::to_string(fared.sum.lost) + " of " + std::to_string(fared.sum.requests) +
         " requests were lost" +
         (fared.refused() == 0
              ? ""
              : ", and about " + std::to_string(fared.refused()) + " more found no gateway");
}

std::string too_fast(const State& state, const ServiceSpec& service, std::uint32_t allowed) {
  for (const Burn& burn : kBurns) {
    const Fared longer = fared(state, service.name, burn.longer);
    const std::uint64_t spent = longer.tenths_spent(allowed);
    if (longer.sum.lost + longer.refused() < kLostMin || spent < burn.tenths) continue;
    if (fared(state, service.name, burn.lately).tenths_spent(allowed) < burn.tenths) continue;
    return service.name + " loses requests " + std::to_string(spent / 10) + " times as fast as " +
           service.slo.availability + " allows: in " + burn.in + " " + lost_of(longer);
  }
  return "";
}

/// `told`: people know it already. It ends only once some of the budget is back.
std::string all_spent(const State& state, const ServiceSpec& service, std::uint32_t allowed,
                      bool told) {
  constexpr std::uint64_t kAll = 10, kMost = 9;  // tenths
  const Fared all = fared(state, service.name, service.slo.window);
  const bool counts = all.sum.lost + all.refused() >= kLostMin || all.sum.requests == 0;
  if (!counts || all.tenths_spent(allowed) < (told ? kMost : kAll)) return "";
  const std::string lost =
      all.sum.requests > 0 ? lost_of(all)
                           : "nobody answered for " +
                                 to_string(Duration(std::chrono::seconds(all.sum.down_ms / 1000)));
  return service.name + " has lost more than " + service.slo.availability + " allows in " +
         to_string(service.slo.window) + ": " + lost;
}

void tell(Applying& ap, const Concern& about, const std::string& text, const std::string& over) {
  text.empty() ? close_trouble(ap, about, over) : open_trouble(ap, about, text);
}

std::optional<double> each(std::uint64_t ms, std::uint64_t times) {
  return times == 0 ? std::nullopt : std::optional(double(ms) / double(times));
}

}  // namespace

const Stretches& stretches_for(std::int64_t ms) {
  return ms <= 6 * kMsPerHour ? kMoments : ms <= 48 * kMsPerHour ? kHours : kDays;
}

std::optional<std::uint32_t> allowed_loss(std::string_view availability) {
  constexpr std::uint32_t kLeast = 50, kMost = 99, kWhole = 1'000'000;
  constexpr std::size_t kDigits = 4;  // behind the point
  if (!availability.ends_with('%')) return std::nullopt;
  availability.remove_suffix(1);
  const std::size_t point = std::min(availability.find('.'), availability.size());
  std::string digits(availability.substr(0, point));
  const std::string_view behind = availability.substr(std::min(point + 1, availability.size()));
  if (digits.size() != 2 || behind.size() > kDigits) return std::nullopt;
  digits.append(behind).append(kDigits - behind.size(), '0');
  std::uint32_t kept = 0;  // of a million
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), kept);
  if (error != std::errc() || end != digits.data() + digits.size()) return std::nullopt;
  const std::uint32_t percent = kept / 10'000;
  return percent < kLeast || percent > kMost ? std::nullopt : std::optional(kWhole - kept);
}

std::uint64_t Fared::refused() const {
  constexpr double kMost = 1e15;
  const double up_ms = std::max(double(ms) - double(sum.gateway_down_ms), 1.0);
  return std::uint64_t(
      std::min(std::ceil(double(sum.requests) * double(sum.gateway_down_ms) / up_ms), kMost));
}

std::optional<double> Fared::of_requests() const {
  if (sum.requests == 0) return std::nullopt;
  const auto [lost, all] = loss();
  return 1 - double(lost) / double(all);
}

std::optional<double> Fared::of_time() const {
  if (ms <= 0) return std::nullopt;
  return 1 - std::min(1.0, double(sum.down_ms) / double(ms));
}

std::optional<double> Fared::of_time_without_planned() const {
  const double meant_ms = double(ms) - double(sum.planned_ms);
  if (meant_ms <= 0) return std::nullopt;
  return 1 - std::min(1.0, double(sum.down_ms - sum.planned_ms) / meant_ms);
}

std::optional<double> Fared::ms_between() const {
  const auto all = std::uint64_t(std::max<std::int64_t>(ms, 0));
  return each(all - std::min(all, sum.down_ms), sum.outages);
}

std::optional<double> Fared::ms_down() const {
  return each(sum.down_ms - sum.planned_ms, sum.outages);
}

double Fared::spent(std::uint32_t allowed) const {
  const auto [lost, all] = loss();
  return all == 0 ? 0 : double(lost) / double(all) * kMillion / allowed;
}

std::pair<std::uint64_t, std::uint64_t> Fared::loss() const {
  if (sum.requests > 0) return {sum.lost + refused(), sum.requests + refused()};
  return {sum.down_ms - sum.planned_ms, std::uint64_t(std::max<std::int64_t>(window_ms, 0))};
}

std::uint64_t Fared::tenths_spent(std::uint32_t allowed) const {
  constexpr std::uint64_t kTenths = 10'000'000;       // of a millionth
  constexpr std::uint64_t kSafe = 1'000'000'000'000;  // times kTenths it fits
  auto [lost, all] = loss();
  for (; lost > kSafe; all /= 2) lost /= 2;
  return all == 0 ? 0 : lost * kTenths / all / allowed;
}

Fared fared(const State& state, const std::string& service, Duration window) {
  Fared found{.from = state.wall, .window_ms = to_ms(window)};
  const auto known = state.histories.find(service);
  if (known == state.histories.end()) return found;
  const History& history = known->second;
  const Stretches& stretches = stretches_for(to_ms(window));
  const std::int64_t now = state.wall.ms / stretches.ms;
  const std::int64_t count = (to_ms(window) + stretches.ms - 1) / stretches.ms;
  const auto& tallies = history.*stretches.tallies;
  for (auto at = tallies.lower_bound(now - count + 1); at != tallies.end(); ++at) {
    if (at->first <= now) found.sum += at->second;
  }
  found.from = std::max(history.since, WallTime{(now - count + 1) * stretches.ms});
  if (history.down_since) {
    const std::int64_t down = to_ms(state.now - *history.down_since);
    const auto ms = std::uint64_t(std::min(down, state.wall.ms - found.from.ms));
    found.sum += {.down_ms = ms, .gateway_down_ms = history.gateway_down ? ms : 0,
                  .planned_ms = history.planned_down ? ms : 0};
  }
  const ServiceSpec* spec = find_service(state.spec, service);
  for (const auto& [host, at] : history.asked_at) {
    if (spec != nullptr && at >= found.from && is_host_gone(state, *spec, host))
      found.sum += cut_with_gateway(history, host);
  }
  found.ms = std::max<std::int64_t>(state.wall.ms - found.from.ms, 0);
  return found;
}

bool needs_watch(const State& state, const std::string& name) {
  const auto history = state.histories.find(name);
  const bool told = std::ranges::any_of(state.troubles, [&](const auto& open) {
    return open.first.trouble == Trouble::Budget && open.first.service == name;
  });
  return told || (history != state.histories.end() && history->second.asked.empty());
}

void watch_budget(Applying& ap, const std::string& name) {
  const ServiceSpec* service = ap.service(name);
  const Concern fast{.trouble = Trouble::Budget, .service = name, .thing = "fast"};
  const Concern spent{.trouble = Trouble::Budget, .service = name, .thing = "spent"};
  const auto allowed = allowed_loss(service->slo.availability);
  if (!allowed) {
    for (const Concern& about : {fast, spent}) close_trouble(ap, about, name + " promises nothing");
    return;
  }
  const bool explained = is_explained(ap.state, name);
  tell(ap, fast, explained ? "" : too_fast(ap.state, *service, *allowed),
       explained ? "an incident of " + name + " explains it" : name + " loses few requests again");
  tell(ap, spent, all_spent(ap.state, *service, *allowed, ap.state.troubles.contains(spent)),
       name + " keeps what it promises again: " + service->slo.availability);
}

Time budget_due(const State& state) {
  const bool any = std::ranges::any_of(
      state.troubles, [](const auto& open) { return open.first.trouble == Trouble::Budget; });
  if (!any) return kNever;
  constexpr Duration kSoonest = std::chrono::seconds(10);  // a clock that is set back stands still
  const std::chrono::milliseconds next(kMoments.ms - state.wall.ms % kMoments.ms);
  return state.now + std::max<Duration>(next, kSoonest);
}

}  // namespace fettle::core
