#include "core/health/request_counts.h"

#include <algorithm>
#include <utility>

#include "core/health/gateway_traffic.h"
#include "core/health/history.h"
#include "core/health/ledger.h"

namespace fettle::core {
namespace request_counts {
namespace {

/// More than any director answers between two reports: a host that tells of more is wrong.
constexpr std::uint64_t kAskedMax = 1'000'000'000;

Asked bounded(const State& state, const std::string& service, Asked asked) {
  if (state.level < kGateTrueReports)
    return {asked.source, asked.process, asked.requests, asked.lost, asked.seen};
  asked.open = std::min(asked.open, kAskedMax);
  if (asked.spells.size() > kHarmSpellsMax) asked.spells.resize(kHarmSpellsMax);
  for (HarmSpell& spell : asked.spells) {
    spell.age = std::clamp<Duration>(spell.age, Duration{0}, std::chrono::days(1));
    const auto node = state.nodes.find(spell.place);
    if (node == state.nodes.end() || node->second.service != service) spell.place.clear();
  }
  return asked;
}

void take_spells(Applying& ap, const std::string& service, const Asked& before, const Asked& now) {
  for (const HarmSpell& spell : now.spells) {
    const auto known = std::ranges::find(before.spells, spell.id, &HarmSpell::id);
    const Harm more = gain_of(known == before.spells.end() ? Harm{} : known->harm, spell.harm);
    if (more.is_none()) continue;
    const WallTime at{ap.state.wall.ms - to_ms(spell.age)};
    add_tally(history_of(ap.state, service), ap.state.wall,
              {.longest_wait_ms = more.longest_wait_ms});
    record_harm(ap, service, {.node = spell.place, .at = at, .harm = more});
  }
}

/// A request was served, so the causes of resolved faults have not lasted (awaits_request()).
void refute_lasting_causes(State& state, const std::string& service) {
  for (const IncidentRow& row : state.incidents.rows()) {
    if (row.paged && row.resolved && row.service == service && row.value().diagnosis.is_lasting)
      state.incidents.at(row.key).diagnosis.is_lasting = false;
  }
}

void count(Applying& ap, const std::string& service, Tally more) {
  if (more.requests == 0 || more.requests > kAskedMax) return;
  more.lost = std::min(more.lost, more.requests);
  more.saved = std::min(more.saved, more.requests - more.lost);
  add_tally(history_of(ap.state, service), ap.state.wall, more);
  if (ap.state.level >= kGateTrueReports && more.requests > more.lost)
    refute_lasting_causes(ap.state, service);
  ap.touched.insert(service);
}

/// The counts of another load balancer have a past from before Fettle, which is left out. So are
/// those of the gateway below kGateTrueReports.
void take_running_counts(Applying& ap, const std::string& host, const std::string& service,
                         const Asked& asked, bool is_first) {
  History& history = history_of(ap.state, service);
  Asked& before = history.asked.at(host);
  const bool is_detailed = ap.state.level >= kGateTrueReports;
  const bool is_whole = is_detailed && ap.service(service)->traffic.kind == kGatewayKind;
  if (is_first) {
    before = asked;
    count_gateway_requests(ap, service, host, 0);
    if (is_whole)
      count(ap, service, {.requests = asked.requests, .lost = asked.lost, .saved = asked.saved});
    return;
  }
  const bool goes_on = before.process == asked.process;
  const bool anew = (before.source != asked.source && !is_whole) ||
                    (goes_on && (asked.requests < before.requests || asked.lost < before.lost));
  // The saves of a process that was counted before this level are not known.
  if (!history.asked_at.contains(host)) before.saved = asked.saved;
  const Tally more{.requests = asked.requests - (goes_on ? before.requests : 0),
                   .lost = asked.lost - (goes_on ? before.lost : 0),
                   .saved = asked.saved - (goes_on ? std::min(before.saved, asked.saved) : 0)};
  if (goes_on && more.requests == 0) {  // what was lost without one is told with the next
    if (is_detailed) before.source = asked.source;
    before.open = asked.open;
    before.spells = asked.spells;
    return;
  }
  before = asked;
  if (anew || more.requests == 0 || more.requests > kAskedMax) return;
  count_gateway_requests(ap, service, host, more.requests);
  count(ap, service, more);
}

}  // namespace
}  // namespace request_counts

void take_asked(Applying& ap, const std::string& host, const std::string& service,
                const Asked& asked) {
  const Asked now = request_counts::bounded(ap.state, service, asked);
  History& history = history_of(ap.state, service);
  const auto [known, is_first] = history.asked.try_emplace(host);
  const Asked& before = known->second;
  if (now.seen < before.seen) return;  // a late word
  if (!is_first && now.after_crash && now.process != before.process) {
    const Tally cut = cut_with_gateway(history, host);
    add_tally(history, record_gateway_crash(ap.state, service, host, cut.lost), cut);
  }
  request_counts::take_spells(ap, service, before, now);
  request_counts::take_running_counts(ap, host, service, now, is_first);
  if (ap.state.level >= kGateTrueReports) history.asked_at[host] = ap.state.wall;
}

Tally cut_with_gateway(const History& history, const std::string& host) {
  const std::uint64_t open = history.asked.at(host).open;
  return {.requests = open, .lost = open, .estimated = open};
}

}  // namespace fettle::core
