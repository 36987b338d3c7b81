#include "core/health/history.h"

#include <algorithm>
#include <array>

#include "core/health/director_hosts.h"
#include "core/health/incidents.h"
#include "core/health/outage_reports.h"
#include "core/health/verdicts.h"

namespace fettle::core {
namespace {

constexpr std::array kScales{kDays, kHours, kMoments};
/// More than any director answers between two reports: a host that tells of more is wrong.
constexpr std::uint64_t kAskedMax = 1'000'000'000;
/// A fault is not older than this when it is seen.
constexpr Duration kSeenWithin = std::chrono::minutes(10);

History& history_of(State& state, const std::string& service) {
  History& history = state.histories[service];
  if (history.since.ms == 0) history.since = state.wall;
  return history;
}

/// Drops the oldest tallies, but first those that a wrong clock dated far after `at`.
void trim(std::map<std::int64_t, Tally>& tallies, const Stretches& stretches, WallTime at) {
  const std::int64_t far = at.ms / stretches.ms + std::int64_t(stretches.kept);
  while (tallies.size() > stretches.kept) {
    tallies.erase(tallies.rbegin()->first > far ? std::prev(tallies.end()) : tallies.begin());
  }
}

void add(History& history, WallTime at, const Tally& more) {
  for (const Stretches& stretches : kScales) {
    auto& tallies = history.*stretches.tallies;
    tallies[at.ms / stretches.ms] += more;
    trim(tallies, stretches, at);
  }
}

/// Nobody of the service answered from `from` to `to`.
void add_down(History& history, WallTime from, WallTime to) {
  for (const Stretches& stretches : kScales) {
    auto& tallies = history.*stretches.tallies;
    const std::int64_t kept = std::int64_t(stretches.kept) * stretches.ms;
    for (std::int64_t at = std::max(from.ms, to.ms - kept); at < to.ms;) {
      const std::int64_t end = std::min(to.ms, (at / stretches.ms + 1) * stretches.ms);
      tallies[at / stretches.ms].down_ms += std::uint64_t(end - at);
      at = end;
    }
    trim(tallies, stretches, to);
  }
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
  if (node.admin != Admin::InService) {
    return std::chrono::milliseconds(state.wall.ms - node.admin_since.ms);
  }
  return node.unsent_since.ns == 0 ? Duration{0} : state.now - node.unsent_since;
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
  return *this;
}

void take_asked(Applying& ap, const std::string& host, const std::string& service,
                const Asked& asked) {
  History& history = history_of(ap.state, service);
  const auto [known, first] = history.asked.emplace(host, asked);
  Asked& before = known->second;
  if (first || asked.seen < before.seen) return;  // what came before is not known; a late word
  const bool goes_on = before.process == asked.process;
  const bool anew = before.source != asked.source ||
                    (goes_on && (asked.requests < before.requests || asked.lost < before.lost));
  const Asked more{.requests = asked.requests - (goes_on ? before.requests : 0),
                   .lost = asked.lost - (goes_on ? before.lost : 0)};
  if (goes_on && more.requests == 0) return;  // what was lost without one is told with the next
  before = asked;
  if (anew || more.requests == 0 || more.requests > kAskedMax) return;
  add(history, ap.state.wall,
      {.requests = more.requests, .lost = std::min(more.lost, more.requests)});
  ap.touched.insert(service);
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
  const bool down = outage != nullptr && outage->verdict == Verdict::Down;
  if (down == history.down_since.has_value()) return;
  if (down) {
    history.down_since = std::max(ap.state.now - unserved_for(ap.state, service), history.up_since);
    const std::int64_t ago = to_ms(ap.state.now - *history.down_since);
    return add(history, WallTime{ap.state.wall.ms - ago}, {.outages = 1});
  }
  const std::int64_t lasted = to_ms(ap.state.now - *history.down_since);
  add_down(history, WallTime{ap.state.wall.ms - lasted}, ap.state.wall);
  history.down_since.reset();
  history.up_since = ap.state.now;
}

void note_mended(State& state, const Incident& incident) {
  if (!counts(state, incident)) return;
  add(history_of(state, incident.service), *incident.resolved_at, tally_of(incident));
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
    std::erase_if(history.asked,
                  [&](const auto& host) { return !has_director(ap.state, service, host.first); });
  }
}

}  // namespace fettle::core
