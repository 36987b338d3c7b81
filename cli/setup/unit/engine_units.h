// What setup knows of the system units that run engines, and what `--in-place` would do to each.
// Pure.
#pragma once

#include "cli/setup/balancer.h"
#include "cli/setup/engines.h"
#include "cli/setup/unit/drop_in.h"

namespace fettle::cli::setup {

struct EngineUnit {
  UnitFiles files;
  std::string problem;   // with its files, as a clause; empty: none
  std::string home;      // of its `User=`, where an engine may have settings; empty: it has none
  Variables properties;  // of `systemctl show`
  std::vector<core::Address> listening;  // where its engine is now, or the gateway for it
  bool is_moved = false;                 // the engine responds where the drop-in puts it
  std::string engine;                    // its profile, by its responses; empty: not known
  std::string api_key;  // from its command or variables, if the engine asks for it and accepts it
  Identity with_key;    // what the engine then says of itself
};

struct EngineUnits {
  std::map<std::string, EngineUnit> by_name;
  std::string program;  // the absolute path of `fettle`
  InPlaceHost host;     // it runs no program, since a unit's user may own that
};

struct UnitMove {
  std::string unit;
  Move move;
  File drop_in;
  bool restarts = false;
  bool is_new = false;  // the plan creates the unit; `drop_in` has no path if it needs none
  std::string profile;  // of its command; empty: that does not show it

  bool changes() const { return restarts || drop_in.changes(); }
};

/// For `systemctl show`.
inline constexpr const char* kUnitProperties =
    "FragmentPath,TriggeredBy,Transient,SourcePath,Slice,IPAddressDeny";

/// `engine_port` is used if the unit has no drop-in yet. Invalid: whole sentences, perhaps followed
/// by the lines to edit.
Result<UnitMove> plan_move(const EngineUnit& unit, const EngineUnits& all,
                           std::uint16_t engine_port);

/// The first key in the unit's command or variables, or in the engine's system-wide file. Empty:
/// none. It reads no other file, because the unit's user could name any, and would be sent its
/// content.
std::string api_key_of(const UnitFiles& unit, const InPlaceHost& host);

/// The name of the secret that holds a copy of that key.
std::string key_secret_of(const std::string& unit);

}  // namespace fettle::cli::setup
