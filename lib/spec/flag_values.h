// Reads the value of a flag from an engine's command, or from its configuration file. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace fettle::spec {

/// `--flag VALUE` or `--flag=VALUE`, with any of `flags`. The last one wins.
std::optional<std::string> flag_value(const std::vector<std::string>& arguments,
                                      const std::vector<std::string>& flags);

/// The same in a YAML file that has flags as its top-level keys.
std::optional<std::string> config_value(std::string_view yaml,
                                        const std::vector<std::string>& flags);

/// The parts of `text` between any of the `separators`, without the empty ones.
std::vector<std::string> split(std::string_view text, std::string_view separators);

}  // namespace fettle::spec
