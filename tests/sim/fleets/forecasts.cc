#include "tests/sim/fleets/forecasts.h"

#include <regex>

#include "core/health/incidents.h"
#include "core/model/line_pattern.h"

namespace fettle::sim::fleets {
namespace {

/// For the evidence before a restart, and for a message's `group_wait`.
constexpr std::chrono::seconds kForecastSlack{10};

/// By when the text promises a restart. The simulated wall clock is the engine's time.
core::Time promised_in(const std::string& text, core::Time now) {
  using namespace std::chrono;
  static const std::regex kTimed(
      R"(Fettle (?:restarts it|tries again)[^.]*? (?:at|by) (\d\d):(\d\d)(?::(\d\d))? UTC)");
  if (core::line_matches("restarting it now|restarts it now", text)) return now;
  std::smatch time;
  if (!std::regex_search(text, time, kTimed)) return core::kNever;
  return core::Time{} + floor<days>(now - core::Time{}) + hours(std::stoi(time[1])) +
         minutes(std::stoi(time[2])) + seconds(time[3].matched ? std::stoi(time[3]) : 60);
}

}  // namespace

void Forecasts::delivered(const core::Alert& alert) {
  forecasts_.erase(alert.page);
  if (alert.status == core::AlertStatus::Resolved) {
    if (alert.text.contains("responds again") && std::ranges::all_of(nodes_, &Node::stands))
      play_.violate("forecast: an all-clear while every node hangs: " + alert.text);
    return;
  }
  Forecast& forecast = forecasts_[alert.page] = {.text = alert.text};
  for (const auto& node : nodes_) {
    const std::string& name = node->name();
    if (alert.text.contains(name + " runs as ") || alert.text.starts_with(name + " of "))
      forecast.node = name;
  }
  forecast.denies = core::line_matches(
      "does not repair|makes no|restarts no|not restart it|restart w* not help|no node to repair.",
      alert.text);
  const core::Time by = promised_in(alert.text, play_.now());
  if (by == core::kNever || forecast.node.empty()) return;
  // A restart that is under way may have failed again before the next check().
  const bool is_under_way = nodes_.at(node_index(forecast.node))->is_starting() ||
                            being_restarted_.contains(forecast.node);
  if (by != play_.now() || !is_under_way) forecast.broken_at = by + kForecastSlack;
}

void Forecasts::restarts(const std::string& node) {
  for (auto& [page, forecast] : forecasts_) {
    if (!forecast.node.empty() && forecast.node != node) continue;
    forecast.broken_at = forecast.denies ? play_.now() + kForecastSlack : core::kNever;
  }
}

void Forecasts::check(const core::State& state) {
  being_restarted_.clear();
  for (const auto& [name, node] : state.nodes) {
    if (is_being_restarted(state, name)) being_restarted_.insert(name);
  }
  for (auto& [page, forecast] : forecasts_) {
    if (forecast.broken_at == core::kNever) continue;
    if (!forecast.denies) {
      const Node& node = *nodes_.at(node_index(forecast.node));
      const bool made_progress =
          forecast.text.contains("unless it makes progress") && !node.stands();
      const bool recovered = forecast.text.contains("unless it recovers") &&
                             state.nodes.at(forecast.node).verdict != core::Verdict::Down;
      if (node.is_sound() || made_progress || recovered || is_being_restarted(state, forecast.node))
        forecast.broken_at = core::kNever;
    }
    if (play_.now() < forecast.broken_at) continue;
    forecast.broken_at = core::kNever;
    play_.violate(std::string("forecast: a restart ") +
                  (forecast.denies ? "came" : "did not come") + " after: " + forecast.text);
  }
}

}  // namespace fettle::sim::fleets
