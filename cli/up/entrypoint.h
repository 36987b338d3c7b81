// `fettle up --entrypoint`: the first process of an engine's container, from the copy that
// `fettle setup --in-place` made (cli/setup/override/). All calls block.
#pragma once

#include "cli/setup/override/container_settings.h"
#include "cli/up/config.h"
#include "cli/up/folder.h"
#include "cli/up/up.h"

namespace fettle::cli::up {

/// Gives this process the container's own variables again (launcher.h), completes `options` from
/// the service's settings, and chooses the folder for the history. The owner's command replaces
/// this process if those settings are lost, or if it starts no engine, as with `docker compose run
/// SERVICE sh`.
Result<setup::ContainerSettings> enter_container(Options& options);

/// For Fettle's own programs: removes the variables that would load the image's libraries into
/// them.
void drop_preloading(std::vector<std::string>& environment);

/// The file that setup wrote is no longer in the project. False also if that cannot be known.
bool has_lost_override();
/// At the container's stop: alerts that its successor may be made without Fettle.
void report_lost_override(const Settings& settings);

/// As root: lets any user of the container keep a history in the volume.
Status prepare_volume();

/// A warning. Empty: the history is in the volume.
std::string about_lost_history();

/// For the other commands in such a container: finds the folder that its entrypoint chose.
/// False: this program is not the copy in a container.
bool find_history_in_container();

}  // namespace fettle::cli::up
