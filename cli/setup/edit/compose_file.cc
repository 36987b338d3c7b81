#include "cli/setup/edit/compose_file.h"

#include <algorithm>
#include <optional>

#include "base/text.h"

namespace fettle::cli::setup {
namespace {

using YamlValue = spec::Value;
using YamlKind = spec::Value::Kind;

const YamlValue::Entry* compose_entry(const YamlValue& map, const std::string& key) {
  const auto entry = std::ranges::find(map.map, key, &YamlValue::Entry::key);
  return entry == map.map.end() ? nullptr : &*entry;
}

/// In flow style. The keys of a map are sorted, so equal values give equal text.
// NOLINTNEXTLINE(misc-no-recursion): spec::kDepthMax bounds it
std::string flow_text(const YamlValue& value) {
  if (value.kind == YamlKind::Null) return "null";
  if (value.kind == YamlKind::Scalar) {
    const bool is_typed = !value.quoted && has({"true", "false"}, value.text);
    return is_typed ? value.text : scalar(value.text);
  }
  Words parts;
  for (const YamlValue& item : value.list) parts.push_back(flow_text(item));
  if (value.kind == YamlKind::List) return "[" + joined(parts) + "]";
  for (const YamlValue::Entry& entry : value.map) {
    parts.push_back(joined({scalar(entry.key), flow_text(entry.value)}, ": "));
  }
  std::ranges::sort(parts);
  return "{" + joined(parts) + "}";
}

/// The file's meaning, apart from the order of the service's volumes. `more` joins them.
std::string meaning_of(YamlValue root, const std::string& service, const Words& more) {
  YamlValue* value = &root;
  for (const std::string& key : Words{"services", service, "volumes"}) {
    if (compose_entry(*value, key) == nullptr) value->map.emplace_back().key = key;
    value = &std::ranges::find(value->map, key, &YamlValue::Entry::key)->value;
  }
  Words volumes = more;
  for (const YamlValue& item : value->list) volumes.push_back(flow_text(item));
  std::ranges::sort(volumes);
  *value = {};
  return flow_text(root) + joined(volumes);
}

/// The offset behind the colon of this key.
std::size_t behind_key(const std::string& text, const YamlValue::Entry& entry) {
  std::size_t at = 0;
  for (int line = 1; line < entry.place.line; ++line) at = next_line(text, at);
  at = text.find(':', at + static_cast<std::size_t>(entry.place.column - 1));
  return at == std::string::npos ? text.size() : at + 1;
}

/// Of an anchor or an alias.
std::size_t end_of_name(const std::string& text, std::size_t at) {
  return std::min(text.find_first_of(" \t\r\n,]}", at), text.size());
}

/// Where the key's value begins, behind its anchor.
std::size_t value_offset(const std::string& text, const YamlValue::Entry& entry) {
  const std::size_t at = next_token(text, behind_key(text, entry));
  return text[at] == '&' ? next_token(text, end_of_name(text, at)) : at;
}

/// Adds an item behind the last one of the block list whose first dash is at `dash`.
Splice append_item(const std::string& text, std::size_t dash, const std::string& volume) {
  const std::string indentation = indentation_at(text, dash);
  std::size_t last = dash;
  for (std::size_t at = next_token(text, next_line(text, dash)); at < text.size();
       at = next_token(text, next_line(text, at))) {
    const std::size_t depth = indentation_at(text, at).size();
    if (depth < indentation.size() || (depth == indentation.size() && text[at] != '-')) break;
    last = at;
  }
  const bool quoted = std::string_view("\"'").contains(text[next_token(text, dash + 1)]);
  return lines_below(text, last, indentation, {"- " + (quoted ? scalar(volume) : volume)});
}

/// The volumes that the service has, and the new one.
Words all_volumes(const YamlValue& volumes, const std::string& volume) {
  Words items;
  for (const YamlValue& item : volumes.list) items.push_back(flow_text(item));
  items.push_back(scalar(volume));
  return items;
}

Splice extend_key(const std::string& text, const YamlValue::Entry& volumes,
                  const std::string& volume) {
  const std::string list = "[" + joined(all_volumes(volumes.value, volume)) + "]";
  if (volumes.value.kind == YamlKind::Null) {
    const std::size_t at = behind_key(text, volumes);
    return {.begin = at, .end = at, .text = " " + list};
  }
  const std::size_t at = value_offset(text, volumes);
  if (text[at] == '*') return {.begin = at, .end = end_of_name(text, at), .text = list};
  if (text[at] != '[') return append_item(text, at, volume);
  const char* comma = volumes.value.list.empty() ? "" : ", ";
  return {.begin = at + 1, .end = at + 1, .text = scalar(volume) + comma};
}

/// A key of its own hides the volumes that the service has by a merge key, so they are repeated.
Splice add_key(const std::string& text, const YamlValue::Entry& service,
               const std::string& volume) {
  const Words items = all_volumes(compose_value(service.value, "volumes"), volume);
  const std::size_t at = value_offset(text, service);
  if (text[at] == '{') {
    return {.begin = at + 1, .end = at + 1, .text = "volumes: [" + joined(items) + "], "};
  }
  Words lines{"volumes:"};
  for (const std::string& item : items) lines.push_back("  - " + item);
  return lines_below(text, behind_key(text, service), indentation_at(text, at), lines);
}

/// With SELinux a container reads only what is labelled for it.
bool relabels(const YamlValue& volumes) {
  return std::ranges::any_of(volumes.list, [](const YamlValue& item) {
    const Words parts = split(lower_case(item.text), ":");
    return parts.size() > 2 && has(split(parts.back(), ","), "z");
  });
}

}  // namespace

const spec::Value& compose_value(const spec::Value& map, const std::string& key) {
  static const YamlValue kNoValue;
  const YamlValue::Entry* entry = compose_entry(map, key);
  return entry == nullptr ? kNoValue : entry->value;
}

Result<Splice> add_volume(const std::string& path, const std::string& text,
                          const std::string& service, std::string volume) {
  std::vector<spec::Diagnostic> wrong;
  const YamlValue root = spec::read_document(path, text, wrong);
  if (!wrong.empty()) return fail(Code::Invalid, to_string(wrong.front()));
  const YamlValue::Entry* own = compose_entry(compose_value(root, "services"), service);
  if (own == nullptr) return fail(Code::NotFound, path + " does not define the service " + service);
  std::vector<Splice> candidates;
  if (const YamlValue::Entry* volumes = compose_entry(own->value, "volumes")) {
    if (relabels(volumes->value)) volume += ",z";
    candidates.push_back(extend_key(text, *volumes, volume));
  }
  candidates.push_back(add_key(text, *own, volume));
  const std::string wanted = meaning_of(root, service, {scalar(volume)});
  for (const Splice& splice : candidates) {
    wrong.clear();
    const YamlValue edited = spec::read_document(path, spliced(text, {splice}), wrong);
    if (wrong.empty() && meaning_of(edited, service, {}) == wanted) return splice;
  }
  return fail(Code::Conflict, path + ":" + std::to_string(own->place.line) +
                                  ": setup cannot add a volume to " + service +
                                  " alone. Does an anchor share its lines?");
}

}  // namespace fettle::cli::setup
