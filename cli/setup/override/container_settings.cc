#include "cli/setup/override/container_settings.h"

#include <nlohmann/json.hpp>

namespace fettle::cli::setup {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ContainerSettings, project, service, name,
                                                entrypoint, command, receiver, receiver_kind, host,
                                                cli, restarts, grace_ms, programs, written,
                                                is_optional, has_shell)

Words ContainerSettings::command_for(Words words) const {
  if (words == entrypoint) words.insert(words.end(), command.begin(), command.end());
  return words;
}

std::string settings_file_of(const std::string& name) { return "services/" + name + ".json"; }

std::string to_text(const ContainerSettings& settings) {
  return nlohmann::json(settings).dump(2, ' ', false, nlohmann::json::error_handler_t::replace) +
         "\n";
}

std::optional<ContainerSettings> container_settings_in(const std::string& text) {
  try {
    return nlohmann::json::parse(text).get<ContainerSettings>();
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace fettle::cli::setup
