// Traffic: what acts on a director mean for a node: what its host is given, what is remembered of
// its answer, the node's admin state once an attempt is closed. Internal to the engine's files.
#pragma once

#include <string>
#include <vector>

#include "core/state/applying.h"

namespace fettle::core {

/// The input a director host needs: the director's options, the server, and what was found before.
Options traffic_input(const State& state, const ServiceSpec& service, const NodeSpec& spec,
                      const std::string& host);
/// The director of a service at a host, as one resource a server.
std::string traffic_resource(const ServiceSpec& service, const Options& input);

/// Keeps what a director host found and set.
void remember_director(Applying& ap, const Run& run, const TaskProgress& task,
                       const TaskResult& result);

/// How an attempt ended once every host's part was closed.
struct AttemptEnd {
  bool ok = false;
  bool in_doubt = false;            // some host may have acted
  bool may_repeat = false;          // nothing was done, or doing it again is harmless
  std::vector<std::string> absent;  // director hosts out of reach; the others decide
  std::string reason;
};

/// The node's admin state after a closed traffic attempt.
void settle_traffic(Applying& ap, const Run& run, const AttemptEnd& end);

/// An act that puts the node back is under way, or a person has ordered one.
bool is_returning(const State& state, const std::string& node);

/// The hold is of a server that Fettle took out of traffic.
inline bool is_fettles(const ServerHold& hold) {
  return hold.set != ServerAdmin::Ready && hold.found == ServerAdmin::Ready;
}

/// A person may have taken the node out at some of its directors only: the others are to follow.
/// False: there are no others.
bool take_out_everywhere(NodeState& node);

/// A person who had the node out lets go of it: Fettle gives it traffic as soon as it is healthy,
/// also if a person had cancelled that before.
void hand_to_fettle(Applying& ap, const std::string& node, const std::string& why);

/// Changes who may give the node traffic, and tells.
void set_admin(Applying& ap, const std::string& node, Admin admin, Owner owner,
               const std::string& reason);

}  // namespace fettle::core
