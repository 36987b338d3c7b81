// Writes the files of the fettled that `fettle up` runs, and reads those of --file. It blocks.
#pragma once

#include "cli/up/config.h"

namespace fettle::cli::up {

/// Sets Settings::file, and the secrets that it names, from the folder `secrets` beside it.
Status read_own_file(const std::string& path, Settings& settings);

/// `spec` is from spec_of(). Certificates are made only where they are missing.
Status write_member_files(const Settings& settings, const core::Spec& spec);

}  // namespace fettle::cli::up
