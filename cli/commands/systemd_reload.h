// A reload of the system's systemd applies each scope's list of devices anew. A container then
// loses every GPU that the list lacks, as those of Docker's `--gpus` do, until it restarts. All
// calls block.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace fettle::cli {

inline constexpr const char* kAllowGpuLoss = "--allow-gpu-loss";
inline constexpr const char* kAllowGpuLossHelp =
    "reload systemd even if that takes the GPUs from running containers";

/// Whether a scope keeps this character device in a reload. `properties` are its
/// DevicePolicy and DeviceAllow from `systemctl show`, and `drivers` is the text of /proc/devices.
bool scope_keeps_device(const std::string& properties, unsigned major_number, unsigned minor_number,
                        const std::string& drivers);

/// The names of the running containers from which a reload would take a GPU. Only root sees them.
std::vector<std::string> containers_losing_gpus();

/// Conflict: there are such containers. `advice` ends the error.
Status check_reload_keeps_gpus(const std::string& advice);

/// For the package, after it has changed Fettle's units. Conflict: it has not reloaded.
Status reload_systemd_if_harmless();

/// `systemctl enable` or `disable`, without the reload that follows by default.
Status change_boot_start(const std::string& verb, const std::string& unit);

}  // namespace fettle::cli
