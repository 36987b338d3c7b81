#include "tests/sim/fleets/books.h"

#include <algorithm>
#include <format>

#include "core/health/slo.h"

namespace fettle::sim::fleets {
namespace {

void check_counts(Play& play, const core::Tally& sum, const core::History& history) {
  core::Harm in_rows;
  for (const core::LedgerRow& row : history.rows) in_rows += row.harm;
  const auto [served, rejected, failed, given_up, saved, moved] = play.client_log;
  const std::string figures = std::format(
      "Fettle has {} requests, {} lost and {} saved, and its rows {} and {}; the clients have {} "
      "served ({} saved, {} moved), {} rejected, {} failed and {} given up",
      sum.requests, sum.lost, sum.saved, in_rows.lost.failed + in_rows.lost.cut,
      in_rows.saved.all(), served, saved, moved, rejected, failed, given_up);
  play.trace("books", figures);
  // A client that gives up cannot know whether a fault or a healthy queue has kept it waiting. Nor
  // does the wire show whether a request was moved from a hung node or from a long queue.
  const bool balance = sum.requests == served + rejected + failed + given_up &&
                       sum.lost >= failed && sum.lost <= failed + given_up && sum.saved >= saved &&
                       sum.saved <= saved + moved + rejected + given_up &&
                       in_rows.lost.failed + in_rows.lost.cut <= sum.lost &&
                       in_rows.saved.all() <= sum.saved;
  if (!balance) play.violate("books: " + figures);
}

/// A row may begin before the fault that was drawn, if the node was overloaded by then.
void check_beginnings(Play& play, const core::State& state, const core::History& history) {
  constexpr Instant kWithin = seconds(2);
  const auto instant_of = [&](core::WallTime time) {
    return Play::instant_of(state.now) - milliseconds(state.wall.ms - time.ms);
  };
  for (const auto& [node, gap] : play.gaps) {
    const auto row = std::ranges::find(history.rows, node, &core::LedgerRow::subject);
    if (row == history.rows.end() || !gap.from) continue;
    const Instant late = instant_of(row->began) - *gap.from;
    const std::string times = std::format(
        "the row of {} begins {} after its fault, and ends {} after its next good response", node,
        seconds_text(late),
        row->ended && gap.to ? seconds_text(instant_of(*row->ended) - *gap.to) : "?");
    play.trace("books", times);
    if (play.scenario.crashes() && !play.scenario.parts && late > kWithin)
      play.violate("books: " + times);
  }
}

}  // namespace

void check_books(Play& play, const core::State& state) {
  const auto& [service, history] = *state.histories.begin();
  if (std::ranges::any_of(history.asked,
                          [&](const auto& host) { return state.lost.contains(host.first); }))
    return;
  check_counts(play, core::fared(state, service, std::chrono::days(7)).sum, history);
  check_beginnings(play, state, history);
}

}  // namespace fettle::sim::fleets
