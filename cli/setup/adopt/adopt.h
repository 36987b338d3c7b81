// `fettle setup --invite` on a host where users run `fettle up -- COMMAND`: asks each of those for
// its description, proposes to adopt the engines (adoption.h), and ends the old ones. It blocks.
#pragma once

#include "cli/setup/adopt/adoption.h"
#include "cli/setup/adopt/running_up.h"
#include "cli/setup/unit/move_units.h"

namespace fettle::cli::setup::adopt {

class Adopter final : public Predecessors {
 public:
  /// look() and make_plan(), with the engines to adopt. `options` gets their receiver. It changes
  /// nothing on the host. Conflict: an engine cannot be adopted; the text has the steps.
  Result<Plan> propose(Options& options, Found& found);

  /// After the engines serve: removes the users' units. Returns what the operator must know.
  [[nodiscard]] Words finish() const;

  Status stop() override;
  [[nodiscard]] bool have_left_addresses() const override;
  [[nodiscard]] bool have_ended() const override;
  Status resume() override;

 private:
  Result<std::vector<Candidate>> describe(Options& options) const;
  Status plan_each(std::vector<Candidate> candidates, const Options& options,
                   const std::string& listen, Found& found);

  std::vector<RunningUp> ups_;
  std::vector<Adoption> adoptions_;  // one for each of `ups_`
  std::size_t stopped_ = 0;          // the first so many were told to stop
};

}  // namespace fettle::cli::setup::adopt
