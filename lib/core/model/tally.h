// Tally: how a service fared in a stretch of time, and the stretches that are kept of it. Plain
// data; core/health/history.h has how it comes about.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "core/model/gates.h"
#include "core/model/harm.h"
#include "core/model/ledger_row.h"
#include "core/model/time.h"

namespace fettle::core {

/// From `from` until before `to`.
struct WallSpan {
  WallTime from, to;
  friend bool operator==(const WallSpan&, const WallSpan&) = default;
};

struct Tally {
  std::uint64_t requests = 0;  // that ended
  std::uint64_t lost = 0;      // of them: with an error, or cut off
  std::uint64_t down_ms = 0;   // nobody of the service answered
  std::uint64_t outages = 0;   // such times that began
  // Faults of nodes that ended, and how long they took together: until they were seen, until they
  // were over.
  std::uint64_t faults = 0;
  std::uint64_t detected_ms = 0;
  std::uint64_t mended_ms = 0;
  std::uint64_t acknowledged = 0;  // of them by a person, and how long after they were seen
  std::uint64_t acknowledged_ms = 0;
  std::uint64_t gateway_down_ms = 0;  // of `down_ms`: no gateway ran, so no request was counted
  // kGateTrueReports:
  std::uint64_t planned_ms = 0;       // of `down_ms`: as an operator had meant
  std::uint64_t planned_stops = 0;    // such times that began; they are no `outages`
  std::uint64_t estimated = 0;        // of `lost`: last known to be open at a gateway that was lost
  std::uint64_t saved = 0;            // of `requests`
  std::uint64_t longest_wait_ms = 0;  // of those; no sum
  friend bool operator==(const Tally&, const Tally&) = default;

  Tally& operator+=(const Tally& more);
  Tally& operator-=(const Tally& less);
};

/// How many requests a process of a director has counted since it began.
struct Asked {
  std::uint64_t source = 0;   // names the backends: others begin a new count
  std::uint64_t process = 0;  // and the process
  std::uint64_t requests = 0;
  std::uint64_t lost = 0;
  Index seen;  // the log index that the host had applied before it looked
  // kGateTrueReports:
  std::vector<HarmSpell> spells;
  std::uint64_t saved = 0;   // by the gateway, like the next two
  std::uint64_t open = 0;    // now
  bool after_crash = false;  // the process before this one did not end in order
  friend bool operator==(const Asked&, const Asked&) = default;
};

/// The traffic at one of a service's gateways (health/gateway_traffic.h).
struct GatewayTraffic {
  /// The gateway does not run, and the others are watched for its requests.
  struct Absence {
    Time since;
    Time counted_to;                     // its downtime until then is decided
    Time window_from;                    // of `elsewhere`
    Time due = kNever;                   // of the next decision; kNever: none follows
    std::uint64_t own_per_hour = 0;      // its usual requests; 0: not measured yet
    std::uint64_t others_per_hour = 0;   // those of the other gateways
    std::uint64_t elsewhere = 0;         // requests at the other gateways
    std::uint32_t windows_returned = 0;  // in a row, in which its traffic was there
    bool missed = false;                 // in one window it was not
  };
  Time from;
  std::uint64_t requests = 0;  // since `from`
  std::optional<Absence> absence{};
  Time newest;  // kGateMovedTraffic: when `requests` last grew
};

struct History {
  WallTime since;  // nothing is known of the time before
  /// By the number of the stretch since 1970, in UTC.
  std::map<std::int64_t, Tally> days, hours, moments;
  std::map<std::string, Asked> asked;  // as each director's host told last
  std::optional<Time> down_since;      // nobody of the service answers
  Time up_since;                       // the end of the last such time
  // kGateGatewayDowntime:
  bool gateway_down = false;      // the cause of `down_since` is that no gateway runs
  std::vector<WallSpan> counted;  // the newest downtimes, in their order; none overlap
  std::map<std::string, GatewayTraffic> gateways;  // kGateLostHost: by host
  std::optional<Time> gap_since;  // kGateOutageWatch: planned work has stopped its only node
  // kGateTrueReports:
  WallTime detailed_since;      // rows, waits and planned stops are known from here; zero: not yet
  bool planned_down = false;    // the cause of `down_since` is a planned stop
  std::vector<LedgerRow> rows;  // in the order of their detection
  std::vector<UnclaimedHarm> unclaimed;
  std::map<std::string, WallTime> asked_at;  // of `asked`, if that was told at this level
};

template <typename Archive>
void fields(Archive& ar, WallSpan& v) {
  ar(v.from, v.to);
}
template <typename Archive>
void fields(Archive& ar, Tally& v) {
  ar(v.requests, v.lost, v.down_ms, v.outages, v.faults, v.detected_ms, v.mended_ms, v.acknowledged,
     v.acknowledged_ms);
  since(ar, kGateGatewayDowntime, v.gateway_down_ms);
  since(ar, kGateTrueReports, v.planned_ms, v.planned_stops, v.estimated, v.saved,
        v.longest_wait_ms);
}
template <typename Archive>
void fields(Archive& ar, Asked& v) {
  ar(v.source, v.process, v.requests, v.lost, v.seen);
  since(ar, kGateTrueReports, v.spells, v.saved, v.open, v.after_crash);
}
template <typename Archive>
void fields(Archive& ar, GatewayTraffic::Absence& v) {
  ar(v.since, v.counted_to, v.window_from, v.due, v.own_per_hour, v.others_per_hour, v.elsewhere,
     v.windows_returned, v.missed);
}
template <typename Archive>
void fields(Archive& ar, GatewayTraffic& v) {
  ar(v.from, v.requests, v.absence);
  since(ar, kGateMovedTraffic, v.newest);
}
template <typename Archive>
void fields(Archive& ar, History& v) {
  ar(v.since, v.days, v.hours, v.moments, v.asked, v.down_since, v.up_since);
  since(ar, kGateGatewayDowntime, v.gateway_down, v.counted);
  since(ar, kGateLostHost, v.gateways);
  since(ar, kGateOutageWatch, v.gap_since);
  since(ar, kGateTrueReports, v.detailed_since, v.planned_down, v.rows, v.unclaimed, v.asked_at);
}

}  // namespace fettle::core
