// The usual errors of inference engines, each with its cause and a next step. Pure.
#pragma once

#include <optional>

#include "core/model/diagnosis.h"
#include "core/model/model.h"

namespace fettle::core {

/// Some values of Diagnosis::kind.
inline constexpr const char* kGpuMemoryKind = "gpu_memory";
inline constexpr const char* kHostMemoryKind = "host_memory";
inline constexpr const char* kAnyMemoryKind = "memory";
inline constexpr const char* kKilledKind = "killed";
inline constexpr const char* kFatalGpuKind = "gpu_error";
inline constexpr const char* kCommandLineKind = "command_line";
inline constexpr const char* kOwnErrorKind = "own";

/// A lack of memory of any kind.
inline bool is_memory_kind(std::string_view kind) { return kind.ends_with("memory"); }

/// Of several known errors in one log, the lowest rank explains the others. `own`: the service's
/// `errors`, which come first. Nothing: the line, in lower case, is no known error.
std::optional<std::size_t> rank_of_error(std::string_view line, const Texts& own);

/// An unknown error gets neither a cause nor advice. `line` must have no secret.
Diagnosis diagnose(Diagnosis::Source source, const std::string& line, const Texts& own);

}  // namespace fettle::core
