// Reads nginx's configuration language into a tree. It knows no directive but `include`.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace fettle::directors::nginx {

inline constexpr std::size_t kConfigBytesMax = std::size_t{16} * 1024 * 1024;
inline constexpr std::size_t kConfigFilesMax = 10000;
/// Of blocks and includes together.
inline constexpr std::size_t kConfigDepthMax = 32;

struct Word {
  std::string text;       // without its quotes and escapes
  std::size_t begin = 0;  // byte offsets in its file
  std::size_t end = 0;
};

struct Directive {
  std::string name;
  std::vector<Word> arguments;
  bool is_block = false;
  std::vector<Directive> block;  // empty for a block of Lua code
  std::string file;
  std::size_t line = 0;
  std::size_t begin = 0;
  std::size_t end = 0;  // after its `;` or `}`

  /// `/etc/nginx/nginx.conf:12`
  [[nodiscard]] std::string place() const { return file + ":" + std::to_string(line); }
  /// Empty if it has no argument.
  [[nodiscard]] std::string first() const {
    return arguments.empty() ? "" : arguments.front().text;
  }
};
using Directives = std::vector<Directive>;

/// One file; `include` stays as it is. An error names `file` and the line. Pure.
Result<Directives> parse_config(std::string_view text, const std::string& file);
/// A main file, with each `include` replaced by what it includes. It blocks.
/// `root`: the root directory of nginx's container, which is put before each path.
Result<Directives> read_config(const std::string& path, const std::string& root = "");
/// Where this host finds the `path` of a container with this `root`: links are followed as inside,
/// where an absolute one begins at that root. Empty: the links form a loop. It blocks.
std::string real_path(const std::string& root, const std::string& path);
/// The first of `directives` with this name, or null.
const Directive* find_directive(const Directives& directives, std::string_view name);

}  // namespace fettle::directors::nginx
