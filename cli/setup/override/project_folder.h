// Fettle's files in the folder of a Compose project. All calls block.
#pragma once

#include <map>

#include "base/result.h"
#include "cli/setup/override/compose_call.h"
#include "cli/setup/override/container_settings.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::setup {

/// kProjectFolder, held open. Under sudo the project belongs to another user, who could otherwise
/// put a link in its place.
class ProjectFolder {
 public:
  /// NotFound: there is none. Invalid: it is not this user's alone.
  static Result<ProjectFolder> open(const std::string& project);
  static Result<ProjectFolder> create(const std::string& project);

  /// Valid in this process, while the object lives.
  [[nodiscard]] std::string path(const std::string& name) const;
  [[nodiscard]] std::string copy() const { return path("copy"); }

  [[nodiscard]] std::optional<ComposeCall> call() const;
  [[nodiscard]] Status remember(const ComposeCall& call) const;
  /// By their file in the copy.
  [[nodiscard]] std::map<std::string, ContainerSettings> settings() const;

 private:
  ProjectFolder(std::string project, io::Descriptor held)
      : project_(std::move(project)), held_(std::move(held)) {}

  std::string project_;
  io::Descriptor held_;
};

/// The texts of the override files that setup wrote in this project, by their path.
std::map<std::string, std::string> fettles_overrides(const std::string& project);

/// Removes such a file. One that was edited is renamed instead, and its new path returned.
Result<std::string> retire_override(const std::string& path, const std::string& text);

}  // namespace fettle::cli::setup
