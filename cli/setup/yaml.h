// Yaml: the text of the proposed files, with a comment for each choice. Pure. The same host gives
// the same text, so a second run can tell that nothing changed.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// The file of a stand-alone member.
std::string member_yaml(const std::string& member, const Plan& plan);

/// The lines that make a stand-alone member the first voter of a group.
std::string group_yaml(const std::string& member, const Options& options);

std::string spec_yaml(const std::string& member, const Plan& plan, const Options& options);

/// The drop-in of fettled.service that opens the load balancers' folders. Empty: none is needed.
std::string drop_in_text(const Plan& plan);

}  // namespace fettle::cli::setup
