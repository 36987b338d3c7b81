#include "cli/client/output.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <format>
#include <map>

#include "base/text.h"
#include "core/model/unit_name.h"
#include "spec/emit.h"

namespace fettle::cli {
namespace {

bool on_terminal() {
  static const bool yes = isatty(STDOUT_FILENO) == 1 && std::getenv("NO_COLOR") == nullptr;
  return yes;
}

/// How many columns it takes: no escape sequences, a UTF-8 character as one.
std::size_t width(const std::string& text) {
  std::size_t columns = 0;
  bool escape = false;
  for (const char c : text) {
    if (c == '\033') escape = true;
    constexpr unsigned kContinuation = 0x80;
    constexpr unsigned kTopBits = 0xc0;
    const bool continues = (static_cast<unsigned char>(c) & kTopBits) == kContinuation;
    if (!escape && !continues) ++columns;
    if (escape && c == 'm') escape = false;
  }
  return columns;
}

/// Characters that steer a terminal: JSON may hold them as they are.
std::string harmless(const std::string& json) {
  std::string text;
  for (std::size_t i = 0; i < json.size(); ++i) {
    const auto byte = static_cast<unsigned char>(json[i]);
    const auto next = i + 1 < json.size() ? static_cast<unsigned char>(json[i + 1]) : 0U;
    const bool second = byte == 0xc2 && next >= 0x80 && next < 0xa0;  // U+0080 to U+009F
    if (!second && byte != 0x7f) {
      text += json[i];
      continue;
    }
    std::array<char, 8> escape{};
    std::snprintf(escape.data(), escape.size(), "\\u%04x", second ? next : byte);
    text += escape.data();
    i += second ? 1 : 0;
  }
  return text;
}

}  // namespace

void print_document(Format format, const ordered_json& document) {
  // A file's name may be no UTF-8; what is not is shown as U+FFFD, not thrown about.
  constexpr auto kReplace = ordered_json::error_handler_t::replace;
  const std::string text = format == Format::Yaml
                               ? spec::yaml_of_json(document.dump(-1, ' ', false, kReplace))
                               : harmless(document.dump(2, ' ', false, kReplace));
  std::printf("%s\n", text.c_str());
}

std::string percent_cell(const ordered_json& share, int decimals) {
  if (share.is_null()) return "-";
  constexpr double kRoundingError = 1e-9;
  const double parts = std::pow(10, decimals);
  return std::format("{}%", std::floor(share.get<double>() * 100 * parts + kRoundingError) / parts);
}

std::string markdown_cell(const ordered_json& value) {
  std::string text;
  for (const char c : printable(cell(value))) {
    if (std::string_view("\\`*_[]<>|#&~").find(c) != std::string_view::npos) text += '\\';
    text += c;
  }
  return text;
}

std::string rough_time(double ms) {
  constexpr double kSecond = 1000, kMinute = 60 * kSecond, kHour = 60 * kMinute;
  std::array<char, 32> text{};
  const auto put = [&](const char* form, double value) {
    std::snprintf(text.data(), text.size(), form, value);
    return std::string(text.data());
  };
  if (ms < kSecond) return put("%.0fms", ms);
  if (ms < 2 * kMinute) return put("%.1fs", ms / kSecond);
  if (ms < 2 * kHour) return put("%.0fm", ms / kMinute);
  return put("%.1fh", ms / kHour);
}

std::string duration_cell(const ordered_json& milliseconds) {
  if (!milliseconds.is_number()) return "-";
  const auto ms = milliseconds.get<std::int64_t>();
  const auto text = [](std::int64_t number, const char* unit) {
    return std::to_string(number) + unit;
  };
  const std::int64_t seconds = ms / 1000;
  const std::int64_t minutes = seconds / 60;
  if (seconds < 1) return text(ms, " ms");
  if (seconds < 10) return text(seconds, ".") + text(ms % 1000 / 100, " s");
  if (minutes < 2) return text(seconds, " s");
  if (minutes < 60) return text(minutes, " min ") + text(seconds % 60, " s");
  return text(minutes / 60, " h ") + text(minutes % 60, " min");
}

void print_item(Format format, const std::string& json) {
  if (format == Format::Yaml) {
    std::printf("---\n%s\n", spec::yaml_of_json(json).c_str());
  } else {
    std::printf("%s\n", harmless(json).c_str());
  }
  std::fflush(stdout);
}

std::string without_up_member(std::string text) {
  const std::string_view name = core::kUpUnit;  // the member has the same
  const auto continues_name = [&](std::size_t at) {
    if (at >= text.size()) return false;
    const auto c = static_cast<unsigned char>(text[at]);
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '/';
  };
  for (auto at = text.find(name); at != std::string::npos; at = text.find(name, at + 1)) {
    if ((at == 0 || !continues_name(at - 1)) && !continues_name(at + name.size()))
      text.replace(at, name.size(), "this host");
  }
  return text;
}

Table::Table(std::vector<std::string> heading) { row(std::move(heading)); }

void Table::row(std::vector<std::string> cells) {
  for (std::string& one : cells) one = without_up_member(std::move(one));
  rows_.push_back(std::move(cells));
}

void Table::print() const {
  std::vector<std::size_t> widths;
  for (const auto& row : rows_) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], width(row[i]));
  }
  for (std::size_t r = 0; r < rows_.size(); ++r) {
    std::string line;
    for (std::size_t i = 0; i < rows_[r].size(); ++i) {
      line += rows_[r][i];
      if (i + 1 < rows_[r].size()) line.append(widths[i] - width(rows_[r][i]) + 2, ' ');
    }
    while (line.ends_with(' ')) line.pop_back();
    std::printf("%s\n", r == 0 ? bold(line).c_str() : line.c_str());
  }
}

std::string bold(const std::string& text) {
  return on_terminal() ? "\033[1m" + text + "\033[0m" : text;
}

std::string coloured(const std::string& word) {
  static const std::map<std::string, int> colours{
      {"healthy", 32}, {"in_service", 32},  {"succeeded", 32}, {"leader", 32},   {"degraded", 33},
      {"running", 33}, {"waiting", 33},     {"draining", 33},  {"down", 31},     {"isolated", 31},
      {"failed", 31},  {"unreachable", 31}, {"unknown", 90},   {"cancelled", 90}};
  const auto found = colours.find(word);
  if (!on_terminal() || found == colours.end()) return word;
  return "\033[" + std::to_string(found->second) + "m" + word + "\033[0m";
}

std::string cell(const ordered_json& value) {
  if (value.is_null()) return "-";
  if (value.is_string()) {
    const auto& text = value.get_ref<const std::string&>();
    return text.empty() ? "-" : printable(text);
  }
  return value.dump();
}

std::string time_cell(const ordered_json& value) {
  constexpr std::size_t kDay = 10;
  constexpr std::size_t kSecond = 19;
  if (!value.is_string()) return "-";
  std::string text = printable(value.get_ref<const std::string&>()).substr(0, kSecond);
  if (text.size() > kDay) text[kDay] = ' ';
  return text;
}

void line(const std::string& text) { std::printf("%s\n", without_up_member(text).c_str()); }

std::string list_of(const ordered_json& names) {
  std::string text;
  for (const ordered_json& name : names) text += (text.empty() ? "" : ", ") + cell(name);
  return text;
}

}  // namespace fettle::cli
