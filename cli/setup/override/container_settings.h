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
inline constexpr const char* kBinaryInContainer = "/.fettle/bin/fettle";
/// A shell script that runs the binary without the engine's preloaded libraries.
inline constexpr const char* kProgramInContainer = "/.fettle/fettle";
/// In the copy: a hard link to the project's override. Once it is the only link, that is gone.
inline constexpr const char* kOverrideLink = "override";
inline constexpr const char* kHistoryMount = "/.fettle-history";
inline constexpr std::int64_t kDefaultGraceMs = 10000;

/// Later releases read the file, so fields are only added.
struct ContainerSettings {
  std::string project, service;  // Compose's names
  std::string name;              // for `fettle up --name`
  Words entrypoint;              // that the override repeats: the image's, or the written one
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
  bool has_shell = true;                    // the image has /bin/sh

  /// What the container would run without Fettle. `words` begin with its former entrypoint.
  [[nodiscard]] Words command_for(Words words) const;
  /// What the operator runs in the container.
  [[nodiscard]] std::string program() const {
    return has_shell ? kProgramInContainer : kBinaryInContainer;
  }

  friend bool operator==(const ContainerSettings&, const ContainerSettings&) = default;
};

/// Relative to the copy. `name` is that of `fettle up --name`.
std::string settings_file_of(const std::string& name);

std::string to_text(const ContainerSettings& settings);
/// Absent: the text is damaged.
std::optional<ContainerSettings> container_settings_in(const std::string& text);

}  // namespace fettle::cli::setup
