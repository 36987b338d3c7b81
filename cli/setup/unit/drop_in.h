// The drop-in that moves a unit's engine to loopback, and the command that then starts the engine.
// Pure.
//
// Before each start, systemd runs `fettle follow-unit` as root, which reads the owner's files and
// decides whether the engine moves (unit_start.h). The drop-in's `ExecStart=` runs `fettle
// exec-unit`, which carries that out. The drop-in also has a copy of the owner's command, which
// runs unchanged if Fettle's program is gone.
#pragma once

#include "cli/setup/in_place.h"
#include "core/model/unit_text.h"

namespace fettle::cli::setup {

using core::StartLine;
using core::UnitFile;
using core::UnitFiles;
using Variables = core::UnitVariables;

inline constexpr std::string_view kUnitFolder = "/etc/systemd/system/";
/// It sorts after `override.conf`, which may reset `ExecStart=`.
inline constexpr std::string_view kMoveFileName = "zz-fettle.conf";
inline constexpr std::string_view kMoveHeading = "# Written by `fettle setup --in-place`";
inline constexpr std::string_view kExecUnitVerb = "exec-unit";
inline constexpr std::string_view kFollowUnitVerb = "follow-unit";
inline constexpr const char* kFollowUnit = "fettle-follow@.service";
/// For a command that Fettle cannot move itself, such as a script.
inline constexpr const char* kHostVariable = "FETTLE_HOST";
inline constexpr const char* kPortVariable = "FETTLE_PORT";

struct Move {
  core::Address engine;
  std::vector<core::Address> listen;  // the engine's former addresses, and at least one

  bool operator==(const Move&) const = default;
};

std::string drop_in_path_of(const std::string& unit);

/// The file through which `fettle follow-unit` passes its decision to that unit's start.
std::string start_variables_path_of(const std::string& unit);

/// The text of kFollowUnit. `program`: the absolute path of `fettle`.
std::string follow_unit_text(const std::string& program);

/// `program`: the absolute path of `fettle`.
std::string move_text(const UnitFiles& unit, const StartLine& line, const Move& move,
                      const std::string& program);

/// That text without the copy of the command, which may hold a secret.
std::string with_hidden_command(const std::string& text);

/// From two arguments of `fettle exec-unit`. Absent: they are not valid.
std::optional<Move> read_move(const std::string& engine, const std::string& listen);

/// What the unit's drop-in says. Absent: it has none, or a damaged one.
std::optional<Move> move_of(const UnitFiles& unit);

/// True if the drop-in runs the command with privileges that the owner's line no longer has.
bool outranks_owner(const UnitFiles& unit, const StartLine& owners);

/// Sets kHostVariable and kPortVariable.
void add_move_variables(const Move& move, Variables& variables);

/// As plan_in_place(), but it leaves alone what `docker run` passes to a container.
Result<InPlace> plan_unit_command(const InPlaceWish& wish, const InPlaceHost& host);

/// `a, b`, for messages.
std::string addresses_text(const std::vector<core::Address>& addresses);

}  // namespace fettle::cli::setup
