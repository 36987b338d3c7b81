// `fettle setup`: looks at this host (look.h), proposes Fettle's files (plan.h), shows them
// (report.h), and after a yes writes them (write.h) and starts the daemon (service.h).
#pragma once

#include "cli/commands/commands.h"
#include "cli/setup/found.h"

namespace fettle::cli::setup {

/// The options that setup shares with `fettle up`, as the operator typed them.
struct NamedServers {
  Words urls;
  std::string api_key_file;
  std::string tls_ca;
};

/// Returns the exit code.
int run(const Common& common, const Options& options, const NamedServers& named);

}  // namespace fettle::cli::setup
