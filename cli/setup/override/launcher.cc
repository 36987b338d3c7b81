#include "cli/setup/override/launcher.h"

#include <format>
#include <nlohmann/json.hpp>

#include "base/text.h"

namespace fettle::cli::setup {
namespace {

std::string shell_line_of(Words words) {
  for (std::string& word : words) word = exact_shell_word(word);
  return joined(words, " ");
}

/// JSON is also YAML.
std::string one_line_of(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string unset_preloading() { return "unset " + joined(preloading_variables(), " "); }

}  // namespace

Words preloading_variables() { return {"LD_PRELOAD", "LD_AUDIT"}; }

Words launcher_of(const ContainerSettings& settings, const Words& up) {
  if (!settings.has_shell) return up;
  Words statements{std::format(R"(run() {{ {}; export {}; exec {} "$@"; }})", unset_preloading(),
                               kSavedEnvironment, shell_line_of(up))};
  if (!settings.command.empty()) {
    statements.push_back(std::format(R"([ $# -gt {} ] || set -- "$@" {})",
                                     settings.entrypoint.size(), shell_line_of(settings.command)));
  }
  // A shell takes an empty file for a script that succeeds, so the output counts too.
  statements.push_back(std::format(R"({0}=$({0}={1}; run) && [ -n "${0}" ] && run "$@")",
                                   kSavedEnvironment, kPrintEnvironment));
  statements.emplace_back(
      "echo fettle: The engine runs without Fettle, which cannot start. Run fettle setup "
      "--in-place in the folder of the project. >&2");
  statements.emplace_back(R"(exec "$@")");
  return {kShellInImage, "-c", joined(statements, "; "), "fettle"};
}

std::string program_script() {
  return std::format("#!{}\n{}\nexec {} \"$@\"\n", kShellInImage, unset_preloading(),
                     kBinaryInContainer);
}

std::string saved_environment(const Words& entries) { return one_line_of(nlohmann::json(entries)); }

std::optional<Words> environment_saved_in(const std::string& value) {
  try {
    return nlohmann::json::parse(value).get<Words>();
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

std::string entrypoint_yaml(const Words& launcher, const WrittenEntrypoint& former) {
  if (former.is_one_text) {
    return one_line_of(with_double_dollars(shell_line_of(launcher)) + " " +
                       joined(former.words, " "));
  }
  Words items;
  for (const std::string& word : launcher) items.push_back(one_line_of(with_double_dollars(word)));
  for (const std::string& word : former.words) items.push_back(one_line_of(word));
  return "[" + joined(items) + "]";
}

std::string with_double_dollars(const std::string& text) {
  std::string escaped;
  for (const char c : text) escaped.append(c == '$' ? 2 : 1, c);
  return escaped;
}

}  // namespace fettle::cli::setup
