#include "cli/setup/override/project_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <format>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "cli/setup/override/override_plan.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"

namespace fettle::cli::setup {
namespace {

/// Empty: the project is in no checkout. In a worktree or submodule, `.git` is a file that names
/// it.
std::filesystem::path git_folder_of(const std::string& project) {
  constexpr std::string_view kKey = "gitdir: ";
  std::error_code ignored;
  for (std::filesystem::path at = project; at.has_relative_path(); at = at.parent_path()) {
    if (std::filesystem::is_directory(at / ".git", ignored)) return at / ".git";
    if (!std::filesystem::is_regular_file(at / ".git", ignored)) continue;
    const std::string text = io::read_file(at / ".git", kProjectFileBytesMax).value_or("");
    if (!text.starts_with(kKey)) return {};
    return (at / text.substr(0, text.find('\n')).substr(kKey.size())).lexically_normal();
  }
  return {};
}

/// A new file could not always get the owner and group of the old one. Nothing is cut off first, so
/// a failure leaves the lines that both texts begin with.
Status overwrite_in_place(const std::string& path, const std::string& text) {
  const io::Descriptor file(open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (file.get() >= 0 && std::cmp_equal(write(file.get(), text.data(), text.size()), text.size()) &&
      ftruncate(file.get(), static_cast<off_t>(text.size())) == 0 && fsync(file.get()) == 0)
    return {};
  return io::system_error("write " + printable(path));
}

}  // namespace

std::string private_name_of(const std::string& project) {
  return std::format("fettle-compose-{}-{:08x}", name_from(project.substr(project.rfind('/') + 1)),
                     stable_hash(project) & 0xffffffffU);
}

std::string override_to_list(const std::string& project) {
  const std::filesystem::path git = git_folder_of(project);
  if (git.empty() || access(git.c_str(), W_OK) != 0) return project + "/" + kNamedOverride;
  return git / (private_name_of(project) + "." + kNamedOverride);
}

std::map<std::string, std::string> fettles_overrides(const std::string& project) {
  Words paths = usual_override_names();
  paths.emplace_back(kNamedOverride);
  for (std::string& path : paths) path.insert(0, project + "/");
  paths.push_back(override_to_list(project));
  std::map<std::string, std::string> texts;
  for (const std::string& path : paths) {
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

Status write_into_project(const ComposeCall& call, const std::string& path, const std::string& text,
                          bool is_as_secret) {
  mode_t mode = S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH;
  struct stat entry{};
  for (const std::string& file : call.files) {
    if (is_as_secret && stat(file.c_str(), &entry) == 0) mode &= entry.st_mode | S_IWUSR;
  }
  FETTLE_CHECK(io::write_file_atomic(path, text, mode));
  if (geteuid() != 0 || stat(call.files.front().c_str(), &entry) != 0 ||
      lchown(path.c_str(), entry.st_uid, entry.st_gid) == 0)
    return {};
  return io::system_error("chown " + printable(path));
}

Result<DotEnv> read_dot_env(const std::string& project) {
  const std::string path = project + "/.env";
  if (access(path.c_str(), F_OK) != 0) return DotEnv{};
  // A secret manager may offer it as a pipe.
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored))
    return fail(Code::Invalid, printable(path) + " is no plain file");
  FETTLE_TRY(const std::string text, io::read_file(path, kProjectFileBytesMax));
  return DotEnv{text};
}

Status write_dot_env(const ComposeCall& call, const DotEnv& text) {
  const std::string path = call.folder + "/.env";
  FETTLE_TRY(const DotEnv now, read_dot_env(call.folder));
  if (now == text) return {};
  if (text && !now) return write_into_project(call, path, *text, false);
  if (text) return overwrite_in_place(path, *text);
  if (unlink(path.c_str()) != 0) return io::system_error("remove " + printable(path));
  return {};
}

}  // namespace fettle::cli::setup
