#include "core/health/gateway_traffic.h"

#include <algorithm>
#include <vector>

#include "base/text.h"
#include "core/health/director_hosts.h"
#include "core/health/gateway_downtime.h"
#include "core/health/history.h"
#include "core/health/troubles.h"

namespace fettle::core {
namespace gateway_traffic {
namespace {

using Absence = GatewayTraffic::Absence;

constexpr std::uint64_t kHourMs = 3'600'000;
/// Hosts' counts of requests enter the log at least so often.
constexpr Duration kGatewayCountsEvery = std::chrono::seconds(3);
/// The usual rate is that of about this time.
constexpr Duration kUsualOver = std::chrono::minutes(10);
/// And of at least half so many requests, at all gateways together.
constexpr std::uint64_t kUsualRequests = 100;
/// One decision takes this time, and long enough to expect so many of the missing requests.
constexpr Duration kWindowMin = std::chrono::seconds(30);
constexpr std::uint64_t kExpectedMin = 5;
/// After so many windows in a row the traffic has moved for good, and it was no burst.
constexpr std::uint32_t kWindowsOfAMove = 3;

bool has_several(const State& state, const ServiceSpec& service) {
  return state.level >= kGateLostHost && service.traffic.kind == kGatewayKind &&
         !state.on_its_own && director_hosts(state, service).size() > 1;
}

std::uint64_t per_hour(std::uint64_t requests, Duration length) {
  constexpr std::int64_t kShortestMs = 1000;
  return requests * kHourMs / static_cast<std::uint64_t>(std::max(to_ms(length), kShortestMs));
}

/// A gateway that is counted for the first time joins the others' period.
GatewayTraffic first_count(const State& state, const History& history) {
  const bool joins = state.level >= kGateMovedTraffic && !history.gateways.empty();
  return {.from = joins ? history.gateways.begin()->second.from : state.now};
}

/// Its counts no longer arrive, so its last rate is kept until an absence has measured that.
bool is_out_of_date(const State& state, const std::string& host, const GatewayTraffic& traffic) {
  return traffic.absence ? traffic.absence->window_from == Time{} : state.lost.contains(host);
}

/// Drops the older half of the period at all gateways at once, so that their rates add up to the
/// service's. Users have left a gateway that had none in the newer half.
void forget_old_requests(const State& state, History& history, const std::string& host) {
  const GatewayTraffic& own = history.gateways.at(host);
  if (is_out_of_date(state, host, own)) return;
  const auto total = [&] {
    std::uint64_t sum = 0;
    for (const auto& [name, one] : history.gateways) sum += one.requests;
    return sum;
  };
  while (state.now - own.from > kUsualOver && total() >= kUsualRequests) {
    for (auto& [name, one] : history.gateways) {
      if (is_out_of_date(state, name, one)) continue;
      one.from = state.now - ((state.now - one.from) / 2);
      const bool is_left = one.newest < one.from && one.requests >= 2 * kExpectedMin;
      one.requests = is_left ? 0 : one.requests / 2;
    }
  }
}

void begin_window(Absence& absence, Time now) {
  absence.window_from = now;
  absence.elsewhere = 0;
  absence.due = kNever;
  if (absence.own_per_hour == 0 || absence.windows_returned >= kWindowsOfAMove) return;
  const std::chrono::milliseconds expected_in(kExpectedMin * kHourMs / absence.own_per_hour);
  absence.due = now + std::max<Duration>(kWindowMin, expected_in);
}

void measure_usual_rates(const History& history, GatewayTraffic& own, Time now) {
  Absence& absence = own.absence.value();
  absence.own_per_hour = per_hour(own.requests, absence.since - own.from);
  for (const auto& [host, other] : history.gateways) {
    if (!other.absence) absence.others_per_hour += per_hour(other.requests, now - other.from);
  }
}

/// The traffic has reappeared if the others have gained half of it.
void judge_window(State& state, const std::string& service, GatewayTraffic& traffic) {
  Absence& absence = traffic.absence.value();
  const std::uint64_t rate = per_hour(absence.elsewhere, state.now - absence.window_from);
  const Time from = std::exchange(absence.counted_to, state.now);
  if (2 * rate >= (2 * absence.others_per_hour) + absence.own_per_hour) {
    ++absence.windows_returned;
    return;
  }
  absence.windows_returned = 0;
  if (state.level >= kGateMovedTraffic) {
    // No other gateway has counted the requests that it missed.
    const auto missed_ms = static_cast<std::uint64_t>(to_ms(state.now - from));
    traffic.requests += absence.own_per_hour * missed_ms / kHourMs;
    traffic.newest = state.now;
  }
  const History& history = state.histories.at(service);
  if (history.down_since) return;  // the whole service's downtime counts already
  std::uint64_t all_per_hour = absence.others_per_hour;
  for (const auto& [host, one] : history.gateways) {
    if (one.absence && one.absence->due != kNever) all_per_hour += one.absence->own_per_hour;
  }
  constexpr std::int64_t kWhole = 1000;
  const auto share = static_cast<std::int64_t>(absence.own_per_hour * kWhole / all_per_hour);
  note_partial_downtime(state, service,
                        (state.now - std::max(from, history.up_since)) / kWhole * share,
                        !std::exchange(absence.missed, true));
}

void watch_one(Applying& ap, const ServiceSpec& service, const std::string& host,
               GatewayTraffic& traffic) {
  State& state = ap.state;
  const std::optional<Time> down = gateway_down_since(state, service, host);
  if (!traffic.absence) {
    // The leader's last counts from before the failure arrive first.
    if (down)
      traffic.absence = {
          .since = *down, .counted_to = *down, .due = state.now + kGatewayCountsEvery};
    return;
  }
  Absence& absence = *traffic.absence;
  if (!down) {
    const bool has_counts = state.now - absence.window_from >= 3 * kGatewayCountsEvery;
    if (absence.own_per_hour > 0 && absence.due != kNever && (absence.missed || has_counts))
      judge_window(state, service.name, traffic);
    if (state.level < kGateMovedTraffic)
      traffic.from = std::min(traffic.from + (state.now - absence.since), state.now);
    return traffic.absence.reset();
  }
  if (absence.due > state.now) return;
  if (absence.own_per_hour == 0) {
    measure_usual_rates(state.histories.at(service.name), traffic, state.now);
  } else {
    judge_window(state, service.name, traffic);
  }
  begin_window(absence, state.now);
  if (!state.troubles.contains(about_member(host)) || !state.lost.contains(host)) return;
  Incident& incident = state.incidents.at(state.troubles.at(about_member(host)));
  // A critical alert has named the host and its gateway already, so no second one is sent.
  if (absence.missed && incident.told_critical) incident.told.severity = Severity::Critical;
  update_trouble(ap, about_member(host), lost_host_text(state, host),
                 absence.missed ? Severity::Critical : incident.severity);
}

Absence absence_of(const State& state, const std::string& service, const std::string& host) {
  const auto history = state.histories.find(service);
  if (history == state.histories.end() || !history->second.gateways.contains(host)) return {};
  return history->second.gateways.at(host).absence.value_or(Absence{});
}

}  // namespace
}  // namespace gateway_traffic

void count_gateway_requests(Applying& ap, const std::string& service, const std::string& host,
                            std::uint64_t more) {
  if (!gateway_traffic::has_several(ap.state, *ap.service(service))) return;
  const Time now = ap.state.now;
  History& history = ap.state.histories.at(service);
  auto& gateways = history.gateways;
  const auto [entry, is_new] =
      gateways.try_emplace(host, gateway_traffic::first_count(ap.state, history));
  if (is_new) return;  // it is not known in what time they came
  GatewayTraffic& own = entry->second;
  if (ap.state.level >= kGateMovedTraffic) {
    own.newest = now;
    gateway_traffic::forget_old_requests(ap.state, history, host);
  } else {
    while (!own.absence && now - own.from > gateway_traffic::kUsualOver)
      own = {.from = now - ((now - own.from) / 2), .requests = own.requests / 2};
  }
  own.requests += more;
  for (auto& [name, other] : gateways) {
    if (other.absence && !own.absence) other.absence->elsewhere += more;
  }
}

void watch_gateway_traffic(Applying& ap, const ServiceSpec& service) {
  const auto history = ap.state.histories.find(service.name);
  if (history == ap.state.histories.end()) return;
  auto& gateways = history->second.gateways;
  if (!gateway_traffic::has_several(ap.state, service)) return gateways.clear();
  std::erase_if(gateways,
                [&](const auto& one) { return !has_director(ap.state, service, one.first); });
  for (const auto& [host, asked] : history->second.asked)
    gateways.try_emplace(host, gateway_traffic::first_count(ap.state, history->second));
  for (auto& [host, traffic] : gateways) gateway_traffic::watch_one(ap, service, host, traffic);
}

Time gateway_traffic_due(const State& state) {
  Time due = kNever;
  for (const auto& [service, history] : state.histories) {
    for (const auto& [host, traffic] : history.gateways) {
      if (traffic.absence) due = std::min(due, traffic.absence->due);
    }
  }
  return due;
}

std::string lost_host_text(const State& state, const std::string& host) {
  std::string text = "member " + host + " is lost: " + state.lost.at(host).reason;
  if (state.level < kGateLostHost) return text;
  std::vector<std::string> services;
  bool missing = false;
  bool moved = false;
  for (const ServiceSpec& service : state.spec.services) {
    if (service.traffic.kind != kGatewayKind || !has_director(state, service, host)) continue;
    services.push_back(service.name + " at " + service.traffic.place);
    const auto absence = gateway_traffic::absence_of(state, service.name, host);
    missing = missing || (absence.missed && absence.windows_returned == 0);
    moved = moved || absence.windows_returned > 0;
  }
  if (!services.empty()) {
    const char* otherwise =
        moved ? "is down, and its requests now reach another" : "may be down too";
    text = "member " + host + " is lost. Its gateway (" + few(services) + ") " +
           (missing ? "is down, and its requests reach no other" : otherwise);
  }
  return state.freezes.empty() ? text : text + ". It may not know of the freeze";
}

}  // namespace fettle::core
