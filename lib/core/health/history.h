// History: what is kept of how each service fared, long after its incidents are forgotten: days for
// more than a year, hours for two days, five minutes each for six hours. `fettle slo` goes by it
// (core/health/slo.h). request_counts.h adds the requests, and ledger.h the rows. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

inline std::int64_t to_ms(Duration duration) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

/// Stretches of one length, of which the newest are kept.
struct Stretches {
  std::map<std::int64_t, Tally> History::* tallies;
  std::int64_t ms;
  std::size_t kept;
};
inline constexpr Stretches kDays{&History::days, 86'400'000, 400};
inline constexpr Stretches kHours{&History::hours, 3'600'000, 49};
inline constexpr Stretches kMoments{&History::moments, 300'000, 73};

/// It begins now if the service has none.
History& history_of(State& state, const std::string& service);
void add_tally(History& history, WallTime at, const Tally& more);

/// How long ago the last of its servers failed, or its reported outage began.
Duration unserved_for(const State& state, const std::string& service);
/// Keeps since when nobody of the service answers, or for how long nobody did.
void note_serving(Applying& ap, const std::string& service);
/// The gateway on `host` has reported a past downtime. Counts what was not counted of it.
void note_gateway_downtime(Applying& ap, const ServiceSpec& service, const std::string& host);
/// Some users found no gateway until now, which counts like `length` for all. `begins`: a new
/// outage.
void note_partial_downtime(State& state, const std::string& service, Duration length, bool begins);
/// The fault of a node is over.
void note_mended(State& state, const Incident& incident);
/// It only seemed to be over.
void note_unmended(State& state, const Incident& incident);
/// Of services that are not in the spec any more.
void forget_histories(Applying& ap);

}  // namespace fettle::core
