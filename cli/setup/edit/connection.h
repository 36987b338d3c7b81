// Connection: decides whether setup makes a load balancer's edits itself, or names them. Pure.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// Sets `plan.connection` from the edits of `used`'s pools. If `may_edit` is false, or one of them
/// cannot be made, all of them join `used.changes` instead.
void plan_connection(const Editable& editable, bool may_edit, Balancer& used, Plan& plan);

}  // namespace fettle::cli::setup
