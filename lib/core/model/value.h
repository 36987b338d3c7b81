// Value: one thing that an expression can name: what a look read off a node (`status`, `ttft`), or
// what a playbook may ask of the state (`service.healthy`). Always with its type.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/model/time.h"

namespace fettle::core {

/// Any: of what a node says in a form of its own, such as JSON; only a look tells which.
enum class ValueType : std::uint8_t { Flag, Number, Span, Text, Any };
/// `a text`: for messages.
std::string_view to_string(ValueType type);

/// In the order of ValueType, up to Text. Numbers are only compared, never calculated with, so
/// replicas agree.
using Value = std::variant<bool, double, Duration, std::string>;
constexpr ValueType type_of(const Value& value) { return static_cast<ValueType>(value.index()); }
/// As `${…}` puts it into a text: `true`, `2`, `0.95`, `5s`.
std::string to_string(const Value& value);

using Values = std::map<std::string, Value>;

/// The unit of a number, which also gives its range. A Share is from 0 to 1.
enum class Measure : std::uint8_t { Unknown, Count, Bytes, Share, Percent, Celsius, Cores };

/// What can be named, as its table declares it.
struct ValueSpec {
  std::string name;
  ValueType type = ValueType::Text;
  std::string doc;  // one line for the reference
  Measure measure = Measure::Unknown;
};

/// The value of a name; nothing if it has none now.
using Lookup = std::function<std::optional<Value>(const std::string& name)>;
/// Looks into `values`, which must outlive it.
Lookup lookup_in(const Values& values);

}  // namespace fettle::core
