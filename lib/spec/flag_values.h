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

/// Whether the flag stands among the arguments, with or without a value.
bool has_flag(const std::vector<std::string>& arguments, const std::string& flag);

/// The value in a YAML file that has flags as its top-level keys. Of a list, it is the first item.
std::optional<std::string> config_value(std::string_view yaml,
                                        const std::vector<std::string>& flags);

/// The value in an INI file whose keys are flags without their dashes, or variables. It counts
/// before any section and in `[default]`, or else in `[*]`.
std::optional<std::string> ini_value(std::string_view ini, const std::vector<std::string>& names);

/// The parts of `text` between any of the `separators`, without the empty ones.
std::vector<std::string> split(std::string_view text, std::string_view separators);

}  // namespace fettle::spec
