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

/// Sets `service.pulled`, if this host has the image.
Status inspect_image(ComposeService& service);

/// The names of the service's containers that were created with the override.
Result<Words> containers_of(const ContainerSettings& engine, bool also_stopped);

/// For OverrideInputs::read_file. A file of the image is read only if the service's names suggest
/// an engine, since that takes a container.
std::string read_in_service(const ComposeService& service, const std::string& path);

/// Runs the copy once in the engine's image, which also opens the volume to the container's user.
Status try_in_image(const OverrideInputs& inputs, const WrappedService& engine);

}  // namespace fettle::cli::setup
