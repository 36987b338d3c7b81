#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

bool is_nested_too_deep(std::string_view text) {
  std::size_t depth = 0;
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') quoted = !quoted;
    if (quoted) {
      if (c == '\\') ++i;
    } else if (c == '[' || c == '{') {
      if (++depth > kJsonDepthMax) return true;
    } else if ((c == ']' || c == '}') && depth > 0) {
      --depth;
    }
  }
  return false;
}

}  // namespace

nlohmann::json parse_json(std::string_view text) {
  if (is_nested_too_deep(text)) return nlohmann::json::value_t::discarded;
  return nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
}

std::string dump_json(const nlohmann::json& value) {
  return value.dump(-1, ' ', /*ensure_ascii=*/false, nlohmann::json::error_handler_t::replace);
}

const nlohmann::json& field(const nlohmann::json& from, const char* name) {
  static const nlohmann::json kNull;
  const auto found = from.find(name);
  return found == from.end() ? kNull : *found;
}

std::string text_field(const nlohmann::json& from, const char* name) {
  const nlohmann::json& value = field(from, name);
  return value.is_string() ? value.get<std::string>() : "";
}

const nlohmann::json& array_field(const nlohmann::json& from, const char* name) {
  static const nlohmann::json kEmpty = nlohmann::json::array();
  const nlohmann::json& value = field(from, name);
  return value.is_array() ? value : kEmpty;
}

}  // namespace fettle::probes
