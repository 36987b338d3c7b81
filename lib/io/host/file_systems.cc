#include "io/host/file_systems.h"

#include <fcntl.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <array>
#include <climits>
#include <filesystem>
#include <fstream>
#include <vector>

#include "io/host/proc_files.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"

namespace fettle::io {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t kProcBytesMax = 8U << 20U;
constexpr std::size_t kMappingsMax = 65'536;
constexpr std::size_t kOpenFilesMax = 4096;

constexpr std::array kCacheVariables{
    "OLLAMA_MODELS"sv,      "HF_HOME"sv,     "HF_HUB_CACHE"sv,     "HUGGINGFACE_HUB_CACHE"sv,
    "TRANSFORMERS_CACHE"sv, "LLAMA_CACHE"sv, "MODELSCOPE_CACHE"sv, "NIM_CACHE_PATH"sv};
constexpr std::array kModelFlags{"-m"sv,         "--model"sv,           "--model-path"sv,
                                 "--model-id"sv, "--models-dir"sv,      "--download-dir"sv,
                                 "serve"sv,      "--model-repository"sv};
constexpr std::array kWeightEndings{".gguf"sv, ".safetensors"sv, ".onnx"sv, ".engine"sv, ".plan"sv};
constexpr std::array kDefaultCaches{"/.cache/huggingface", "/.cache/llama.cpp", "/.ollama/models"};

std::string proc_of(pid_t pid) { return pid == 0 ? "/proc/self" : "/proc/" + std::to_string(pid); }

std::string read_or_empty(const std::string& path) {
  return read_file(path, kProcBytesMax).value_or("");
}

bool is_among(const auto& words, std::string_view word) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

std::unexpected<Error> error_at(const std::string& path) {
  const bool refused = errno == EACCES || errno == EPERM;
  const bool absent = errno == ENOTDIR || errno == ELOOP || errno == ENAMETOOLONG || errno == ESRCH;
  Error error = system_error(path).error();
  if (refused) error.code = Code::Refused;
  if (absent) error.code = Code::NotFound;
  return std::unexpected(std::move(error));
}

std::string mount_id_of(int fd) {
  const std::string info = read_or_empty("/proc/self/fdinfo/" + std::to_string(fd));
  constexpr std::string_view kKey = "mnt_id:\t";
  for (const std::string_view line : split_at(info, '\n')) {
    if (line.starts_with(kKey)) return std::string(line.substr(kKey.size()));
  }
  return "";
}

void add_path(std::set<std::string>& paths, std::string_view path) {
  if (path.starts_with('/') && path.size() < PATH_MAX && paths.size() < kModelPathsMax) {
    paths.emplace(path);
  }
}

/// Adds the file's directory if it holds weights. Ollama and Hugging Face name theirs by a hash.
void add_weights(std::set<std::string>& paths, std::string_view file) {
  const bool hashed =
      file.contains("/blobs/") && (file.contains("/sha256-") || file.contains("--"));
  const bool named = std::any_of(kWeightEndings.begin(), kWeightEndings.end(),
                                 [&](std::string_view ending) { return file.ends_with(ending); });
  if (hashed || named) add_path(paths, file.substr(0, std::max<std::size_t>(1, file.rfind('/'))));
}

void add_used_weights(std::set<std::string>& paths, const std::string& proc) {
  std::ifstream maps(proc + "/maps");
  std::string line;
  for (std::size_t count = 0; count < kMappingsMax && std::getline(maps, line); ++count) {
    add_weights(paths, std::string_view(line).substr(std::min(line.find('/'), line.size())));
  }
  std::error_code error;
  std::filesystem::directory_iterator file(proc + "/fd", error);
  for (std::size_t count = 0; count < kOpenFilesMax && file != end(file); ++count) {
    add_weights(paths, std::filesystem::read_symlink(file->path(), error).native());
    file.increment(error);
  }
}

void add_arguments(std::set<std::string>& paths, const std::string& proc) {
  const std::string command = read_or_empty(proc + "/cmdline");
  std::string_view before;
  for (const std::string_view word : split_at(command, '\0')) {
    const std::size_t equals = word.find('=');
    if (is_among(kModelFlags, before)) add_path(paths, word);
    if (equals != std::string_view::npos && is_among(kModelFlags, word.substr(0, equals))) {
      add_path(paths, word.substr(equals + 1));
    }
    before = word;
  }
}

}  // namespace

std::optional<core::FileSystem> parse_mount(std::string_view mountinfo, std::string_view id) {
  // ID PARENT DEVICE ROOT MOUNT_POINT OPTIONS [TAG...] - TYPE SOURCE SUPERBLOCK_OPTIONS
  for (const std::string_view line : split_at(mountinfo, '\n')) {
    if (line.substr(0, line.find(' ')) != id) continue;
    const std::vector<std::string_view> fields = split_at(line, ' ');
    const auto dash = std::find(fields.begin(), fields.end(), "-");
    if (dash - fields.begin() < 6 || fields.end() - dash < 4) return std::nullopt;
    const std::vector<std::string_view> options = split_at(dash[3], ',');
    core::FileSystem disk;
    disk.device = fields[2];
    disk.mount_point = fields[4];
    disk.read_only = is_among(options, "ro");
    disk.read_only_mount = fields[5].starts_with("ro");
    // After an error the kernel marks the superblock, and not the mounts. Images such as squashfs
    // look like that by design. Since Linux 6.15, ext4 has a word of its own.
    constexpr std::array kStopAtErrors{"ext2"sv, "ext3"sv, "ext4"sv, "btrfs"sv, "f2fs"sv};
    disk.failed = is_among(options, "emergency_ro") ||
                  (disk.read_only && !disk.read_only_mount && is_among(kStopAtErrors, dash[1]));
    return disk;
  }
  return std::nullopt;
}

Result<core::FileSystem> measure_file_system(const std::string& path, pid_t pid) {
  const std::string reached = pid == 0 ? path : proc_of(pid) + "/root" + path;
  const Descriptor file(open(reached.c_str(), O_PATH | O_CLOEXEC));
  struct statvfs sizes{};
  if (file.get() < 0 || fstatvfs(file.get(), &sizes) != 0) return error_at(path);
  const std::string id = mount_id_of(file.get());
  auto disk = parse_mount(read_or_empty(proc_of(pid) + "/mountinfo"), id);
  const bool own_mount = pid == 0 || !disk;  // an absolute link leads into this process's mounts
  if (!disk && pid != 0) disk = parse_mount(read_or_empty("/proc/self/mountinfo"), id);
  if (!disk) {  // as in a chroot
    disk.emplace();
    disk->device = disk->mount_point = path;
  }
  if (own_mount) disk->read_only_mount = false;
  disk->bytes = sizes.f_blocks * sizes.f_frsize;
  disk->free_bytes = sizes.f_bavail * sizes.f_frsize;
  disk->inodes = sizes.f_files;
  disk->free_inodes = sizes.f_favail;
  return *std::move(disk);
}

bool may_inspect(pid_t pid) {
  const Descriptor maps(open((proc_of(pid) + "/maps").c_str(), O_RDONLY | O_CLOEXEC));
  return maps.get() >= 0 || (errno != EACCES && errno != EPERM);
}

std::set<std::string> model_paths_of(pid_t pid) {
  const std::string proc = proc_of(pid);
  std::set<std::string> paths;
  const std::string environment = read_or_empty(proc + "/environ");
  std::string home;
  for (const std::string_view entry : split_at(environment, '\0')) {
    const std::string_view name = entry.substr(0, entry.find('='));
    const std::string_view value = entry.substr(std::min(entry.size(), name.size() + 1));
    if (is_among(kCacheVariables, name)) add_path(paths, value);
    if (name == "HOME") home = value;
  }
  add_arguments(paths, proc);
  add_used_weights(paths, proc);
  if (!paths.empty() || home.empty()) return paths;
  for (const char* cache : kDefaultCaches) add_path(paths, home + cache);
  return paths;
}

std::string memory_cgroup_of(pid_t pid) {
  std::string found;
  for (const ControlGroup& group : parse_control_groups(read_or_empty(proc_of(pid) + "/cgroup"))) {
    if (group.controllers == "memory") return group.path;
    if (group.controllers.empty()) found = group.path;
  }
  return found;
}

}  // namespace fettle::io
