// Revisions: the specs that were applied lately, so that people can see what changed, and go back.
// Fettle never goes back by itself: a new revision is people's will. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// The spec was applied as the state's newest revision.
void keep_revision(Applying& ap, const Spec& spec, const std::string& by);

/// An error: another version of Fettle wrote it.
Result<Spec> spec_of(const Revision& revision);
/// What people read who ask for a revision that is not there (any more).
std::string not_kept(const std::string& revision);

ClientAnswer rollback(Applying& ap, const command::Rollback& command);

}  // namespace fettle::core
