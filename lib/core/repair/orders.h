// Orders: what a person has Fettle do with a node's traffic, or with a run. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// The node, if its traffic can be steered; else why not.
Result<const NodeState*> steerable(const Applying& ap, const std::string& node);

ClientAnswer isolate(Applying& ap, const command::Isolate& command);
/// One that is not healthy yet gets its traffic as soon as it is.
ClientAnswer restore(Applying& ap, const command::Restore& command);

ClientAnswer cancel(Applying& ap, const command::Cancel& command);
/// Goes on from the step that the run ended at; the limits hold as for any run.
ClientAnswer retry(Applying& ap, const command::Retry& command);
/// Approves a run, or lets one go on after the step that it paused at.
ClientAnswer let_proceed(Applying& ap, const command::Proceed& command);
/// The limits hold as if a fault had started it.
ClientAnswer run_playbook(Applying& ap, const command::RunPlaybook& command);

}  // namespace fettle::core
