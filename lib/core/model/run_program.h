// The request to run a program on this host, for a step or a probe. actions/door.h carries it out.
#pragma once

#include "core/model/model.h"

namespace fettle::core {

/// No shell is used. The path must be in `allow.exec`, and only root and the program's user may be
/// able to change what is there.
struct RunProgram {
  std::vector<std::string> argv;         // argv[0]: the program's absolute path
  std::vector<std::string> environment;  // Fettle's own, as NAME=value
  Duration within{0};                    // it is killed then
  bool returns_output = false;           // as kOutputCode and kOutputText, if it exits
  std::string user;                      // of `allow.users`; empty: this member's
  Texts variables;                       // whose names are in `allow.env`
  bool unprivileged = false;             // without a `user`, root runs it as nobody
  bool tells_streams_apart = false;      // for kOnlyStderr; their order may be lost then
};

/// A flag in the output: the program wrote to stderr, and nothing to stdout.
inline constexpr const char* kOnlyStderr = "only_stderr";

inline constexpr const char* kProgramPath =
    "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

}  // namespace fettle::core
