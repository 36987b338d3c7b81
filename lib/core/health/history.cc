#include "core/health/history.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/health/director_hosts.h"
#include "core/health/gateway_downtime.h"
#include "core/health/incidents.h"
#include "core/health/ledger.h"
#include "core/health/outage_reports.h"
#include "core/health/outages.h"
#include "core/health/request_counts.h"
#include "core/health/serving.h"
#include "core/health/verdicts.h"
#include "core/state/in_place.h"

namespace fettle::core {
namespace {

constexpr std::array kScales{kDays, kHours, kMoments};
/// A fault is not older than this when it is seen.
constexpr Duration kSeenWithin = std::chrono::minutes(10);

/// Drops the oldest tallies, but first those that a wrong clock dated far after `at`.
void trim(std::map<std::int64_t, Tally>& tallies, const Stretches& stretches, WallTime at) {
  const std::int64_t far = at.ms / stretches.ms + std::int64_t(stretches.kept);
  while (tallies.size() > stretches.kept) {
    tallies.erase(tallies.rbegin()->first > far ? std::prev(tallies.end()) : tallies.begin());
  }
}

/// Nobody of the service answered from `from` to `to`.
void add_down(History& history, WallTime from, WallTime to, bool of_gateway,
              bool is_planned = false) {
  for (const Stretches& stretches : kScales) {
    auto& tallies = history.*stretches.tallies;
    const std::int64_t kept = std::int64_t(stretches.kept) * stretches.ms;
    for (std::int64_t at = std::max(from.ms, to.ms - kept); at < to.ms;) {
      const std::int64_t end = std::min(to.ms, (at / stretches.ms + 1) * stretches.ms);
      const auto ms = std::uint64_t(end - at);
      tallies[at / stretches.ms] += {
          .down_ms = ms, .gateway_down_ms = of_gateway ? ms : 0, .planned_ms = is_planned ? ms : 0};
      at = end;
    }
    trim(tallies, stretches, to);
  }
}

constexpr std::size_t kCountedKept = 16;

/// Adds the span to `spans`, which stay in order and do not overlap.
void unite(std::vector<WallSpan>& spans, WallSpan span) {
  std::erase_if(spans, [&](const WallSpan& one) {
    if (one.to < span.from || span.to < one.from) return false;
    span = {std::min(span.from, one.from), std::max(span.to, one.to)};
    return true;
  });
  spans.insert(std::ranges::upper_bound(spans, span.from, {}, &WallSpan::from), span);
  if (spans.size() > kCountedKept) spans.erase(spans.begin());
}

/// The downtime that goes on, as it would be counted if it ended now.
WallSpan open_span(const State& state, const History& history) {
  return {WallTime{state.wall.ms - to_ms(state.now - *history.down_since)}, state.wall};
}

void end_downtime(const State& state, History& history, Duration ago = Duration{0}) {
  WallSpan span = open_span(state, history);
  span.to.ms = std::max(span.from.ms, span.to.ms - to_ms(ago));
  add_down(history, span.from, span.to, std::exchange(history.gateway_down, false),
           std::exchange(history.planned_down, false));
  close_downtime(history, span.to);
  if (state.level >= kGateGatewayDowntime) unite(history.counted, span);
  history.down_since.reset();
  history.up_since = state.now;
}

/// How long ago the node stopped to serve, which was seen only later.
Duration failed_ago(const State& state, const NodeState& node) {
  if (node.verdict == Verdict::Down && node.incident) {
    std::int64_t seen_after = 0;
    for (const Vote& vote : state.incidents.at(*node.incident).votes) {
      if (is_bad(vote.opinion)) seen_after = std::max(seen_after, vote.age_ms);
    }
    return state.now - node.verdict_at + std::chrono::milliseconds(seen_after);
  }
  if (is_owners_gap(state, node.service)) return state.now - node.verdict_at;
  if (node.admin != Admin::InService) {
    return std::chrono::milliseconds(state.wall.ms - node.admin_since.ms);
  }
  return node.unsent_since.ns == 0 ? Duration{0} : state.now - node.unsent_since;
}

/// No node serves because an operator has stopped, restarted or taken out the last one.
bool is_planned_downtime(const State& state, const std::string& service, const Incident* outage) {
  if (state.level < kGateTrueReports || somebody_serves(state, service)) return false;
  const bool is_down = outage != nullptr && outage->verdict == Verdict::Down;
  if (is_service_paused(state, service)) return true;
  if ((is_down && !outage->planned) || has_open_fault(state, service)) return false;
  return is_down || is_owners_gap(state, service) || is_gap_planned(state, service);
}

Tally tally_of(const Incident& incident) {
  const auto time = [](std::int64_t ms) { return std::uint64_t(std::max<std::int64_t>(ms, 0)); };
  Tally tally{.faults = 1,
              .detected_ms = time(incident.mttd_ms),
              .mended_ms = time(incident.mttr_ms.value_or(0))};
  if (!incident.answered) return tally;
  tally.acknowledged = 1;
  tally.acknowledged_ms = time(incident.answered->at.ms - incident.detected_at.ms);
  return tally;
}

/// A fault of a node, and nobody's plan.
bool counts(const State& state, const Incident& incident) {
  return !incident.node.empty() && incident.resolved_at && !incident.planned &&
         find_service(state.spec, incident.service) != nullptr;
}

}  // namespace

Tally& Tally::operator+=(const Tally& more) {
  requests += more.requests;
  lost += more.lost;
  down_ms += more.down_ms;
  outages += more.outages;
  faults += more.faults;
  detected_ms += more.detected_ms;
  mended_ms += more.mended_ms;
  acknowledged += more.acknowledged;
  acknowledged_ms += more.acknowledged_ms;
  gateway_down_ms += more.gateway_down_ms;
  planned_ms += more.planned_ms;
  planned_stops += more.planned_stops;
  estimated += more.estimated;
  saved += more.saved;
  longest_wait_ms = std::max(longest_wait_ms, more.longest_wait_ms);
  return *this;
}

Tally& Tally::operator-=(const Tally& less) {
  const auto take = [](std::uint64_t& from, std::uint64_t what) { from -= std::min(from, what); };
  take(requests, less.requests);
  take(lost, less.lost);
  take(down_ms, less.down_ms);
  take(outages, less.outages);
  take(faults, less.faults);
  take(detected_ms, less.detected_ms);
  take(mended_ms, less.mended_ms);
  take(acknowledged, less.acknowledged);
  take(acknowledged_ms, less.acknowledged_ms);
  take(gateway_down_ms, less.gateway_down_ms);
  return *this;
}

History& history_of(State& state, const std::string& service) {
  History& history = state.histories[service];
  if (history.since.ms == 0) history.since = state.wall;
  if (history.detailed_since.ms == 0 && state.level >= kGateTrueReports)
    history.detailed_since = state.wall;
  return history;
}

void add_tally(History& history, WallTime at, const Tally& more) {
  for (const Stretches& stretches : kScales) {
    auto& tallies = history.*stretches.tallies;
    tallies[at.ms / stretches.ms] += more;
    trim(tallies, stretches, at);
  }
}

Duration unserved_for(const State& state, const std::string& service) {
  Duration last = kSeenWithin;
  for (const auto& [name, node] : state.nodes) {
    if (node.service != service || node.role != NodeRole::Active) continue;
    last = std::min(last, failed_ago(state, node));
  }
  return std::max(last, reported_outage_age(state, service));
}

void note_serving(Applying& ap, const std::string& service) {
  History& history = history_of(ap.state, service);
  const Incident* outage = open_outage(ap.state, service);
  const std::optional<Time> no_gateway = gateways_down_since(ap.state, *ap.service(service));
  const bool planned = !no_gateway && is_planned_downtime(ap.state, service, outage);
  const bool down = no_gateway || planned ||
                    (outage != nullptr && outage->verdict == Verdict::Down) ||
                    is_owners_gap(ap.state, service);
  const bool was_down = history.down_since.has_value();
  const bool was_outage = was_down && !history.planned_down;
  if (down == was_down && no_gateway.has_value() == history.gateway_down &&
      planned == history.planned_down)
    return;
  const bool may_have_lapsed = !down && !history.gateway_down;
  const auto ended_ago = [&] {
    return std::max(reported_lapse(ap.state, service), served_for(ap.state, service));
  };
  if (was_down) end_downtime(ap.state, history, may_have_lapsed ? ended_ago() : Duration{0});
  if (!down) return;
  history.gateway_down = no_gateway.has_value();
  history.planned_down = planned;
  history.down_since = std::max(
      no_gateway ? *no_gateway : ap.state.now - unserved_for(ap.state, service), history.up_since);
  const WallTime from = open_span(ap.state, history).from;
  if (planned) add_tally(history, from, {.planned_stops = 1});
  if (!planned && !was_outage) add_tally(history, from, {.outages = 1});
  if (!no_gateway)
    open_downtime(ap, service, planned ? RowKind::PlannedStop : RowKind::Outage, from);
}

void note_gateway_downtime(Applying& ap, const ServiceSpec& service, const std::string& host) {
  const std::optional<WallSpan> common = common_downtime(ap.state, service, host);
  if (!common) return;
  const State& state = ap.state;
  History& history = history_of(ap.state, service.name);
  // What is older than the kept spans may have been counted.
  const WallTime known =
      history.counted.size() < kCountedKept ? history.since : history.counted.front().from;
  const WallSpan span{std::max(common->from, known), std::min(common->to, state.wall)};
  if (span.to <= span.from) return;
  std::vector<WallSpan> counted = history.counted;
  if (history.down_since) unite(counted, open_span(state, history));
  WallTime at = span.from;
  bool is_new = true;
  for (const WallSpan& one : counted) {
    if (one.to < span.from || span.to < one.from) continue;
    is_new = false;
    if (at < one.from) add_down(history, at, one.from, true);
    at = std::max(at, one.to);
  }
  if (at < span.to) add_down(history, at, span.to, true);
  unite(history.counted, span);
  const Time ended = state.now - std::chrono::milliseconds(state.wall.ms - span.to.ms);
  history.up_since = std::max(history.up_since, ended);
  if (!is_new) return;
  add_tally(history, span.from, {.outages = 1});
  const std::int64_t ms = span.to.ms - span.from.ms;
  ap.happened({.kind = "gateway.was_down",
               .service = service.name,
               .value = std::to_string(ms),
               .reason = "no gateway of " + service.name + " served from " + to_string(span.from) +
                         " to " + to_string(span.to)});
}

void note_partial_downtime(State& state, const std::string& service, Duration length, bool begins) {
  History& history = history_of(state, service);
  add_down(history, WallTime{state.wall.ms - to_ms(length)}, state.wall, true);
  if (begins) add_tally(history, state.wall, {.outages = 1});
}

void note_mended(State& state, const Incident& incident) {
  if (!counts(state, incident)) return;
  add_tally(history_of(state, incident.service), *incident.resolved_at, tally_of(incident));
}

void note_unmended(State& state, const Incident& incident) {
  const auto history = state.histories.find(incident.service);
  if (history == state.histories.end() || !counts(state, incident)) return;
  for (const Stretches& stretches : kScales) {
    auto& tallies = history->second.*stretches.tallies;
    const auto tally = tallies.find(incident.resolved_at->ms / stretches.ms);
    if (tally != tallies.end()) tally->second -= tally_of(incident);
  }
}

void forget_histories(Applying& ap) {
  std::erase_if(ap.state.histories,
                [&](const auto& history) { return ap.service(history.first) == nullptr; });
  for (auto& [name, history] : ap.state.histories) {
    const ServiceSpec& service = *ap.service(name);
    const auto has_left = [&](const auto& one) {
      return !has_director(ap.state, service, one.first);
    };
    std::erase_if(history.asked_at, [&](const auto& one) {
      if (has_left(one) && ap.state.lost.contains(one.first))
        add_tally(history, one.second, cut_with_gateway(history, one.first));
      return has_left(one);
    });
    std::erase_if(history.asked, has_left);
  }
}

}  // namespace fettle::core
