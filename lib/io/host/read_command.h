// Reads the command of a running process, with its variables, files and clients.
#pragma once

#include <sys/types.h>

#include <string>

#include "core/model/running_command.h"

namespace fettle::io {

/// It has no arguments if the process cannot be read. It can block.
core::RunningCommand read_command(pid_t pid);

/// A regular file of at most 1 MiB, by the path that the process uses. Else empty. It can block.
std::string read_file_of_process(pid_t pid, const std::string& path);

}  // namespace fettle::io
