#include "cli/setup/override/container_command.h"

#include <algorithm>

#include "base/text.h"
#include "spec/engines.h"

namespace fettle::cli::setup {
namespace {

bool is_shell_program(const std::string& word) {
  return has({"sh", "bash", "dash", "ash", "zsh"}, word.substr(word.rfind('/') + 1));
}

/// Empty: none. A client's arguments may name an engine too, as in `--url http://llama-server:80`.
std::string profile_started_by(const Words& words) {
  const Words only_prints{"--help", "-h", "--version", "--list-devices"};
  if (std::ranges::find_first_of(words, only_prints) != words.end()) return "";
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word.find_first_of(" \n:=") != std::string::npos || word.ends_with(".sh")) continue;
    const bool follows_flag =
        i > 0 && words[i - 1].starts_with('-') && !has({"-m", "--", "-c"}, words[i - 1]);
    const bool has_next = !spec::engine_started_by(word, "").empty() || i + 1 == words.size();
    if (follows_flag && has_next) continue;
    std::string profile = spec::engine_started_by(word, has_next ? "" : words[i + 1]);
    if (!profile.empty()) return profile;
  }
  return "";
}

std::string without_shell_comments(const std::string& text) {
  Words lines = split(text, "\r\n");
  for (std::string& line : lines)
    line = line.substr(0, line.starts_with('#') ? 0 : line.find(" #"));
  return joined(lines, "\n");
}

std::optional<ContainerEngine> engine_in_script(const std::string& name, const std::string& whole) {
  const std::string text = without_shell_comments(whole);
  for (const std::string& statement : split(text, "\n;&|()")) {
    Words words = split(statement, " \t\"'\\");
    if (!words.empty() && words.front() == "exec") words.erase(words.begin());
    if (words.empty() || has({"echo", "printf", "pgrep", "pkill", "grep"}, words.front())) continue;
    const std::string profile = profile_started_by(words);
    if (!profile.empty()) return ContainerEngine{profile, words, name, text};
  }
  return std::nullopt;
}

/// Fills in a final `"$@"` of the statement, unless the script may have changed its arguments.
void pass_arguments(ContainerEngine& engine, const Words& arguments) {
  const Words words = split(engine.script_text, " \t\n;");
  if (engine.start.back() != "$@" || has(words, "shift") || has(words, "--")) return;
  engine.start.pop_back();
  engine.start.insert(engine.start.end(), arguments.begin(), arguments.end());
  engine.passed = arguments.size();
}

std::string advice_for_script(const ContainerEngine& engine) {
  if (engine.start.size() != 2 || engine.start.back() != "$@") {
    return "Write the engine's command as the service's `command:`, without a shell. A script can "
           "remain the entrypoint, if it ends with: exec \"$@\"";
  }
  // The script only chooses the program, as tools.sh does in the image llama.cpp:full.
  std::string program = engine.start.front();
  if (program.starts_with("./") && engine.script.starts_with('/'))
    program.replace(0, 1, engine.script.substr(0, engine.script.rfind('/')));
  return "Write `entrypoint: " + printable(program) +
         "`, and leave only the engine's own arguments in `command:`.";
}

}  // namespace

std::optional<ContainerEngine> engine_in(const Words& command, const InPlaceHost& host) {
  // A shell at the end is interactive, also if a script starts the engine before it.
  if (command.empty() || is_shell_program(command.back())) return std::nullopt;
  if (const std::string profile = profile_started_by(command); !profile.empty())
    return ContainerEngine{profile, command, "", ""};
  const bool has_shell = std::ranges::any_of(command, is_shell_program);
  for (auto at = command.begin(); at != command.end(); ++at) {
    const std::string& word = *at;
    if (auto engine = has_shell ? engine_in_script("the command", word) : std::nullopt)
      return engine;
    for (const std::string& path : split(word, " \t\n;&|\"'")) {
      if (!path.ends_with(".sh") && (path != command.front() || !path.contains('/'))) continue;
      const std::string text = host.read_file(path);
      if (!path.ends_with(".sh") && !text.starts_with("#!")) continue;
      auto engine = engine_in_script(path, text);
      if (!engine) continue;
      if (path == word) pass_arguments(*engine, {at + 1, command.end()});
      return profile_started_by(engine->start).empty() ? std::nullopt : engine;
    }
  }
  return std::nullopt;
}

Result<InPlace> plan_in_container(const InPlaceWish& wish, const InPlaceHost& host) {
  const auto engine = engine_in(wish.command, host);
  if (!engine || engine->script.empty()) return plan_in_place(wish, host);
  InPlaceWish of_engine = wish;
  of_engine.command = engine->start;
  FETTLE_TRY(InPlace plan, plan_in_place(of_engine, host));
  const std::string script = printable(engine->script);
  for (const auto& [name, value] : plan.variables) {
    if (!engine->script_text.contains(name + "=")) continue;
    return fail(Code::Invalid,
                joined(Words{"Fettle moves the engine by", name + ", but", script,
                             "sets that itself. Set it under `environment:` instead."},
                       " "));
  }
  const auto passed = static_cast<std::ptrdiff_t>(engine->passed.value_or(0));
  const auto [in_script, moved] = std::mismatch(engine->start.begin(), engine->start.end() - passed,
                                                plan.command.begin(), plan.command.end());
  if (in_script != engine->start.end() - passed ||
      (moved != plan.command.end() && !engine->passed)) {
    return fail(Code::Invalid, "Fettle moves the engine by its arguments, but those are inside " +
                                   script + ". " + advice_for_script(*engine));
  }
  Words command(wish.command.begin(), wish.command.end() - passed);
  command.insert(command.end(), moved, plan.command.end());
  plan.command = std::move(command);
  return plan;
}

}  // namespace fettle::cli::setup
