#include "cli/setup/override/project_folder.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "base/bytes.h"
#include "base/text.h"
#include "cli/setup/override/override_plan.h"
#include "io/loop/files.h"

namespace fettle::cli::setup {
namespace {

constexpr std::size_t kProjectFileBytesMax = std::size_t{1} << 20U;
constexpr const char* kStoredCall = "project.json";

/// Docker makes the source of a missing mount as root, with nothing in it.
bool is_made_by_docker(const std::string& project) {
  const std::string folder = project + "/" + kProjectFolder, copy = project + "/" + kCopyInProject;
  struct stat entry{};
  std::error_code ignored;
  return lstat(folder.c_str(), &entry) == 0 && S_ISDIR(entry.st_mode) && entry.st_uid == 0 &&
         (entry.st_mode & S_IRWXO) != 0 && std::filesystem::is_empty(copy, ignored) &&
         std::ranges::distance(std::filesystem::directory_iterator(folder, ignored)) == 1;
}

}  // namespace

Result<ProjectFolder> ProjectFolder::open(const std::string& project) {
  const std::string path = project + "/" + kProjectFolder;
  io::Descriptor held(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if ((held.get() < 0 && errno == ENOENT) || is_made_by_docker(project))
    return fail(Code::NotFound, printable(path));
  struct stat entry{};
  if (fstat(held.get(), &entry) != 0 || entry.st_uid != geteuid() ||
      (entry.st_mode & (S_IRWXG | S_IRWXO)) != 0) {
    return fail(Code::Invalid, printable(path) +
                                   " must be a folder of yours with mode 700, and no link. Run "
                                   "this command as the user who ran setup.");
  }
  return ProjectFolder(project, std::move(held));
}

Result<ProjectFolder> ProjectFolder::create(const std::string& project) {
  const std::string path = project + "/" + kProjectFolder;
  if (is_made_by_docker(project)) {  // its owner cannot empty it, but can rename it
    const std::string aside = path + "-empty-" + std::to_string(getpid());
    if (rename(path.c_str(), aside.c_str()) != 0)
      return io::system_error("rename " + printable(path));
  }
  if (mkdir(path.c_str(), S_IRWXU) != 0 && errno != EEXIST)
    return io::system_error("create " + printable(path));
  FETTLE_TRY(ProjectFolder folder, open(project));
  FETTLE_CHECK(io::write_file_atomic(folder.path(".gitignore"), "*\n", S_IRUSR | S_IWUSR));
  return folder;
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

std::map<std::string, std::string> fettles_overrides(const std::string& project) {
  Words names = usual_override_names();
  names.emplace_back(kNamedOverride);
  std::map<std::string, std::string> texts;
  for (const std::string& name : names) {
    const std::string path = (project + "/").append(name);
    const auto text = io::read_file(path, kProjectFileBytesMax);
    if (text && is_fettles_override(*text)) texts[path] = *text;
  }
  return texts;
}

Result<std::string> retire_override(const std::string& path, const std::string& text) {
  std::string kept =
      is_edited_override(text) ? path + ".edited-" + std::to_string(stable_hash(text) % 10000) : "";
  if ((kept.empty() ? unlink(path.c_str()) : rename(path.c_str(), kept.c_str())) != 0)
    return io::system_error("remove " + printable(path));
  return kept;
}

}  // namespace fettle::cli::setup
