#include "tests/sim/fleets/forecasts.h"

#include <regex>

#include "core/model/line_pattern.h"

namespace fettle::sim::fleets {
namespace {

/// For the evidence before a restart, and for a message's `group_wait`.
constexpr std::chrono::seconds kForecastSlack{10};
/// For a title that announces a repair, above a text that gives no time.
constexpr std::chrono::minutes kRepairBeginsWithin{15};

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

void Forecasts::delivered(const core::Alert& alert, const std::string& title) {
  forecasts_.erase(alert.page);
  if (alert.status == core::AlertStatus::Resolved) {
    if (alert.text.contains("responds again") && std::ranges::all_of(nodes_, &Node::stands))
      play_.violate("forecast: an all-clear while every node hangs: " + alert.text);
    return;
  }
  Forecast& forecast = forecasts_[alert.page] = {.text = alert.text};
  for (const auto& node : nodes_) {
    const std::string& name = node->name();
    if (nodes_.size() == 1 || alert.text.contains("fettle logs " + name) ||
        alert.text.contains(name + " is idle, ") || alert.text.contains("At " + name + ", ") ||
        alert.text.starts_with(name + " of "))
      forecast.node = name;
  }
  forecast.denies = core::line_matches(
      "does not repair|makes no|restarts no|not restart it|restart w* not help", alert.text);
  const bool says_repairing = title.ends_with("Fettle is repairing it");
  if (says_repairing ? forecast.denies || alert.text.contains("To do:")
                     : alert.text.contains("Nothing to do"))
    play_.violate("forecast: the title `" + title + "` contradicts: " + alert.text);
  core::Time by = promised_in(alert.text, play_.now());
  if (by == core::kNever && says_repairing) by = play_.now() + kRepairBeginsWithin;
  if (by == core::kNever) return;
  if (forecast.node.empty())
    return play_.violate("forecast: a repair is announced for no node: " + alert.text);
  const auto repaired = repaired_at_.find(forecast.node);
  const bool has_begun = repaired != repaired_at_.end() &&
                         (alert.text.contains("Fettle has restarted it") ||
                          (by == play_.now() && by < repaired->second + kForecastSlack));
  if (!has_begun) forecast.broken_at = by + kForecastSlack;
}

void Forecasts::repairs(const std::string& node) {
  repaired_at_[node] = play_.now();
  for (auto& [page, forecast] : forecasts_) {
    if (forecast.node == node && !forecast.denies) forecast.broken_at = core::kNever;
  }
}

void Forecasts::restarts(const std::string& node) {
  for (auto& [page, forecast] : forecasts_) {
    if (forecast.denies && (forecast.node.empty() || forecast.node == node))
      forecast.broken_at = play_.now() + kForecastSlack;
  }
}

void Forecasts::check() {
  for (auto& [page, forecast] : forecasts_) {
    if (forecast.broken_at == core::kNever) continue;
    if (!forecast.denies) {
      const Node& node = *nodes_.at(node_index(forecast.node));
      const bool made_progress =
          forecast.text.contains("unless it makes progress") && !node.stands();
      const bool recovered = forecast.text.contains("unless it recovers") && node.listens() &&
                             !node.is_starting() && node.fault() == Fault::None;
      const bool has_started =
          forecast.text.contains("unless it starts by itself") &&
          (node.is_starting() || (node.listens() && node.fault() == Fault::None));
      if (node.is_sound() || made_progress || recovered || has_started)
        forecast.broken_at = core::kNever;
    }
    if (play_.now() < forecast.broken_at) continue;
    forecast.broken_at = core::kNever;
    play_.violate(std::string("forecast: a restart ") +
                  (forecast.denies ? "came" : "did not come") + " after: " + forecast.text);
  }
}

}  // namespace fettle::sim::fleets
