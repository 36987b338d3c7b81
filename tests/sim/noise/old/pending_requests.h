// PendingRequests: would a restart of a sick node cut a user's request at this director? It makes
// ServerView::pending for the nodes that DirectorWatch::unfit names. Pure; it has no clock.
//
// A node that was slow or silent may only have been busy, so it is not enough that its last request
// has ended. One of this host's own probes must have begun after that, and have failed in the same
// way. A host that is no observer of the node has no such probes. It waits kOthersAskWithin, by
// when a canary has passed at a node that was only busy.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/detect/director_look.h"
#include "core/model/sample.h"
#include "core/model/server_view.h"
#include "core/model/time.h"

namespace fettle::core::old {

class PendingRequests {
 public:
  static constexpr Duration kOthersAskWithin = std::chrono::minutes(2);
  /// A probe that has had no result for so long is not sent from here any more.
  static constexpr Duration kProbeGoneAfter = std::chrono::minutes(5);
  /// For so long after a look that missed requests, nothing is known of those that do not move.
  static constexpr Duration kUnseenFor = std::chrono::seconds(10);

  void watch(const DirectorWatch& watch, Time at);
  /// What a probe of this host's observer counted as.
  void probed(const Sample& sample, Outcome counted);
  /// Learns the director's response timeout from the requests that wait there.
  void learn_timeout(const std::string& process, const RequestsLook& requests);
  /// Takes one node of a look that began at `at`. `runs`: a request may run there. `moved`: when a
  /// response there last moved.
  Pending take(const std::string& name, bool runs, std::optional<Time> moved, Time at);
  /// The director did not show all requests: responses may have moved unseen.
  void missed(Time at) { missed_ = at; }

 private:
  struct Silence {
    Time since;
    Time newest;
  };
  struct Node {
    std::optional<Time> probed;             // the end of this host's newest probe of it
    std::optional<Time> ran;                // the newest look that found a request there
    std::map<Outcome, Time> failed;         // when the newest probe with that outcome began
    std::map<std::string, Silence> silent;  // probes that time out
    std::optional<Outcome> cause;           // of its verdict, if it is unfit
    Time cause_since;
  };

  Duration hang_after() const;
  static bool is_confirmed(const Node& node, Time at);
  static Time silent_since(const Node& node);

  std::map<std::string, Node> nodes_;
  Duration declared_{0};  // `hang_after`
  Duration timeout_{0};   // of the director; zero: not known
  std::string process_;   // whose timeout that is
  std::optional<Time> missed_;
};

}  // namespace fettle::core::old
