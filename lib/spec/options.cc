// The values of keys, by the type that their description gives them.
#include <algorithm>
#include <array>
#include <charconv>
#include <map>

#include "base/duration.h"
#include "base/text.h"
#include "core/model/allow.h"
#include "core/model/line_pattern.h"
#include "core/model/metric.h"
#include "core/model/unit_name.h"
#include "spec/causes.h"
#include "spec/json_template.h"
#include "spec/list_items.h"
#include "spec/reader.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

using core::Option;
using core::OptionSpec;
using core::OptionType;

/// What a text of the type must look like, or null: any that is not empty.
struct Shape {
  bool (*fits)(std::string_view);
  const char* expected;
};

bool is_path(std::string_view text) {
  return text.starts_with('/') &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

/// As RFC 6901 has it; `~0` and `~1` stand for `~` and `/` in a key.
bool is_pointer(std::string_view text) {
  for (std::size_t at = text.find('~'); at != std::string_view::npos; at = text.find('~', at + 1)) {
    if (at + 1 == text.size() || (text[at + 1] != '0' && text[at + 1] != '1')) return false;
  }
  return text.starts_with('/') && is_one_line(text);
}
bool is_metric(std::string_view text) { return core::parse_metric(text).has_value(); }

/// A header's name, of those that a spec may decide. The others say where a request ends, or who
/// asks, which `auth` does without showing it.
bool is_header(std::string_view text) {
  constexpr std::array<std::string_view, 11> kOurs{"authorization",
                                                   "connection",
                                                   "content-length",
                                                   "expect",
                                                   "keep-alive",
                                                   "proxy-connection",
                                                   "te",
                                                   "trailer",
                                                   "transfer-encoding",
                                                   "upgrade",
                                                   "user-agent"};
  constexpr std::string_view kSigns = "!#$%&'*+-.^_`|~";
  const std::string lower = lower_case(std::string(text));
  return !text.empty() && std::ranges::find(kOurs, lower) == kOurs.end() &&
         std::ranges::all_of(lower, [&](char c) {
           return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
                  kSigns.find(c) != std::string_view::npos;
         });
}
bool is_reading(std::string_view text) {
  return is_name(text) && text.find_first_of(".-") == std::string_view::npos &&
         !(text[0] >= '0' && text[0] <= '9') && text != "true" && text != "false";
}

/// Without leading zeros, so that no code can stand twice.
bool is_error_code(std::string_view text) {
  return !text.empty() && text.size() <= 6 && text[0] != '0' &&
         text.find_first_not_of("0123456789") == std::string_view::npos;
}

Shape shape_of(core::MapOf names) {
  if (names == core::MapOf::Codes) return {is_error_code, "a code from 1 to 999999"};
  if (names == core::MapOf::Variables)
    return {is_reading, "the name of a variable: letters, digits and '_'"};
  if (names == core::MapOf::Patterns) return {core::is_line_pattern, core::kLinePatternInWords};
  if (names == core::MapOf::Places) return {is_pointer, "a place in JSON such as /data/0/status"};
  if (names == core::MapOf::Headers) {
    return {is_header, "the name of a header, but for those that Fettle writes itself"};
  }
  return {is_reading, "a name for `pass` and `warn`: letters, digits and '_'"};
}

Shape shape_of(OptionType type) {
  switch (type) {
    case OptionType::Path:
      return {is_path, "a path that begins with /, without blanks"};
    case OptionType::Header:
      return shape_of(core::MapOf::Headers);
    case OptionType::Pointer:
      return {is_pointer, "a place in JSON such as /data/0/status"};
    case OptionType::Metric:
      return {is_metric, "a metric such as requests_total{code=\"500\"}"};
    case OptionType::File:
      return {core::is_plain_path, "an absolute path without '..'"};
    case OptionType::Socket:
      return {is_socket, "an absolute path of at most 107 bytes, or host:port"};
    case OptionType::Secret:
      return {is_name, "the name of a secret"};
    case OptionType::ServerName:
      return {is_server_name,
              "a name at the load balancer: letters, digits, '.', '_', '-' and ':'"};
    case OptionType::Unit:
      return {core::is_unit_option, "a unit with its ending, such as vllm@chat.service"};
    case OptionType::User:
      return {core::is_user_name, "a login name or a user ID"};
    case OptionType::Container:
      return {core::is_container_name,
              "a container's name, or a Compose service as PROJECT/SERVICE"};
    case OptionType::Text:
      return {is_one_line, "a text without control characters"};
    default:
      return {nullptr, "a text"};
  }
}

bool is_a_name(OptionType type) {
  return type == OptionType::Member || type == OptionType::Service || type == OptionType::Node ||
         type == OptionType::Receiver;
}

std::string factor_text(std::int64_t thousandths) {
  return std::to_string(thousandths / 1000) + "." + std::to_string(thousandths % 1000 / 100);
}

std::string bounds(const OptionSpec& spec) {
  const auto shown = [&](std::int64_t bound) {
    return spec.type == OptionType::Span     ? core::to_string(core::Duration(bound))
           : spec.type == OptionType::Factor ? factor_text(bound)
           : spec.type == OptionType::Share  ? std::to_string(bound) + "%"
                                             : std::to_string(bound);
  };
  return shown(spec.min) + " to " + shown(spec.max) + (is_size(spec) ? " bytes" : "");
}

std::optional<std::int64_t> whole_number(std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

std::optional<std::int64_t> percent(std::string_view text) {
  return text.ends_with('%') ? whole_number(text.substr(0, text.size() - 1)) : std::nullopt;
}

std::optional<std::int64_t> thousandths(std::string_view text) {
  double number = 0;
  const auto [end, error] =
      std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
  const bool whole = error == std::errc() && end == text.data() + text.size();
  if (!whole || !(number >= 0 && number <= 1e6)) return std::nullopt;
  return static_cast<std::int64_t>(number * 1000 + 0.5);
}

}  // namespace

std::optional<Option> Reader::key(const OptionSpec& spec) {
  const Value* found = spec.required ? need(spec.name, spec.doc) : take(spec.name);
  return found == nullptr ? std::nullopt : option(spec, *found);
}

core::Options Reader::options(const core::KindSpec& kind) {
  static const Value kEmpty{.kind = Value::Kind::Map};
  core::Options options;
  std::map<std::string, Reader> parts;
  has_url_secret_ = std::ranges::count(kind.options, "url_secret", &OptionSpec::name) > 0;
  for (const OptionSpec& spec : kind.options) {
    const std::size_t dot = spec.name.find('.');
    const std::string part = dot == std::string::npos ? "" : spec.name.substr(0, dot);
    if (!part.empty() && !parts.contains(part)) {
      const Value* found = take(part);
      parts.try_emplace(part, report_, found == nullptr ? kEmpty : *found, path_of(part));
    }
    Reader& reader = part.empty() ? *this : parts.at(part);
    OptionSpec own = spec;
    own.name = spec.name.substr(dot + 1);  // npos + 1 is 0
    if (auto value = reader.option_or_default(own)) options[spec.name] = *std::move(value);
  }
  return options;
}

std::optional<Option> Reader::option_or_default(const OptionSpec& spec) {
  std::optional<Option> value = key(spec);
  if (value || has(spec.name) || spec.default_text.empty()) return value;
  Value standard;
  standard.kind = Value::Kind::Scalar;
  standard.text = spec.default_text;
  return option(spec, standard);
}

std::optional<Option> Reader::option(const OptionSpec& spec, const Value& value) {
  if (spec.type == OptionType::Argv) return command(spec, value);
  if (spec.map_of != core::MapOf::Nothing) return named_texts(spec, value);
  if (spec.takes_json && (value.kind == Value::Kind::Map || value.kind == Value::Kind::List))
    return json_template_of(value);
  if (!spec.list) return one(spec, value, spec.name);
  const bool alone = value.kind == Value::Kind::Scalar;
  const bool empty = value.list.empty() && !alone;
  if ((value.kind != Value::Kind::List && !alone) || (empty && spec.required)) {
    wrong(value, spec.name, value.describe() + " does not fit",
          "a text, or a list of at least one");
    return std::nullopt;
  }
  std::vector<std::string> texts;
  for (const ListItem& item : items_of(spec, value)) {
    const auto taken = one(spec, item.value, item.name);
    if (!taken) continue;
    const auto* canonical = std::get_if<std::string>(&*taken);
    texts.push_back(canonical == nullptr ? item.value.text : *canonical);
  }
  return texts;
}

std::optional<Option> Reader::named_texts(const OptionSpec& spec, const Value& value) {
  const bool codes = spec.map_of == core::MapOf::Codes;
  const std::size_t texts_max = codes ? 256 : spec.map_of == core::MapOf::Patterns ? 64 : 16;
  if (value.kind != Value::Kind::Map || value.map.size() > texts_max) {
    wrong(value, spec.name, value.describe() + " does not fit",
          "a map of at most " + std::to_string(texts_max) + (codes ? " codes" : " texts"));
    return std::nullopt;
  }
  const Shape shape = shape_of(spec.map_of);
  core::Texts texts;
  for (const Value::Entry& entry : value.map) {
    const std::string key = shown(entry.key);
    const bool is_login =
        spec.type == OptionType::Secret && lower_case(entry.key) == "authorization";
    if (!shape.fits(entry.key) && !is_login) {
      report_.add(entry.place, path_of(spec.name), "'" + key + "' does not fit",
                  shape.expected +
                      std::string(has_url_secret_ ? "; a login goes into `secret_headers`" : ""));
    } else if (const auto taken = one(spec, entry.value, spec.name + "." + key)) {
      const bool header = spec.map_of == core::MapOf::Headers;  // in whatever case
      texts[header ? lower_case(entry.key) : entry.key] =
          codes ? std::get<std::string>(*taken) : entry.value.text;
    }
  }
  return texts;
}

std::optional<Option> Reader::one(const OptionSpec& spec, const Value& value,
                                  const std::string& name) {
  const bool scalar = value.kind == Value::Kind::Scalar && !value.text.empty();
  switch (spec.type) {
    case OptionType::Integer:
    case OptionType::Span:
    case OptionType::Factor:
    case OptionType::Share:
      return number(spec, value, name);
    case OptionType::Boolean:
      if (const auto flag = match_word(value.text, {"true", "false"})) return *flag == "true";
      wrong(value, name, value.describe() + " is neither true nor false", "true or false");
      return std::nullopt;
    case OptionType::Address:
      return address(value, name);
    case OptionType::Listen:
      return listener(value, name);
    case OptionType::Url:
      return url(value, name);
    default:
      break;
  }
  if (!spec.words.empty()) return word(spec, value, name);
  if (is_a_name(spec.type) && scalar) {
    if (is_name(value.text)) return value.text;
    wrong(value, name, value.describe() + " is not a valid name",
          "letters, digits, '.', '_' and '-', at most 63");
    return std::nullopt;
  }
  if (scalar && spec.type == OptionType::Condition) return CanonicalCondition(value.text).text();
  const Shape shape = shape_of(spec.type);
  if (scalar && (shape.fits == nullptr || shape.fits(value.text))) {
    if (spec.type != OptionType::Template) warn_if_doubtful(value, name);
    return value.text;
  }
  const bool secret = spec.type == OptionType::Secret;
  const bool any_text = spec.type == OptionType::Text && !scalar;
  wrong(value, name, (secret ? "the value" : value.describe()) + " does not fit",
        any_text ? "a text" : shape.expected);
  return std::nullopt;
}

std::optional<Option> Reader::address(const Value& value, const std::string& name) {
  const auto found = read_address(value.text, scheme_, usual_port_);
  if (found) return to_string(*found);
  const std::string& cause = found.error().what;
  std::string expected = "host:port, the port from 1 to 65535";
  if (scheme_ == Scheme::Http && name == "address" &&
      with_lower_case_scheme(value.text).starts_with("https://")) {
    expected = "`tls: {ca: FILE}` at the service, or an address without TLS";
  }
  wrong(value, name,
        value.describe() + " is not a valid address" + (cause.empty() ? "" : ": " + cause),
        expected);
  return std::nullopt;
}

std::optional<Option> Reader::listener(const Value& value, const std::string& name) {
  const auto found = read_listener(value.text);
  if (found) return to_string(*found);
  const std::string& cause = found.error().what;
  wrong(value, name,
        value.describe() + " is no address to listen on" + (cause.empty() ? "" : ": " + cause),
        "a port from 1 to 65535 for loopback, or IP:PORT such as 0.0.0.0:8080");
  return std::nullopt;
}

std::optional<Option> Reader::url(const Value& value, const std::string& name) {
  const std::string instead = "`url_secret: NAME`, with the URL in the secret file NAME";
  const bool wants_secret = has_url_secret_ && has_variable(value.text);
  if (std::string text = with_lower_case_scheme(value.text); is_url(text)) {
    const std::string doubt = doubt_about(text) + (wants_secret ? ": write " + instead : "");
    if (!doubt.empty()) report_.warn(value.place, path_of(name), doubt);
    return text;
  }
  std::string expected = wants_secret ? instead : "an http:// or https:// address";
  if (value.text.ends_with("…")) {
    expected = "the whole address: `fettle spec` shows only its beginning";
  }
  wrong(value, name, "the value does not fit", expected);
  return std::nullopt;
}

std::optional<Option> Reader::number(const OptionSpec& spec, const Value& value,
                                     const std::string& name) {
  const bool span = spec.type == OptionType::Span;
  std::optional<std::int64_t> number;
  if (value.kind == Value::Kind::Scalar && span) {
    const auto duration = read_duration(value.text);
    if (duration) number = duration->count();
  } else if (value.kind == Value::Kind::Scalar) {
    number = spec.type == OptionType::Factor  ? thousandths(value.text)
             : spec.type == OptionType::Share ? percent(value.text)
             : is_size(spec)                  ? read_size(value.text)
                                              : whole_number(value.text);
  }
  const bool bounded = spec.min != spec.max;
  if (number && (!bounded || (*number >= spec.min && *number <= spec.max))) {
    return span ? Option(core::Duration(*number)) : Option(*number);
  }
  const bool digits = spec.type != OptionType::Share && !value.text.empty() &&
                      value.text.find_first_not_of("0123456789") == std::string::npos;
  const char* what = span                              ? "a duration"
                     : spec.type == OptionType::Factor ? "a factor"
                     : spec.type == OptionType::Share  ? "a share such as 20%"
                     : is_size(spec)                   ? "a size such as 8MiB"
                                                       : "a whole number";
  const std::string misfit =
      number || (digits && !span)
          ? " is out of range"
          : std::string(span ? " is not a valid duration" : " is not ") + (span ? "" : what);
  const auto seconds = span && digits ? read_duration(value.text + "s") : std::nullopt;
  const bool fits =
      seconds && (!bounded || (seconds->count() >= spec.min && seconds->count() <= spec.max));
  wrong(value, name, value.describe() + misfit,
        bounded ? std::string(what) + " from " + bounds(spec) : what, fits ? value.text + "s" : "");
  return std::nullopt;
}

/// One of the key's words; one of its later words is not supported yet.
std::optional<Option> Reader::word(const OptionSpec& spec, const Value& value,
                                   const std::string& name) {
  if (auto known = match_word(value.text, spec.words)) return *std::move(known);
  if (match_word(value.text, spec.later)) {
    report_.later(value.place, path_of(name) + ": " + value.text);
    return std::nullopt;
  }
  const std::string list = joined(spec.words);
  std::vector<std::string> all = spec.words;
  all.insert(all.end(), spec.later.begin(), spec.later.end());
  std::string meant = value.text == "unhealthy" ? "" : nearest(value.text, all);
  if (name == "builtin" && match_word(value.text, {"true"})) meant = "isolate";
  wrong(value, name, value.describe() + " is not known here", "one of " + list, meant);
  return std::nullopt;
}

std::optional<Option> Reader::command(const OptionSpec& spec, const Value& value) {
  constexpr std::size_t kWordsMax = 64;
  constexpr std::size_t kWordBytesMax = 4096;
  if (value.kind != Value::Kind::List || value.list.empty()) {
    const bool empty = value.kind == Value::Kind::List;
    wrong(value, spec.name,
          empty ? "the command is empty"
                : value.describe() + " is not a valid command: no shell is used",
          "a list: " + spec.doc);
    return std::nullopt;
  }
  if (value.list.size() > kWordsMax) {
    wrong(value, spec.name, "more than " + std::to_string(kWordsMax) + " words");
    return std::nullopt;
  }
  std::vector<std::string> words;
  std::size_t bytes = 0;
  for (const Value& item : value.list) {
    bytes += item.text.size() + 1;
    if (item.kind != Value::Kind::Scalar || item.text.size() > kWordBytesMax ||
        item.text.find('\0') != std::string::npos) {
      wrong(item, spec.name, item.describe() + " is not a valid word of a command",
            "a text of at most " + std::to_string(kWordBytesMax) + " bytes");
      return std::nullopt;
    }
    words.push_back(item.text);
  }
  if (bytes > core::kCommandBytesMax) {
    wrong(value, spec.name, "the command is larger than 32 KiB");
    return std::nullopt;
  }
  const std::string& program = words.front();
  if (!core::is_plain_path(program) || program.find('$') != std::string::npos) {
    wrong(value.list.front(), spec.name, "'" + program + "' is not a valid program",
          "an absolute path without '..' and without fields");
    return std::nullopt;
  }
  return words;
}

}  // namespace fettle::spec
