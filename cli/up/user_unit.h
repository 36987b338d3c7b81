// The unit and the script that `fettle up --install` writes. Pure.
#pragma once

#include <map>
#include <string>

#include "cli/setup/words.h"

namespace fettle::cli::up {

inline constexpr std::string_view kUnitHeading = "# Written by `fettle up --install`";

inline std::string unit_of_name(const std::string& name) {
  return "fettle-up-" + name + ".service";
}

/// For the path of a file that matches unit_of_name("*").
inline std::string name_of_unit(const std::string& path) {
  const std::size_t begin = path.rfind('/') + 1 + unit_of_name("*").find('*');
  return path.substr(begin, path.rfind('.') - begin);
}

/// Once `program` has been removed, the unit runs Paths::plain_script() instead.
std::string unit_text(const std::string& program, const std::string& name,
                      const std::string& state_home);
/// False: the unit is of release 0.6.0, and fails without the program.
bool outlasts_program(const std::string& unit);
/// The `state_home` of unit_text(). Empty: the unit has none.
std::string state_home_in(const std::string& unit);

/// An installed command as it runs without Fettle.
struct PlainEngine {
  std::string folder;
  setup::Words command;
  std::map<std::string, std::string> environment;
};
/// For `sh`. It has the values of the variables, so it is a secret.
std::string script_text(const PlainEngine& engine);

/// It describes a login, terminal or desktop, and would be wrong after a boot. A script may need
/// any other.
bool is_session_variable(const std::string& name);

}  // namespace fettle::cli::up
