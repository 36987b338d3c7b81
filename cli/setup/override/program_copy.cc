#include "cli/setup/override/program_copy.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "base/bytes.h"
#include "cli/commands/service.h"
#include "cli/setup/override/container_settings.h"
#include "cli/setup/override/launcher.h"
#include "cli/setup/override/relocate.h"
#include "cli/setup/tls_client.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"
#include "io/net/system_ca.h"

namespace fettle::cli::setup {
namespace {

constexpr std::size_t kCopiedBytesMax = std::size_t{1} << 30U;
constexpr const char* kCopiedLibraries = "lib/fettle/";  // the programs' RUNPATH, from bin/
constexpr const char* kCopiedLoader = "lib/ld.so";
constexpr mode_t kEveryoneRuns = 0755;

Status add_to_copy(ProgramCopy& copy, const std::string& name, const std::string& from) {
  if (copy.files.contains(name)) return {};
  FETTLE_TRY(copy.files[name], io::read_file(from, kCopiedBytesMax));
  return {};
}

/// Those that are loaded only later, by the library beside which they lie. NVML needs glibc's
/// former parts, and the image's own would not fit this glibc.
Words libraries_loaded_beside(const std::string& name) {
  if (name.starts_with("libwebsockets.")) return {"libwebsockets-evlib_uv.so"};
  if (name.starts_with("libc.")) return {"libpthread.so.0", "libdl.so.2", "librt.so.1"};
  return {};
}

Status add_libraries_of(ProgramCopy& copy, const std::string& program, const std::string& loader) {
  constexpr std::size_t kListBytesMax = 65536;
  const std::string arrow = " => ";
  FETTLE_TRY(const std::string list,
             run_system_program({loader, "--list", program}, {}, kListBytesMax));
  for (const std::string& line : split(list, "\t\n")) {
    const std::size_t at = line.find(arrow);
    if (at == std::string::npos || line.starts_with('/')) continue;
    const std::string name = line.substr(0, at);
    const std::filesystem::path file = line.substr(0, line.rfind(" (")).substr(at + arrow.size());
    FETTLE_CHECK(add_to_copy(copy, kCopiedLibraries + name, file));
    for (const std::string& other : libraries_loaded_beside(name))
      FETTLE_CHECK(add_to_copy(copy, kCopiedLibraries + other, file.parent_path() / other));
  }
  return add_to_copy(copy, kCopiedLoader, loader);
}

Status add_program(ProgramCopy& copy, const std::string& name, const std::string& path) {
  FETTLE_CHECK(add_to_copy(copy, "bin/" + name, path));
  const auto loader =
      relocate_program(copy.files["bin/" + name], std::string(kCopyMount) + "/" + kCopiedLoader);
  if (!loader) {
    return fail(Code::Invalid, path + " cannot run in a container: " + loader.error().what + ".");
  }
  return add_libraries_of(copy, path, *loader);
}

}  // namespace

std::string ProgramCopy::digest() const {
  std::string all;
  for (const auto& [path, bytes] : files) all += path + std::to_string(stable_hash_of_much(bytes));
  return std::to_string(stable_hash(all));
}

Result<ProgramCopy> read_programs() {
  ProgramCopy copy;
  std::error_code ignored;
  FETTLE_CHECK(
      add_program(copy, "fettle", std::filesystem::read_symlink("/proc/self/exe", ignored)));
  for (const char* name : {"fettled", "fettle-gateway"}) {
    FETTLE_TRY(const std::string path, find_own_program(name));
    FETTLE_CHECK(add_program(copy, name, path));
  }
  if (auto cas = io::read_file(io::local_ca_path(kSystemCa), kCopiedBytesMax))
    copy.files[std::filesystem::path(io::kCopiedCas).filename()] = *std::move(cas);
  return copy;
}

Status write_into_copy(const std::string& folder, const std::string& path, const std::string& bytes,
                       mode_t mode) {
  std::filesystem::path at = folder;
  for (const std::filesystem::path& part : std::filesystem::path(path)) {
    if ((mkdir(at.c_str(), kEveryoneRuns) != 0 && errno != EEXIST) ||
        chmod(at.c_str(), kEveryoneRuns) != 0) {
      return io::system_error("create " + at.string());
    }
    at /= part;
  }
  if (io::read_file(at, kCopiedBytesMax) == bytes) return {};
  return io::write_file_atomic(at, bytes, mode);
}

Status write_programs(const ProgramCopy& copy, const std::string& folder) {
  for (const auto& [path, bytes] : copy.files)
    FETTLE_CHECK(write_into_copy(folder, path, bytes, kEveryoneRuns));
  return write_into_copy(folder, "fettle", program_script(), kEveryoneRuns);
}

}  // namespace fettle::cli::setup
