// Fuzz targets for an engine's log, slots and responses, and for the files, commands and bodies of
// its repair.
#include <algorithm>
#include <array>
#include <cmath>
#include <nlohmann/json.hpp>
#include <ranges>

#include "actions/container_log.h"
#include "actions/error_line.h"
#include "base/check.h"
#include "base/text.h"
#include "cli/setup/signs.h"
#include "core/model/error_text.h"
#include "core/model/line_pattern.h"
#include "core/model/template.h"
#include "core/model/unit_name.h"
#include "core/state/state.h"
#include "gateway/formats/text_shape.h"
#include "io/host/log_lines.h"
#include "probes/canary/own_request.h"
#include "probes/slots/parse_slots.h"
#include "spec/json_template.h"
#include "spec/parse.h"
#include "spec/up_service.h"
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
  const actions::LogEnding crash{.exit = {{core::ExitCause::Kind::Code, 1}}};
  for (const core::Diagnosis& one : {found, actions::error_in_log(lines, false, own, crash),
                                     core::diagnose_users_error(std::string(input), true, own)}) {
    FETTLE_ASSERT(one.longest_text() <= core::Diagnosis::kTextBytesMax);
    FETTLE_ASSERT(!has_control(one.line + one.cause + one.advice));
    FETTLE_ASSERT(one.type.size() <= core::kExceptionTypeBytesMax &&
                  std::ranges::all_of(one.type, [](unsigned char c) {
                    return std::isalnum(c) != 0 || c == '_' || c == '.';
                  }));
  }
  lines.insert(lines.begin(), "INFO: Application startup complete.");
  FETTLE_ASSERT(!actions::error_in_log(lines, true, own).may_be_quoted());
  return !found.line.empty();
}

bool run_log_lines(std::string_view input) {
  // Repeated, a short input reaches the bound of a line.
  constexpr std::size_t kRepeatsFromBytes = 200;
  std::string log(input);
  while (input.size() >= kRepeatsFromBytes && log.size() <= io::LineSplitter::kLineBytesMax)
    log += input;
  const auto lines_with_cut = [&](std::size_t cut) {
    std::vector<std::string> lines;
    const auto take = [&](const std::string& line) { lines.push_back(line); };
    io::LineSplitter splitter;
    splitter.add(std::string_view(log).substr(0, cut), take);
    splitter.finish(std::string_view(log).substr(cut), take);
    return lines;
  };
  const std::vector<std::string> lines = lines_with_cut(0);
  FETTLE_ASSERT(lines == lines_with_cut(input.size() / 2));
  for (const std::string& line : lines) {
    FETTLE_ASSERT(!line.empty() && line.size() <= io::LineSplitter::kLineBytesMax);
    FETTLE_ASSERT(line.find_first_of("\n\r\x1b") == std::string::npos);
  }
  return !lines.empty();
}

bool run_container_logs(std::string_view input) {
  constexpr core::WallTime kStarted{7400};
  std::vector<core::WallTime> times;
  const io::LogRead read =
      actions::ContainerLog("", kStarted)
          .read(std::string(input), [&](core::WallTime at, const std::string& line) {
            FETTLE_ASSERT(line.find_first_of("\n\r\x1b") == std::string::npos);
            times.push_back(at);
          });
  const actions::ContainerLog next(read.position, kStarted);
  FETTLE_ASSERT(next.since() >= kStarted);
  for (const core::WallTime at : times) FETTLE_ASSERT(at <= next.since());
  return !times.empty();
}

bool run_up_files(std::string_view input) {
  const std::string generated = std::string(spec::kUpHeading) + R"(
version: 2
receivers: [{name: oncall, kind: webhook, url_secret: receiver}]
services:
  - name: inference
    engine: llamacpp
    traffic: {kind: gateway, listen: "127.0.0.1:8080"}
    probes: [{name: canary, fall: 2}]
    nodes: [{name: engine, address: "127.0.0.1:1", host: here, unit: ")" +
                                std::string(core::kUpUnit) + "\"}]\n";
  const spec::Parsed parsed =
      spec::parse({{"a.yaml", generated}, {"a.yaml", std::string(input)}}, spec::Strictness::Apply);
  FETTLE_ASSERT(parsed.spec.has_value() == parsed.diagnostics.empty());
  if (!parsed.spec) return false;
  const core::ServiceSpec* service = core::find_service(*parsed.spec, "inference");
  FETTLE_ASSERT(service != nullptr && service->nodes.size() == 1);
  FETTLE_ASSERT(service->nodes.front().name == "engine" && service->traffic.kind == "gateway");
  return true;
}

bool run_any_responses(std::string_view input) {
  constexpr std::size_t kShapedBytes = 512;
  const std::string_view end = input.substr(input.size() - std::min(input.size(), kShapedBytes));
  FETTLE_ASSERT(gateway::kind_of_text(input) == gateway::kind_of_text(end));
  const bool is_finite = probes::why_not_finite(input).empty();
  FETTLE_ASSERT(!is_finite || input.find_first_of("0123456789") != std::string_view::npos);
  const spec::Engines& engines = spec::builtin_engines();
  cli::setup::Answers responses;
  for (const std::string& path : cli::setup::paths_of_signs(engines))
    responses[path] = {.status = 200, .body = std::string(input)};
  const std::string engine = cli::setup::recognise(responses, engines).engine;
  FETTLE_ASSERT(engine.empty() || engines.contains(engine));
  return is_finite || !engine.empty();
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
