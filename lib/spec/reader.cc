#include "spec/reader.h"

#include <algorithm>

#include "base/text.h"
#include "spec/causes.h"
#include "spec/key_places.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

constexpr const char* kNoValue = "it has no value";

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_visible(char c) { return c > ' ' && c <= '~'; }
bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

/// `{key: value}`, or Null if `value` is no short form.
Value long_form_of(const Value& value, const std::string& key) {
  if (key.empty() || value.kind != Value::Kind::Scalar) return {};
  return {.kind = Value::Kind::Map, .place = value.place, .map = {{key, value.place, value}}};
}

}  // namespace

std::string main_key_of(std::string_view name) {
  if (name == "model") return "id";
  if (name == "slo") return "availability";
  if (name == "trigger") return "verdict";
  if (name == "route") return "receiver";
  return name == "log" ? "level" : "";
}

void Report::add(Place at, std::string path, std::string message, std::string expected,
                 std::string did_you_mean) {
  if (full()) return;
  diagnostics.push_back({file, at.line, at.column, std::move(path), std::move(message),
                         std::move(expected), std::move(did_you_mean)});
}

void Report::warn(Place at, std::string path, const std::string& message) const {
  if (warnings == nullptr || warnings->size() >= kDiagnosticsMax || message.empty()) return;
  // Common keys are read again for each service, under the name of its file.
  const auto is_same = [&](const Diagnostic& one) {
    return one.line == at.line && one.column == at.column && one.message.ends_with(message) &&
           (one.file == file || path.ends_with("]." + one.path));
  };
  if (std::ranges::any_of(*warnings, is_same)) return;
  warnings->push_back({file, at.line, at.column, std::move(path), "warning: " + message, "", ""});
}

void Report::later(Place at, std::string path) {
  if (strictness == Strictness::Apply) add(at, std::move(path), "not supported yet");
}

Reader::Reader(Report& report, const Value& value, std::string path, const std::string& main_key)
    : report_(report),
      long_form_(long_form_of(value, main_key)),
      value_(long_form_.map.empty() ? value : long_form_),
      path_(std::move(path)) {
  if (value_.kind != Value::Kind::Map) {
    const bool empty = value.kind == Value::Kind::Null && !path_.empty();
    report_.add(value.place, path_,
                empty ? kNoValue : value.describe() + " was given" + cause_in(value.text), "a map");
  }
}

Reader::~Reader() {
  if (whole_) return;
  std::erase_if(known_, [this](const std::string& key) { return std::ranges::count(later_, key); });
  for (const Value::Entry& entry : value_.map) {
    if (taken_.contains(entry.key)) continue;
    if (report_.full()) return;
    const std::string key = shown(entry.key);
    const bool holds_anchor = path_.empty() && entry.value.anchored;
    const std::string meant = holds_anchor ? "x-" + key : nearest(entry.key, known_);
    const std::string home = holds_anchor ? "" : where_key_belongs(entry.key, path_);
    report_.add(entry.place, path_of(key),
                "unknown key '" + key + "'" + (home.empty() ? "" : " here; it belongs " + home),
                home.empty() || !meant.empty() ? "one of " + joined(known_) : "", meant);
  }
}

void Reader::take_extensions() {
  for (const Value::Entry& entry : value_.map) {
    if (entry.key.starts_with("x-")) taken_.insert(entry.key);
  }
}

std::string Reader::path_of(const std::string& key) const {
  return path_.empty() ? key : path_ + "." + key;
}

const Value* Reader::take(const std::string& key) {
  if (std::ranges::find(known_, key) == known_.end()) known_.push_back(key);
  for (const Value::Entry& entry : value_.map) {
    if (entry.key != key) continue;
    taken_.insert(key);
    return &entry.value;
  }
  return nullptr;
}

bool Reader::has(const std::string& key) const {
  const std::size_t dot = key.find('.');
  const auto found = std::ranges::find(value_.map, key.substr(0, dot), &Value::Entry::key);
  if (found == value_.map.end() || dot == std::string::npos) return found != value_.map.end();
  return std::ranges::find(found->value.map, key.substr(dot + 1), &Value::Entry::key) !=
         found->value.map.end();
}

const Value* Reader::need(const std::string& key, const std::string& expected) {
  const Value* found = take(key);
  if (found == nullptr && value_.kind == Value::Kind::Map) {
    report_.add(value_.place, path_, "'" + key + "' is missing", expected);
  }
  return found;
}

void Reader::wrong(const Value& value, const std::string& key, const std::string& message,
                   const std::string& expected, const std::string& did_you_mean) {
  const bool empty = value.kind == Value::Kind::Null && message.starts_with(value.describe());
  report_.add(value.place, path_of(key), empty ? kNoValue : message + cause_in(value.text),
              expected, did_you_mean);
}

void Reader::warn_if_doubtful(const Value& value, const std::string& key) {
  const std::string doubt = doubt_about(value.text);
  if (!doubt.empty()) report_.warn(value.place, path_of(key), doubt);
}

std::optional<std::string> Reader::text(const std::string& key) {
  const Value* found = take(key);
  if (found == nullptr) return std::nullopt;
  if (found->kind != Value::Kind::Scalar || found->text.empty()) {
    wrong(*found, key, found->describe() + " was given", "a text");
    return std::nullopt;
  }
  if (!is_one_line(found->text)) {
    wrong(*found, key, found->describe() + " was given", "a text without control characters");
    return std::nullopt;
  }
  warn_if_doubtful(*found, key);
  return found->text;
}

std::string Reader::text_or(const std::string& key, std::string otherwise) {
  return text(key).value_or(std::move(otherwise));
}

std::string Reader::need_text(const std::string& key, const std::string& expected) {
  if (!has(key)) {
    need(key, expected);
    return "";
  }
  return text_or(key, "");
}

core::Duration Reader::duration_or(const std::string& name, core::Duration otherwise,
                                   core::Duration min, core::Duration max) {
  const auto span =
      key({.name = name, .type = core::OptionType::Span, .min = min.count(), .max = max.count()});
  return span ? std::get<core::Duration>(*span) : otherwise;
}

std::vector<std::string> Reader::texts(const std::string& key) {
  const Value* found = take(key);
  if (found == nullptr) return {};
  if (found->kind == Value::Kind::Scalar) return {found->text};
  std::vector<std::string> list;
  bool ok = found->kind == Value::Kind::List;
  for (const Value& item : found->list) {
    ok = ok && item.kind == Value::Kind::Scalar;
    list.push_back(item.text);
  }
  if (ok) return list;
  wrong(*found, key, found->describe() + " was given", "a list of texts");
  return {};
}

std::vector<std::string> Reader::texts_that(const std::string& key, bool (*fits)(std::string_view),
                                            const std::string& expected) {
  const std::vector<std::string> list = texts(key);
  const Value* found = take(key);
  std::vector<std::string> all;
  for (std::size_t i = 0; i < list.size(); ++i) {
    std::vector<std::string> pieces = read_list(list[i]);
    if (pieces.size() < 2 || !std::ranges::all_of(pieces, fits)) pieces = {list[i]};
    all.insert(all.end(), pieces.begin(), pieces.end());
    if (fits(pieces.front())) continue;
    const bool alone = found->kind == Value::Kind::Scalar;
    const Value& one = alone ? *found : found->list[i];
    wrong(one, key + (alone ? "" : "[" + std::to_string(i) + "]"), one.describe() + " does not fit",
          expected);
  }
  return all;
}

std::string Reader::word_or(const std::string& name, std::string otherwise,
                            const std::vector<std::string>& words) {
  const auto word = key({.name = name, .words = words});
  return word ? std::get<std::string>(*word) : std::move(otherwise);
}

void Reader::each(const std::string& key,
                  const std::function<void(const Value&, const std::string&)>& item) {
  const Value* found = take(key);
  if (found == nullptr || found->kind == Value::Kind::Null) return;
  if (found->kind != Value::Kind::List) {
    return wrong(*found, key, found->describe() + " was given", "a list");
  }
  for (std::size_t i = 0; i < found->list.size(); ++i) {
    item(found->list[i], path_of(key) + "[" + std::to_string(i) + "]");
  }
}

void Reader::later(const std::vector<std::string>& keys) {
  for (const std::string& key : keys) {
    const auto entry = std::ranges::find(value_.map, key, &Value::Entry::key);
    take(key);
    later_.push_back(key);
    if (entry != value_.map.end()) report_.later(entry->place, path_of(key));
  }
}

bool is_url(std::string_view text) {
  const std::size_t scheme = text.find("://");
  if (scheme == std::string_view::npos) return false;
  const std::string_view name = text.substr(0, scheme);
  if (name != "http" && name != "https") return false;
  if (!std::ranges::all_of(text, is_visible)) return false;
  std::string_view host = text.substr(scheme + 3);
  host = host.substr(0, host.find_first_of("/?#"));
  host = host.substr(host.rfind('@') + 1);
  if (host.starts_with('[') && host.ends_with(']')) {
    return core::is_host(host.substr(1, host.size() - 2), true);
  }
  return host.find(':') == std::string_view::npos ? core::is_host(host, false)
                                                  : parse_address(host).has_value();
}

bool is_socket(std::string_view text) {
  constexpr std::size_t kUnixPathMax = 107;
  if (!text.starts_with('/')) return parse_address(text).has_value();
  return text.size() <= kUnixPathMax && is_one_line(text);
}

bool is_server_name(std::string_view text) {
  constexpr std::size_t kServerNameMax = 128;
  return !text.empty() && text.size() <= kServerNameMax && std::ranges::all_of(text, [](char c) {
    return is_letter(c) || is_digit(c) || c == '-' || c == '_' || c == '.' || c == ':' ||
           c == '[' || c == ']';
  });
}

}  // namespace fettle::spec
