// Service: starts fettled through systemd, for the verbs that configure a host. All calls block.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "cli/commands/commands.h"

namespace fettle::cli {

/// `fettle uninstall` has moved engines away from the addresses in the spec, so fettled would
/// restart them in vain. While this file exists, package/postinst does not start it.
inline constexpr const char* kUninstalledMark = "/etc/fettle/uninstalled";

/// Enables fettled and starts it. A running one is restarted, so it reads its files again. Returns
/// once /readyz at `common.socket` says that a leader is known, or with Timeout after 90 s.
Status start_service(const Common& common);

inline constexpr std::size_t kProgramOutputBytes = 4096;

/// Runs a program of the system's folders, such as {"systemctl", "stop", "fettled"}, for at most
/// three minutes. Returns its output. An exit code other than 0 is an error.
/// `environment`: all of it, as NAME=value.
Result<std::string> run_system_program(std::vector<std::string> argv,
                                       const std::vector<std::string>& environment = {},
                                       std::size_t output_bytes_max = kProgramOutputBytes);

/// The path of fettled or fettle-gateway. Only beside this program, as a build and an installation
/// have them: one from PATH could be of another release.
Result<std::string> find_own_program(const std::string& name);

}  // namespace fettle::cli
