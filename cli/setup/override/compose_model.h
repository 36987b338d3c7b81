// What `docker compose config` and `docker image inspect` say about a project's services. Pure.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/result.h"
#include "cli/setup/override/container_settings.h"

namespace fettle::cli::setup {

struct ComposeImage {
  Words entrypoint, command;
  std::map<std::string, std::string> environment;
  std::string folder;
};

/// A service's own `entrypoint` as its file has it, with variables such as `${KEY}`.
struct WrittenEntrypoint {
  Words words;
  bool is_one_text = false;  // which Compose splits after it has filled in the variables
};

struct ComposeService {
  std::string name;
  std::string image;                // also of a service that is built
  std::string build_context;        // empty: it is not built
  std::optional<Words> entrypoint;  // absent: the image's
  Words command;
  std::map<std::string, std::string> environment, labels;
  std::map<std::string, std::string> host_paths;    // of bind mounts and configs, by their target
  std::map<std::string, std::string> inline_files;  // the `content` of configs, by their target
  std::string folder;                               // working_dir
  std::string network_mode;
  std::string stop_signal;
  Words profiles;
  bool restarts = false;
  bool publishes_ports = false;
  bool is_job = false;  // another service waits for its end
  std::int64_t grace_ms = kDefaultGraceMs;

  std::optional<ComposeImage> pulled;                   // absent: this host does not have the image
  std::optional<WrittenEntrypoint> written_entrypoint;  // absent: it has none, or it is unknown

  /// Also false for an `entrypoint` that only turns off the image's.
  [[nodiscard]] bool has_own_entrypoint() const {
    return entrypoint && !entrypoint->empty() && *entrypoint != Words{""};
  }
};

struct ComposeProject {
  std::string name;
  std::vector<ComposeService> services;
};

/// `output` may have warnings before its JSON.
Result<ComposeProject> compose_project_in(const std::string& output);
/// By service. `output` is that of `config --no-interpolate`. Empty also if it cannot be read.
std::map<std::string, WrittenEntrypoint> written_entrypoints_in(const std::string& output);
/// `output` is an image's `Config`.
Result<ComposeImage> compose_image_in(const std::string& output);

}  // namespace fettle::cli::setup
