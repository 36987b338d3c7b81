#include "cli/setup/override/override_removal.h"

#include <filesystem>

#include "base/text.h"
#include "cli/setup/override/docker_cli.h"
#include "cli/setup/override/project_folder.h"
#include "io/host/proc_files.h"

namespace fettle::cli::setup {
namespace {

/// Also if Docker cannot be asked.
bool is_mounted(const ProjectFolder& own) {
  return std::ranges::any_of(own.settings(), [](const auto& one) {
    const auto containers = containers_of(one.second, true);
    return !containers || !containers->empty();
  });
}

}  // namespace

Result<OverrideRemoval> remove_override(const std::string& project, bool dry_run) {
  const auto overrides = fettles_overrides(project);
  const auto own = ProjectFolder::open(project);
  std::error_code failed;
  const bool has_copy = own && std::filesystem::exists(own->copy(), failed);
  if (!own && own.error().code != Code::NotFound && !overrides.empty())
    return std::unexpected(own.error());
  const auto call = own ? own->call() : std::nullopt;
  const std::string up = (call ? call->typed(false) : "docker compose") + " up -d";
  OverrideRemoval removal;
  for (const auto& [path, text] : overrides) {
    removal.removed.push_back(path);
    if (path.ends_with(kNamedOverride))
      removal.notes.push_back(std::string("Take ") + kNamedOverride +
                              " out of COMPOSE_FILE and your scripts.");
    if (is_edited_override(text))
      removal.notes.push_back(path + " was edited, so it is kept with the suffix .edited-NUMBER.");
    if (!dry_run) FETTLE_CHECK(retire_override(path, text));
  }
  const std::string folder = project + "/" + kProjectFolder;
  const bool is_needed = has_copy && is_mounted(*own);
  if (is_needed || (!has_copy && !overrides.empty()))
    removal.notes.push_back("Recreate the engines without Fettle: " + up);
  if (!has_copy) return removal;
  if (is_needed) {
    removal.notes.push_back("Until then they need " + folder +
                            " to restart. Afterwards, `fettle uninstall` removes it.");
    return removal;
  }
  removal.removed.push_back(folder);
  if (dry_run) return removal;
  for (const char* name : {"copy", "project.json", ".gitignore"}) {
    std::filesystem::remove_all(own->path(name), failed);
    if (failed) return fail(Code::Io, "remove " + printable(folder) + ": " + failed.message());
  }
  std::filesystem::remove(folder, failed);  // it stays if somebody has put a file there
  return removal;
}

bool runs_in_some_container() {
  return std::ranges::any_of(io::all_processes(), [](pid_t pid) {
    return io::short_name_of(pid) == "fettle" &&
           io::text_of_process(pid, "mountinfo").contains(std::string(" ") + kCopyMount + " ");
  });
}

}  // namespace fettle::cli::setup
