// OverridePlan: which services of a Compose project get Fettle as their entrypoint, and the
// override file that says so. Pure.
//
// The file repeats only what it must hide: the entrypoint, with its variables unfilled, and the
// image's command (launcher.h). A service's `command` reaches the entrypoint as its arguments, so
// later edits of it count. The receiver is in the private ContainerSettings.
#pragma once

#include <functional>

#include "cli/setup/override/compose_call.h"
#include "cli/setup/override/compose_model.h"

namespace fettle::cli::setup {

/// Its value is ContainerSettings::written. A new one makes `docker compose up` recreate the
/// container.
inline constexpr const char* kCopiedLabel = "fettle.copied";
/// Its value is the folder with the copy. A container without it mounts one inside the project.
inline constexpr const char* kFolderLabel = "fettle.folder";

struct WrappedService {
  std::string profile;
  std::string image;
  Words options;  // more for `fettle up`
  ContainerSettings settings;
  WrittenEntrypoint former;  // for the override
  Words resolved_former;     // what Compose makes of that
  Words preloads;            // the service's own preloading_variables(), as NAME=value

  /// `fettle up … --entrypoint`, without the program and the engine's command.
  [[nodiscard]] Words arguments() const;
  [[nodiscard]] Words launcher() const;
  [[nodiscard]] std::string volume() const { return "fettle-" + settings.name; }
};

struct OverridePlan {
  std::string folder;  // with the copy
  std::vector<WrappedService> engines;
  Words left_out;     // engines that cannot get Fettle, each with what to do
  Words differences;  // between what an earlier setup copied and the original
  Words notes;
  std::string refusal;  // why nothing may be written; empty: it may

  [[nodiscard]] std::string override_text() const;
};

struct OverrideInputs {
  ComposeCall call;
  ComposeProject project;
  /// The receiver, the host, the programs and the time. An empty receiver keeps the earlier one.
  ContainerSettings common;
  std::map<std::string, ContainerSettings> earlier;  // by their file in the copy
  /// A file as the service's container would see it. Empty: it cannot be read.
  std::function<std::string(const ComposeService&, const std::string& path)> read_file;
  std::function<bool(const ComposeService&)> has_shell;  // in its image
  std::string folder;                                    // that gets the copy
};

OverridePlan plan_override(const OverrideInputs& inputs);

/// What setup has copied of this service, and differs from the original now. Whole sentences,
/// without the values, which may hold secrets.
Words changes_since_setup(const ComposeService& service, const ContainerSettings& copied);
/// The override makes the service run another command than its own files would.
bool hides_other_command(const ComposeService& service, const ContainerSettings& copied);

/// The engines that a command on the host is for. `name`: of an engine or its node; may be empty.
/// Empty: it names none of these. Invalid: there are several, and the command is not `for_all`.
Result<std::vector<ContainerSettings>> engines_meant(std::vector<ContainerSettings> engines,
                                                     const std::string& name, bool for_all);

/// The override has this engine. Its settings alone may be left from an earlier setup.
bool is_in_override(const ContainerSettings& engine, const std::string& text);
/// OverridePlan::folder of this text. Empty: it names none.
std::string folder_in_override(const std::string& text);
bool is_fettles_override(const std::string& text);
/// Somebody has changed the file since setup wrote it.
bool is_edited_override(const std::string& text);

}  // namespace fettle::cli::setup
