// What `fettle setup --in-place` leaves for `fettle up --entrypoint` in a container: the two
// mounts, and a file with the settings of each service. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cli/setup/words.h"

namespace fettle::cli::setup {

/// The read-only folder with Fettle's programs, their libraries and the settings.
inline constexpr const char* kCopyMount = "/.fettle";
inline constexpr const char* kProgramInContainer = "/.fettle/fettle";
inline constexpr const char* kHistoryMount = "/.fettle-history";
inline constexpr std::int64_t kDefaultGraceMs = 10000;

/// Later releases read the file, so fields are only added.
struct ContainerSettings {
  std::string project, service;  // Compose's names
  std::string name;              // for `fettle up --name`
  Words entrypoint;              // that the override hides: the service's own, or its image's
  Words command;                 // the image's, which Docker drops with that entrypoint
  bool is_optional = false;      // it runs only with one of its `profiles`
  std::string receiver;
  std::string receiver_kind;
  std::string host;                         // the name of the container's host
  std::string cli;                          // how the operator runs `fettle` in this container
  bool restarts = false;                    // the service has a restart policy
  std::int64_t grace_ms = kDefaultGraceMs;  // stop_grace_period
  std::string programs;                     // a digest of the copy
  std::string written;                      // when one of the other fields last changed

  /// What the container would run without Fettle, if Docker passes these arguments.
  [[nodiscard]] Words command_for(const Words& arguments) const;

  friend bool operator==(const ContainerSettings&, const ContainerSettings&) = default;
};

/// Relative to the copy. `name` is that of `fettle up --name`.
std::string settings_file_of(const std::string& name);

std::string to_text(const ContainerSettings& settings);
/// Absent: the text is damaged.
std::optional<ContainerSettings> container_settings_in(const std::string& text);

}  // namespace fettle::cli::setup
