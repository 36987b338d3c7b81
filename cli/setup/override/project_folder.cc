#include "cli/setup/override/project_folder.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "base/text.h"
#include "cli/setup/override/override_plan.h"
#include "cli/setup/override/project_files.h"
#include "io/loop/files.h"

namespace fettle::cli::setup {
namespace {

constexpr const char* kStoredCall = "project.json";
constexpr const char* kStoredOverride = "override.yaml";

/// Docker makes the source of a missing mount as root, with nothing in it.
bool is_made_by_docker(const std::string& folder) {
  struct stat entry{};
  std::error_code ignored;
  return lstat(folder.c_str(), &entry) == 0 && S_ISDIR(entry.st_mode) && entry.st_uid == 0 &&
         (entry.st_mode & S_IRWXO) != 0 && std::filesystem::is_empty(folder + "/copy", ignored) &&
         std::ranges::distance(std::filesystem::directory_iterator(folder, ignored)) == 1;
}

std::string parent_of_project_folders() {
  if (const char* named = std::getenv("XDG_STATE_HOME"); named != nullptr && *named == '/')
    return named;
  if (geteuid() == 0) return "/var/lib";
  const char* home = std::getenv("HOME");
  if (home == nullptr || *home != '/') {
    const passwd* account = getpwuid(geteuid());
    home = account == nullptr ? "" : account->pw_dir;
  }
  return home + std::string("/.local/state");
}

}  // namespace

std::string ProjectFolder::place_for(const std::string& project) {
  const std::string name = "/" + private_name_of(project);
  for (const auto& [file, text] : fettles_overrides(project)) {
    // The override may be from another checkout or host.
    std::string named = folder_in_override(text);
    const bool is_there = access(named.c_str(), F_OK) == 0 || errno == EACCES;
    if (named.ends_with(name) && is_there && !is_made_by_docker(named)) return named;
  }
  return parent_of_project_folders() + name;
}

Result<ProjectFolder> ProjectFolder::open_at(const std::string& project, const std::string& place) {
  io::Descriptor held(::open(place.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if ((held.get() < 0 && errno == ENOENT) || is_made_by_docker(place))
    return fail(Code::NotFound, printable(place));
  struct stat entry{};
  if (fstat(held.get(), &entry) != 0 || entry.st_uid != geteuid() ||
      (entry.st_mode & (S_IRWXG | S_IRWXO)) != 0) {
    return fail(Code::Invalid, printable(place) +
                                   " must be a folder of yours with mode 700, and no link. Run "
                                   "this command as the user who ran setup.");
  }
  return ProjectFolder(project, place, std::move(held));
}

Result<ProjectFolder> ProjectFolder::open(const std::string& project) {
  return open_at(project, place_for(project));
}

Result<ProjectFolder> ProjectFolder::open_former(const std::string& project) {
  // A load balancer's backups are in a folder of this name too.
  const std::string place = project + "/.fettle";
  if (access((place + "/copy").c_str(), F_OK) != 0 && errno != EACCES)
    return fail(Code::NotFound, printable(place));
  return open_at(project, place);
}

Result<ProjectFolder> ProjectFolder::open_either(const std::string& project) {
  auto own = open(project);
  if (own || own.error().code != Code::NotFound) return own;
  return open_former(project);
}

Result<ProjectFolder> ProjectFolder::create(const std::string& project) {
  const std::string place = place_for(project);
  const auto cannot = [&](const std::string& verb) {
    return fail(Code::Io, io::system_error(verb + " " + printable(place)).error().what +
                              ". To use another folder, set XDG_STATE_HOME.");
  };
  if (is_made_by_docker(place)) {  // this user cannot empty it, but can rename it
    const std::string aside = place + "-empty-" + std::to_string(getpid());
    if (rename(place.c_str(), aside.c_str()) != 0) return cannot("rename");
  }
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(place).parent_path(), ignored);
  if (mkdir(place.c_str(), S_IRWXU) != 0 && errno != EEXIST) return cannot("create");
  return open_at(project, place);
}

std::string ProjectFolder::path(const std::string& name) const {
  return "/proc/self/fd/" + std::to_string(held_.get()) + "/" + name;
}

std::optional<ComposeCall> ProjectFolder::call() const {
  auto call = compose_call_in(io::read_file(path(kStoredCall), kProjectFileBytesMax).value_or(""));
  return call && call->folder == project_ ? call : std::nullopt;  // the project may have moved
}

Status ProjectFolder::remember(const ComposeCall& call) const {
  return io::write_file_atomic(path(kStoredCall), to_text(call), S_IRUSR | S_IWUSR);
}

std::map<std::string, ContainerSettings> ProjectFolder::settings() const {
  std::map<std::string, ContainerSettings> all;
  for (const std::string& file : io::glob(copy() + "/" + settings_file_of("*"))) {
    if (auto one = container_settings_in(io::read_file(file, kProjectFileBytesMax).value_or("")))
      all[file.substr(copy().size() + 1)] = *one;
  }
  return all;
}

Status ProjectFolder::remember_override(const std::string& file, const std::string& text) const {
  forget_override();
  std::error_code ignored;
  std::filesystem::create_hard_link(file, copy() + "/" + kOverrideLink, ignored);
  return io::write_file_atomic(path(kStoredOverride), text, S_IRUSR | S_IWUSR);
}

std::string ProjectFolder::override_text() const {
  return io::read_file(path(kStoredOverride), kProjectFileBytesMax).value_or("");
}

void ProjectFolder::forget_override() const {
  unlink((copy() + "/" + kOverrideLink).c_str());
  unlink(path(kStoredOverride).c_str());
}

Status ProjectFolder::remove() const {
  namespace fs = std::filesystem;
  std::error_code failed;
  for (const char* name : {"copy", kStoredCall, kStoredOverride}) {
    fs::remove_all(path(name), failed);
    if (failed) return fail(Code::Io, "remove " + printable(place_) + ": " + failed.message());
  }
  if (std::ranges::distance(fs::directory_iterator(path(""), failed)) == 1)
    fs::remove(path(".gitignore"), failed);
  fs::remove(place_, failed);
  return {};
}

}  // namespace fettle::cli::setup
