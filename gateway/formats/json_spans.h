// Reads JSON in one pass as spans of its text, and edits it by splicing, so that all else stays
// byte for byte. It is no validator: it reads all valid JSON correctly, and anything else safely.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

namespace fettle::gateway::spans {

/// Appends the text of a JSON string, given with its quotes. Any other value has none.
void append_text(std::string_view value, std::string& out);
std::string text_of(std::string_view value);
std::string quote(std::string_view text);
/// Nothing: it is no whole number of at most 15 digits.
std::optional<std::int64_t> integer_of(std::string_view value);
/// It is there, and not `null`, `false`, `""`, `[]` or `{}`.
bool is_set(std::string_view value);

/// It descends only as far as its caller does, so the depth of the input costs no stack.
class Scanner {
 public:
  explicit Scanner(std::string_view json) : at_(json.data()), end_(json.data() + json.size()) {}

  /// Passes the next value. Empty: it is malformed or cut off.
  std::string_view value();

  /// Passes the next value and, if it is an object, calls `on_member(key)` before each member's
  /// value. A value that `on_member` does not read is skipped.
  template <class OnMember>
  void members(OnMember on_member) {
    if (!enter('{', '}')) return;
    std::string unescaped;
    do {
      const std::string_view name = key(unescaped);
      if (failed_) return;
      const char* const before = at_;
      on_member(name);
      if (at_ == before) value();
    } while (has_more('}'));
  }

  /// The same for an array.
  template <class OnItem>
  void items(OnItem on_item) {
    if (!enter('[', ']')) return;
    do {
      const char* const before = at_;
      on_item();
      if (at_ == before) value();
    } while (has_more(']'));
  }

  [[nodiscard]] bool failed() const { return failed_; }
  /// In a callback: where the value begins.
  [[nodiscard]] const char* position() const { return at_; }

 private:
  char peek();
  void fail();
  void pass_string();
  void pass_nested();
  bool enter(char open, char close);
  bool has_more(char close);
  std::string_view key(std::string& unescaped);

  const char* at_;
  const char* end_;
  bool failed_ = false;
};

/// Of equal keys the last counts, as in the engines. Empty: there is none.
std::string_view member(std::string_view object, std::string_view key);
std::string_view last_item(std::string_view array);

/// `form` with each `$` replaced by the next value, which is a number or is JSON already.
template <class... Values>
std::string filled(std::string_view form, const Values&... values) {
  std::string out;
  const auto fill = [&]<class Value>(const Value& value) {
    const std::size_t place = form.find('$');
    out += form.substr(0, place);
    form.remove_prefix(place + 1);
    if constexpr (std::is_integral_v<Value>) {
      out += std::to_string(value);
    } else {
      out += value;
    }
  };
  (fill(values), ...);
  out += form;
  return out;
}

/// `part` lies in `whole`.
std::string spliced(std::string_view whole, std::string_view part, std::string_view replacement);
/// Replaces the member's value, or adds the member. What is no object stays as it is.
std::string with_member(std::string_view object, std::string_view key, std::string_view value);
std::string without_member(std::string_view object, std::string_view key);

}  // namespace fettle::gateway::spans
