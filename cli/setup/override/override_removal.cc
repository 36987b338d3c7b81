#include "cli/setup/override/override_removal.h"

#include "base/text.h"
#include "cli/setup/override/docker_cli.h"
#include "cli/setup/override/project_files.h"
#include "cli/setup/override/project_folder.h"
#include "io/host/proc_files.h"

namespace fettle::cli::setup {
namespace {

/// Also if Docker cannot be asked. `is_former`: it is the folder inside the project.
bool is_mounted(const ProjectFolder& own, bool is_former) {
  return std::ranges::any_of(own.settings(), [&](const auto& one) {
    const auto outside = containers_of(one.second, true, kFolderLabel);
    if (!outside || !is_former) return !outside || !outside->empty();
    const auto all = containers_of(one.second, true);
    return !all || all->size() > outside->size();
  });
}

Status remove_from_dot_env(const std::string& project, bool dry_run, OverrideRemoval& removal) {
  const DotEnv now = read_dot_env(project).value_or(DotEnv{});
  const DotEnv owners = without_override_in_dot_env(now);
  if (owners == now) return {};
  removal.removed.push_back("Fettle's lines in " + project + "/.env");
  return dry_run ? Status{} : write_dot_env({.folder = project}, owners);
}

/// True: it stays, because a container mounts it.
Result<bool> remove_folder(const ProjectFolder& own, bool is_former, bool dry_run,
                           OverrideRemoval& removal) {
  if (is_mounted(own, is_former)) return true;
  removal.removed.push_back(own.place());
  if (!dry_run) FETTLE_CHECK(own.remove());
  return false;
}

}  // namespace

Result<OverrideRemoval> remove_override(const std::string& project, bool dry_run) {
  const auto overrides = fettles_overrides(project);
  const auto own = ProjectFolder::open(project), former = ProjectFolder::open_former(project);
  const auto& newest = own || own.error().code != Code::NotFound ? own : former;
  if (!newest && newest.error().code != Code::NotFound && !overrides.empty())
    return std::unexpected(newest.error());
  const auto call = newest ? newest->call() : std::nullopt;
  OverrideRemoval removal;
  if (own && !dry_run) own->forget_override();
  FETTLE_CHECK(remove_from_dot_env(project, dry_run, removal));
  const bool has_listed_it = !removal.removed.empty();
  for (const auto& [path, text] : overrides) {
    removal.removed.push_back(path);
    if (path.ends_with(std::string("/") + kNamedOverride) && !has_listed_it)
      removal.notes.push_back(std::string("Take ") + kNamedOverride +
                              " out of COMPOSE_FILE and your scripts.");
    if (is_edited_override(text))
      removal.notes.push_back(path + " was edited, so it is kept with the suffix .edited-NUMBER.");
    if (!dry_run) FETTLE_CHECK(retire_override(path, text));
  }
  Words needed;
  for (const auto* folder : {&own, &former}) {
    if (!*folder) continue;
    FETTLE_TRY(const bool stays, remove_folder(**folder, folder == &former, dry_run, removal));
    if (stays) needed.push_back((*folder)->place());
  }
  if (!needed.empty() || (!newest && !overrides.empty())) {
    removal.notes.push_back("Recreate the engines without Fettle: " +
                            (call ? call->typed(false) : "docker compose") + " up -d");
  }
  if (!needed.empty()) {
    removal.notes.push_back("Until then they use " + joined(needed, " and ") +
                            ". Afterwards, `fettle uninstall` removes that.");
  }
  return removal;
}

Result<bool> remove_former_folder(const std::string& project) {
  const auto former = ProjectFolder::open_former(project);
  if (!former) return false;
  OverrideRemoval removal;
  return remove_folder(*former, true, false, removal);
}

bool runs_in_some_container() {
  return std::ranges::any_of(io::all_processes(), [](pid_t pid) {
    return io::short_name_of(pid) == "fettle" &&
           io::text_of_process(pid, "mountinfo").contains(std::string(" ") + kCopyMount + " ");
  });
}

}  // namespace fettle::cli::setup
