// The allow-list of a host: what any leader may do there. Pure pattern matching, no file access.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace fettle::core {

/// Bounds a command: its words with a NUL behind each.
inline constexpr std::size_t kCommandBytesMax = 32768;

using AllowList = std::map<std::string, std::vector<std::string>>;

/// True if one of the patterns under `word` matches `value`. `*` stands for any run of characters
/// but '/', `?` for one; everything else for itself. An absent word allows nothing.
bool allows(const AllowList& allow, const std::string& word, std::string_view value);

/// True for the name of one of systemd's units, with its ending: `vllm@chat.service`.
bool is_unit(std::string_view name);

/// True for an absolute path that stands for itself: no empty, `.` or `..` component, no NUL. Only
/// such a path may be matched against patterns.
bool is_plain_path(std::string_view path);

}  // namespace fettle::core
