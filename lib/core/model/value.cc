#include "core/model/value.h"

#include <array>
#include <charconv>

namespace fettle::core {
namespace {

std::string shown(bool flag) { return flag ? "true" : "false"; }
std::string shown(double number) {
  std::array<char, 400> digits{};  // the largest number has 309
  const auto end =
      std::to_chars(digits.data(), digits.data() + digits.size(), number, std::chars_format::fixed);
  return {digits.data(), end.ptr};
}
std::string shown(Duration span) { return to_string(span); }
std::string shown(const std::string& text) { return text; }

}  // namespace

std::string_view to_string(ValueType type) {
  constexpr std::array<std::string_view, 5> kWords{"a condition", "a number", "a duration",
                                                   "a text", "a value"};
  return kWords.at(static_cast<std::size_t>(type));
}

std::string to_string(const Value& value) {
  return std::visit([](const auto& held) { return shown(held); }, value);
}

Lookup lookup_in(const Values& values) {
  return [&values](const std::string& name) -> std::optional<Value> {
    const auto found = values.find(name);
    if (found == values.end()) return std::nullopt;
    return found->second;
  };
}

}  // namespace fettle::core
