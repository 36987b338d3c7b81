#include "cli/setup/override/compose_call.h"

#include <filesystem>
#include <nlohmann/json.hpp>

namespace fettle::cli::setup {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ComposeCall, folder, files, names_files, project,
                                                env_files, profiles, listed_override)

std::string ComposeCall::override_file() const {
  if (names_files || files.size() != 1) return folder + "/" + kNamedOverride;
  std::filesystem::path base = files.front();
  return base.replace_extension(".override" + base.extension().string());
}

std::string ComposeCall::shortened(const std::string& path) const {
  return path.substr(path.starts_with(folder + "/") ? folder.size() + 1 : 0);
}

Words ComposeCall::arguments() const {
  Words all{"compose", "--project-directory", folder};
  if (!project.empty()) all.insert(all.end(), {"-p", project});
  for (const std::string& file : env_files) all.insert(all.end(), {"--env-file", file});
  for (const std::string& file : files) all.insert(all.end(), {"-f", file});
  return all;
}

std::string ComposeCall::typed(bool with_override) const {
  std::string text = "docker compose";
  const auto add = [&](const std::string& option, const std::string& value) {
    text += " " + option + " " + shell_word(shortened(value));
  };
  if (!project.empty()) add("-p", project);
  for (const std::string& file : env_files) add("--env-file", file);
  for (const std::string& profile : profiles) add("--profile", profile);
  const bool names_override = with_override && override_file().ends_with(kNamedOverride);
  if (!listed_override.empty() || (!names_files && !names_override)) return text;
  if (std::filesystem::path(files.front()).parent_path() != folder) add("--project-directory", ".");
  for (const std::string& file : files) add("-f", file);
  if (names_override) add("-f", override_file());
  return text;
}

Words usual_base_names() {
  return {"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"};
}

Words usual_override_names() {
  return {"compose.override.yml", "compose.override.yaml", "docker-compose.override.yml",
          "docker-compose.override.yaml"};
}

std::string to_text(const ComposeCall& call) {
  return nlohmann::json(call).dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

std::optional<ComposeCall> compose_call_in(const std::string& text) {
  try {
    const auto call = nlohmann::json::parse(text).get<ComposeCall>();
    return call.files.empty() ? std::nullopt : std::optional(call);
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace fettle::cli::setup
