#include "spec/edit/yaml_edit.h"

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "spec/document.h"

namespace fettle::spec::edit {
namespace {

constexpr std::size_t kNone = std::string::npos;

struct Located {
  std::size_t file = 0;
  Value map;
  bool shared = false;  // by an anchor or a merge key
};

struct Replacement {
  std::size_t begin = 0;
  std::size_t end = 0;
  std::string text;
};

const Value::Entry* entry_at(const Value& map, const std::string& key) {
  const auto found = std::ranges::find(map.map, key, &Value::Entry::key);
  return found == map.map.end() ? nullptr : &*found;
}

const Value* child_at(const Value& parent, const std::string& step) {
  if (const auto* entry = entry_at(parent, step)) return &entry->value;
  for (const Value& item : parent.list) {
    const auto* name = entry_at(item, "name");
    if (name == nullptr) name = entry_at(item, "id");  // of a playbook's step
    if (name != nullptr && name->value.text == step) return &item;
  }
  return nullptr;
}

/// What a merge key brings in stands before the map.
bool is_shared(const Value& parent, const Value& child) {
  return child.anchored || std::pair(child.place.line, child.place.column) <
                               std::pair(parent.place.line, parent.place.column);
}

std::optional<Located> locate(const Files& files, const Path& path) {
  for (std::size_t i = 0; i < files.size(); ++i) {
    std::vector<Diagnostic> ignored;
    AliasBudget budget;
    for (const Value& root : read_documents(files[i].name, files[i].text, ignored, budget)) {
      const Value* at = &root;
      bool shared = false;
      for (auto step = path.begin(); step != path.end() && at != nullptr; ++step) {
        const Value* child = child_at(*at, *step);
        shared = shared || (child != nullptr && is_shared(*at, *child));
        at = child;
      }
      if (at != nullptr && at->kind == Value::Kind::Map) return Located{i, *at, shared};
    }
  }
  return std::nullopt;
}

std::size_t line_after(const std::string& text, std::size_t at) {
  const std::size_t end = text.find('\n', at);
  return end == kNone ? text.size() : end + 1;
}

std::size_t offset_of(const std::string& text, Place place) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  std::size_t at = text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
  for (int line = 1; line < place.line; ++line) at = line_after(text, at);
  return std::min(at + static_cast<std::size_t>(place.column) - 1, text.size());
}

/// The closing quote of the scalar that begins at `at`.
std::size_t closing_quote(const std::string& text, std::size_t at) {
  const char quote = text[at];
  for (++at; at < text.size(); ++at) {
    const bool escape = quote == '"' ? text[at] == '\\' : text.compare(at, 2, "''") == 0;
    if (!escape && text[at] == quote) break;
    if (escape) ++at;
  }
  return std::min(at, text.size() - 1);
}

/// Adds an item to the `[…]` or `{…}` that begins at `open`.
Replacement into_flow(const std::string& text, std::size_t open, const std::string& item) {
  const auto is_in = [](std::string_view set, char c) { return set.contains(c); };
  std::size_t last = open;  // the last byte of the last token
  int depth = 1;
  for (std::size_t at = open + 1; at < text.size(); ++at) {
    const char c = text[at];
    if (is_in(" \t\r\n", c)) continue;
    if (c == '#' && is_in(" \t\n", text[at - 1])) {
      at = line_after(text, at) - 1;
      continue;
    }
    if (is_in("\"'", c) && is_in("[{,:", text[last])) at = closing_quote(text, at);
    if (is_in("[{", c)) ++depth;
    if (is_in("]}", c) && --depth == 0) break;
    last = at;
  }
  const char* gap = text[last] == ',' ? " " : ", ";
  return {last + 1, last + 1, (last == open ? "" : gap) + item};
}

/// Adds a line below the last one of a list or map in block style.
Replacement below_block(const std::string& text, const Value& block, const std::string& line) {
  const auto column = static_cast<std::size_t>(block.place.column) - 1;
  std::size_t end = line_after(text, offset_of(text, block.place));
  for (std::size_t at = end; at < text.size(); at = line_after(text, at)) {
    const std::size_t first = text.find_first_not_of(" \t\r", at);
    if (first == kNone) break;
    const std::size_t indent = first - at;
    if (text[first] == '\n' || (text[first] == '#' && indent <= column)) continue;
    const bool ends_document = text.compare(at, 3, "---") == 0 || text.compare(at, 3, "...") == 0;
    const bool beside = block.kind == Value::Kind::Map || text[first] == '-';
    if (ends_document || indent < column || (indent == column && !beside)) break;
    end = line_after(text, at);
  }
  const std::string line_end = text.contains("\r\n") ? "\r\n" : "\n";
  const std::string before = text[end - 1] == '\n' ? "" : line_end;
  return {end, end, before + std::string(column, ' ') + line + line_end};
}

Replacement into(const std::string& text, const Value& collection, const std::string& item) {
  const std::size_t at = offset_of(text, collection.place);
  if (text[at] == '[' || text[at] == '{') return into_flow(text, at, item);
  return below_block(text, collection, (collection.kind == Value::Kind::List ? "- " : "") + item);
}

std::optional<Replacement> replacement_for(const std::string& text, const Value& map,
                                           const std::string& key, const std::string& yaml,
                                           bool appends) {
  const std::string whole = appends ? "[" + yaml + "]" : yaml;
  const auto* entry = entry_at(map, key);
  if (entry == nullptr) return into(text, map, key + ": " + whole);
  const Value& old = entry->value;
  if (is_shared(map, old)) return std::nullopt;
  const std::size_t at = offset_of(text, old.place);
  if (old.kind == Value::Kind::List && appends) return into(text, old, yaml);
  if (old.kind == Value::Kind::Null) {  // its place is that of the key
    const std::size_t after = std::min(text.find(':', at), text.size() - 1) + 1;
    const std::size_t next = text.find_first_not_of(" \t", after);
    if (next != kNone && !std::string_view("\r\n#,}").contains(text[next])) return std::nullopt;
    return Replacement{after, after, " " + whole};
  }
  if (old.kind != Value::Kind::Scalar || !old.verbatim) return std::nullopt;
  const std::size_t size = old.text.size() + (old.quoted ? 2 : 0);
  return Replacement{at, at + size, appends ? "[" + scalar(old.text) + ", " + yaml + "]" : yaml};
}

/// From the key to the next one in a `{…}`. In block style, the lines of the key and its value.
std::optional<Replacement> removal_of(const std::string& text, const Value& map,
                                      const Value::Entry& entry) {
  const std::size_t key = offset_of(text, entry.place);
  if (const std::size_t open = offset_of(text, map.place); text[open] == '{') {
    const bool last = &entry == &map.map.back();
    return Replacement{
        key, last ? into_flow(text, open, "").end : offset_of(text, std::next(&entry)->place), ""};
  }
  const std::size_t line = offset_of(text, {.line = entry.place.line});
  if (text.find_first_not_of(' ', line) != key) return std::nullopt;
  return Replacement{
      line, below_block(text, {.kind = Value::Kind::List, .place = entry.place}, "").end, ""};
}

Status change_key(Files& files, const Path& path, const std::string& key, const std::string& yaml,
                  bool appends) {
  const auto found = locate(files, path);
  if (!found) return fail(Code::NotFound, "no file has " + printable(joined(path, ".")));
  core::SourceFile& file = files[found->file];
  const auto change =
      found->shared ? std::nullopt : replacement_for(file.text, found->map, key, yaml, appends);
  Files edited{file};
  if (change) edited[0].text.replace(change->begin, change->end - change->begin, change->text);
  if (!change || !has_key(edited, path, key)) {
    return fail(Code::Conflict,
                file.name + ":" + std::to_string(found->map.place.line) + ": Fettle cannot edit `" +
                    key + "` here, because it has a YAML anchor or an unusual form. It needs " +
                    (appends ? "the further item " : "the value ") + yaml);
  }
  file = std::move(edited[0]);
  return {};
}

}  // namespace

std::string scalar(const std::string& text) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const bool begins_well = !text.empty() && (is_letter(text[0]) || text[0] == '/');
  const bool plain = std::ranges::all_of(text, [&](char c) {
    return is_letter(c) || std::string_view("0123456789/._-@").contains(c);
  });
  const std::string word = lower_case(text);
  if (begins_well && plain && word != "null" && word != "true" && word != "false") return text;
  std::string quoted = "\"";
  for (const char c : printable(text)) {
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted + "\"";
}

bool has_key(const Files& files, const Path& path, const std::string& key) {
  const auto found = locate(files, path);
  return found && entry_at(found->map, key) != nullptr;
}

Status set_key(Files& files, const Path& path, const std::string& key, const std::string& value) {
  return change_key(files, path, key, value, false);
}

Status remove_key(Files& files, const Path& path, const std::string& key) {
  const auto found = locate(files, path);
  const auto* entry = found ? entry_at(found->map, key) : nullptr;
  if (entry == nullptr) return {};
  core::SourceFile& file = files[found->file];
  const bool shared = found->shared || is_shared(found->map, entry->value);
  const auto change = shared ? std::nullopt : removal_of(file.text, found->map, *entry);
  if (!change) {
    return fail(Code::Conflict, file.name + ":" + std::to_string(entry->place.line) +
                                    ": Fettle cannot remove `" + key +
                                    "` here, because it has a YAML anchor or an unusual form");
  }
  file.text.erase(change->begin, change->end - change->begin);
  return {};
}

Status append(Files& files, const Path& path, const std::string& key, const std::string& item) {
  return change_key(files, path, key, item, true);
}

}  // namespace fettle::spec::edit
