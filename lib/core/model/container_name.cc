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
  const std::string whole = without_replica(name);
  const std::size_t slash = whole.find('/');
  return name.size() <= kBytesMax && is_one_container_name(whole.substr(0, slash)) &&
         (slash == std::string::npos || is_one_container_name(whole.substr(slash + 1)));
}

std::string without_replica(std::string_view name) {
  constexpr std::size_t kDigitsMax = 6;
  const std::string_view number = name.substr(name.rfind('/') + 1);
  const bool is_replica = std::ranges::count(name, '/') == 2 && !number.empty() &&
                          number.size() <= kDigitsMax && !number.starts_with('0') &&
                          number.find_first_not_of("0123456789") == std::string_view::npos;
  return std::string(is_replica ? name.substr(0, name.rfind('/')) : name);
}

std::string host_of_container(std::string_view name) {
  std::string host(name);
  std::ranges::replace(host, '/', '-');
  return host;
}

std::string network_name_of(std::string_view name) {
  if (without_replica(name) != name) return host_of_container(name);
  return std::string(name.substr(name.find('/') + 1));
}

std::string unit_of_container(std::string_view name) {
  return std::string(kContainerPrefix).append(name);
}

bool is_container(std::string_view unit) { return unit.starts_with(kContainerPrefix); }

std::string container_of(std::string_view unit) {
  return is_container(unit) ? std::string(unit.substr(kContainerPrefix.size())) : "";
}

}  // namespace fettle::core
