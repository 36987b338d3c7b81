#include "spec/document.h"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <utility>

#include "spec/causes.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

Place place_of(const YAML::Mark& mark) { return {mark.line + 1, mark.column + 1}; }

/// A tab where a line is indented is what the parser stumbles over, there or a line further on.
std::optional<Place> tab_before(std::string_view text, int line) {
  std::optional<Place> found;
  for (Place at; at.line <= line && !text.empty(); ++at.line) {
    const std::string_view one = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(one.size() + 1, text.size()));
    const std::size_t indent = std::min(one.find_first_not_of(" \t-"), one.size());
    const std::size_t tab = one.substr(0, indent).find('\t');
    if (indent == one.size()) continue;
    found.reset();  // only the newest line with a text counts
    if (tab != std::string_view::npos) found = Place{at.line, static_cast<int>(tab) + 1};
  }
  return found;
}

/// A file's text by line.
class Source {
 public:
  explicit Source(std::string_view text) : text_(text), lines_{0} {
    for (std::size_t at = 0; at < text.size(); ++at) {
      if (text[at] == '\n') lines_.push_back(at + 1);
    }
  }
  /// The text from the mark to the end of the file.
  std::string_view from(const YAML::Mark& mark) const {
    return text_.substr(std::min(static_cast<std::size_t>(std::max(mark.pos, 0)), text_.size()));
  }
  /// True if a `---` or `...` separates the document at `next` from the one at `previous`. The
  /// parser also begins a new one wherever it cannot continue.
  bool separates(const YAML::Mark& previous, const YAML::Mark& next) const {
    if (next.pos <= previous.pos) return false;
    const auto between =
        from(previous).substr(0, static_cast<std::size_t>(next.pos - previous.pos));
    return (next.column == 0 && from(next).starts_with("---")) || between.contains("\n...");
  }
  /// `piece` stands there as it is, `inset` columns behind the mark.
  bool holds(const YAML::Mark& mark, std::size_t inset, const std::string& piece) const {
    if (mark.line < 0 || std::cmp_greater_equal(mark.line, lines_.size())) return false;
    const std::size_t line = lines_[static_cast<std::size_t>(mark.line)];
    const std::size_t at = line + static_cast<std::size_t>(std::max(mark.column, 0)) + inset;
    return at <= text_.size() && text_.substr(at).starts_with(piece);
  }

 private:
  std::string_view text_;
  std::vector<std::size_t> lines_;  // where each begins
};

struct Refused {
  Place place;
  std::string why;
  std::string expected{};
};

Refused too_deep(Place place) {
  return {place, "nested deeper than " + std::to_string(kDepthMax) + " levels"};
}

/// A value as it is written. It names its children and its anchor by their index in the document.
struct Written {
  Value value;                        // without its list or map
  std::vector<std::size_t> children;  // of a map: key, value, key, value, …
  std::optional<std::size_t> alias_of;
};

/// Takes the parser's events, so that an alias is seen before it is expanded.
class Builder final : public YAML::EventHandler {
 public:
  explicit Builder(const Source& source) : source_(source) {}

  /// The last document; its root is the first.
  const std::vector<Written>& written() const { return written_; }

  void OnDocumentStart(const YAML::Mark& mark) override {
    if (documents_ > 0 && !source_.separates(start_, mark)) {
      throw Refused{place_of(mark),
                    "not YAML: this does not continue the document. Does the line begin in the "
                    "right column?"};
    }
    if (++documents_ > kDocumentsMax) {
      throw Refused{place_of(mark), "more than " + std::to_string(kDocumentsMax) + " documents"};
    }
    start_ = mark;
    written_.clear();
    anchors_.clear();
  }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    add(mark, Value::Kind::Null, anchor);
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const std::size_t target = anchors_.at(anchor);
    if (std::ranges::count(open_, target) > 0) {
      throw Refused{place_of(mark), "this alias is inside the value that it names"};
    }
    add(mark, written_[target].value.kind, YAML::NullAnchor).alias_of = target;
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& text) override {
    refuse_tag(mark, tag);
    const bool key = expects_key();
    Value& value = add(mark, Value::Kind::Scalar, anchor).value;
    value.text = text;
    value.quoted = tag == "!";
    value.verbatim = source_.holds(mark, value.quoted ? 1 : 0, text);
    if (const auto odd = key && !value.quoted ? find_lookalike(text) : std::nullopt) {
      throw Refused{value.place_of(odd->offset), odd->name + " is not YAML syntax", odd->expected};
    }
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    refuse_tag(mark, tag);
    open(mark, Value::Kind::List, anchor);
  }
  void OnSequenceEnd() override { open_.pop_back(); }
  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    refuse_tag(mark, tag);
    open(mark, Value::Kind::Map, anchor);
  }
  void OnMapEnd() override { open_.pop_back(); }

 private:
  /// `?` and `!` are the parser's own marks of plain and quoted values.
  static void refuse_tag(const YAML::Mark& mark, const std::string& tag) {
    if (tag.empty() || tag == "?" || tag == "!") return;
    throw Refused{place_of(mark), "tags (!name) are not supported"};
  }

  bool expects_key() const {
    if (open_.empty()) return false;
    const Written& parent = written_[open_.back()];
    return parent.value.kind == Value::Kind::Map && parent.children.size() % 2 == 0;
  }
  void open(const YAML::Mark& mark, Value::Kind kind, YAML::anchor_t anchor) {
    if (open_.size() >= kDepthMax) throw too_deep(place_of(mark));
    add(mark, kind, anchor);
    open_.push_back(written_.size() - 1);
  }
  Written& add(const YAML::Mark& mark, Value::Kind kind, YAML::anchor_t anchor) {
    if (kind != Value::Kind::Scalar && expects_key()) {
      throw Refused{place_of(mark), "a key must be a text"};
    }
    if (++count_ > kValuesMax) {
      throw Refused{place_of(mark), "more than " + std::to_string(kValuesMax) + " values"};
    }
    if (!open_.empty()) written_[open_.back()].children.push_back(written_.size());
    if (anchor != YAML::NullAnchor) anchors_[anchor] = written_.size();
    Written& one = written_.emplace_back();
    one.value.kind = kind;
    one.value.place = place_of(mark);
    one.value.anchored = anchor != YAML::NullAnchor;
    return one;
  }

  const Source& source_;
  std::vector<Written> written_;
  std::vector<std::size_t> open_;  // the lists and maps that have not ended yet
  std::map<YAML::anchor_t, std::size_t> anchors_;
  YAML::Mark start_;
  std::size_t documents_ = 0;
  std::size_t count_ = 0;  // of all documents
};

/// Makes the tree of a document. It charges the budget before it copies a value for an alias.
class Expander {
 public:
  Expander(const std::vector<Written>& written, AliasBudget& budget)
      : written_(written), budget_(budget) {}

  Value expand(std::size_t index, std::size_t depth) {
    const Written& one = written_[index];
    if (one.alias_of) {
      const std::optional<Place> outer = alias_;
      alias_ = outer.value_or(one.value.place);
      Value value = expand(*one.alias_of, depth);
      alias_ = outer;
      return value;
    }
    if (alias_) charge(one.value, depth);
    Value value = one.value;
    if (value.kind == Value::Kind::Map) {
      value.map = entries(one.children, depth + 1);
    } else {
      for (const std::size_t item : one.children) value.list.push_back(expand(item, depth + 1));
    }
    return value;
  }

 private:
  void charge(const Value& value, std::size_t depth) {
    const bool nests = value.kind == Value::Kind::List || value.kind == Value::Kind::Map;
    if (nests && depth >= kDepthMax) throw too_deep(*alias_);
    if (budget_.values == 0) {
      throw Refused{*alias_, "aliases add more than " + std::to_string(kValuesMax) + " values"};
    }
    if (budget_.bytes < value.text.size()) throw Refused{*alias_, "aliases add more than 1 MiB"};
    --budget_.values;
    budget_.bytes -= value.text.size();
  }

  /// A map's own keys win over merged ones, and an earlier merged map wins over a later one.
  std::vector<Value::Entry> entries(const std::vector<std::size_t>& children, std::size_t depth) {
    std::vector<Value::Entry> entries;
    std::map<std::string, int> lines;  // of the keys so far
    std::vector<Value> merged;
    for (std::size_t i = 0; i + 1 < children.size(); i += 2) {
      Value key = expand(children[i], depth);
      const Place place = written_[children[i]].value.place;
      const auto [first, fresh] = lines.emplace(key.text, place.line);
      if (!fresh) {
        throw Refused{place, "the key '" + shown(key.text) + "' is given twice; first at line " +
                                 std::to_string(first->second)};
      }
      Value value = expand(children[i + 1], depth);
      // The parser says of a missing value where the next token stands.
      if (value.kind == Value::Kind::Null) value.place = place;
      if (key.text == "<<" && !key.quoted) {
        merged = maps_in(std::move(value), place);
      } else {
        entries.push_back({std::move(key.text), place, std::move(value)});
      }
    }
    for (Value& map : merged) {
      for (Value::Entry& entry : map.map) {
        if (lines.emplace(entry.key, entry.place.line).second) entries.push_back(std::move(entry));
      }
    }
    return entries;
  }

  static std::vector<Value> maps_in(Value value, Place key) {
    std::vector<Value> maps;
    if (value.kind == Value::Kind::List) {
      maps = std::move(value.list);
    } else {
      maps.push_back(std::move(value));
    }
    for (const Value& one : maps) {
      if (one.kind == Value::Kind::Map) continue;
      throw Refused{key, "`<<` cannot merge " + one.describe(), "a map, or a list of maps"};
    }
    return maps;
  }

  const std::vector<Written>& written_;
  AliasBudget& budget_;
  std::optional<Place> alias_;  // the outermost one that is being expanded
};

Refused syntax_error(const YAML::Exception& error, std::string_view text) {
  const Place at = error.mark.is_null() ? Place{} : place_of(error.mark);
  if (const auto tab = tab_before(text, at.line)) {
    return {*tab, "a tab indents this line, and YAML takes none", "spaces"};
  }
  if (error.msg.starts_with(YAML::ErrorMsg::UNKNOWN_ANCHOR) ||
      error.msg == YAML::ErrorMsg::ALIAS_NOT_FOUND) {
    return {at, "`*` begins an alias, and this document has no such anchor above it",
            "`&name` at an earlier value, or quotes around a text that begins with *"};
  }
  std::string why = "not YAML: " + error.msg;
  const bool column = error.msg == YAML::ErrorMsg::MAP_VALUE ||
                      error.msg == YAML::ErrorMsg::END_OF_MAP ||
                      error.msg == YAML::ErrorMsg::END_OF_SEQ;
  if (column) why += ". Does the line begin in the right column?";
  return {at, why};
}

/// Parses the next document into the builder. False: the file has no more.
bool parse_next(YAML::Parser& parser, Builder& builder, std::string_view text) {
  Refused refused;
  try {
    return parser.HandleNextDocument(builder);
  } catch (const Refused& own) {
    refused = own;
  } catch (const YAML::Exception& error) {
    refused = syntax_error(error, text);
  }
  const auto cause =
      refused.expected.empty() ? syntax_cause(text, refused.place.line) : std::nullopt;
  throw cause ? Refused{cause->place, cause->what, cause->expected} : refused;
}

std::vector<Value> documents_in(std::string_view text, AliasBudget& budget) {
  if (const auto bad = bad_text(text)) throw Refused{bad->place, bad->what, "plain text"};
  // The parser skips a byte order mark and does not count it.
  constexpr std::string_view kMark = "\ufeff";
  while (text.starts_with(kMark)) text.remove_prefix(kMark.size());
  std::istringstream stream{std::string(text)};
  YAML::Parser parser(stream);
  const Source source(text);
  Builder builder(source);
  std::vector<Value> documents;
  while (parse_next(parser, builder, text)) {
    documents.push_back(Expander(builder.written(), budget).expand(0, 0));
  }
  if (documents.empty()) throw Refused{{}, "the file is empty", "a map"};
  const Value nothing{.place = documents.front().place};
  std::erase_if(documents, [](const Value& one) { return one.kind == Value::Kind::Null; });
  if (documents.empty()) documents.push_back(nothing);
  return documents;
}

}  // namespace

std::string Value::describe() const {
  switch (kind) {
    case Kind::Null:
      return "nothing";
    case Kind::Scalar:
      return "'" + shown(text) + "'";
    case Kind::List:
      return "a list";
    case Kind::Map:
      return "a map";
  }
  return "something";
}

Place Value::place_of(std::size_t at) const {
  if (!verbatim) return place;
  return {place.line, place.column + (quoted ? 1 : 0) + static_cast<int>(at)};
}

Diagnostic too_large(const std::string& file) {
  return {file, 1, 1, "", "the file is larger than 1 MiB", "", ""};
}

std::vector<Value> read_documents(const std::string& file, std::string_view bytes,
                                  std::vector<Diagnostic>& diagnostics, AliasBudget& budget) {
  std::string text = as_utf8(std::string(bytes));
  // YAML lets a carriage return alone end a line; the parser does not.
  if (!text.contains('\n')) std::ranges::replace(text, '\r', '\n');
  if (text.size() > kFileBytesMax) {
    diagnostics.push_back(too_large(file));
    return {};
  }
  try {
    return documents_in(text, budget);
  } catch (const Refused& refused) {
    diagnostics.push_back(
        {file, refused.place.line, refused.place.column, "", refused.why, refused.expected, ""});
  }
  return {};
}

Value read_document(const std::string& file, std::string_view text,
                    std::vector<Diagnostic>& diagnostics) {
  AliasBudget budget;
  std::vector<Value> documents = read_documents(file, text, diagnostics, budget);
  if (documents.size() > 1) {
    const Place at = documents[1].place;
    diagnostics.push_back(
        {file, at.line, at.column, "", "a second document in one file", "one", ""});
  }
  return documents.empty() ? Value{} : std::move(documents.front());
}

}  // namespace fettle::spec
