// The scenarios in which only the users' requests show that something is wrong.
#include "base/rng.h"
#include "tests/sim/fleets/scenario.h"

namespace fettle::sim::fleets {

/// These seeds have a fault and one node, and the first 50 have each variant.
void draw_unseen_fault(Scenario& scenario) {
  constexpr std::uint64_t kEvery = 18;
  if (scenario.seed % kEvery != 3) return;
  Rng rng(scenario.seed);
  const bool pauses = scenario.seed / kEvery % 3 == 0;
  scenario.unseen = pauses                 ? Unseen::Playbook
                    : scenario.is_ollama() ? Unseen::OneModel
                                           : Unseen::RareUsers;
  scenario.fault = pauses ? Fault::Restart : Fault::Errors;
  scenario.fault_at = minutes(2);
  scenario.faulty = {0};
  scenario.severity = 1;
  scenario.lost_member = false;  // its warning would pass for that of the model
  scenario.returns = Return::ByItself;
  scenario.returns_after = minutes(6);
  scenario.requests.clear();
  const bool has_two = scenario.unseen == Unseen::OneModel;
  const Instant gap = seconds(has_two ? rng.between(4, 12) : rng.between(35, 100));
  for (Instant at = seconds(10); at < minutes(10); at += gap) {
    const auto id = static_cast<std::uint32_t>(scenario.requests.size());
    Request request{.id = id, .at = at, .model = has_two && id % 5 == 4 ? 1 : 0, .prompt = 40 + id};
    if (scenario.traffic == Traffic::Embeddings) request.api = Api::Embeddings;
    request.stream = request.api == Api::Chat && rng.chance(50);
    request.text = request.api == Api::Chat ? 10 : 0;
    scenario.requests.push_back(request);
  }
}

}  // namespace fettle::sim::fleets
