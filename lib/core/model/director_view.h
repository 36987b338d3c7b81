// DirectorView: what a host reports of the load balancer of one service. Plain data.
#pragma once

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

/// What a host last saw at the director of one service.
struct DirectorView {
  std::string process;
  std::map<std::string, ServerView> servers;  // by node; a server it does not have is left out
  std::string problem;                        // it could not be read, and why
  Index seen;           // the log index that the host had applied before it looked
  Index since;          // not 0: only servers that are not as in the view that was `seen` then
  Time at;              // engine time since when it can be read, or cannot
  bool backup = false;  // a `backup` server that is no node of the service would serve
  /// What users lost at each node whose verdict is bad, since its trouble began.
  std::map<std::string, Losses> lost;
  Compared compared = Compared::Unknown;    // the new version, while a rollout goes on
  Asked asked;                              // on its way to the leader; State::histories keeps it
  RequestKind kind = RequestKind::Unknown;  // what most of its users ask for
  friend bool operator==(const DirectorView&, const DirectorView&) = default;
};

}  // namespace fettle::core
