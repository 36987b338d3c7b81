// Reads and writes the JSON of inference engines. Pure; an engine may send anything.
#pragma once

#include <cstddef>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace fettle::probes {

inline constexpr std::size_t kJsonDepthMax = 64;

/// A discarded value if `text` is no JSON, or is nested deeper than kJsonDepthMax.
nlohmann::json parse_json(std::string_view text);
/// Bytes that are not UTF-8 are replaced.
std::string dump_json(const nlohmann::json& value);

/// The field of an object; null if `from` is no object or has no such field.
const nlohmann::json& field(const nlohmann::json& from, const char* name);
/// Empty unless the field is a string.
std::string text_field(const nlohmann::json& from, const char* name);
/// An empty array unless the field is an array.
const nlohmann::json& array_field(const nlohmann::json& from, const char* name);

}  // namespace fettle::probes
