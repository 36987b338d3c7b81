// JointStreak: the requests that a service has lost in a row, over all of its load balancers. Three
// losses may split 2 + 1 between two gateways, and then neither host alone sees an outage. Pure; it
// has no clock.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/detect/record/request_ledger.h"
#include "core/model/work_facts.h"

namespace fettle::core {

class JointStreak {
 public:
  /// DirectorWatch::losses_elsewhere.
  void hear(const SharedLossesByHost& reports, Time now);
  /// This host's report. It changes with the first losses of a streak, and else once a minute.
  const SharedLosses& share(const RequestLedger& own, Time now);

  /// When another load balancer last served a request, up to a minute late. Zero: never.
  [[nodiscard]] Time served_at() const;
  /// The losses since the last request that any of them served, if there are kLostMin over
  /// kSpread and one is this host's.
  [[nodiscard]] std::optional<RequestLedger::Sum> find(const RequestLedger& own) const;

 private:
  struct Other {
    SharedLosses report;
    Duration lag{0};  // of its clock behind this host's
  };

  std::map<std::string, Other> others_;  // by host
  SharedLosses shared_;
};

}  // namespace fettle::core
