// Assignment: who looks at which node, and from where. The ring gives each node its observers among
// the live members. What only one place shows is asked there: a process or a GPU on the node's own
// host, real requests at the directors. One step of apply().
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/model/sample.h"
#include "core/state/applying.h"

namespace fettle::core {

/// Assigns all nodes anew (a spec or the members' facts changed). One whose address or probes
/// changed gets a new watch revision and starts without opinions; its verdict stays.
void assign(Applying& ap);
/// The same, because members changed: every node is weighed anew.
void reassign(Applying& ap);

/// Who can answer what is asked from there; empty: no living member can.
const std::vector<std::string>& lookers_from(const NodeState& node, From from);
/// No member of the group, living or lost, could ever look from there.
bool is_nobodys(const NodeState& node, From from);
/// Everybody who looks at the node, from wherever; nobody twice.
std::vector<std::string> lookers_of(const NodeState& node);
bool looks_at(const NodeState& node, const std::string& member);

/// After each change of its opinions: the observers go on in turn once each of them finds the node
/// well, and look all at once as soon as one does not, or anybody who looks from elsewhere.
/// While a canary fails at one node of a service, its other nodes are asked at once, too.
void take_turns(Applying& ap, const ServiceSpec& service, const std::string& name);

Turn turn_of(const State& state, const NodeState& node, const std::string& member);

/// The member that evaluates the node's `log` and `when`: its host, or else its first observer.
const std::string& trigger_reader(const State& state, const NodeSpec& spec);

/// What each of these members is to look at.
std::map<std::string, std::vector<Watch>> watches_of(const State& state,
                                                     const std::set<std::string>& members);

}  // namespace fettle::core
