// `fettle setup`: looks at this host (look.h), proposes Fettle's files (plan.h), shows them
// (report.h), and after a yes writes them (write.h) and starts the daemon (service.h).
#pragma once

#include "cli/commands/commands.h"
#include "cli/setup/compose/compose_plan.h"
#include "cli/setup/found.h"

namespace fettle::cli::setup {

/// The options that setup shares with `fettle up`, as the operator typed them.
struct NamedServers {
  Words urls;
  std::string api_key_file;
  std::string tls_ca;
};

/// Returns the exit code. With a folder in `compose`, it only writes a Compose project there.
int run(const Common& common, const Options& options, const NamedServers& named,
        const ComposeTarget& compose);

}  // namespace fettle::cli::setup
