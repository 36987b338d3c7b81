// Write: carries a plan out on this host's disk. All calls block.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// Adds the CA and this member's certificate to a plan that founds a group. They exist only in
/// memory so far. A CA of this group that is on the disk already is used, and never replaced.
Status add_certificates(Plan& plan);

/// Adds a note, or an obstacle, for data that an earlier daemon left.
void check_data(Plan& plan);

/// Writes the files that change, and keeps a copy of each old one. Appends each path to `written`,
/// also if a later file fails. Stops the daemon if a stand-alone member becomes a group.
/// It connects nginx first, so a failure there leaves Fettle's configuration as it was.
Status write_plan(const Plan& plan, const Options& options, Words& written);

/// Gives the file this text, and keeps no copy. Without a text, it removes the file, and a folder
/// of drop-ins that is then empty.
Status put_file(const File& file, const std::optional<std::string>& text);

}  // namespace fettle::cli::setup
