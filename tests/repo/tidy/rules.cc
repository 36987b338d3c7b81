#include "tidy/rules.h"

#include <algorithm>
#include <sstream>
#include <string_view>

namespace fettle::tidy {
namespace {

constexpr std::size_t kColumnsMax = 100;

/// The first folder of the path; what stands in `lib/` is named without it, as in an #include.
std::string folder_of(const std::string& path) {
  const std::size_t from = path.starts_with("lib/") ? 4 : 0;
  return path.substr(from, path.find('/', from) - from);
}

std::string as_included(const std::string& path) {
  return path.starts_with("lib/") ? path.substr(4) : path;
}

/// The longest folder of the table that the path lies in; empty: none.
std::string row_of(const std::string& path, const Arrows& arrows) {
  std::string folder = as_included(path);
  while (folder.contains('/')) {
    folder.erase(folder.rfind('/'));
    if (arrows.contains(folder)) return folder;
  }
  return "";
}

std::vector<std::string> lines_of(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  return lines;
}

std::string at(const File& file, std::size_t line, const std::string& what) {
  return file.path + ":" + std::to_string(line + 1) + ": " + what;
}

/// The text between the marks of an #include line; empty: none.
std::string included(const std::string& line, char open, char close) {
  if (!line.starts_with("#include")) return "";
  const std::size_t from = line.find(open);
  const std::size_t to = line.find(close, from + 1);
  return from == std::string::npos || to == std::string::npos
             ? ""
             : line.substr(from + 1, to - from - 1);
}

/// Columns as a person sees them: a UTF-8 character counts once.
std::size_t columns(const std::string& line) {
  return static_cast<std::size_t>(std::ranges::count_if(
      line, [](char c) { return (static_cast<unsigned char>(c) & 0xc0U) != 0x80U; }));
}

}  // namespace

Arrows arrows_of(const std::string& architecture) {
  Arrows arrows;
  for (const std::string& line : lines_of(architecture)) {
    const std::size_t end = line.find("/` |");
    if (!line.starts_with("| `") || end == std::string::npos) continue;
    std::set<std::string>& may = arrows[as_included(line.substr(3, end - 3))];
    std::istringstream words(line.substr(line.rfind('|', line.size() - 2) + 1));
    for (std::string word; words >> word;) {
      while (!word.empty() && (word.back() == ',' || word.back() == '|')) word.pop_back();
      if (!word.empty()) may.insert(word);
    }
  }
  return arrows;
}

Findings check_includes(const File& file, const Arrows& arrows) {
  Findings wrong;
  const std::string folder = row_of(file.path, arrows);
  if (folder.empty()) return {file.path + ": the folder is not in the table"};
  const std::set<std::string>& may = arrows.at(folder);
  for (const std::string& line : lines_of(file.text)) {
    const std::string header = included(line, '"', '"');
    if (header.empty()) continue;
    const std::string other = row_of(header, arrows);
    const bool of_kinds = folder == "spec" && header.ends_with("/kinds.inc");
    const bool listed = may.contains(other) || may.contains(folder_of(header) + "/*");
    if (other != folder && other != "base" && !of_kinds && !listed) {
      wrong.push_back(file.path + " must not include " + header);
    }
  }
  return wrong;
}

Findings check_foreign_headers(const File& file) {
  static const std::map<std::string, std::set<std::string>> kHomes{
      {"uv.h", {"io"}},
      {"sqlite3.h", {"store"}},
      {"yaml-cpp/", {"spec", "directors", "cli"}},
      {"libwebsockets.h", {"api"}},
      {"curl/", {"io"}},
      {"llhttp.h", {"io", "gateway"}},
      {"systemd/", {"io"}},
      {"CLI/", {"cli", "daemon", "gateway", "manual"}},
      {"openssl/", {"io", "alerts", "daemon", "gateway"}},
      {"nlohmann/", {"alerts", "api", "cli", "directors", "gateway", "io", "probes"}}};
  Findings wrong;
  const auto lines = lines_of(file.text);
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const std::string header = included(lines[i], '<', '>');
    for (const auto& [prefix, homes] : kHomes) {
      if (header.starts_with(prefix) && !homes.contains(folder_of(file.path))) {
        wrong.push_back(at(file, i, "<" + header + "> does not belong here"));
      }
    }
  }
  return wrong;
}

Findings check_pure(const File& file) {
  static const std::set<std::string> kPure{"base", "core", "raft", "group"};
  if (!kPure.contains(folder_of(file.path))) return {};
  static const std::set<std::string> kHeaders{
      "thread",       "mutex",   "atomic",     "condition_variable",
      "future",       "fstream", "iostream",   "random",
      "ctime",        "time.h",  "unistd.h",   "filesystem",
      "sys/socket.h", "fcntl.h", "sys/time.h", "signal.h",
      "csignal"};
  static const std::vector<std::string> kCalls{"::now()",       "random_device", "getenv(",
                                               "fopen(",        "rand()",        "gettimeofday",
                                               "clock_gettime", "std::hash",     "setlocale"};
  Findings wrong;
  const auto lines = lines_of(file.text);
  for (std::size_t i = 0; i < lines.size(); ++i) {
    if (kHeaders.contains(included(lines[i], '<', '>')))
      wrong.push_back(at(file, i, "not pure: " + lines[i]));
    const std::string code = lines[i].substr(0, lines[i].find("//"));
    for (const std::string& call : kCalls) {
      if (code.find(call) != std::string::npos) wrong.push_back(at(file, i, "not pure: " + call));
    }
  }
  return wrong;
}

Findings check_header(const File& file) {
  if (!file.path.ends_with(".h")) return {};
  Findings wrong;
  if (!file.text.starts_with("// "))
    wrong.push_back(file.path + ": a header says first what it is");
  if (file.text.find("#pragma once\n") == std::string::npos)
    wrong.push_back(file.path + ": no #pragma once");
  return wrong;
}

Findings check_size(const File& file) {
  Findings wrong;
  const auto lines = lines_of(file.text);
  for (std::size_t i = 0; i < lines.size(); ++i) {
    if (columns(lines[i]) > kColumnsMax) wrong.push_back(at(file, i, "longer than 100 columns"));
  }
  return wrong;
}

Findings check_words(const File& file) {
  // Written in halves, so that this file holds none of them.
  static const std::vector<std::string> kBanned{
      "TO"
      "DO",
      "FIX"
      "ME",
      "/wo"
      "rk/",
      "/ho"
      "me/",
      "sh"
      "ared/DESIGN",
      "sh"
      "ared/CONTRACT",
      "DES"
      "IGN §"};
  Findings wrong;
  const auto lines = lines_of(file.text);
  for (std::size_t i = 0; i < lines.size(); ++i) {
    for (const std::string& word : kBanned) {
      const bool holds = lines[i].contains(word) && !lines[i].contains("daemon" + word);
      if (holds) wrong.push_back(at(file, i, "holds " + word));
    }
  }
  return wrong;
}

}  // namespace fettle::tidy
