// WorkRecord: keeps the WorkFacts of one node behind a load balancer. Pure; it has no clock.
#pragma once

#include <cstdint>
#include <map>
#include <span>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/model/work_facts.h"

namespace fettle::core {

class WorkRecord {
 public:
  /// Beyond this, the path that has not served for the longest time is forgotten.
  static constexpr std::size_t kPathsMax = 64;
  static constexpr std::size_t kFailedMax = 16;

  /// The node's running requests for inference.
  void listed(std::span<const RequestLook* const> list, Time at);
  /// Any line of the request log, also of a poll.
  void ended(const EndedRequest& request, Time at);
  /// The gateway reports a failure in this way, because only that names identical requests.
  void lost(const RescuedRequest& request, Time at);

  [[nodiscard]] const WorkFacts& facts() const { return facts_; }

 private:
  struct Path {
    Duration longest{0};
    Time served_at;
  };

  void add_failure(FailedRequest request);

  std::map<std::uint64_t, Path> paths_;  // that have served, by a hash of the method and path
  Duration longest_{0};                  // of all paths
  WorkFacts facts_;
};

}  // namespace fettle::core
