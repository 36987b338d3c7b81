// Foresight: what a run of a playbook would do now. It is played on a copy of the state, by the
// code that decides it otherwise, as if every act succeeded and every wait ended well. Nothing is
// changed, and nobody is asked. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "core/state/state.h"

namespace fettle::core {

struct ForeseenStep {
  enum class Fate : std::uint8_t {
    Does,   // it would be done at once
    Waits,  // for a limit, another run, or for what it is there to wait for
    Skips,
    Fails
  };
  std::string id;
  std::string action;
  std::string node;
  Fate fate = Fate::Does;
  std::string reason;              // why it waits, is skipped or fails
  std::vector<std::string> hosts;  // where it would act
};
std::string_view to_string(ForeseenStep::Fate fate);

struct Foreseen {
  /// Why the playbook would not start for the node by itself now; empty: it would.
  std::vector<std::string> not_by_itself;
  std::vector<ForeseenStep> steps;
};

/// The error says why a person could not start it now either.
Result<Foreseen> foresee(State state, const std::string& playbook, const std::string& node);

}  // namespace fettle::core
