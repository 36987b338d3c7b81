// CountedRequests: what a director counted of its servers, as requests that ended. Its log tells of
// each request with its end, but not of a try that failed and was repeated. Without a log the
// counters are all there is: they do not tell who asked, for what, or how long it took, and an
// answer counts once it begins. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"

namespace fettle::core {

class CountedRequests {
 public:
  /// At most so many of one server and look; beyond that the shares are kept.
  static constexpr std::uint64_t kAtOnce = 1000;
  using Requests = std::vector<std::pair<std::string, EndedRequest>>;  // by server

  /// Those since the look before, the servers by turns: they all ended meanwhile. `logged`: the log
  /// tells of all but the repeated tries.
  Requests take(const DirectorLook& look, bool logged);

 private:
  std::string process_;
  std::map<std::string, ServerCounts> before_;  // by server
  std::uint64_t clients_ = 0;                   // each request counts as another one's
};

}  // namespace fettle::core
