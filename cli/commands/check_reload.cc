#include "cli/commands/check_reload.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <tuple>
#include <vector>

#include "core/model/urls.h"
#include "io/loop/files.h"
#include "io/loop/service.h"
#include "spec/document.h"
#include "spec/member_file.h"
#include "spec/text.h"

namespace fettle::cli {
namespace {

std::string folder_above(const std::string& path) {
  return std::filesystem::path(path).parent_path();
}

/// Of the newest of them. A copy may keep a file's old mtime, but not its ctime.
core::WallTime last_change(const std::vector<std::string>& paths) {
  constexpr std::int64_t kMsPerSecond = 1000, kNsPerMs = 1'000'000;
  core::WallTime newest;
  for (const std::string& path : paths) {
    struct stat file{};
    if (stat(path.c_str(), &file) != 0) continue;
    newest.ms = std::max<std::int64_t>(
        newest.ms, (file.st_ctim.tv_sec * kMsPerSecond) + (file.st_ctim.tv_nsec / kNsPerMs));
  }
  return newest;
}

/// Of what every reload takes over.
core::WallTime last_host_change(const std::string& config, const spec::MemberFile& member) {
  std::vector<std::string> paths = io::glob(member.secrets + "/*");
  paths.insert(paths.end(), {config, member.secrets, member.tls_ca, member.tls_cert, member.tls_key,
                             member.tls_ca_key});
  return last_change(paths);
}

struct SpecOnHost {
  std::string folder;
  std::multiset<std::string> texts;  // as /v1/spec would show them
  core::WallTime edited;
};

/// A host that has joined names no spec files, but an operator may put one where others have them.
SpecOnHost spec_on_host(const std::string& config, const spec::MemberFile& member) {
  std::vector<std::string> patterns;
  patterns.reserve(member.spec_files.size());
  for (const spec::SpecPattern& named : member.spec_files) patterns.push_back(named.pattern);
  if (patterns.empty()) patterns.push_back(folder_above(config) + "/conf.d/*.yaml");
  SpecOnHost found{.folder = folder_above(patterns.front())};
  std::vector<std::string> paths;
  for (const std::string& pattern : patterns) {
    if (pattern.contains('*')) paths.push_back(folder_above(pattern));  // shows a deleted file
    for (const std::string& path : io::glob(pattern)) {
      paths.push_back(path);
      const auto text = io::read_file(path, spec::kFileBytesMax);
      if (text) found.texts.insert(core::without_secrets(spec::as_utf8(*text)));
    }
  }
  found.edited = last_change(paths);
  return found;
}

/// `view`: /v1/spec. Files that are older than its revision are only out of date.
bool has_unapplied_edit(const spec::MemberFile& member, const SpecOnHost& own,
                        const ordered_json& view) {
  if (member.files_are_spec() && !view.value("needs_apply", false)) return false;
  std::multiset<std::string> applied;
  for (const ordered_json& file : view.at("files")) applied.insert(file.value("text", ""));
  const bool is_applied =
      member.spec_files.empty() ? std::ranges::includes(applied, own.texts) : applied == own.texts;
  return !is_applied && to_string(own.edited) >= view.value("applied_at", "");
}

}  // namespace

Result<ordered_json> check_reload(const std::string& config) {
  const auto passes = [](const std::string& message) { return ordered_json{{"message", message}}; };
  const auto text = io::read_file(config, spec::kFileBytesMax);
  const auto member =
      text ? spec::parse_member({config, spec::as_utf8(*text)}, io::host_name()).member
           : std::nullopt;
  if (!member) return passes("not checked: " + config + " is not valid. See: fettled --check");
  const std::string mark = folder_above(member->listen_socket) + "/reloaded";
  const core::WallTime reloaded = last_change({mark});
  const SpecOnHost own = spec_on_host(config, *member);
  if (own.texts.empty()) return passes("this host has no spec files");
  const auto view = Client({.socket = member->listen_socket}).get("/v1/spec");
  if (!view) return passes("the spec files were not checked: " + view.error().what);
  if (!has_unapplied_edit(*member, own, *view)) return passes("no edit needs `fettle apply`");
  std::ignore = io::write_file_atomic(mark, "", S_IRUSR | S_IWUSR);
  const std::string advice =
      "the edited spec files are not in force, because a reload of this member "
      "applies none. Run: fettle apply -f " +
      own.folder;
  if (own.edited < reloaded && last_host_change(config, *member) >= reloaded) return passes(advice);
  return fail(Code::Conflict, advice);
}

}  // namespace fettle::cli
