// SpecFiles: the YAML files that a command names, and what is wrong in them.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "cli/client/output.h"
#include "core/model/model.h"
#include "spec/diagnostic.h"

namespace fettle::cli {

/// Each path is a file, or a folder whose *.yaml and *.yml are taken by name.
Result<std::vector<core::SourceFile>> read_spec_files(const std::vector<std::string>& paths);

/// A file for `fettle up --file` has no service, and may use the receiver `oncall` that `fettle up`
/// writes. This adds that receiver, unless the files have services or an `oncall` of their own.
void add_receiver_of_up(std::vector<core::SourceFile>& files);

/// Says what is wrong in the files: a line each on stderr, or one document, which says so too if
/// nothing is. The exit code.
int tell_diagnostics(Format format, const std::vector<spec::Diagnostic>& diagnostics,
                     const std::vector<spec::Diagnostic>& warnings = {});

}  // namespace fettle::cli
