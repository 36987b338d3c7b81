// RunningHaproxy: reads the configuration of a HAProxy on this host. All calls block.
#pragma once

#include "base/result.h"
#include "cli/client/client.h"
#include "cli/setup/words.h"

namespace fettle::cli::setup {

inline constexpr std::size_t kConfigBytesMax = 8UL * 1024 * 1024;

struct HaproxyFiles {
  Words names;
  std::string text;  // of all, joined in their order
};
/// `paths`: as after HAProxy's `-f`, so a folder stands for its *.cfg.
Result<HaproxyFiles> read_haproxy_files(const Words& paths);

/// Adds warnings to the member's response to GET /v1/doctor, for each HAProxy whose admin socket is
/// on this host. The socket does not show a backend's options, so the files are read.
void add_haproxy_checks(ordered_json& doctor);

}  // namespace fettle::cli::setup
