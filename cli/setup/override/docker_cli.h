// What setup asks of the `docker` command for a Compose project. Compose itself resolves the
// project, so anchors, .env, `extends` and `include` mean what they mean to its owner. No call
// pulls an image, and all block.
#pragma once

#include "cli/setup/override/override_plan.h"

namespace fettle::cli::setup {

/// The project in the current folder, or of these files or COMPOSE_FILE. Absent: there is none.
/// Without named files, the labels of its newest container show how the owner calls Compose.
Result<std::optional<ComposeCall>> find_compose_call(const Words& named_files);

/// With the services of all profiles, and without their images.
Result<ComposeProject> resolve_project(const ComposeCall& call);
/// With the images. It also adds to `call` the profiles of which containers exist.
Result<ComposeProject> inspect_project(ComposeCall& call);

/// Sets `written_entrypoint`, and `pulled` where this host has the image. It asks once for each.
Status inspect_services(const ComposeCall& call, std::vector<ComposeService>& services);

/// The names of the service's containers that were created with an override which had this label.
Result<Words> containers_of(const ContainerSettings& engine, bool also_stopped,
                            const std::string& with_label = kCopiedLabel);

/// For OverrideInputs. A question about an image takes a container, so each is asked only once.
class ImageFiles {
 public:
  /// A file of the image is read only if the service's names suggest an engine.
  std::string read(const ComposeService& service, const std::string& path);
  bool has_shell(const ComposeService& service);

 private:
  Result<std::string> run_in(const std::string& image, const std::string& program,
                             const Words& arguments);

  std::map<Words, Result<std::string>> outputs_;
};

/// Runs the copy once in the engine's image, which also opens the volume to the container's user.
Status try_in_image(const OverrideInputs& inputs, const WrappedService& engine);

}  // namespace fettle::cli::setup
