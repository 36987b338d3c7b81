#include "api/views/foreseen_view.h"

#include <nlohmann/json.hpp>

#include "core/driver/foresight.h"

namespace fettle::api {

using nlohmann::ordered_json;

Result<ordered_json> foreseen_view(const core::State& state, const std::string& playbook,
                                   const std::string& node) {
  FETTLE_TRY(const core::Foreseen foreseen, core::foresee(state, playbook, node));
  ordered_json steps = ordered_json::array();
  for (const core::ForeseenStep& step : foreseen.steps) {
    steps.push_back({{"id", step.id},
                     {"action", step.action},
                     {"node", step.node},
                     {"would", to_string(step.fate)},
                     {"hosts", step.hosts},
                     {"reason", step.reason}});
  }
  return ordered_json{{"playbook", playbook},
                      {"node", node},
                      {"by_itself", foreseen.not_by_itself.empty()},
                      {"why_not", foreseen.not_by_itself},
                      {"steps", std::move(steps)}};
}

}  // namespace fettle::api
