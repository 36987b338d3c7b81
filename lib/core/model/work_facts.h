// WorkFacts: what the load balancer on a node's host has seen of users' work there. It is the only
// evidence at a server without a canary or counters. It stays on its member.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/model/time.h"

namespace fettle::core {

/// A request that got a 5xx at a path that has served.
struct FailedRequest {
  Time began;
  Time ended;
  std::uint64_t identity = 0;  // equal for identical requests
  std::uint16_t status = 0;
  std::string target;  // `POST /predict`
};

/// A time of zero means never.
struct WorkFacts {
  /// When the oldest request began that waits for the node, and not for its client. Polls, open
  /// event streams and WebSockets are none.
  Time waits_since = kNever;
  /// The longest good response at the paths that were last waited for.
  Duration longest_response{0};
  Time completed_at;                  // of the newest good response
  Time left_at;                       // a client last gave up any request
  std::vector<FailedRequest> failed;  // those that began after `completed_at`, the oldest first
};

}  // namespace fettle::core
