#include "cli/setup/override/dot_env.h"

#include "base/text.h"
#include "cli/setup/override/compose_call.h"

namespace fettle::cli::setup {
namespace {

constexpr std::string_view kDotEnvHeading =
    "# `fettle setup` added the next line, and `fettle uninstall` removes it. "
    "Set your own COMPOSE_FILE above.";
constexpr std::string_view kDotEnvKey = "COMPOSE_FILE=";

}  // namespace

Words files_in_dot_env(const DotEnv& text) {
  constexpr std::string_view kExport = "export ";
  Words files;
  for (std::string line : split(without_override_in_dot_env(text).value_or(""), "\r\n")) {
    if (line.starts_with(kExport)) line.erase(0, kExport.size());
    if (line.starts_with(kDotEnvKey)) files = split(line.substr(kDotEnvKey.size()), ":\"'");
  }
  return files;
}

bool lists_named_override(const DotEnv& text) {
  return std::ranges::any_of(files_in_dot_env(text), [](const std::string& file) {
    return file.ends_with(kNamedOverride);
  });
}

bool can_list_in_dot_env(const DotEnv& text, const Words& files) {
  const std::string all = joined(files, "");
  return !text.value_or("").contains("COMPOSE_PATH_SEPARATOR") && !has_control(all) &&
         all.find_first_of(":$\"\\{}") == std::string::npos;
}

// In a file that exists, a line break comes first. So the removal knows whether there was a file,
// and whether its last line had ended.
std::string with_override_in_dot_env(const DotEnv& text, const Words& usual_files,
                                     const std::string& override_file) {
  const std::string lines = std::string(kDotEnvHeading) + "\n" + std::string(kDotEnvKey) +
                            "\"${COMPOSE_FILE:-" + joined(usual_files, ":") + "}:" + override_file +
                            "\"\n";
  const DotEnv owners = without_override_in_dot_env(text);
  return owners ? *owners + "\n" + lines : lines;
}

DotEnv without_override_in_dot_env(const DotEnv& text) {
  const std::size_t heading = text.value_or("").find(kDotEnvHeading);
  if (!text || heading == std::string::npos) return text;
  std::string before = text->substr(0, heading), after = text->substr(heading);
  const auto drop_line = [&] { after.erase(0, std::min(after.find('\n'), after.size() - 1) + 1); };
  drop_line();
  if (after.starts_with(kDotEnvKey)) drop_line();
  if (before.empty() && after.empty()) return std::nullopt;
  if (before.ends_with("\n\n") || before == "\n" || (after.empty() && before.ends_with('\n')))
    before.pop_back();
  return before + after;
}

}  // namespace fettle::cli::setup
