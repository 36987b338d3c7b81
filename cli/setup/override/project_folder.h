// The private folder that Fettle has for a Compose project, with the copy that its containers
// mount. It lies outside the project and is no volume, so that neither `git clean`, a build's
// context, `docker compose down -v` nor `docker volume prune` reaches it. All calls block.
#pragma once

#include <map>

#include "base/result.h"
#include "cli/setup/override/compose_call.h"
#include "cli/setup/override/container_settings.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::setup {

/// Held open. Under sudo its parent may belong to another user, who could otherwise put a link in
/// its place. Each `project` is an absolute folder.
class ProjectFolder {
 public:
  /// NotFound: there is none. Invalid: it is not this user's alone.
  static Result<ProjectFolder> open(const std::string& project);
  /// The same for `.fettle` in the project, where 0.7.0 kept the copy.
  static Result<ProjectFolder> open_former(const std::string& project);
  /// open(), or open_former() for a project that has not been set up again since.
  static Result<ProjectFolder> open_either(const std::string& project);
  static Result<ProjectFolder> create(const std::string& project);

  /// Where create() puts it: where the override has it, or else in $XDG_STATE_HOME. The default of
  /// that is ~/.local/state, and /var/lib for root.
  static std::string place_for(const std::string& project);

  /// For other programs, and for messages.
  [[nodiscard]] const std::string& place() const { return place_; }
  /// Valid in this process, while the object lives.
  [[nodiscard]] std::string path(const std::string& name) const;
  [[nodiscard]] std::string copy() const { return path("copy"); }

  [[nodiscard]] std::optional<ComposeCall> call() const;
  [[nodiscard]] Status remember(const ComposeCall& call) const;
  /// By their file in the copy.
  [[nodiscard]] std::map<std::string, ContainerSettings> settings() const;

  /// Keeps the text of the override, and a link to its file (kOverrideLink). On another file system
  /// than the project's there can be no link.
  [[nodiscard]] Status remember_override(const std::string& file, const std::string& text) const;
  /// Empty: there is none, or forget_override() was called.
  [[nodiscard]] std::string override_text() const;
  /// Before a removal that the operator has asked for, so that no container reports it.
  void forget_override() const;

  /// The folder stays if something else has put files there.
  [[nodiscard]] Status remove() const;

 private:
  ProjectFolder(std::string project, std::string place, io::Descriptor held)
      : project_(std::move(project)), place_(std::move(place)), held_(std::move(held)) {}
  static Result<ProjectFolder> open_at(const std::string& project, const std::string& place);

  std::string project_, place_;
  io::Descriptor held_;
};

}  // namespace fettle::cli::setup
