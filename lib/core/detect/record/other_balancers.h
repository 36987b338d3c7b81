// OtherBalancers: what users do at one node through the load balancers of other hosts. Their
// reports are coarse (SharedWork), so each time here is a bound that errs towards patience. Pure;
// it has no clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/detect/record/open_requests.h"
#include "core/model/work_facts.h"

namespace fettle::core {

class OtherBalancers {
 public:
  /// The sum of several reports of one WaitingPart.
  struct PartWaits {
    Time since = kNever;
    std::int64_t requests = 0;
    bool has_served = false;
    bool is_overtaken = false;
  };

  /// Watch::elsewhere. It counts from the next follow().
  void hear(const SharedWorkByHost& reports);
  /// To be called about once a second. It dates the reports by this host's clock.
  void follow(Time now);

  [[nodiscard]] bool exist() const { return !others_.empty(); }
  [[nodiscard]] bool may_be_used() const;
  /// One of them is known to have had a request there within SharedWork::kLastsFor.
  [[nodiscard]] bool are_used() const;
  /// One has sent a picture or a grammar, and got nothing since.
  [[nodiscard]] bool prepare() const;
  /// Their requests that have waited for SharedWork::kWaitsFrom without any sign of work.
  [[nodiscard]] std::int64_t waiting() const;
  /// The parts that they report. A wait lasts for as long as any of them has a request in it.
  [[nodiscard]] const std::map<OpenRequests::Part, PartWaits>& waiting_parts() const {
    return parts_;
  }
  /// When one of them last had a request there. kNever: one may have now. Nothing: one cannot tell.
  [[nodiscard]] std::optional<Time> used_at() const;
  /// Adds their requests to those of this host.
  void add_work(WorkFacts& work) const;

 private:
  struct Other {
    SharedWork report;
    std::optional<Time> used_at;
    Time waits_since = kNever;
    bool awaits_service = false;  // its previous report was Used or Unused
    Time newest_failure;          // that is in `failed_`, by that host's clock
  };

  void take_failures(Other& other, Time now);
  void sum_parts(Time now);

  std::map<std::string, Other> others_;  // by host
  Time served_until_;                    // a report last said that users are served
  Time served_after_;                    // a response has grown or completed, then or later
  FailedRequests failed_;                // since served_until_
  std::map<OpenRequests::Part, PartWaits> parts_;
};

}  // namespace fettle::core
