// Ledger: a row for each fault and stop of a service, with the requests that it delayed or ended.
// With the tallies of history.h it is all that `fettle report` reads, and it gives the incidents
// their counts. Steps of apply(), from kGateTrueReports on.
//
// A load balancer reports when and where requests met trouble (model/harm.h). That belongs to the
// row of that time and node. It waits for one, since a fault is detected after its first harm.
#pragma once

#include <cstddef>
#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// The oldest rows go beyond these: of one service, and of all together.
inline constexpr std::size_t kLedgerRowsMax = 10'000;
inline constexpr std::size_t kAllLedgerRowsMax = 100'000;

/// The incident's node has a bad verdict. Opens the row of its present fault, or updates that.
void record_fault(Applying& ap, const Incident& incident);
/// That fault is over.
void close_fault(State& state, const Incident& incident);
/// A node of the service has a fault that nobody has planned.
bool has_open_fault(const State& state, const std::string& service);

/// For how long the probes that had failed have passed at a node that has recovered in traffic. Its
/// verdict waits for several passes, and users are served meanwhile.
Duration passes_for(const State& state, const NodeState& node);
/// The same for a service, if its first node has recovered with this entry; else zero.
Duration served_for(const State& state, const std::string& service);

/// No node has served since `from`. An Outage gets a row only while no fault explains it.
void open_downtime(Applying& ap, const std::string& service, RowKind kind, WallTime from);
void close_downtime(History& history, WallTime at);

/// The gateway on `host` did not serve in that time.
void record_gateway_gap(State& state, const std::string& service, const std::string& host,
                        WallSpan gap);
/// That gateway is back after a crash, which has cut so many requests. Returns when it crashed.
WallTime record_gateway_crash(State& state, const std::string& service, const std::string& host,
                              std::uint64_t cut);

void record_harm(Applying& ap, const std::string& service, UnclaimedHarm harm);

}  // namespace fettle::core
