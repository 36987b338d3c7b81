// Diversion: what the group remembers of a node that is suspected, or was a moment ago.
#pragma once

#include <set>
#include <string>

#include "base/bytes.h"
#include "core/model/diversion.h"
#include "core/model/gates.h"
#include "core/model/time.h"

namespace fettle::core {

struct Diversion {
  std::string service;
  DivertCause cause = DivertCause::None;  // None: the suspicion has ended
  std::set<std::string> witnesses;        // the members whose load balancers show it
  bool active = false;                    // the node is to get no new requests
  WallTime since;                         // of `active`
  Time began;                             // of the first of several diversions in a row; zero: none
  Time alert_at = kNever;
  Time forget_at = kNever;  // a diversion before then continues the row
  Time spared_until;        // an operator gave the node its traffic back
  bool observed = false;    // it would be `active`, but its service is in observe mode
};

template <typename Archive>
void fields(Archive& archive, Diversion& one) {
  archive(one.service, one.cause, one.witnesses, one.active, one.since, one.began, one.alert_at,
          one.forget_at, one.spared_until);
  since(archive, kGateObserve, one.observed);
}

}  // namespace fettle::core
