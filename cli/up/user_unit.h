// The unit that `fettle up --install` writes. Pure.
#pragma once

#include <string>

namespace fettle::cli::up {

inline constexpr std::string_view kUnitHeading = "# Written by `fettle up --install`";

inline std::string unit_of_name(const std::string& name) {
  return "fettle-up-" + name + ".service";
}

std::string unit_text(const std::string& program, const std::string& name,
                      const std::string& state_home);

/// It describes a login, terminal or desktop, and would be wrong after a boot. A script may need
/// any other.
bool is_session_variable(const std::string& name);

}  // namespace fettle::cli::up
