// Tells one engine's program and flags from another's.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>

namespace fettle::io {

/// A hash of a process's arguments, and of the dates of its program and its models. Nothing: the
/// process cannot be read. It can block.
std::optional<std::uint64_t> read_program_hash(pid_t main);

}  // namespace fettle::io
