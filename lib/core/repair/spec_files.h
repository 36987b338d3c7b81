// SpecFiles: what files mean beside the spec in force. A node that they no longer name leaves. But
// if Fettle has it out of traffic, nobody else would put it back: it stays, as NodeRole::Leaving,
// until it has its traffic. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/state/applying.h"
#include "core/state/state.h"

namespace fettle::core {

/// A hash of what the files say, whatever they are called and in whichever order; 0: there are
/// none.
std::uint64_t digest_of(const std::vector<SourceFile>& files);

/// For many searches in a spec that is not in force. `spec` outlives the result.
using NodesByName = std::map<std::string_view, const NodeSpec*>;
NodesByName nodes_by_name(const Spec& spec);

/// Why the node must not leave the spec now: Fettle has it out at a director, or may have, or
/// promised to give it back. Empty: it may.
std::string why_owed(const State& state, const std::string& node);

/// The node of `next` that takes over the server which the node has at its director: a machine that
/// was replaced. Null: there is none.
const NodeSpec* heir_of(const State& state, const std::string& node, const Spec& next);

/// The name of the node's server at its directors.
const std::string& server_of(const NodeSpec& node);

/// How the next spec gives nodes other servers: by another `server`, or another backend.
struct ServerMoves {
  /// What Fettle did to a server. It goes with the server, to the node that has it next.
  struct Done {
    std::map<std::string, ServerHold> holds;
    std::map<std::string, GivenShare> shares;
  };
  std::map<std::string, Done> nodes;  // those that get another server, by name
  std::string stranded;  // a server that Fettle would never give back, as a sentence; empty: none
};
ServerMoves server_moves(const State& state, const Spec& next);
/// Once that spec is in force: these nodes forget their old servers. The next looks at the
/// directors bring the new ones to the wanted state (core/repair/drift.h).
void follow_servers(Applying& ap, const ServerMoves& moves);

/// `next`, and of the spec in force each node that must not leave now. `persons`: also those that a
/// person has out.
Spec with_owed_nodes(const State& state, Spec next, bool persons = false);

/// The spec in force without the nodes of `services` that only waited for their traffic and have
/// it; nullopt: there are none.
std::optional<Spec> without_leavers(const State& state, const std::set<std::string>& services);

/// Opens and closes the incidents of members that cannot use their files (MemberFacts::problem).
void update_file_troubles(Applying& ap);

}  // namespace fettle::core
