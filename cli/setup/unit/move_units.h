// Carries out a plan that moves units, and takes it back if an engine does not serve. It blocks.
#pragma once

#include "cli/commands/commands.h"
#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// What runs the engines of the plan's new units so far. Each call may block briefly.
class Predecessors {
 public:
  virtual ~Predecessors() = default;
  /// Only begins the stop.
  virtual Status stop() = 0;
  [[nodiscard]] virtual bool have_left_addresses() const = 0;
  [[nodiscard]] virtual bool have_ended() const = 0;
  /// Undoes stop(), as far as that came.
  virtual Status resume() = 0;
};

/// Writes the plan's files and drop-ins, restarts the units, starts the gateway and fettled, and
/// waits until each engine serves at its former address as it did (status_check.h). After a
/// failure, SIGINT, SIGTERM or SIGHUP, the files and units are as they were before. `written` is as
/// for write_plan().
Status move_units(const Common& common, const Options& options, const Plan& plan,
                  Predecessors& predecessors, Words& written);

}  // namespace fettle::cli::setup
