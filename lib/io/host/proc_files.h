// What the readers of /proc share. process_stat.h reads /proc/PID/stat.
#pragma once

#include <sys/types.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace fettle::io {

/// A separator at the end gives no empty last part.
inline std::vector<std::string_view> split_at(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    parts.push_back(text.substr(0, text.find(separator)));
    text.remove_prefix(std::min(text.size(), parts.back().size() + 1));
  }
  return parts;
}

/// 0 unless `text` begins with a digit.
std::uint64_t leading_number(std::string_view text);
std::uint64_t bytes_of_pages(std::uint64_t pages);

/// A line of /proc/PID/cgroup.
struct ControlGroup {
  std::string controllers;  // empty in version 2
  std::string path;
};
std::vector<ControlGroup> parse_control_groups(std::string_view text);

/// These are empty if the process cannot be read. They can block. `file` is in /proc/PID.
std::string text_of_process(pid_t pid, const std::string& file);
std::vector<std::string> arguments_of(pid_t pid);
/// Those of its main thread.
std::vector<pid_t> children_of(pid_t pid);
std::vector<ControlGroup> control_groups_of(pid_t pid);
/// The name of its program, or one that it has chosen; at most 15 characters.
std::optional<std::string> short_name_of(pid_t pid);
/// Its real user.
std::optional<uid_t> user_of(pid_t pid);

std::vector<pid_t> all_processes();
/// 0 if the process cannot be read.
pid_t parent_of(pid_t pid);
/// All descendants, each after its parent; none for 0. It reads every process of the host.
std::vector<pid_t> processes_below(pid_t root);

}  // namespace fettle::io
