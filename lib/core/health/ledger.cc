#include "core/health/ledger.h"

#include <algorithm>
#include <span>
#include <utility>

#include "core/health/history.h"

namespace fettle::core {
namespace ledger {
namespace {

/// Reports are dated a poll and an entry later than what they tell.
constexpr std::int64_t kReportLagMs = 2'000;
/// Requests may fail at a node so long before the first sign that a probe has of its fault.
constexpr std::int64_t kLeadMs = 30'000;
/// A fault is detected within this time, unless `hang_after` is longer than its default.
constexpr std::int64_t kClaimedWithinMs = 900'000;
constexpr std::size_t kUnclaimedMax = 256;

bool is_of_node(const LedgerRow& row) {
  return row.kind == RowKind::Fault || row.kind == RowKind::PlannedWork;
}

/// The newest row that is wanted, or null.
LedgerRow* newest(std::span<LedgerRow> rows, const auto& wanted) {
  const auto found = std::find_if(rows.rbegin(), rows.rend(), wanted);
  return found == rows.rend() ? nullptr : &*found;
}

LedgerRow* open_row_of(History& history, const Incident& incident) {
  return newest(history.rows,
                [&](const LedgerRow& row) { return !row.ended && row.incident == incident.id; });
}

LedgerRow& add_row(const State& state, History& history, LedgerRow row) {
  const std::size_t most = std::min(kLedgerRowsMax, kAllLedgerRowsMax / state.histories.size());
  while (history.rows.size() >= most) {
    const auto oldest = std::ranges::find_if(
        history.rows, [](const LedgerRow& one) { return one.ended.has_value(); });
    if (oldest == history.rows.end()) break;
    history.detailed_since = std::max(history.detailed_since, oldest->ended.value());
    history.rows.erase(oldest);
  }
  return history.rows.emplace_back(std::move(row));
}

/// The row that the harm belongs to; null: none is of that time.
LedgerRow* owner_of(std::span<LedgerRow> rows, const UnclaimedHarm& harm) {
  const auto spans = [&](const LedgerRow& row, std::int64_t lead_ms, std::int64_t lag_ms) {
    return row.began.ms - lead_ms <= harm.at.ms &&
           (!row.ended || harm.at.ms <= row.ended->ms + lag_ms);
  };
  const auto is_at_place = [&](const LedgerRow& row) {
    return is_of_node(row) && (harm.node.empty() || row.subject == harm.node);
  };
  const auto is_downtime = [](const LedgerRow& row) { return row.subject.empty(); };
  const auto find = [&](const auto& fits, std::int64_t lead_ms, std::int64_t lag_ms) {
    return newest(rows,
                  [&](const LedgerRow& row) { return spans(row, lead_ms, lag_ms) && fits(row); });
  };
  if (LedgerRow* row = find(is_at_place, 0, 0)) return row;
  if (LedgerRow* row = find(is_downtime, 0, 0)) return row;
  if (LedgerRow* row = find(is_at_place, harm.node.empty() ? kReportLagMs : kLeadMs, kReportLagMs))
    return row;
  return find(is_downtime, kReportLagMs, kReportLagMs);
}

void charge(Applying& ap, LedgerRow& row, const Harm& harm) {
  row.harm += harm;
  if (!ap.state.incidents.contains(row.incident)) return;
  Incident& incident = ap.state.incidents.at(row.incident);
  incident.lost += harm.lost;
  incident.saved += harm.saved;
  ap.touched.insert(incident.service);
}

/// Only a row that is new, or has been dated back, can own harm that none has owned so far.
void claim_harm(Applying& ap, History& history, LedgerRow& changed) {
  std::erase_if(history.unclaimed, [&](const UnclaimedHarm& one) {
    LedgerRow* row = owner_of({&changed, 1}, one);
    if (row != nullptr) charge(ap, *row, one.harm);
    return row != nullptr || ap.state.wall.ms - one.at.ms > kClaimedWithinMs;
  });
}

/// Users may find a service down before any probe has found the node's fault.
void take_over_outage(Applying& ap, History& history) {
  const auto outage = std::ranges::find_if(
      history.rows, [](const LedgerRow& row) { return row.kind == RowKind::Outage && !row.ended; });
  if (outage == history.rows.end()) return;
  LedgerRow& fault = history.rows.back();
  fault.began = std::min(fault.began, outage->began);
  charge(ap, fault, outage->harm);
  history.rows.erase(outage);
}

bool was_restarted(const State& state, const Incident& incident) {
  const auto restarts = [&](const StepProgress& step) {
    return step.means.does == Does::Restart && step.node == incident.node && step.attempt > 0;
  };
  return std::ranges::any_of(incident.runs, [&](RunId id) {
    return state.runs.contains(id) && state.runs.at(id).mode == Mode::Enforce &&
           std::ranges::any_of(state.runs.at(id).steps, restarts);
  });
}

/// A crash and its gap are reported apart, and a short gap not at all. Returns the newest row of
/// that gateway if `is_same` holds for it, and else a new one for the gap.
LedgerRow& gateway_row(State& state, const std::string& service, const std::string& host,
                       WallSpan gap, const auto& is_same) {
  History& history = history_of(state, service);
  LedgerRow* row = newest(history.rows, [&](const LedgerRow& one) {
    return one.kind == RowKind::Gateway && one.subject == host;
  });
  if (row != nullptr && is_same(*row)) return *row;
  return add_row(state, history,
                 {.kind = RowKind::Gateway, .subject = host, .began = gap.from, .ended = gap.to});
}

}  // namespace
}  // namespace ledger

void record_fault(Applying& ap, const Incident& incident) {
  if (ap.state.level < kGateTrueReports || ap.service(incident.service) == nullptr) return;
  History& history = history_of(ap.state, incident.service);
  if (ledger::open_row_of(history, incident) == nullptr) {
    ledger::add_row(ap.state, history,
                    {.kind = incident.planned ? RowKind::PlannedWork : RowKind::Fault,
                     .subject = incident.node,
                     .incident = incident.id,
                     .began = incident.fault_at});
    if (!incident.planned) ledger::take_over_outage(ap, history);
  }
  LedgerRow& row = *ledger::open_row_of(history, incident);
  row.cause = incident.cause;
  row.began = std::min(row.began, incident.fault_at);
  ledger::claim_harm(ap, history, row);
}

void close_fault(State& state, const Incident& incident) {
  const auto history = state.histories.find(incident.service);
  if (history == state.histories.end()) return;
  LedgerRow* row = ledger::open_row_of(history->second, incident);
  if (row == nullptr) return;
  const WallTime end =
      incident.mttr_ms ? WallTime{incident.fault_at.ms + *incident.mttr_ms} : state.wall;
  row->ended = std::max(row->began, end);
  row->restarted = ledger::was_restarted(state, incident);
}

bool has_open_fault(const State& state, const std::string& service) {
  return std::ranges::any_of(state.histories.at(service).rows, [](const LedgerRow& row) {
    return row.kind == RowKind::Fault && !row.ended;
  });
}

Duration passes_for(const State& state, const NodeState& node) {
  if (state.level < kGateTrueReports || node.verdict != Verdict::Healthy || !node.last_incident ||
      !state.incidents.contains(*node.last_incident))
    return {};
  const Incident& incident = state.incidents.at(*node.last_incident);
  if (incident.isolated_at) return {};
  std::optional<Duration> least;
  for (const auto& [member, held] : node.opinions) {
    for (const ClassOpinion& one : held.classes) {
      const bool shows_end =
          one.question.from == From::Each || one.question.fault_class == incident.fault_class;
      if (!shows_end || one.grade != Verdict::Healthy) continue;
      least = std::min(least.value_or(Duration::max()), one.age + (state.now - held.at));
    }
  }
  // Streaks from before the fault show nothing, and reports have tenths of a second.
  const Duration known = std::chrono::milliseconds(state.wall.ms - incident.detected_at.ms);
  if (!least || *least > known || *least < Duration{0}) return {};
  return std::chrono::floor<std::chrono::duration<std::int64_t, std::deci>>(*least);
}

Duration served_for(const State& state, const std::string& service) {
  Duration longest{0};
  for (const auto& [name, node] : state.nodes) {
    if (node.service == service && node.verdict_at == state.now && node.admin == Admin::InService)
      longest = std::max(longest, passes_for(state, node));
  }
  return longest;
}

void open_downtime(Applying& ap, const std::string& service, RowKind kind, WallTime from) {
  if (ap.state.level < kGateTrueReports) return;
  if (kind == RowKind::Outage && has_open_fault(ap.state, service)) return;
  History& history = history_of(ap.state, service);
  ledger::claim_harm(ap, history,
                     ledger::add_row(ap.state, history, {.kind = kind, .began = from}));
}

void close_downtime(History& history, WallTime at) {
  LedgerRow* row = ledger::newest(
      history.rows, [](const LedgerRow& one) { return !one.ended && one.subject.empty(); });
  if (row != nullptr) row->ended = std::max(row->began, at);
}

void record_gateway_gap(State& state, const std::string& service, const std::string& host,
                        WallSpan gap) {
  if (state.level < kGateTrueReports) return;
  gap = {std::max(gap.from, history_of(state, service).since), std::min(gap.to, state.wall)};
  if (gap.to <= gap.from) return;
  LedgerRow& row = ledger::gateway_row(state, service, host, gap, [&](const LedgerRow& one) {
    return one.ended == one.began ? gap.from <= one.began : gap.from < one.ended;
  });
  const bool had_length = row.ended != row.began;
  row.began = had_length ? std::min(row.began, gap.from) : gap.from;
  row.ended = had_length ? std::max(row.ended.value(), gap.to) : gap.to;
}

WallTime record_gateway_crash(State& state, const std::string& service, const std::string& host,
                              std::uint64_t cut) {
  // Its gap has ended since the process that crashed was last heard, however late this report is.
  const auto& asked_at = history_of(state, service).asked_at;
  const WallTime heard = asked_at.contains(host) ? asked_at.at(host) : WallTime{};
  LedgerRow& row = ledger::gateway_row(
      state, service, host, {state.wall, state.wall},
      [&](const LedgerRow& one) { return one.cause != Outcome::Exited && one.ended > heard; });
  row.cause = Outcome::Exited;
  row.harm.lost.cut += cut;
  return row.began;
}

void record_harm(Applying& ap, const std::string& service, UnclaimedHarm harm) {
  History& history = history_of(ap.state, service);
  if (LedgerRow* row = ledger::owner_of(history.rows, harm))
    return ledger::charge(ap, *row, harm.harm);
  if (history.unclaimed.size() == ledger::kUnclaimedMax)
    history.unclaimed.erase(history.unclaimed.begin());
  history.unclaimed.push_back(std::move(harm));
}

}  // namespace fettle::core
