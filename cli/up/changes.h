// What a repeated `fettle up --install` changes, and how that reaches the engine. Pure.
#pragma once

#include <string>

#include "cli/up/stored.h"

namespace fettle::cli::up {

struct Changes {
  Installation next;           // with the options and variables that were left out
  setup::Words lines;          // for the operator, without the values of secrets and variables
  bool of_engine = false;      // its command, folder or variables
  setup::Words fixed_options;  // those that differ, which Fettle reads only at its own start
};

/// An option or variable that `given` leaves out is kept, unless Options::drop names it or a given
/// option excludes it. Invalid: `drop` names something that is not installed, or that is given.
Result<Changes> changes_between(const Installation& installed, const Installation& given);

/// What --install finds of the name.
struct Present {
  bool has_served = false;                   // there is a last good command
  bool is_watched = false;                   // the unit runs, and has started fettled
  bool is_down = false;                      // by fettled's verdict
  bool is_stopped = false;                   // by `fettle stop`, which only a change ends
  bool takes_commands = false;               // EngineRecord::takes_commands
  bool is_other_program = false;             // than this one, as after an upgrade
  std::string old_addresses, new_addresses;  // of the gateway, where the command decides them
};

struct Procedure {
  enum class Kind : std::uint8_t {
    Nothing,
    HandOver,        // to the running Fettle, whose port stays open
    RestartOnTrial,  // of the unit; the installed command stays until the new one has served
    Restart          // of the unit; there is nothing to return to
  };
  Kind kind = Kind::Restart;
  std::string why;  // the running Fettle must restart; empty: it need not, or watches nothing
};
Procedure choose_procedure(const Changes& changes, const Present& present);

}  // namespace fettle::cli::up
