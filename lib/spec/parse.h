// Parse: the files of a spec → core::Spec, every default filled in, or every error of every file.
// Touches no file: callers read them. Pure.
#pragma once

#include <optional>
#include <vector>

#include "core/driver/rehearsal.h"
#include "core/model/kind.h"
#include "core/model/model.h"
#include "spec/diagnostic.h"
#include "spec/reader.h"

namespace fettle::spec {

struct Parsed {
  std::optional<core::Spec> spec;  // absent if there is any diagnostic
  std::vector<Diagnostic> diagnostics;
  std::vector<Diagnostic> warnings;       // they refuse nothing
  std::vector<core::PlaybookTest> tests;  // of parse_tests() alone
};

/// `tests` are for `fettle test`: here they may stand in a file, and are not looked at.
Parsed parse(const std::vector<core::SourceFile>& files, Strictness strictness);
/// As what can be applied, and the files' tests too.
Parsed parse_tests(const std::vector<core::SourceFile>& files);
/// What a test can say of a look: `healthy`, `timeout`, …
std::vector<std::string> seen_words();
/// Beside that, of a node as a whole: its health checks time out, and it answers requests.
inline constexpr const char* kBusy = "busy";

/// The kinds that this version knows, by what they are.
const std::vector<core::KindSpec>& probe_kinds();
const std::vector<core::KindSpec>& action_kinds();
/// Those that a playbook can use.
const std::vector<core::KindSpec>& step_kinds();
const std::vector<core::KindSpec>& director_kinds();
const std::vector<core::KindSpec>& receiver_kinds();

}  // namespace fettle::spec
