// ServedWork: the paths and models that one node has served behind this host's load balancer, how
// long that took, and which requests for them have failed since. Pure; it has no clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/detect/requests/usual.h"
#include "core/model/work_facts.h"

namespace fettle::core {

class ServedWork {
 public:
  /// Beyond this, the path or model that has not served for the longest time is forgotten.
  static constexpr std::size_t kKnownMax = 64;

  /// The node's running requests for inference.
  void listed(std::span<const RequestLook* const> list);
  /// Any line of the request log, also of a poll.
  void ended(const EndedRequest& request, Time at);
  /// Only this report of the gateway names identical requests.
  void rescued(const RescuedRequest& request, Time at);

  /// The fields of WorkFacts with these names.
  [[nodiscard]] Duration longest_response() const { return longest_awaited_; }
  [[nodiscard]] Time completed_at() const { return completed_at_; }
  [[nodiscard]] Time left_at() const { return left_at_; }
  [[nodiscard]] const FailedRequests& failed() const { return failed_; }
  /// By the hashes of RequestLook. A `target` of zero stands for the APIs for text.
  [[nodiscard]] bool has_served(std::uint64_t model, std::uint64_t target) const {
    return known_.contains(model) && (target == 0 || known_.contains(target));
  }
  /// For the first bytes of a response, as of then.
  [[nodiscard]] Duration usual_wait(Time at) const { return in_duration(usual_wait_.at(at)); }

 private:
  struct Known {
    Duration longest{0};
    Time served_at;
  };

  void served(const EndedRequest& request, Time at);
  Duration learn(std::uint64_t hash, Duration took, Time at);
  void add_failure(FailedRequest request);

  std::map<std::uint64_t, Known> known_;  // by the hash of a method and path, or of a model
  Duration longest_{0};                   // of all paths
  Duration longest_awaited_{0};
  Longest usual_wait_;
  Time completed_at_, left_at_;
  FailedRequests failed_;
  std::optional<FailedRequest> failed_attempt_;  // the newest, until its request has ended
};

}  // namespace fettle::core
