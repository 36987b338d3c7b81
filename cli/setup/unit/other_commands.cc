#include "cli/setup/unit/other_commands.h"

#include <format>

#include "base/text.h"

namespace fettle::cli::setup {
namespace {

/// A command and the scripts that it names, without comments, and with the values of the unit's
/// variables that they use.
std::string text_behind(const std::string& command, const InPlaceHost& host) {
  std::string text = command;
  for (const std::string& word : split(command, " \t;&|'\"")) {
    const std::string script = host.read_file(word.substr(word.starts_with('-') ? 1 : 0));
    if (!script.starts_with("#!") && !word.ends_with(".sh") && !word.ends_with(".py")) continue;
    for (const std::string& line : split(script, "\n"))
      text += "\n" + line.substr(0, line.find('#'));
  }
  const Words names = split(text, " \t\n;&|'\"${}:/=()");
  for (const auto& [name, value] : host.environment) {
    if (has(names, name)) text += " " + value;
  }
  return text;
}

/// `http://db:8000` is another host's port.
bool names_own_port(const std::string& text, const std::string& port) {
  return std::ranges::any_of(split(text, " \t\n;&|'\""), [&](const std::string& word) {
    const bool is_local = std::ranges::any_of(
        std::array{"localhost", "127.", "0.0.0.0", "[::", "$", "%"},
        [&](const char* host) { return word.contains(std::string("://") + host); });
    return (is_local || !word.contains("://")) && has(split(word, ":/=,(){}[]\\$-"), port);
  });
}

bool only_sends_requests(const std::string& text) {
  const Words words = split(text, " \t\n;&|'\"/()`!");
  const auto uses = [&](const Words& programs) {
    return std::ranges::find_first_of(words, programs) != words.end();
  };
  return (text.contains("://") || text.contains("/dev/tcp/") ||
          uses({"curl", "wget", "nc", "ncat", "ollama"})) &&
         !uses({"fuser", "lsof", "ss", "netstat"});
}

}  // namespace

Status check_other_commands(const UnitFiles& unit, std::uint16_t port, const InPlaceHost& host) {
  // Before a start, a response at the port can only mean that the engine runs already.
  const Words before_start{"ExecCondition", "ExecStartPre"};
  for (const char* key : {"ExecCondition", "ExecStartPre", "ExecStartPost", "ExecReload",
                          "ExecStop", "ExecStopPost"}) {
    for (const core::UnitSetting& line : settings_of(unit, key)) {
      const std::string text =
          text_behind(core::with_specifiers(line.value, unit.name).value_or(line.value), host);
      if (!names_own_port(text, std::to_string(port))) continue;
      if (!has(before_start, key) && only_sends_requests(text)) continue;
      return fail(Code::Invalid,
                  std::format("an `{}=` of {} acts on port {}, where it would meet Fettle's "
                              "gateway. Remove that line, or use --gateway",
                              key, line.file->path, port));
    }
  }
  return {};
}

}  // namespace fettle::cli::setup
