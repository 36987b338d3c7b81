// These functions read a voter's log at its start, before any entry is known to be committed.
// A recovery uses them too.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "core/engine/engine.h"
#include "raft/log.h"
#include "raft/step.h"

namespace fettle::group {

/// True if it has a revision of the spec, committed or not.
bool holds_spec(const raft::Start& loaded);
/// The spec that the engine would have after the whole log.
core::Spec spec_at_end(core::Engine engine, const raft::Log& log);
/// Name → incarnation, as the entries after the snapshot say; empty of one that they remove.
std::map<std::string, std::string> incarnations_in(const raft::Start& loaded, std::uint32_t level);

/// Tells the engine of an entry that changes who holds the log.
core::Applied configure(core::Engine& engine, const raft::Entry& entry);
/// The state as of the newest entry, committed or not: for when there is nobody left to ask which
/// of them were. Answers its index. `on_event` gets the events after the snapshot.
Result<Index> replay(core::Engine& engine, const raft::Start& loaded,
                     const std::function<void(const core::Event&)>& on_event = nullptr);
/// What to save so that the survivor, at `address`, starts as a group of one in `term`. `engine`
/// holds the state as of `last`, and is changed as by core::Engine::keep_only().
raft::Persist go_on_alone(core::Engine& engine, Index last, Term term, const core::Survival& said,
                          const core::Address& address);

}  // namespace fettle::group
