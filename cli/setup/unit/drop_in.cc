#include "cli/setup/unit/drop_in.h"

#include "base/text.h"
#include "cli/setup/found.h"
#include "core/model/drop_in_addresses.h"
#include "core/repair/unwatched_units.h"

namespace fettle::cli::setup {
namespace {

/// `$0` is Fettle's program, whose first call only shows that it runs. The arguments are the unit,
/// the two of read_move(), and the copy of the command. systemd expands nothing in this script.
constexpr std::string_view kStartScript =
    R"('"$0" exec-unit && exec "$0" exec-unit "$@"; shift 3; exec "$@"')";

}  // namespace

std::string drop_in_path_of(const std::string& unit) {
  return std::string(kUnitFolder) + unit + ".d/" + std::string(kMoveFileName);
}

std::string start_variables_path_of(const std::string& unit) {
  std::string name = unit;
  std::ranges::replace(name, '\\', '+');  // systemd reads the path as a pattern
  return std::string(core::kUnitStartsFolder) + "/" + name + ".env";
}

std::string follow_unit_text(const std::string& program) {
  return joined(
      {std::string(kMoveHeading) + ". `fettle uninstall` removes it.", "[Unit]",
       "Description=Fettle's check of %i.service before its start",
       std::string("After=") + kGatewayUnit, "StartLimitIntervalSec=0", "[Service]", "Type=oneshot",
       "ExecStart=" + quoted_unit_word(program) + " " + std::string(kFollowUnitVerb) +
           " %i.service",
       "TimeoutStartSec=2min\n"},
      "\n");
}

std::string addresses_text(const std::vector<core::Address>& addresses) {
  return joined(InPlace{.listen = addresses}.addresses());
}

std::string move_text(const UnitFiles& unit, const StartLine& line, const Move& move,
                      const std::string& program) {
  const std::string listen = addresses_text(move.listen);
  Words lines{
      std::string(kMoveHeading) + ". `fettle uninstall` removes it.",
      "# The engine listens at " + to_string(move.engine) + ", and Fettle's gateway at " + listen +
          ".",
      "# Edit the unit as before: it is read at each start, and the gateway follows its address.",
      "# The copy of its command below runs unchanged if Fettle's program is gone.",
      "[Unit]",
      "Wants=fettle-follow@%N.service",
      std::string("After=fettle-follow@%N.service ") + kGatewayUnit,
      "[Service]",
      "EnvironmentFile=-" + start_variables_path_of(unit.name),
      "ExecStart=",
      "ExecStart=" + line.prefixes + "/bin/sh -c " + std::string(kStartScript) + " \\",
      "  " + quoted_unit_word(program) + " %n " + to_string(move.engine) + " \"" + listen + "\" \\",
      "  " + line.command};
  const Words command = core::unit_words(line.command);
  if (setting_of(unit, "SyslogIdentifier").empty() && !command.empty()) {  // it would be `sh`
    lines.push_back("SyslogIdentifier=" +
                    printable(command.front().substr(command.front().rfind('/') + 1)));
  }
  return joined(lines, "\n") + "\n";
}

std::string with_hidden_command(const std::string& text) {
  Words lines = split(text, "\n");
  for (std::string& line : lines) {
    if (line.starts_with(' ') && !line.ends_with('\\'))
      line = "  (the unit's command; only root can read this file)";
  }
  return joined(lines, "\n") + "\n";
}

std::optional<Move> read_move(const std::string& engine, const std::string& listen) {
  std::vector<core::Address> all;
  const Words words = split(engine + " " + listen, ", ");
  for (const std::string& word : words) {
    const auto address = core::parse_address(word);
    if (!address) return std::nullopt;
    all.push_back(*address);
  }
  if (all.size() < 2) return std::nullopt;
  return Move{all.front(), {all.begin() + 1, all.end()}};
}

std::optional<Move> move_of(const UnitFiles& unit) {
  const auto named = core::addresses_in_drop_in(unit.drop_in.value_or(""));
  return named ? read_move(named->engine, named->listen) : std::nullopt;
}

bool outranks_owner(const UnitFiles& unit, const StartLine& owners) {
  const UnitFiles drop_in{.files = {{.text = unit.drop_in.value_or("")}}};
  const std::string own = start_line_of(drop_in).value_or(StartLine{}).prefixes;
  return std::ranges::any_of(std::string_view("+!"), [&](char prefix) {
    return own.contains(prefix) && !owners.prefixes.contains(prefix);
  });
}

void add_move_variables(const Move& move, Variables& variables) {
  variables[kHostVariable] = move.engine.host;
  variables[kPortVariable] = std::to_string(move.engine.port);
}

Result<InPlace> plan_unit_command(const InPlaceWish& wish, const InPlaceHost& host) {
  if (is_container_client(wish.command)) return fail(Code::Invalid, "it runs a container");
  return plan_in_place(wish, host);
}

}  // namespace fettle::cli::setup
