#include "core/model/container_name.h"

#include <algorithm>

namespace fettle::core {
namespace {

constexpr std::string_view kContainerPrefix = "container/";

/// Docker's and Podman's rule for names.
bool is_one_container_name(std::string_view name) {
  const auto is_alphanumeric = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  return !name.empty() && is_alphanumeric(name.front()) && std::ranges::all_of(name, [&](char c) {
    return is_alphanumeric(c) || c == '_' || c == '.' || c == '-';
  });
}

}  // namespace

bool is_container_name(std::string_view name) {
  constexpr std::size_t kBytesMax = 200;
  const std::size_t slash = name.find('/');
  return name.size() <= kBytesMax && is_one_container_name(name.substr(0, slash)) &&
         (slash == std::string_view::npos || is_one_container_name(name.substr(slash + 1)));
}

std::string unit_of_container(std::string_view name) {
  return std::string(kContainerPrefix).append(name);
}

bool is_container(std::string_view unit) { return unit.starts_with(kContainerPrefix); }

std::string container_of(std::string_view unit) {
  return is_container(unit) ? std::string(unit.substr(kContainerPrefix.size())) : "";
}

std::string unit_in_words(const std::string& unit) {
  return is_container(unit) ? "container " + container_of(unit) : unit;
}

AllowEntry allow_entry(const std::string& word, const std::string& value) {
  if (word == "units" && is_container(value)) {
    return {.word = "containers", .value = container_of(value)};
  }
  return {.word = word, .value = value};
}

}  // namespace fettle::core
