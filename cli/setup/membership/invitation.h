// The invitation of `fettle setup --invite`. From the third host on, it offers three voters.
#pragma once

#include "cli/commands/commands.h"
#include "cli/setup/found.h"

namespace fettle::cli::setup {

struct Invitation {
  std::string join;                      // the command for the invited host
  std::string needless;                  // why that command does nothing; empty: it joins
  std::string agent;                     // that becomes a voter too; empty: none does
  std::string agent_join;                // the command for that one
  bool could_have_three_voters = false;  // and the operator has not chosen that
};

/// `socket`: of the voter on this host.
Result<Invitation> invite_host(const Common& common, const Options& options,
                               const std::string& socket);

void print_invitation(const Options& options, const Invitation& invitation);

}  // namespace fettle::cli::setup
