// Fuzz targets for an engine's log and slots, and for the commands and bodies of its repair.
#include <algorithm>
#include <array>
#include <cmath>
#include <nlohmann/json.hpp>
#include <ranges>

#include "actions/error_line.h"
#include "base/check.h"
#include "base/text.h"
#include "core/model/line_pattern.h"
#include "core/model/template.h"
#include "core/model/unit_name.h"
#include "probes/slots/parse_slots.h"
#include "spec/json_template.h"
#include "tests/fuzz/targets.h"

namespace fettle::fuzz {
namespace {

std::vector<std::string> lines_of_input(std::string_view input) {
  std::vector<std::string> lines;
  for (const auto line : std::views::split(input, '\n'))
    lines.emplace_back(line.begin(), line.end());
  return lines;
}

}  // namespace

bool run_engine_logs(std::string_view input) {
  std::vector<std::string> lines = lines_of_input(input);
  if (lines.empty()) return false;
  core::Texts own;
  if (core::is_line_pattern(lines.front())) {
    FETTLE_ASSERT(!core::line_matches(lines.front(), ""));
    own[lines.front()] = "Call the vendor.";
  }
  lines.erase(lines.begin());
  const core::Diagnosis found = actions::error_in_log(lines, true, own);
  for (const std::string& text : {found.line, found.cause, found.advice})
    FETTLE_ASSERT(text.size() <= core::Diagnosis::kTextBytesMax && !has_control(text));
  lines.insert(lines.begin(), "INFO: Application startup complete.");
  FETTLE_ASSERT(!actions::error_in_log(lines, true, own).may_be_quoted());
  return !found.line.empty();
}

bool run_slots(std::string_view input) {
  core::SlotProgress progress;
  core::SlotCounters counters;
  core::Time now;
  for (const std::string& body : lines_of_input(input)) {
    const std::vector<core::Slot> slots = probes::parse_slots(body);
    if (slots.empty()) continue;
    now = now + std::chrono::seconds(5);
    progress.take(slots, now);
    const core::Time moved = progress.moved_at();
    progress.take(slots, now + std::chrono::seconds(1));
    // An old release counts no prompt tokens, and responds only when a step has ended.
    const bool is_old =
        std::ranges::any_of(slots, [](const core::Slot& slot) { return slot.busy && !slot.read; });
    FETTLE_ASSERT((progress.moved_at() != moved) == is_old);
    core::Values readings;
    counters.add(std::array<const core::SlotProgress*, 1>{&progress}, readings);
    for (const auto& [name, value] : readings) {
      const double* count = std::get_if<double>(&value);
      FETTLE_ASSERT(count == nullptr || (std::isfinite(*count) && *count >= 0));
    }
  }
  return progress.is_known();
}

bool run_json_bodies(std::string_view input) {
  const std::size_t end = input.find('\f');
  if (end == std::string_view::npos) return false;
  std::vector<spec::Diagnostic> errors;
  const spec::Value body = spec::read_document("body.yaml", input.substr(0, end), errors);
  if (!errors.empty() || (body.map.empty() && body.list.empty())) return false;
  const core::Values values{{"node.reason", std::string(input.substr(end + 1))}};
  const auto filled =
      core::fill_body(spec::json_template_of(body), "application/json", core::lookup_in(values));
  if (!filled) return false;
  try {
    FETTLE_ASSERT(nlohmann::json::parse(*filled).is_structured());
  } catch (const nlohmann::json::out_of_range&) {
    return false;  // 1e999 is JSON, but too large for this parser
  }
  return true;
}

bool run_unit_names(std::string_view input) {
  const core::RestartCommand command{"alice", lines_of_input(input)};
  const core::RestartCommand read = core::restart_command_of(core::unit_of_command(command));
  FETTLE_ASSERT(read.user == command.user && read.argv == command.argv);
  if (!core::is_valid_unit(input)) return false;
  const std::string unit(input);
  FETTLE_ASSERT(!has_control(core::unit_in_words(unit)));
  FETTLE_ASSERT(core::missing_entry({}, "units", unit).has_value());
  return true;
}

}  // namespace fettle::fuzz
