// Fuzz targets for what setup reads of a unit or a Compose project, and for a host's own records.
#include <algorithm>

#include "base/check.h"
#include "base/text.h"
#include "cli/setup/override/compose_model.h"
#include "cli/setup/override/container_command.h"
#include "cli/setup/override/container_settings.h"
#include "cli/setup/override/relocate.h"
#include "cli/setup/unit/drop_in.h"
#include "core/model/diagnosis.h"
#include "core/model/unit_text.h"
#include "io/host/process_stat.h"
#include "io/host/start_record.h"
#include "tests/fuzz/targets.h"

namespace fettle::fuzz {
namespace setup_targets {
namespace {

namespace setup = cli::setup;

constexpr std::uint16_t kFreePort = 18000;

/// The input before and after its first form feed.
std::pair<std::string, std::string> halves_of(std::string_view input) {
  const std::size_t cut = std::min(input.find('\f'), input.size());
  return {std::string(input.substr(0, cut)),
          std::string(input.substr(std::min(cut + 1, input.size())))};
}

/// Every file of this host has `text`.
setup::InPlaceHost host_with(const setup::Variables& variables, const std::string& text) {
  return {.environment = variables,
          .resolve = [](const std::string&) { return setup::Words{"127.0.0.1"}; },
          .read_file = [text](const std::string&) { return text; },
          .output_of = [](const setup::Words&) { return std::string(); }};
}

setup::InPlaceWish wish_for(setup::Words command) {
  return {.command = std::move(command), .free_port = kFreePort};
}

void check_move(const Result<setup::InPlace>& plan) {
  if (!plan) return;
  FETTLE_ASSERT(!plan->listen.empty() && !plan->command.empty());
  FETTLE_ASSERT(plan->engine.port == kFreePort);
}

}  // namespace
}  // namespace setup_targets

bool run_unit_files(std::string_view input) {
  using namespace setup_targets;
  const auto [text, other_file] = halves_of(input);
  setup::UnitFiles unit{.name = "engine@chat.service", .files = {{.path = "/unit", .text = text}}};
  const auto line = core::start_line_of(unit);
  if (!line) return false;
  setup::InPlaceHost host = host_with({}, other_file);
  host.environment = core::variables_of(unit, host.read_file);
  const auto command = core::expand_command(*line, unit.name, host.environment);
  if (!command || command->empty()) return false;
  const auto plan = setup::plan_unit_command(wish_for(*command), host);
  check_move(plan);
  if (!plan) return false;
  const setup::Move move{.engine = plan->engine, .listen = plan->listen};
  unit.drop_in = setup::move_text(unit, *line, move, "/usr/bin/fettle");
  FETTLE_ASSERT(setup::move_of(unit) == move);
  return true;
}

bool run_compose_projects(std::string_view input) {
  using namespace setup_targets;
  const auto [config, script] = halves_of(input);
  const bool is_image = setup::compose_image_in(config).has_value();
  if (const auto settings = setup::container_settings_in(config))
    FETTLE_ASSERT(setup::container_settings_in(setup::to_text(*settings)) == settings);
  const auto project = setup::compose_project_in(config);
  if (!project) return is_image;
  for (const setup::ComposeService& service : project->services) {
    setup::Words command = service.entrypoint.value_or(setup::Words{});
    command.insert(command.end(), service.command.begin(), service.command.end());
    const setup::InPlaceHost host = host_with(service.environment, script);
    if (setup::engine_in(command, host))
      check_move(setup::plan_in_container(wish_for(command), host));
  }
  return true;
}

bool run_host_records(std::string_view input) {
  using namespace setup_targets;
  std::string program(input);
  const bool is_program = setup::relocate_program(program, "/.fettle/ld").has_value();
  FETTLE_ASSERT(program.size() == input.size());
  const bool is_stat = io::parse_stat(input).has_value();
  const auto starts = io::GoodStarts::parse(input);
  if (!starts || starts->records.empty()) return is_program || is_stat;
  FETTLE_ASSERT(starts->records.size() <= io::GoodStarts::kRecordsMax);
  FETTLE_ASSERT(io::GoodStarts::parse(starts->text()).value().records == starts->records);
  FETTLE_ASSERT(io::changes_between(starts->records.back(), starts->records.back()).empty());
  const std::string changes = io::changes_between(starts->records.front(), starts->records.back());
  FETTLE_ASSERT(changes.size() <= core::Diagnosis::kTextBytesMax && !has_control(changes));
  return true;
}

}  // namespace fettle::fuzz
