// SystemFettled: what a command can say of the system's fettled when it does not respond.
#pragma once

#include <optional>
#include <string>

#include "spec/member_file.h"

namespace fettle::cli {

inline constexpr const char* kSystemConfig = "/etc/fettle/fettled.yaml";

/// Absent: this host was not set up. It has the defaults if this user cannot read the file. Blocks.
std::optional<spec::MemberFile> system_configuration();

/// How fettled.service ended, and how to start it. `properties`: the output of `systemctl show`,
/// or empty without systemd.
std::string about_fettled_unit(const std::string& properties);

/// All of it, with the services of the stored spec if this user may read them. Blocks.
std::string about_stopped_fettled(const spec::MemberFile& configuration);

}  // namespace fettle::cli
