// Pool: the servers of one service, and the choice among them. Pure.
//
// Of the usable servers, those of the best rank are considered. A server ranks lower if it is
// stalled, has weight 0, has failed this request, is in doubt, or has just turned one down, in that
// order. A silent server is passed over while another has a free slot.
// A rescued request goes where the fewest bytes of prompts wait. A new one avoids a server at which
// far more wait, and then one with a queue. A conversation goes to its server by rendezvous
// hashing, unless that has too much load. Another request goes to the server with the least load.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gateway/rules/server.h"

namespace fettle::gateway {

using Servers = std::vector<std::shared_ptr<Server>>;

struct Need {
  enum class Is : std::uint8_t {
    Rescue,   // it is paced, and avoids servers that fettled suspects
    Suspect,  // the same, and it may have stalled or ended a server: all of these go to one
    New       // no server has worked on it
  };
  Is is = Is::New;
  std::uint64_t conversation = 0;
  std::uint64_t bytes = 0;
  std::optional<std::string> version;  // that the server must have
  std::uint64_t model = 0;             // as in RunningAttempt
  bool second = false;                 // an attempt still runs, so only a good server is worth it
  bool harmless = false;               // that attempt may live, so no model in use may be evicted
  bool free_slot = false;
  std::vector<std::string> only;  // names of servers; empty: any
  std::vector<const Server*> excluded;
  std::vector<const Server*> tried;
};

struct Choice {
  std::shared_ptr<Server> server;  // null: none
  bool paced = false;              // there is one, but it must wait for its turn
  bool last = false;               // no other server is usable
};

class Pool {
 public:
  /// `last_node`: as in ServiceConfig.
  Choice choose(const Need& need, bool last_node, Time now);
  /// A server that suits, and is not full.
  [[nodiscard]] bool has_room(const Need& need, Time now) const;
  [[nodiscard]] bool has_usable() const;
  [[nodiscard]] bool has_version(const std::string& version) const;
  /// Then the cause is likely common, and a second attempt would only add load.
  [[nodiscard]] bool most_stall() const;
  [[nodiscard]] std::shared_ptr<Server> find(const std::string& name) const;

  Servers servers;

 private:
  [[nodiscard]] Servers best_for(const Need& need, Time now) const;
  std::shared_ptr<Server> among(const Servers& candidates, std::uint64_t conversation);
  Choice for_suspect(const Need& need, Servers candidates, bool last_node, Time now);

  std::uint64_t turn_ = 0;
  std::weak_ptr<Server> for_suspects_;
  Time for_suspects_until_;
};

}  // namespace fettle::gateway
