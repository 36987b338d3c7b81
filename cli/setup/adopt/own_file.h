// OwnFile: makes the file of `fettle up --file` fit beside the spec file that setup writes, with
// the meaning that it had. Pure.
#pragma once

#include "base/result.h"
#include "cli/setup/words.h"
#include "core/model/model.h"

namespace fettle::cli::setup::adopt {

/// `proposed` has `service`. Its keys give way to those of `own`, and it takes over what `own` says
/// about the engine under `services`. Conflict: one of the two cannot be edited so.
Status combine_files(const std::string& service, core::SourceFile& proposed, core::SourceFile& own);

/// Writes `user` beside each program of a step or probe that names none, since the default was
/// that user. A place that cannot be edited stays, for uses_of_root() to name.
void name_user_of_programs(const std::string& user, core::SourceFile& own);

/// What in `own` would also hold for other services than its own. `spec` is made of that file.
Words parts_for_all_services(const core::SourceFile& own, const core::Spec& spec);

}  // namespace fettle::cli::setup::adopt
