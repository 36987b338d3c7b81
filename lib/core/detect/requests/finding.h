// What each of the three tests finds at a node, and how a node is compared with its peers.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "core/model/sample.h"

namespace fettle::core {

struct TestFinding {
  enum Level : std::uint8_t {
    None,
    Doubt,    // a probe should check
    Suspect,  // the low threshold: it diverts
    Proof     // the high threshold: it feeds the verdict
  };
  Level level = None;
  bool common = false;  // the peers have it too, or there are none

  /// It has reached `least`, and is this node's own fault.
  [[nodiscard]] bool shows(Level least) const { return level >= least && !common; }
};

/// What holds for all nodes behind the load balancer.
struct BalancerSetting {
  Outlier outlier;
  bool logged = false;     // its log tells of each request; else only its counters do
  bool inference = false;  // a request has asked for it
  bool sticky = false;     // it hashes, or binds clients to servers
  bool rescues = false;    // it is the gateway
  Time missed_at;          // when a poll last failed to show all requests
  Duration hang_after = kHangAfter;
  Duration drain_timeout{0};
  Duration given_up_after{0};  // as in DirectorWatch
};

/// A node is compared with at most so many others, so the cost does not grow with the service.
inline constexpr std::size_t kPeersMax = 8;
template <typename Part>
using Peers = std::vector<const Part*>;

/// Do the peers have it too? Returns the highest value that more than half of them reach, so a
/// second faulty node does not hide the first. `of` may return nothing for a peer that cannot tell.
std::optional<double> most_peers_reach(const auto& peers, auto of) {
  std::array<double, kPeersMax> values{};
  std::size_t count = 0;
  for (const auto& peer : peers) {
    const std::optional<double> value = std::invoke(of, *peer);
    if (value && count < kPeersMax) values.at(count++) = *value;
  }
  if (count == 0) return std::nullopt;
  const std::size_t middle = (count - 1) / 2;
  std::nth_element(values.begin(), values.begin() + middle, values.begin() + count);
  return values.at(middle);
}

}  // namespace fettle::core
