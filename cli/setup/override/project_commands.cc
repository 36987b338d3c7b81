#include "cli/setup/override/project_commands.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "base/text.h"
#include "cli/commands/commands.h"
#include "cli/setup/override/docker_cli.h"
#include "cli/setup/override/project_files.h"
#include "cli/setup/override/project_folder.h"

namespace fettle::cli::setup {
namespace {

using ProjectEngines = std::vector<ContainerSettings>;

/// True: an engine runs another command than its owner's files name.
bool tell_changes(const ComposeCall& call, const ProjectEngines& engines) {
  auto project = resolve_project(call);
  if (!project) {
    std::fprintf(stderr, "Fettle cannot check whether the project has changed since setup: %s\n",
                 project.error().what.c_str());
    return false;
  }
  const auto copy_of = [&](const ComposeService& service) {
    return std::ranges::find(engines, service.name, &ContainerSettings::service);
  };
  std::erase_if(project->services,
                [&](const ComposeService& one) { return copy_of(one) == engines.end(); });
  if (!inspect_services(call, project->services)) return false;
  bool hides_command = false;
  for (const ComposeService& service : project->services) {
    hides_command |= hides_other_command(service, *copy_of(service));
    for (const std::string& change : changes_since_setup(service, *copy_of(service))) {
      std::fprintf(stderr, "%s Fettle still uses the old one. Run: fettle setup --in-place\n",
                   change.c_str());
    }
  }
  return hides_command;
}

/// An engine of a profile that has no container is not missing, unless no other is left.
void drop_unused_profiles(ProjectEngines& engines) {
  ProjectEngines used = engines;
  std::erase_if(used, [](const ContainerSettings& one) {
    return one.is_optional && containers_of(one, true) == Words{};
  });
  if (!used.empty()) engines = std::move(used);
}

/// With this process's input and output. `is_only`: Docker takes its place, and so gets its
/// signals.
int run_in_container(const std::string& container, const std::string& program,
                     const Words& arguments, bool is_only) {
  Words words{"docker", "exec"};
  if (isatty(STDIN_FILENO) != 0 && isatty(STDOUT_FILENO) != 0) words.emplace_back("-it");
  words.insert(words.end(), {container, program});
  words.insert(words.end(), arguments.begin(), arguments.end());
  const std::vector<char*> argv = exec_array_of(words);
  std::fflush(stdout);
  if (is_only) execvp(argv.front(), argv.data());
  pid_t child = 0;
  int status = 0;
  if (posix_spawnp(&child, argv.front(), nullptr, nullptr, argv.data(), environ) != 0 ||
      waitpid(child, &status, 0) < 0)
    return say({Code::Io, "`docker` cannot be run. Check PATH."});
  return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

int run_at_engines(const ComposeCall& call, const ProjectEngines& engines,
                   const ProjectCommand& command) {
  const bool hides_command = command.reports && tell_changes(call, engines);
  int worst = hides_command && has(command.arguments, "--check") ? 1 : 0;
  for (const ContainerSettings& engine : engines) {
    const auto containers = containers_of(engine, false);
    if (!containers) return say(containers.error());
    if (containers->empty()) {
      worst =
          std::max(worst, say({Code::Unreachable,
                               "No container of " + engine.service +
                                   " runs with Fettle. Start it: " + printable(call.typed(true)) +
                                   " up -d\nFor its last output: " + printable(call.typed(true)) +
                                   " logs " + engine.service}));
    }
    const bool is_only = engines.size() == 1 && containers->size() == 1;
    for (const std::string& container : *containers) {
      if (!is_only) std::fprintf(stderr, "== %s\n", container.c_str());
      worst = std::max(worst, run_in_container(container, engine.program(), command.arguments,
                                               is_only && worst == 0));
    }
  }
  return worst;
}

}  // namespace

std::function<int()> act_in_project(const ProjectCommand& command) {
  std::error_code ignored;
  const std::string folder = std::filesystem::current_path(ignored);
  const auto overrides = fettles_overrides(folder);
  const auto own = ProjectFolder::open_either(folder);
  std::string text = own ? own->override_text() : "";
  if (!overrides.empty()) text = overrides.begin()->second;
  if (text.empty()) return nullptr;
  if (!own && own.error().code != Code::NotFound)
    return [error = own.error()] { return say(error); };
  const auto call = own ? own->call() : std::nullopt;
  if (!call) {
    return [] {
      return say({Code::Invalid,
                  "This Compose project has Fettle's override, but Fettle's folder for it is lost, "
                  "or the project was moved. Run: fettle setup --in-place --receiver URL"});
    };
  }
  if (!overrides.contains(call->override_file())) {
    std::fputs(
        "Fettle's override was removed from this project, so `docker compose up` may remove "
        "Fettle. Run `fettle setup --in-place`, or else `fettle uninstall`.\n",
        stderr);
  }
  ProjectEngines all;
  for (const auto& [file, one] : own->settings()) {
    if (is_in_override(one, text)) all.push_back(one);
  }
  if (command.name.empty()) drop_unused_profiles(all);
  const auto engines = engines_meant(all, command.name, command.reports);
  if (engines && engines->empty()) return nullptr;
  return [call = *call, engines, command] {
    return engines ? run_at_engines(call, *engines, command) : say(engines.error());
  };
}

}  // namespace fettle::cli::setup
