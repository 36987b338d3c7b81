#include "cli/setup/override/compose_model.h"

#include <nlohmann/json.hpp>
#include <sstream>

namespace fettle::cli::setup {
namespace compose_json {
namespace {

using Json = nlohmann::json;

/// Compose leaves out a key or writes null, as it likes.
template <typename Value>
Value at(const Json& object, const std::string& pointer) {
  const Json::json_pointer place(pointer);
  return object.contains(place) && !object.at(place).is_null() ? object.at(place).get<Value>()
                                                               : Value{};
}

Json document_in(const std::string& output) {
  std::istringstream text(output.substr(std::min(("\n" + output).find("\n{"), output.size())));
  Json document;
  text >> document;
  return document;
}

/// Compose prints a `$` as a file would have it.
std::string with_single_dollars(std::string text) {
  for (std::size_t i = text.find("$$"); i != std::string::npos; i = text.find("$$", i + 1))
    text.erase(i, 1);
  return text;
}

std::map<std::string, std::string> texts_at(const Json& object, const std::string& pointer) {
  std::map<std::string, std::string> texts;
  for (const auto& [key, value] : at<Json::object_t>(object, pointer)) {
    if (value.is_string()) texts[key] = value;
  }
  return texts;
}

/// Go's notation, as in `1m30.5s` or `500ms`.
std::int64_t milliseconds_in(const std::string& text) {
  const std::map<std::string, double> units{{"h", 3600000}, {"m", 60000}, {"s", 1000}, {"ms", 1}};
  const Words counts = split(text, "hmsnµ"), names = split(text, "0123456789.");
  double sum = 0;
  for (std::size_t i = 0; i < std::min(counts.size(), names.size()); ++i) {
    if (units.contains(names[i]))
      sum += std::strtod(counts[i].c_str(), nullptr) * units.at(names[i]);
  }
  return static_cast<std::int64_t>(sum);
}

void read_files(const Json& project, const Json& from, ComposeService& service) {
  for (const Json& volume : at<Json::array_t>(from, "/volumes")) {
    if (at<std::string>(volume, "/type") == "bind")
      service.host_paths[at<std::string>(volume, "/target")] = at<std::string>(volume, "/source");
  }
  for (const Json& use : at<Json::array_t>(from, "/configs")) {
    const auto source = at<std::string>(use, "/source");
    const std::string target = use.value("target", "/" + source);
    const auto file = at<std::string>(project, "/configs/" + source + "/file");
    if (!file.empty()) service.host_paths[target] = file;
    if (file.empty())
      service.inline_files[target] = at<std::string>(project, "/configs/" + source + "/content");
  }
}

ComposeService service_of(const Json& project, const std::string& name, const Json& from) {
  ComposeService service{.name = name,
                         .image = at<std::string>(from, "/image"),
                         .build_context = at<std::string>(from, "/build/context"),
                         .command = at<Words>(from, "/command"),
                         .environment = texts_at(from, "/environment"),
                         .labels = texts_at(from, "/labels"),
                         .folder = at<std::string>(from, "/working_dir"),
                         .network_mode = at<std::string>(from, "/network_mode"),
                         .stop_signal = at<std::string>(from, "/stop_signal"),
                         .profiles = at<Words>(from, "/profiles"),
                         .publishes_ports = from.contains("ports")};
  if (service.image.empty()) service.image = at<std::string>(project, "/name") + "-" + name;
  if (!at<Json>(from, "/entrypoint").is_null()) service.entrypoint = at<Words>(from, "/entrypoint");
  const auto condition = at<std::string>(from, "/deploy/restart_policy/condition");
  service.restarts =
      !has({"", "no", "none"}, condition.empty() ? at<std::string>(from, "/restart") : condition);
  if (const auto grace = at<std::string>(from, "/stop_grace_period"); !grace.empty())
    service.grace_ms = milliseconds_in(grace);
  for (const Json& other : project.at("services")) {
    service.is_job |= at<std::string>(other, "/depends_on/" + name + "/condition") ==
                      "service_completed_successfully";
  }
  read_files(project, from, service);
  return service;
}

}  // namespace
}  // namespace compose_json

Result<ComposeProject> compose_project_in(const std::string& output) try {
  using compose_json::at;
  const nlohmann::json document =
      compose_json::document_in(compose_json::with_single_dollars(output));
  ComposeProject project{.name = at<std::string>(document, "/name")};
  for (const auto& [name, service] : at<nlohmann::json::object_t>(document, "/services"))
    project.services.push_back(compose_json::service_of(document, name, service));
  return project;
} catch (const nlohmann::json::exception& error) {
  return fail(Code::Invalid, "The output of `docker compose config` is not as expected (error " +
                                 std::to_string(error.id) + "). Setup needs Compose 2 or newer.");
}

std::map<std::string, WrittenEntrypoint> written_entrypoints_in(const std::string& output) try {
  using compose_json::at;
  const nlohmann::json document = compose_json::document_in(output);
  std::map<std::string, WrittenEntrypoint> all;
  for (const auto& [name, service] : at<nlohmann::json::object_t>(document, "/services")) {
    const auto value = at<nlohmann::json>(service, "/entrypoint");
    if (value.is_string()) all[name] = {Words{value.get<std::string>()}, true};
    if (value.is_array()) all[name] = {value.get<Words>(), false};
  }
  return all;
} catch (const nlohmann::json::exception&) {
  return {};
}

Result<ComposeImage> compose_image_in(const std::string& output) try {
  using compose_json::at;
  const nlohmann::json document = compose_json::document_in(output);
  ComposeImage image{.entrypoint = at<Words>(document, "/Entrypoint"),
                     .command = at<Words>(document, "/Cmd"),
                     .folder = at<std::string>(document, "/WorkingDir")};
  for (const std::string& one : at<Words>(document, "/Env"))
    image.environment[one.substr(0, one.find('='))] = one.substr(one.find('=') + 1);
  return image;
} catch (const nlohmann::json::exception& error) {
  return fail(Code::Invalid, "The output of `docker image inspect` is not as expected (error " +
                                 std::to_string(error.id) + ").");
}

}  // namespace fettle::cli::setup
