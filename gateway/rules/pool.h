// Pool: the servers of one service, and the choice among them. Pure.
//
// Of the usable servers, those of the best rank are considered. A server ranks lower if it does not
// list the model, is stalled, has weight 0, has failed this request, is in doubt, or has just
// turned one down, in that order. The request goes where it would start soonest (estimate.h).
// Servers that are equal in that take turns, by their weights.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gateway/rules/estimate.h"

namespace fettle::gateway {

struct Need {
  enum class Is : std::uint8_t {
    Rescue,   // it is paced, and avoids servers that fettled suspects
    Suspect,  // the same, and it may have stalled or ended a server: all of these go to one
    New       // no server has worked on it
  };
  Is is = Is::New;
  Demand demand;
  Duration paced_for{0};               // it has waited for its turn
  std::optional<std::string> version;  // that the server must have
  bool second = false;                 // an attempt still runs, so only a good server is worth it
  bool harmless = false;               // that attempt may live, so no model in use may be evicted
  bool free_slot = false;
  bool was_held = false;          // it has waited at the gateway
  bool is_in_backlog = false;     // because of a fault
  bool is_inference = false;      // else it may be the order that wakes a server
  bool goes_once = false;         // it cannot be sent again
  std::vector<std::string> only;  // names of servers; empty: any
  std::vector<const Server*> excluded;
  std::vector<const Server*> tried;
};

struct Choice {
  std::shared_ptr<Server> server;  // null: none
  bool paced = false;              // there is one, but it must wait for its turn
  bool frozen = false;             // that turn comes when a frozen or sleeping server goes on
  bool last = false;               // no other server is usable
};

class Pool {
 public:
  /// `last_node`: as in ServiceConfig.
  Choice choose(const Need& need, bool last_node, Time now);
  /// A server that suits, and is not full.
  [[nodiscard]] bool has_room(const Need& need, Time now) const;
  [[nodiscard]] bool has_usable() const;
  /// The newest work of any server.
  [[nodiscard]] Time worked_at() const;
  /// Without fettled, diversions lapse, and the last resorts serve while no other server can.
  void set_unattended(bool is_unattended);
  /// Doubts the servers on the host of one that has just become unreachable. Else a request would
  /// wait for a connection to each of them in turn.
  void doubt_lost_hosts();
  [[nodiscard]] bool has_version(const std::string& version) const;
  /// Then the cause is likely common, and a second attempt would only add load.
  [[nodiscard]] bool most_stall() const;
  [[nodiscard]] std::shared_ptr<Server> find(const std::string& name) const;

  Servers servers;
  Conversations conversations;

 private:
  [[nodiscard]] Servers best_for(const Need& need, Time now) const;
  std::shared_ptr<Server> among(const Servers& candidates, const Demand& demand, Time now);
  Choice for_suspect(const Need& need, const Servers& candidates, bool last_node, Time now);

  double turn_ = 0;  // the highest Server::turn that was taken
  std::weak_ptr<Server> for_suspects_;
  Time for_suspects_until_;
};

}  // namespace fettle::gateway
