// LedgerRow: one fault or stop of a service, with what it cost users. It has no user's text, and
// outlasts the incident. Plain data; health/ledger.h writes it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "core/model/harm.h"
#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

enum class RowKind : std::uint8_t {
  Fault,        // of a node
  PlannedWork,  // a node failed while an operator had it out of traffic, or in a drill
  Outage,       // users were not served, though no node had a fault
  Gateway,      // a host's gateway did not serve
  PlannedStop   // no node served, as an operator had meant
};
constexpr RowKind enum_last(RowKind /*any*/) { return RowKind::PlannedStop; }

struct LedgerRow {
  RowKind kind = RowKind::Fault;
  std::string subject;     // the node, or the gateway's host; empty: the whole service
  IncidentId incident{0};  // 0: it has none
  /// Of a node's fault. For a gateway it is Exited after a crash, and else Pass.
  Outcome cause = Outcome::Pass;
  bool restarted = false;  // by Fettle
  WallTime began;
  std::optional<WallTime> ended;
  Harm harm;
};

/// Harm whose fault may not have been detected yet.
struct UnclaimedHarm {
  std::string node;  // empty: no node could take the requests
  WallTime at;
  Harm harm;
};

template <typename Archive>
void fields(Archive& ar, LedgerRow& v) {
  ar(v.kind, v.subject, v.incident, v.cause, v.restarted, v.began, v.ended, v.harm);
}
template <typename Archive>
void fields(Archive& ar, UnclaimedHarm& v) {
  ar(v.node, v.at, v.harm);
}

}  // namespace fettle::core
