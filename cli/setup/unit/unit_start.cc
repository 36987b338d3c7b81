#include "cli/setup/unit/unit_start.h"

#include <format>

#include "base/text.h"
#include "core/model/ip_range.h"

namespace fettle::cli::setup {
namespace {

/// Invalid, in sentences: not even the owner's command can be run as systemd would run it.
Result<StartLine> usable_line(const EngineUnit& unit, const EngineUnits& all) {
  const std::string path = drop_in_path_of(unit.files.name);
  const auto refuse = [&](const std::string& why) {
    return fail(Code::Invalid, std::format("Fettle cannot run the command of {}: {}. Delete {}, "
                                           "and run `sudo fettle uninstall`.",
                                           unit.files.name, why, path));
  };
  const auto line = start_line_of(unit.files);
  if (!line) return refuse(unit.problem.empty() ? line.error().what : unit.problem);
  const auto words =
      expand_command(*line, unit.files.name, variables_of(unit.files, all.host.read_file));
  if (!words) return refuse(words.error().what);
  if (!outranks_owner(unit.files, *line)) return line;
  return fail(Code::Invalid, path +
                                 " has the prefix `+` or `!`, which the unit no longer has. Remove "
                                 "it from the `ExecStart=` there too.");
}

}  // namespace

UnitStart plan_start(const EngineUnit& unit, const EngineUnits& all) {
  const std::string& name = unit.files.name;
  const auto line = usable_line(unit, all);
  if (!line) return {.why_unwatched = line.error().what};
  UnitStart start{.line = line->prefixes + line->command};
  const auto before = move_of(unit.files);
  if (!before) {
    start.why_unwatched = drop_in_path_of(name) + " is damaged. Run: sudo fettle uninstall";
    return start;
  }
  EngineUnit moved = unit;
  moved.listening = before->listen;
  moved.is_moved = true;
  const auto now = plan_move(moved, all, 0);
  if (!now) {
    start.why_unwatched = joined(split(now.error().what, " \n"), " ");
    return start;
  }
  start.profile = now->profile;
  const std::vector<core::Address>& listen = now->move.listen;
  if (listen == before->listen) return start;
  if (!core::is_loopback(before->engine.host)) {
    start.why_unwatched =
        std::format("{} now names the address {}, but the other hosts' gateways serve it as {}.",
                    name, addresses_text(listen), addresses_text(before->listen));
  } else if (std::ranges::count(listen, before->engine.port, &core::Address::port) > 0) {
    start.why_unwatched = name + " now names the port to which Fettle moves it.";
  } else {
    start.listen = InPlace{.listen = listen}.addresses();
  }
  return start;
}

std::string start_variables_text(const UnitStart& start) {
  return variable_line(kStartLineVariable, start.line) +
         variable_line(kUnwatchedVariable, printable(start.why_unwatched));
}

std::optional<File> renewed_drop_in(const EngineUnit& unit, const std::string& program) {
  const auto move = move_of(unit.files);
  const auto line = start_line_of(unit.files);
  if (!move || !line || outranks_owner(unit.files, *line)) return std::nullopt;
  const File file{drop_in_path_of(unit.files.name), move_text(unit.files, *line, *move, program),
                  line->file->is_private, unit.files.drop_in};
  return file.changes() ? std::optional(file) : std::nullopt;
}

Words changes_since_move(const EngineUnit& unit, const EngineUnits& all) {
  const std::string why = plan_start(unit, all).why_unwatched;
  if (why.empty()) return {};
  return {"Fettle will not watch " + unit.files.name + " after its next start. " + why};
}

}  // namespace fettle::cli::setup
