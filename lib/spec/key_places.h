// Key places: where a key belongs that stands in the wrong map. Internal to the parsers.
#pragma once

#include <array>
#include <string>
#include <string_view>

namespace fettle::spec {

/// The keys at the top of each kind of file. `node_name` is refused, with its replacement.
inline constexpr std::array<std::string_view, 13> kMemberKeys{
    "name", "node_name", "zone",    "data_dir",         "log",           "listen", "cluster", "tls",
    "spec", "allow",     "secrets", "container_socket", "gateway_socket"};
inline constexpr std::array<std::string_view, 11> kSpecKeys{
    "version", "engines",  "services", "playbooks",   "receivers", "route",
    "deadman", "rollouts", "drills",   "maintenance", "tests"};

/// For a key that the map at `path` does not take: `in services[].probes[]`. Empty: no map near it
/// does.
std::string where_key_belongs(const std::string& key, const std::string& path);

}  // namespace fettle::spec
