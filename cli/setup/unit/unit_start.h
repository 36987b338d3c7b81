// UnitStart: how one start of a moved unit goes. `fettle follow-unit` decides that as root, from
// the owner's present files, and systemd passes it to `fettle exec-unit` in two variables. Pure.
#pragma once

#include "cli/setup/unit/engine_units.h"

namespace fettle::cli::setup {

struct UnitStart {
  std::string line;  // the owner's `ExecStart=`; empty: nothing may start
  /// Why the engine runs at its own address, in sentences. Empty: it is moved.
  std::string why_unwatched;
  /// Where the gateway must listen for a moved engine. Nothing: as the spec says.
  std::optional<Words> listen;
  std::string profile;  // of the command; empty: it does not show one
};

inline constexpr const char* kStartLineVariable = "FETTLE_UNIT_START";
inline constexpr const char* kUnwatchedVariable = "FETTLE_UNIT_UNWATCHED";

/// For a unit with a drop-in. It does not know yet whether the gateway can listen there.
UnitStart plan_start(const EngineUnit& unit, const EngineUnits& all);

/// The file of those variables, for `EnvironmentFile=`.
std::string start_variables_text(const UnitStart& start);

/// The drop-in with a present copy of the owner's command. Nothing: it must stay as it is.
std::optional<File> renewed_drop_in(const EngineUnit& unit, const std::string& program);

/// What keeps Fettle from the unit's next start, in sentences.
Words changes_since_move(const EngineUnit& unit, const EngineUnits& all);

}  // namespace fettle::cli::setup
