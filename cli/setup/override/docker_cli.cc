#include "cli/setup/override/docker_cli.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <ranges>

#include "base/text.h"
#include "cli/commands/service.h"
#include "cli/setup/listeners.h"
#include "cli/setup/override/launcher.h"
#include "cli/setup/override/project_files.h"
#include "cli/setup/override/project_folder.h"
#include "io/loop/files.h"

namespace fettle::cli::setup {
namespace docker_cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kOutputBytesMax = std::size_t{16} << 20U, kScriptBytesMax = 65536;
constexpr const char* kLabel = "com.docker.compose.";

Result<std::string> docker(Words arguments) {
  Words environment;
  for (char* const* one = environ; *one != nullptr; ++one) environment.emplace_back(*one);
  arguments.insert(arguments.begin(), "docker");
  return run_system_program(std::move(arguments), environment, kOutputBytesMax);
}

bool is_file(const fs::path& path) {
  std::error_code ignored;
  return fs::is_regular_file(path, ignored);
}

/// What follows a `=` at the start of a line. The other lines are warnings.
Words values_in(const std::string& lines) {
  Words values;
  for (const std::string& line : split(lines, "\n")) {
    if (line.starts_with('=')) values.push_back(line.substr(1));
  }
  return values;
}

/// One label of each of the project's containers, the newest first.
Result<Words> labels_in(const std::string& folder, const std::string& label) {
  const std::string filter = std::string("label=") + kLabel;
  // Compose takes the folder's name from $PWD, which may lead through a link.
  const char* typed = std::getenv("PWD");
  std::error_code ignored;
  const bool is_alias = typed != nullptr && fs::equivalent(typed, folder, ignored);
  FETTLE_TRY(const std::string lines,
             docker({"ps", "--all", "--filter",
                     filter + "project.working_dir=" + (is_alias ? typed : folder), "--filter",
                     filter + "oneoff=False", "--format",
                     std::string("={{.Label \"") + kLabel + label + "\"}}"}));
  return values_in(lines);
}

Result<std::string> newest_label(const std::string& folder, const std::string& label) {
  FETTLE_TRY(const Words values, labels_in(folder, label));
  return values.empty() ? "" : values.front();
}

/// Absolute, and without Fettle's own.
Words owners_files(const fs::path& folder, const Words& names) {
  Words files;
  for (const std::string& name : names) {
    std::error_code ignored;
    const fs::path given = folder / name;
    const fs::path file = fs::weakly_canonical(given.parent_path(), ignored) / given.filename();
    const auto text = io::read_file(file, kScriptBytesMax);
    if (text ? !is_fettles_override(*text) : !file.string().ends_with(kNamedOverride))
      files.push_back(file);
  }
  return files;
}

/// Those that Compose loads without -f.
Words usual_files(const fs::path& folder) {
  Words files;
  for (const Words& names : {usual_base_names(), usual_override_names()}) {
    const Words candidates = owners_files(folder, names);
    const auto found = std::ranges::find_if(candidates, is_file);
    if (found == candidates.end()) break;
    files.push_back(*found);
  }
  return files;
}

/// Takes the files from the first of these that has some: the containers, .env, an earlier setup.
Status find_files(ComposeCall& call) {
  const auto own = ProjectFolder::open_either(call.folder);
  const auto earlier = own ? own->call() : std::nullopt;
  if (earlier) call = *earlier;
  const Words usual = usual_files(call.folder);
  const DotEnv dot_env = read_dot_env(call.folder).value_or(DotEnv{});
  const Words of_dot_env = owners_files(call.folder, files_in_dot_env(dot_env));
  if (!earlier && of_dot_env.empty() && io::glob("*compose*.y*ml").empty()) return {};
  const auto label = newest_label(call.folder, "project.config_files");
  if (!label && !usual.empty()) return std::unexpected(label.error());
  Words files = owners_files(call.folder, split(label.value_or(""), ","));
  if (!std::ranges::all_of(files, is_file)) files.clear();
  if (files.empty()) files = of_dot_env;
  if (files.empty() && call.names_files && std::ranges::all_of(call.files, is_file))
    files = call.files;
  call.files = files.empty() ? usual : files;
  call.names_files = call.names_files || call.files != usual || !of_dot_env.empty();
  return {};
}

/// For ComposeCall::listed_override. Only where a plain `docker compose` loads the call's files,
/// since COMPOSE_FILE changes what that command means.
std::string override_for_dot_env(const ComposeCall& call) {
  const auto dot_env = read_dot_env(call.folder);
  if (!dot_env || !call.env_files.empty() || !call.override_file().ends_with(kNamedOverride))
    return "";
  const Words listed = files_in_dot_env(*dot_env);
  if (listed.empty() ? call.names_files : owners_files(call.folder, listed) != call.files)
    return "";
  if (lists_named_override(*dot_env)) return call.override_file();
  if (*dot_env && access((call.folder + "/.env").c_str(), W_OK) != 0) return "";
  const std::string file = override_to_list(call.folder);
  Words names{call.shortened(file)};
  for (const std::string& one : call.files) names.push_back(call.shortened(one));
  return can_list_in_dot_env(*dot_env, names) ? file : "";
}

/// `command`: the call of Compose. `options`: more for `config`.
Result<std::string> configuration(Words command, const Words& options = {}) {
  command.insert(command.end(), {"--profile", "*", "config", "--format", "json"});
  command.insert(command.end(), options.begin(), options.end());
  auto checked = docker(command);
  if (checked) return checked;
  // Profiles may exclude each other, such as two that share a `container_name`.
  command.emplace_back("--no-consistency");
  auto unchecked = docker(command);
  return unchecked ? unchecked : checked;
}

Status find_name_and_env_files(ComposeCall& call) {
  FETTLE_TRY(const std::string name, newest_label(call.folder, "project"));
  if (name.empty() || std::getenv("COMPOSE_PROJECT_NAME") != nullptr) return {};
  FETTLE_TRY(const std::string env_files, newest_label(call.folder, "project.environment_file"));
  call.env_files = owners_files(call.folder, split(env_files, ","));
  if (call.env_files == Words{call.folder + "/.env"}) call.env_files.clear();
  call.project.clear();
  FETTLE_TRY(const ComposeProject by_default, resolve_project(call));
  if (by_default.name != name) call.project = name;
  return {};
}

}  // namespace
}  // namespace docker_cli

Result<std::optional<ComposeCall>> find_compose_call(const Words& named_files) {
  std::error_code ignored;
  ComposeCall call{.folder = std::filesystem::current_path(ignored)};
  const char* variable = std::getenv("COMPOSE_FILE");
  const Words named =
      named_files.empty() && variable != nullptr ? split(variable, ":") : named_files;
  call.files = docker_cli::owners_files(call.folder, named);
  call.names_files = !call.files.empty();
  if (call.names_files) {
    call.folder = std::filesystem::path(call.files.front()).parent_path();
  } else {
    FETTLE_CHECK(docker_cli::find_files(call));
  }
  if (call.files.empty()) return std::nullopt;
  FETTLE_CHECK(docker_cli::find_name_and_env_files(call));
  call.listed_override = named.empty() ? docker_cli::override_for_dot_env(call) : "";
  return call;
}

Result<ComposeProject> resolve_project(const ComposeCall& call) {
  FETTLE_TRY(const std::string output, docker_cli::configuration(call.arguments()));
  return compose_project_in(output);
}

Result<ComposeProject> inspect_project(ComposeCall& call) {
  FETTLE_TRY(ComposeProject project, resolve_project(call));
  FETTLE_TRY(const Words created, docker_cli::labels_in(call.folder, "service"));
  if (!created.empty()) call.profiles.clear();
  for (const ComposeService& service : project.services) {
    if (has(created, service.name) && !service.profiles.empty() &&
        std::ranges::find_first_of(service.profiles, call.profiles) == service.profiles.end())
      call.profiles.push_back(service.profiles.front());
  }
  FETTLE_CHECK(inspect_services(call, project.services));
  return project;
}

Status inspect_services(const ComposeCall& call, std::vector<ComposeService>& services) {
  std::map<std::string, WrittenEntrypoint> written;
  if (std::ranges::any_of(services, &ComposeService::has_own_entrypoint)) {
    written = written_entrypoints_in(
        docker_cli::configuration(call.arguments(), {"--no-interpolate"}).value_or(""));
  }
  std::map<std::string, std::optional<ComposeImage>> images;
  for (ComposeService& service : services) {
    if (written.contains(service.name)) service.written_entrypoint = written.at(service.name);
    if (images.try_emplace(service.image).second) {
      const auto config = docker_cli::docker(
          {"image", "inspect", "--format", "{{json .Config}}", "--", service.image});
      if (config) {
        FETTLE_TRY(images[service.image], compose_image_in(*config));
      }
    }
    service.pulled = images[service.image];
  }
  return {};
}

Result<Words> containers_of(const ContainerSettings& engine, bool also_stopped,
                            const std::string& with_label) {
  const std::string label = std::string("--filter=label=") + docker_cli::kLabel;
  FETTLE_TRY(const std::string lines,
             docker_cli::docker({"ps", also_stopped ? "--all" : "--filter=status=running",
                                 "--format", "={{.Names}}", "--filter=label=" + with_label,
                                 label + "oneoff=False", label + "project=" + engine.project,
                                 label + "service=" + engine.service}));
  return docker_cli::values_in(lines);
}

std::string ImageFiles::read(const ComposeService& service, const std::string& path) {
  namespace fs = std::filesystem;
  const std::string folder =
      service.folder.empty() && service.pulled ? service.pulled->folder : service.folder;
  const std::string file = (fs::path("/") / folder / path).lexically_normal();
  if (service.inline_files.contains(file)) return service.inline_files.at(file);
  for (const auto& [target, source] : std::views::reverse(service.host_paths)) {
    if (!(file + "/").starts_with(target + "/")) continue;
    const std::string on_host = source + file.substr(target.size());
    if (!docker_cli::is_file(on_host)) return "";
    return io::read_file(on_host, docker_cli::kScriptBytesMax).value_or("");
  }
  const bool may_be_engine = names_engine(service.image + " " + service.name) ||
                             !service.build_context.empty() || path.ends_with(".sh");
  if (!service.pulled || !may_be_engine) return "";
  return run_in(service.image, "head", {"-c", std::to_string(docker_cli::kScriptBytesMax), file})
      .value_or("");
}

bool ImageFiles::has_shell(const ComposeService& service) {
  return run_in(service.image, kShellInImage, {"-c", ":"}).has_value();
}

Result<std::string> ImageFiles::run_in(const std::string& image, const std::string& program,
                                       const Words& arguments) {
  Words run{"run", "--rm", "--network", "none", "--entrypoint", program, "--", image};
  run.insert(run.end(), arguments.begin(), arguments.end());
  if (!outputs_.contains(run)) outputs_.emplace(run, docker_cli::docker(run));
  return outputs_.at(run);
}

Status try_in_image(const OverrideInputs& inputs, const WrappedService& engine) {
  const std::string label = docker_cli::kLabel;
  const std::string volume = inputs.project.name + "_" + engine.volume();
  FETTLE_CHECK(
      docker_cli::docker({"volume", "create", "--label", label + "project=" + inputs.project.name,
                          "--label", label + "volume=" + engine.volume(), volume}));
  Words run{"run", "--rm", "--network", "none", "--user", "0"};
  for (const std::string& variable : engine.preloads) run.insert(run.end(), {"--env", variable});
  run.insert(run.end(), {"--entrypoint", engine.settings.program(), "--volume",
                         inputs.folder + "/copy:" + kCopyMount + ":ro,z", "--volume",
                         volume + ":" + kHistoryMount, "--", engine.image});
  const Words arguments = engine.arguments();
  run.insert(run.end(), arguments.begin(), arguments.end());
  run.emplace_back("--prepare-volume");
  const auto ran = docker_cli::docker(run);
  if (ran) return {};
  return fail(Code::Invalid,
              "Fettle does not run in the image of " + engine.settings.service +
                  ", so no override was written. Docker must run on this host, the image must be "
                  "for its processor, and Docker must be able to run programs from " +
                  printable(inputs.folder) + "; XDG_STATE_HOME chooses another folder. " +
                  ran.error().what);
}

}  // namespace fettle::cli::setup
