// The plays of one seed.
#include "base/check.h"
#include "tests/sim/fleets/books.h"
#include "tests/sim/fleets/score.h"
#include "tests/sim/fleets/site.h"
#include "tests/sim/fleets/users.h"

namespace fettle::sim::fleets {
namespace {

/// After the last request and response, longer than any repair or wait for one.
constexpr Instant kEndsWithin = minutes(20);
/// Fettle is watched for so long after all is over, since a wrong verdict may come late.
constexpr Instant kAftermath = seconds(15);

Nodes nodes_of(Play& play) {
  Nodes nodes;
  const Scenario& scenario = play.scenario;
  for (std::size_t i = 0; i < scenario.machines.size(); ++i) {
    nodes.push_back(std::make_unique<Node>(play, i));
  }
  // There the operator gives the order to Fettle, and not to systemd.
  if (play.behind_fettle && scenario.fault == Fault::Restart) return nodes;
  for (const std::size_t i : scenario.faulty) {
    play.clock.at(scenario.fault_at, [&node = *nodes[i]] { node.strike(); });
    if (scenario.fault == Fault::SpinningStart)
      play.clock.at(kGoodStartAt, [&node = *nodes[i]] { node.restart(); });
  }
  return nodes;
}

void run_for(Play& play, Instant length) {
  for (const Instant until = play.clock.now() + length; play.clock.step(until);) {
  }
}

void run_until(Play& play, const std::function<bool()>& is_over) {
  const Instant last = play.scenario.last_request_at;
  while (play.clock.now() < std::max(last, play.served_at) + kEndsWithin && !is_over())
    run_for(play, seconds(5));
}

void play_behind_plain_proxy(Play& play, Balance balance) {
  play.trace("", std::string("=== behind a ") + (balance == Balance::Sticky ? "sticky" : "plain") +
                     " proxy; only what goes wrong");
  Nodes nodes = nodes_of(play);
  Promises promises(play, nodes);
  std::vector<std::unique_ptr<Proxy>> owned;
  Proxies proxies;
  for (std::size_t i = 0; i < play.scenario.members; ++i) {
    proxies.push_back(owned.emplace_back(make_plain_proxy(play, nodes, balance)).get());
  }
  const Users users(play, proxies, promises);
  run_until(play, [&] { return users.are_done(); });
}

void play_behind_fettle(Play& play) {
  play.trace("", "=== behind Fettle");
  play.behind_fettle = true;
  Nodes nodes = nodes_of(play);
  Promises promises(play, nodes);
  Site site(play, nodes, promises);
  const Users users(play, site.gateways(), promises);
  run_until(play, [&] { return users.are_done() && site.is_settled(); });
  run_for(play, kAftermath);
  // The fault may have come only meanwhile.
  if (play.scenario.parts) run_until(play, [&] { return site.is_settled(); });
  if (users.are_done()) check_books(play, site.state());
}

void trace_tally(const Play& play) {
  play.trace("", "lost " + std::to_string(play.tally.lost) + ", computed " +
                     std::to_string(play.tally.computed) + " s for a served work of " +
                     std::to_string(play.tally.served) + " s, p90 of the waits " +
                     seconds_text(from_seconds(play.tally.waits.quantile(0.9))));
}

/// The second start of a head comes too soon for a worker that takes long to listen.
void check_recovery_of_parts(Play& fettle, const Play& plain) {
  const Scenario& scenario = fettle.scenario;
  if (scenario.fault == Fault::None || fettle.clock.now() < scenario.fault_at) return;
  if (!fettle.started_up_at) return fettle.violate("repair: the node never serves again");
  const bool is_plain_crash = scenario.fault == Fault::Kill && !scenario.loses_power() &&
                              scenario.parts->worker_is_ready < seconds(3);
  if (is_plain_crash && plain.started_up_at &&
      *fettle.started_up_at > *plain.started_up_at + seconds(10)) {
    fettle.violate("no harm: a crash takes " +
                   seconds_text(*fettle.started_up_at - *plain.started_up_at) +
                   " longer than under systemd alone");
  }
}

}  // namespace

Outcome run_seed(std::uint64_t seed, bool in_parts, bool tracing, Score& score) {
  const Scenario scenario(seed, in_parts);
  Play plain(scenario, tracing);
  plain.trace("", to_string(scenario));
  play_behind_plain_proxy(plain, Balance::LeastConnections);
  trace_tally(plain);
  Play sticky(scenario, tracing);
  if (is_healthy(seed)) {
    play_behind_plain_proxy(sticky, Balance::Sticky);
    trace_tally(sticky);
  }
  FETTLE_ASSERT(plain.violation.empty() && sticky.violation.empty());
  Play fettle(scenario, tracing);
  play_behind_fettle(fettle);
  trace_tally(fettle);
  if (in_parts) check_recovery_of_parts(fettle, plain);
  score = {.seed = seed,
           .engine = static_cast<std::uint8_t>(scenario.engine),
           .traffic = static_cast<std::uint8_t>(scenario.traffic),
           .fault = static_cast<std::uint8_t>(scenario.fault),
           .is_light = scenario.load <= 0.3,
           .is_vllm = scenario.is_vllm(),
           .has_one_model = std::ranges::max(scenario.requests, {}, &Request::model).model == 0,
           .fettle = fettle.tally,
           .plain = plain.tally,
           .sticky = sticky.tally};
  fettle.counts[Count::Events] =
      fettle.clock.events() + plain.clock.events() + sticky.clock.events();
  fettle.counts[Count::Requests] = scenario.requests.size();
  fettle.counts[Count::NodeMinutes] =
      static_cast<std::uint64_t>(fettle.clock.now() * scenario.machines.size() / minutes(1));
  if (!fettle.violation.empty()) fettle.violation += " [" + to_string(scenario) + "]";
  return {fettle.violation, fettle.hash ^ plain.hash ^ sticky.hash, fettle.counts};
}

}  // namespace fettle::sim::fleets
