#include "core/state/hold.h"

#include <array>

namespace fettle::core {

std::string to_string(Rule rule) {
  static const std::array kWords{
      "approval",        "breaker",        "busy",         "concurrency",  "crashed_together",
      "failback",        "failed_before",  "freeze",       "hold_down",    "in_doubt",
      "last_answers",    "last_node",      "maintenance",  "max_isolated", "min_healthy",
      "most_are_late",   "never_answered", "no_director",  "no_service",   "one_at_a_time",
      "one_silent_node", "only_healthy",   "panic",        "person",       "stale",
      "standby_first",   "throttle",       "divert_limit", "back_off",     "gpu_turn",
      "no_leader",       "obstacle"};
  return kWords.at(static_cast<std::size_t>(rule));
}

std::string to_string(const Hold& hold) { return to_string(hold.rule) + ": " + hold.reason; }

}  // namespace fettle::core
