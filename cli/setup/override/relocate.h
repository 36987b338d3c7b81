// Edits the copy of a program, so that it runs with the loader and the libraries that are copied
// with it, whatever the image has. No variable is needed, so none reaches the engine. Pure.
#pragma once

#include <string>

#include "base/result.h"

namespace fettle::cli::setup {

/// Makes `loader` the interpreter of this 64-bit ELF file, and returns the former one. It also
/// turns RUNPATH into RPATH, which counts for the libraries' own needs, and wins over
/// LD_LIBRARY_PATH. Invalid: the file is of another kind or has no RUNPATH, or `loader` is longer
/// than the former.
Result<std::string> relocate_program(std::string& bytes, const std::string& loader);

}  // namespace fettle::cli::setup
