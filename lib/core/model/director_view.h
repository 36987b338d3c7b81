// DirectorView: what a host reports of the load balancer of one service. Plain data.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/ids.h"
#include "core/model/losses.h"
#include "core/model/request_kind.h"
#include "core/model/server_view.h"
#include "core/model/tally.h"
#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

/// The requests that wait at a node of DirectorWatch::hung: an offer to end them, or its result.
struct HungRequests {
  std::uint64_t ticket = 0;  // names the offer; never 0
  std::uint64_t count = 0;
  bool finished = false;  // the order was sent to the load balancer
  std::string problem;    // why that failed
  friend bool operator==(const HungRequests&, const HungRequests&) = default;
};

/// The requests that ran at a node when it died.
struct DeathReport {
  std::uint64_t id = 0;  // of no other death of that node
  std::uint64_t count = 0;
  std::string text;  // a line for each of the newest
  // Of the gateway. With these, `count` may be 0.
  bool attempts = false;  // `count` is of attempts, whose requests may have been saved
  std::string fatal;      // a line for each of the newest requests that it now refuses as fatal
  friend bool operator==(const DeathReport&, const DeathReport&) = default;
};
/// A view has at most so many of each.
inline constexpr std::size_t kRequestReportsMax = 8;

/// What a host last saw at the director of one service.
struct DirectorView {
  std::string process;
  std::map<std::string, ServerView> servers;  // by node; a server it does not have is left out
  std::string problem;                        // it could not be read, and why
  Index seen;           // the log index that the host had applied before it looked
  Index since;          // not 0: only servers that are not as in the view that was `seen` then
  Time at;              // engine time since when it can be read, or cannot
  bool backup = false;  // a `backup` server that is no node of the service would serve
  /// What users lost at each bad node. Only old logs have this and `saved_at`: see Asked::spells.
  std::map<std::string, Losses> lost;
  Compared compared = Compared::Unknown;      // the new version, while a rollout goes on
  Asked asked;                                // on its way to the leader; State::histories keeps it
  RequestKind kind = RequestKind::Unknown;    // what most of its users ask for
  std::map<std::string, HungRequests> hung;   // by node
  std::map<std::string, DeathReport> deaths;  // by node; the recent ones
  std::map<std::string, std::string> others;  // the servers that are no nodes, with their addresses
  // What the gateway has saved since this host's fettled started.
  Saves saved;
  std::map<std::string, Saves> saved_at;  // by node: in its troubles
  bool down = false;                      // with `problem`: the load balancer does not run
  WallSpan downtime{};    // of the gateway: the newest time in which it did not serve
  SharedLosses losses{};  // only where the service has several load balancers
  WallTime left_until{};  // the gateway has been drained for the maintenance that expires then
  friend bool operator==(const DirectorView&, const DirectorView&) = default;
};

}  // namespace fettle::core
