#include "tests/sim/fleets/books.h"

#include <format>

#include "core/health/slo.h"

namespace fettle::sim::fleets {

void check_books(Play& play, const core::State& state) {
  const auto& [service, history] = *state.histories.begin();
  if (std::ranges::any_of(history.asked,
                          [&](const auto& host) { return state.lost.contains(host.first); }))
    return;
  const core::Tally sum = core::fared(state, service, std::chrono::days(7)).sum;
  core::Harm in_rows;
  for (const core::LedgerRow& row : history.rows) in_rows += row.harm;
  const auto [served, rejected, failed, given_up] = play.client_log;
  const std::string figures = std::format(
      "Fettle has {} requests, {} lost and {} saved, and its rows {} and {}; the clients have {} "
      "served, {} rejected, {} failed and {} given up",
      sum.requests, sum.lost, sum.saved, in_rows.lost.failed + in_rows.lost.cut,
      in_rows.saved.all(), served, rejected, failed, given_up);
  play.trace("books", figures);
  // A client that gives up cannot know whether a fault or a healthy queue has kept it waiting.
  const bool balance = sum.requests == served + rejected + failed + given_up &&
                       sum.lost >= failed && sum.lost <= failed + given_up &&
                       in_rows.lost.failed + in_rows.lost.cut <= sum.lost &&
                       in_rows.saved.all() <= sum.saved;
  if (!balance) play.violate("books: " + figures);
}

}  // namespace fettle::sim::fleets
