#include "core/model/metric.h"

#include <algorithm>
#include <utility>

namespace fettle::core {
namespace {

bool is_name_char(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == ':';
}
bool is_metric_name(std::string_view text) {
  return !text.empty() && !(text[0] >= '0' && text[0] <= '9') &&
         std::ranges::all_of(text, is_name_char);
}

void skip(std::string_view& text, std::string_view any_of) {
  text.remove_prefix(std::min(text.find_first_not_of(any_of), text.size()));
}

/// A label's value, from behind its first quote to behind its last one.
std::optional<std::string> take_quoted(std::string_view& text) {
  std::string value;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '"') {
      text.remove_prefix(at + 1);
      return value;
    }
    const bool escaped = text[at] == '\\';
    if (escaped && ++at == text.size()) break;
    value += escaped && text[at] == 'n' ? '\n' : text[at];
  }
  return std::nullopt;
}

}  // namespace

bool take_labels(std::string_view& text, Texts& labels) {
  if (!text.starts_with('{')) return true;
  text.remove_prefix(1);
  for (skip(text, " "); !text.starts_with('}'); skip(text, ", ")) {
    const std::size_t sign = text.find("=\"");
    if (sign == std::string_view::npos || !is_metric_name(text.substr(0, sign))) return false;
    std::string name(text.substr(0, sign));
    text.remove_prefix(sign + 2);
    auto value = take_quoted(text);
    if (!value) return false;
    labels.insert_or_assign(std::move(name), *std::move(value));
  }
  text.remove_prefix(1);
  return true;
}

std::optional<Metric> parse_metric(std::string_view text) {
  const std::string_view name = text.substr(0, text.find('{'));
  Metric metric{std::string(name), {}};
  text.remove_prefix(name.size());
  if (!is_metric_name(name) || !take_labels(text, metric.labels) || !text.empty()) {
    return std::nullopt;
  }
  return metric;
}

}  // namespace fettle::core
