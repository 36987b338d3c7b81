// ComposeCall: how the owner calls Compose for a project, and so where Fettle's override goes.
// Pure.
#pragma once

#include <optional>
#include <string>

#include "cli/setup/words.h"

namespace fettle::cli::setup {

inline constexpr const char* kNamedOverride = "compose.fettle.yaml";

/// All paths are absolute. It is stored, so fields are only added.
struct ComposeCall {
  std::string folder;         // the project's
  Words files;                // the owner's, in their order
  bool names_files = false;   // by -f or COMPOSE_FILE; else Compose finds them in `folder`
  std::string project;        // of -p; empty: Compose's default
  Words env_files, profiles;  // of --env-file and --profile
  /// The override's path for COMPOSE_FILE in .env. Empty: Compose finds the override by itself, or
  /// the owner names the files in each command.
  std::string listed_override;

  /// The override that Compose loads by itself, if that place is free, or else kNamedOverride.
  [[nodiscard]] std::string override_file() const;
  /// Relative to `folder`, if it lies in there.
  [[nodiscard]] std::string shortened(const std::string& path) const;
  /// For `docker`: the options that load exactly `files`, from any folder.
  [[nodiscard]] Words arguments() const;
  /// `docker compose …` as the owner types it in `folder`.
  [[nodiscard]] std::string typed(bool with_override) const;
};

/// The names that Compose looks for, the preferred first.
Words usual_base_names();
Words usual_override_names();

std::string to_text(const ComposeCall& call);
/// Absent: the text is damaged.
std::optional<ComposeCall> compose_call_in(const std::string& text);

}  // namespace fettle::cli::setup
