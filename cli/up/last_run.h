// LastRun: what other commands say of a `fettle up` whose fettled does not respond.
#pragma once

#include <string>

#include "cli/up/paths.h"
#include "core/model/time.h"

namespace fettle::cli::up {

/// The end of a name whose engine is now a system unit (hand_over.h).
inline constexpr const char* kTakenOver = "`fettle setup` has moved its engine into a cluster.";

/// The record of an end begins so if the owner's command has replaced `fettle up`.
inline constexpr std::string_view kSteppedAside = "The engine runs without Fettle. ";

struct LastRun {
  enum class State : std::uint8_t {
    WaitsForEngine,  // it runs, and has not started fettled
    Changing,        // it runs, and fettled is starting or stopping
    Ended,
    Killed  // or the host lost power
  };
  std::string name;
  State state = State::Ended;
  std::string end;  // of Folder::record_end(); empty: release 0.6.0 ran last
  core::WallTime ended_at;
  bool is_installed = false;
  bool has_history = false;
};

/// Blocks.
LastRun read_last_run(const Paths& paths);

/// Which engine it was, how it ended, and how to start it. The first line can stand alone.
std::string describe(const LastRun& run, core::WallTime now);

}  // namespace fettle::cli::up
