// Refusals: a step of a playbook that its host refuses however often it is tried, until a person
// corrects the spec or the host's allow-list. Pure.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// What a person does so that the playbook can do its steps for the node: `correct step `fix` of
/// the playbook `heal`, or add /opt/fix to allow.exec on gpu1`. Empty: nothing is refused.
std::string correction_of(const State& state, const std::string& node,
                          const PlaybookSpec& playbook);

/// The host's `allow` has the `user`, the names in `env` and the address in the `url` of a step's
/// input or a probe's options. A host name is left to the host, which resolves it.
Status check_input_allowed(const MemberFacts& host, const Options& input);

/// The `allow` of the node's host has the file that the playbook's trigger reads.
Status check_trigger_allowed(const State& state, const NodeSpec& node,
                             const PlaybookSpec& playbook);

/// By playbook or probe, a sentence on what a host's `allow` would refuse there.
Texts foreseen_refusals(const State& state);

}  // namespace fettle::core
