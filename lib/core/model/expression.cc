#include "core/model/expression.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/text.h"

namespace fettle::core {
namespace {

using Op = Expression::Op;
using Node = Expression::Node;

/// Parentheses and `!` within each other.
constexpr std::size_t kDepthMax = 32;

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; }

/// How to write `number` with the unit that `rest` begins with. Empty: that is no known unit.
std::string right_spelling(const std::string& number, std::string_view rest) {
  const std::string unit =
      lower_case(std::string(rest.substr(0, rest.find_first_of(" \n&|),]<>=!"))));
  if (unit == "%" || unit == "percent")
    return number + " alone for a reading in percent, or else a share from 0 to 1";
  if (unit == "c" || unit.starts_with("°") || unit == "f")
    return "the number alone, in degrees Celsius";
  if (unit == "b" || unit == "bytes") return number + " alone, which is in bytes";
  for (const std::string prefix : {"K", "M", "G", "T"}) {
    for (const char* end : {"", "b", "i", "ib"}) {
      if (unit == lower_case(prefix) + end)
        return number + prefix + "iB or " + number + prefix + "B";
    }
  }
  return "";
}

/// Reads from the weakest binding to the strongest: || && comparison ! value. The first thing that
/// is wrong ends it.
class Parser {
 public:
  explicit Parser(std::string_view text) : text_(text) {}

  std::expected<Node, Misread> whole() {
    if (text_.size() > kExpressionBytesMax) {
      wrong(0, "an expression of more than " + std::to_string(kExpressionBytesMax) + " bytes");
    }
    Node root = any();
    if (!wrong_ && next() != '\0') wrong_here("an operator such as && or ||");
    if (wrong_) return std::unexpected(*std::move(wrong_));
    return root;
  }

 private:
  Node any() {
    Node left = all();
    while (take("||")) left = join(Op::Or, std::move(left), all());
    return left;
  }
  Node all() {
    Node left = comparison();
    while (take("&&")) left = join(Op::And, std::move(left), comparison());
    return left;
  }
  Node comparison() {
    constexpr std::array<std::pair<std::string_view, Op>, 6> kSigns{{{"==", Op::Equal},
                                                                     {"!=", Op::NotEqual},
                                                                     {"<=", Op::AtMost},
                                                                     {">=", Op::AtLeast},
                                                                     {"<", Op::Less},
                                                                     {">", Op::Greater}}};
    Node left = unit();
    for (const auto& [sign, op] : kSigns) {
      if (take(sign)) return join(op, std::move(left), unit());
    }
    if (next() == '=') wrong(at_, "`=` compares nothing", "==");
    const bool is_in = next() == 'i' && name_at(at_) == "in";
    if (!is_in) return left;
    at_ += 2;
    return in_list(std::move(left));
  }
  Node in_list(Node left) {
    const std::size_t begin = left.at;
    Node list{.op = Op::In, .at = begin};
    list.of.push_back(std::move(left));
    if (!take("[")) wrong_here("a list: ['a', 'b']");
    do {
      list.of.push_back(unit());
    } while (take(","));
    if (!wrong_ && !take("]")) wrong_here("`,` or `]`");
    return list;
  }

  Node unit() {
    if (depth_ == kDepthMax) wrong(at_, "nested too deeply");
    if (wrong_) return {};
    ++depth_;
    Node node = value();
    while (next() == '.') node = call(std::move(node));
    --depth_;
    return node;
  }
  Node value() {
    const char c = next();
    const std::size_t begin = at_;
    if (take("!")) return {.op = Op::Not, .at = begin, .of = {unit()}};
    if (take("(")) {
      Node node = any();
      if (!wrong_ && !take(")")) wrong_here("`)`");
      return node;
    }
    if (c == '\'' || c == '"') return {.at = begin, .constant = text()};
    if (is_digit(c) || c == '-') {
      const double value = number();
      return {.at = begin, .constant = value, .is_size = text_[at_ - 1] == 'B'};
    }
    if (!is_letter(c)) {
      wrong_here("a value");
      return {};
    }
    return word();
  }

  /// `true`, `duration("5s")`, `node.name`, or a name with a call behind it: `text.contains('x')`.
  Node word() {
    const std::size_t begin = at_;
    std::string_view name = name_at(at_);
    at_ += name.size();
    if (name == "true" || name == "false") return {.at = begin, .constant = name == "true"};
    if (next() != '(') return {.op = Op::Name, .at = begin, .name = std::string(name)};
    const std::size_t dot = name.rfind('.');
    if (dot != std::string_view::npos) {
      at_ = begin + dot;  // unit() reads the call
      return {.op = Op::Name, .at = begin, .name = std::string(name.substr(0, dot))};
    }
    if (name == "has") {
      Node has{.op = Op::Has, .at = begin, .of = {unit()}};
      if (has.of.front().op != Op::Name)
        wrong(begin, "has() takes a name", "such as has(gpu.temperature)");
      return has;
    }
    if (name != "duration") {
      wrong(begin, "there is no function '" + std::string(name) + "'", "duration(\"5s\")");
      return {};
    }
    take("(");
    const bool quoted = next() == '"' || next() == '\'';
    const std::size_t at = at_;
    const auto span = quoted ? parse_duration(text()) : std::nullopt;
    if (!span) wrong(at, "not a valid duration", "such as duration(\"5s\")");
    if (!wrong_ && !take(")")) wrong_here("`)`");
    return {.at = begin, .constant = span.value_or(Duration{0})};
  }
  Node call(Node of) {
    constexpr std::array<std::pair<std::string_view, Op>, 3> kCalls{
        {{"contains", Op::Contains}, {"startsWith", Op::StartsWith}, {"endsWith", Op::EndsWith}}};
    ++at_;  // the dot
    const std::string_view name = name_at(at_);
    const auto known = std::ranges::find(kCalls, name, &std::pair<std::string_view, Op>::first);
    if (known == kCalls.end()) {
      wrong(at_, "there is no function '" + std::string(name) + "'",
            "contains, startsWith or endsWith");
      return {};
    }
    at_ += name.size();
    if (!take("(")) wrong_here("`(`");
    Node node = join(known->second, std::move(of), any());
    if (!wrong_ && !take(")")) wrong_here("`)`");
    return node;
  }

  std::string text() {
    const std::size_t begin = at_;
    const char quote = text_[at_++];
    std::string text;
    for (; at_ < text_.size() && text_[at_] != quote; ++at_) {
      const bool escaped = text_[at_] == '\\' && at_ + 1 < text_.size();
      if (escaped && std::string_view("\\'\"").find(text_[++at_]) == std::string_view::npos) {
        wrong(at_ - 1, "an escape that is not known here", "\\\\, \\' or \\\"");
        return {};
      }
      text += text_[at_];
    }
    if (at_ >= text_.size()) {
      wrong(begin, "a text is not closed", std::string(1, quote));
      return {};
    }
    ++at_;
    return text;
  }
  double number() {
    const std::size_t begin = at_;
    const std::size_t digits = begin + (text_[begin] == '-' ? 1 : 0);
    const std::size_t end = std::min(text_.find_first_not_of("0123456789.", digits), text_.size());
    double number = 0;
    const char* last = text_.data() + end;
    const auto [stop, error] = std::from_chars(text_.data() + begin, last, number);
    at_ = end;
    if (error != std::errc() || stop != last) wrong(begin, "this is not a valid number");
    constexpr std::array<std::pair<std::string_view, double>, 8> kSizes{{{"KiB", 0x1p10},
                                                                         {"MiB", 0x1p20},
                                                                         {"GiB", 0x1p30},
                                                                         {"TiB", 0x1p40},
                                                                         {"KB", 1e3},
                                                                         {"MB", 1e6},
                                                                         {"GB", 1e9},
                                                                         {"TB", 1e12}}};
    for (const auto& [suffix, bytes] : kSizes) {
      if (take(suffix)) return number * bytes;
    }
    const std::string spelling =
        right_spelling(std::string(text_.substr(begin, end - begin)), text_.substr(at_));
    if (!spelling.empty()) wrong(begin, "this unit is not known", spelling);
    if (end < text_.size() && is_letter(text_[end])) {
      wrong(begin, "letters behind a number", "a duration is written duration(\"5s\")");
    }
    return number;
  }

  static Node join(Op op, Node left, Node right) {
    Node node{.op = op, .at = left.at};
    node.of.push_back(std::move(left));
    node.of.push_back(std::move(right));
    return node;
  }
  /// Letters, digits and, between them, dots.
  std::string_view name_at(std::size_t at) const {
    std::size_t end = at;
    while (end < text_.size()) {
      const char c = text_[end];
      const bool dot = c == '.' && end > at && end + 1 < text_.size() && is_letter(text_[end + 1]);
      if (!is_letter(c) && !is_digit(c) && !dot) break;
      ++end;
    }
    return text_.substr(at, end - at);
  }
  /// The next character that is no blank; '\0' at the end.
  char next() {
    while (at_ < text_.size() && (text_[at_] == ' ' || text_[at_] == '\n')) ++at_;
    return at_ < text_.size() && !wrong_ ? text_[at_] : '\0';
  }
  bool take(std::string_view sign) {
    if (next() == '\0' || !text_.substr(at_).starts_with(sign)) return false;
    at_ += sign.size();
    return true;
  }
  void wrong_here(const std::string& expected) {
    const char c = next();
    wrong(at_, c == '\0' ? "it ends too early" : "'" + std::string(1, c) + "' does not fit here",
          expected);
  }
  void wrong(std::size_t at, std::string what, std::string expected = "") {
    if (!wrong_) wrong_ = Misread{at, std::move(what), std::move(expected), ""};
  }

  std::string_view text_;
  std::size_t at_ = 0;
  std::size_t depth_ = 0;
  std::optional<Misread> wrong_;
};

using Typed = std::expected<ValueType, Misread>;

std::string a_type(ValueType type) { return std::string(to_string(type)); }

/// `of` must be of the type that its operator needs.
std::optional<Misread> misfit(const Node& of, const Typed& type, ValueType needed) {
  if (!type) return type.error();
  if (*type == needed || *type == ValueType::Any || needed == ValueType::Any) return std::nullopt;
  return Misread{of.at, "this is " + a_type(*type), a_type(needed), ""};
}

Typed type_in(const Node& node, const std::vector<ValueSpec>& known);

Typed type_of_name(const Node& node, const std::vector<ValueSpec>& known) {
  const auto spec = std::ranges::find(known, node.name, &ValueSpec::name);
  if (spec != known.end()) return spec->type;
  return std::unexpected(
      Misread{node.at, "nothing here is named '" + node.name + "'", "", node.name});
}

/// Both sides are of one type; only numbers and durations have an order.
Typed type_of_comparison(const Node& node, const std::vector<ValueSpec>& known) {
  const Typed left = type_in(node.of.front(), known);
  if (!left) return left;
  ValueType type = *left;
  for (std::size_t i = 1; i < node.of.size(); ++i) {
    const Typed other = type_in(node.of[i], known);
    if (auto wrong = misfit(node.of[i], other, type)) return std::unexpected(*std::move(wrong));
    if (type == ValueType::Any) type = *other;
  }
  const bool equality = node.op == Op::Equal || node.op == Op::NotEqual || node.op == Op::In;
  const bool ordered = type != ValueType::Flag && type != ValueType::Text;
  if (equality || ordered) return ValueType::Flag;
  return std::unexpected(Misread{node.at, a_type(type) + " has no order", "== or !="});
}

Typed type_in(const Node& node, const std::vector<ValueSpec>& known) {
  ValueType needed = ValueType::Text;  // of contains, startsWith, endsWith
  switch (node.op) {
    case Op::Constant:
      return type_of(node.constant);
    case Op::Name:
      return type_of_name(node, known);
    case Op::Equal:
    case Op::NotEqual:
    case Op::Less:
    case Op::AtMost:
    case Op::Greater:
    case Op::AtLeast:
    case Op::In:
      return type_of_comparison(node, known);
    case Op::Has:
      needed = ValueType::Any;
      break;
    case Op::Not:
    case Op::And:
    case Op::Or:
      needed = ValueType::Flag;
      break;
    case Op::Contains:
    case Op::StartsWith:
    case Op::EndsWith:
      break;
  }
  for (const Node& of : node.of) {
    if (auto wrong = misfit(of, type_in(of, known), needed)) {
      return std::unexpected(*std::move(wrong));
    }
  }
  return ValueType::Flag;
}

using Known = std::optional<Value>;

Known value_of(const Node& node, const Lookup& lookup);

/// `stop` decides for `&&` (false) and `||` (true) whatever the other side is, known or not.
Known both(const Node& node, const Lookup& lookup, bool stop) {
  const Value decides = stop;
  const Known left = value_of(node.of[0], lookup);
  if (left == decides) return left;
  const Known right = value_of(node.of[1], lookup);
  if (right == decides) return right;
  const Value other = !stop;
  return left == other && right == other ? Known(other) : std::nullopt;
}

void visit_all(const Node& node, const std::function<void(const Node&)>& visit) {
  visit(node);
  for (const Node& of : node.of) visit_all(of, visit);
}

std::string shown(const std::optional<Value>& value) {
  constexpr std::size_t kShownBytesMax = 40;
  if (!value) return "not known";
  const auto* text = std::get_if<std::string>(&*value);
  if (text == nullptr) return to_string(*value);
  const std::string begin = beginning(*text, kShownBytesMax);
  return "\"" + printable(begin) + "\"" + (begin.size() < text->size() ? "…" : "");
}

bool compares(Op op, const Value& a, const Value& b) {
  switch (op) {
    case Op::NotEqual:
      return a != b;
    case Op::Less:
      return a < b;
    case Op::AtMost:
      return a <= b;
    case Op::Greater:
      return a > b;
    case Op::AtLeast:
      return a >= b;
    default:
      return a == b;
  }
}

bool is_about_texts(Op op) {
  return op == Op::Contains || op == Op::StartsWith || op == Op::EndsWith;
}

bool text_has(Op op, const std::string& text, const std::string& piece) {
  if (op == Op::StartsWith) return text.starts_with(piece);
  if (op == Op::EndsWith) return text.ends_with(piece);
  return text.find(piece) != std::string::npos;
}

Known is_one_of(const Node& node, const Value& one, const Lookup& lookup) {
  bool all_known = true;
  for (std::size_t i = 1; i < node.of.size(); ++i) {
    const Known other = value_of(node.of[i], lookup);
    if (other == one) return true;
    all_known = all_known && other;
  }
  return all_known ? Known(false) : std::nullopt;
}

Known value_of(const Node& node, const Lookup& lookup) {
  if (node.op == Op::Constant) return node.constant;
  if (node.op == Op::Name) return lookup(node.name);
  if (node.op == Op::And || node.op == Op::Or) return both(node, lookup, node.op == Op::Or);
  const Known left = value_of(node.of[0], lookup);
  if (node.op == Op::Has) return left.has_value();
  if (!left) return std::nullopt;
  if (node.op == Op::Not) {
    const bool* flag = std::get_if<bool>(&*left);
    return flag == nullptr ? std::nullopt : Known(!*flag);
  }
  if (node.op == Op::In) return is_one_of(node, *left, lookup);
  const Known right = value_of(node.of[1], lookup);
  if (!right) return std::nullopt;
  const bool equality = node.op == Op::Equal || node.op == Op::NotEqual;
  if (right->index() != left->index() && !equality) return std::nullopt;
  if (!is_about_texts(node.op)) return compares(node.op, *left, *right);
  const auto* text = std::get_if<std::string>(&*left);
  if (text == nullptr) return std::nullopt;
  return text_has(node.op, *text, std::get<std::string>(*right));
}

}  // namespace

std::expected<Expression, Misread> Expression::read(std::string_view text) {
  auto root = Parser(text).whole();
  if (!root) return std::unexpected(std::move(root).error());
  return Expression(*std::move(root));
}

std::expected<ValueType, Misread> Expression::check(const std::vector<ValueSpec>& known) const {
  return type_in(root_, known);
}

void Expression::names(std::set<std::string>& into) const {
  each([&](const Node& node) {
    if (node.op == Op::Name) into.insert(node.name);
  });
}

void Expression::each(const std::function<void(const Node&)>& visit) const {
  visit_all(root_, visit);
}

std::string Expression::values_in_words(const Lookup& lookup) const {
  std::set<std::string> all;
  names(all);
  std::vector<std::string> words;
  for (const std::string& name : all) words.push_back(name + " is " + shown(lookup(name)));
  return joined(words);
}

std::optional<Value> Expression::value(const Lookup& lookup) const {
  return value_of(root_, lookup);
}

bool holds(const std::string& text, const Lookup& lookup) {
  const auto read = Expression::read(text);
  return read && read->value(lookup) == Value(true);
}

}  // namespace fettle::core
