// Connect: edits the operator's files, and has nginx take them. All calls block.
#pragma once

#include "base/result.h"
#include "cli/setup/edit/edits.h"
#include "cli/setup/found.h"

namespace fettle::cli::setup {

/// Asks Compose whether a new container of nginx would be like the one that runs. Sets
/// `nginx.compose`, or else `no_recreate`. It changes nothing.
void check_compose(Editable& editable);

/// Fails if nginx's files do not pass its test as they are now. Then no edit could be taken back
/// safely, because nginx might not start again.
Status test_nginx(const RunningNginx& nginx);

/// Makes the edits, tests them, and reloads nginx or recreates its container. After a failure the
/// files are as before, and the error says whether nginx runs. Corrupt: they could not be put back.
Status connect_nginx(const Connection& connection, const Options& options);

}  // namespace fettle::cli::setup
