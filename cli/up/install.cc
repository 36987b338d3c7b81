#include "cli/up/install.h"

#include <pwd.h>

#include <cstdio>
#include <filesystem>
#include <set>
#include <thread>

#include "base/text.h"
#include "cli/commands/service.h"
#include "cli/setup/words.h"
#include "cli/up/folder.h"
#include "cli/up/stored.h"
#include "io/loop/files.h"
#include "spec/addresses.h"
#include "spec/up_service.h"

namespace fettle::cli::up {
namespace {

Result<std::string> user_systemctl(setup::Words words) {
  const char* folder = std::getenv("XDG_RUNTIME_DIR");  // `su` and `sudo` do not set it
  words.insert(words.begin(), {"systemctl", "--user"});
  return run_system_program(
      words, {"XDG_RUNTIME_DIR=" +
              (folder != nullptr ? folder : "/run/user/" + std::to_string(geteuid()))});
}

std::string unit_file(const std::string& name) {
  return user_folder("XDG_CONFIG_HOME", ".config") + "/systemd/user/" + unit_of_name(name);
}

/// A command with `{port}` gets the clients' port back.
PlainEngine plain_engine_of(const Installation& installation) {
  const Options& options = installation.options;
  const auto listen = spec::read_listen_option("--listen", options.listen);
  PlainEngine plain{options.folder, options.after_dashes, installation.environment};
  if (!options.in_place || !listen) return plain;
  const auto filled = setup::fill_placeholders(plain.command, plain.environment, listen->port);
  plain.command = filled.command;
  for (const auto& [name, value] : filled.variables) plain.environment[name] = value;
  return plain;
}

Status write_script(const Paths& paths, const PlainEngine& plain) {
  return io::write_file_atomic(paths.plain_script(), script_text(plain), kPrivateFile);
}

Result<Installation> installation_of(const Options& given) {
  Installation all{given};
  Options& options = all.options;
  std::error_code failed;
  const std::filesystem::path here = std::filesystem::current_path(failed);
  if (failed) return fail(Code::Io, "The current folder: " + failed.message());
  options.folder = here;
  for (std::string* path :
       {&options.file, &options.api_key_file, &options.tls_ca, &options.access_log}) {
    if (!path->empty()) *path = here / *path;
  }
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string text = *entry;
    const std::string name = text.substr(0, text.find('='));
    if (name != text && !is_session_variable(name))
      all.environment[name] = text.substr(name.size() + 1);
  }
  return all;
}

Status write_unit(const std::filesystem::path& file, const std::string& name) {
  constexpr mode_t kReadable = 0644;
  const auto present = io::read_file(file, spec::kFileBytesMax);
  if (present && !present->starts_with(kUnitHeading)) {
    return fail(Code::Conflict, file.string() +
                                    " is not from `fettle up --install`. Remove it, or choose "
                                    "another --name.");
  }
  std::error_code ignored;  // the write then fails
  std::filesystem::create_directories(file.parent_path(), ignored);
  const std::string program = std::filesystem::read_symlink("/proc/self/exe", ignored);
  return io::write_file_atomic(file, unit_text(program, name, state_home()), kReadable);
}

/// Without lingering, a user's units run only between a login and the last logout.
std::string enable_lingering() {
  const passwd* account = getpwuid(geteuid());
  const std::string user = account != nullptr ? account->pw_name : std::to_string(geteuid());
  if (access(("/var/lib/systemd/linger/" + user).c_str(), F_OK) == 0) return "It starts at boot.";
  if (run_system_program({"loginctl", "--no-ask-password", "enable-linger", user}))
    return "It starts at boot, because lingering is now on. To undo: loginctl disable-linger";
  return "WARNING: it stops when you log out, and does not start at boot, until you run: sudo "
         "loginctl enable-linger " +
         user;
}

/// Most mistakes in a command show within this time, but a model may load for much longer.
Status report_start(const Settings& settings, const std::string& unit) {
  constexpr int kSeconds = 15;
  for (int i = 0; i < kSeconds; ++i) {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    if (!user_systemctl({"is-active", unit})) {
      return fail(Code::Io,
                  "Its start has failed, and systemd tries again every 30 s. See why: journalctl "
                  "--user-unit " +
                      unit);
    }
    const auto record = read_record(settings.paths);
    const auto text = io::read_file(settings.paths.spec(), spec::kFileBytesMax);
    if (!text || !record || !record->served) continue;
    for (const char* label : {"note", "warning"}) {
      for (const std::string& line : spec::up_comments({{"", *text}}, label))
        std::puts(line.c_str());
    }
    return {};
  }
  std::puts("The engine is still starting.");
  return {};
}

}  // namespace

Status install(const Options& options, const Settings& settings) {
  const std::string unit = unit_of_name(options.name);
  const auto main_pid = user_systemctl({"show", "-p", "MainPID", "--value", unit});
  if (!main_pid) {
    return fail(Code::Io,
                "--install needs your user's systemd. Log in as that user, or run `sudo loginctl "
                "enable-linger $USER`. In a container, leave --install out. " +
                    main_pid.error().what);
  }
  if (const auto holder = holder_of(settings.paths);
      holder && std::to_string(*holder) != *main_pid) {
    return fail(Code::Conflict, options.name + " runs already (PID " + std::to_string(*holder) +
                                    "). Stop it first.");
  }
  FETTLE_TRY(const Installation installation, installation_of(options));
  FETTLE_CHECK(make_private(settings.paths));
  FETTLE_CHECK(write_unit(unit_file(options.name), options.name));
  FETTLE_CHECK(write_installation(settings.paths, installation));
  FETTLE_CHECK(write_script(settings.paths, plain_engine_of(installation)));
  FETTLE_CHECK(user_systemctl({"daemon-reload"}));
  FETTLE_CHECK(user_systemctl({"enable", unit}));
  FETTLE_CHECK(user_systemctl({"restart", unit}));
  setup::Words names;
  for (const auto& [name, value] : installation.environment) names.push_back(name);
  setup::Words lines{
      "Installed and started " + unit + ". " + enable_lingering(),
      "Its folder     " + installation.options.folder,
      "Its variables  " + joined(names, " "),
      "  with their values in " + settings.paths.installation() + ", which only you can read",
      "Its state      " + settings.cli() + " status",
      "Its output     fettle logs -f " + settings.paths.name,
      "To undo        fettle uninstall --name " + options.name};
  if (settings.in_place) std::ranges::copy(settings.in_place->warnings, std::back_inserter(lines));
  if (!settings.alerts()) lines.emplace_back("WARNING: it sends no alert without --receiver URL.");
  for (const std::string& line : lines) std::puts(printable(line).c_str());
  std::fflush(stdout);
  return report_start(settings, unit);
}

Result<Options> load_installed(const std::string& name) {
  FETTLE_TRY(const Paths paths, paths_of_name(name));
  auto installed = read_installation(paths);
  if (!installed && installed.error().code == Code::NotFound) {
    return fail(Code::Invalid,
                "Nothing is installed as " + name + ". Add `--` and the engine's command.");
  }
  if (!installed) return std::unexpected(installed.error());
  FETTLE_CHECK(make_private(paths));
  // It may be mounted later, so each start of the engine enters it again.
  std::ignore = chdir(installed->options.folder.c_str());
  for (const auto& [key, value] : installed->environment) setenv(key.c_str(), value.c_str(), 1);
  setenv("PWD", installed->options.folder.c_str(), 1);
  installed->options.name = name;
  return installed->options;
}

std::vector<InstalledEngine> installed_engines() {
  std::set<std::string> names;
  for (const std::string& file : io::glob(unit_file("*"))) names.insert(name_of_unit(file));
  for (const Paths& paths : paths_of_all_names()) names.insert(paths.name);
  std::vector<InstalledEngine> all;
  for (const std::string& name : names) {
    auto paths = paths_of_name(name);
    if (!paths) continue;
    const std::string unit = io::read_file(unit_file(name), spec::kFileBytesMax).value_or("");
    if (!unit.empty() && !unit.starts_with(kUnitHeading)) continue;
    if (const std::string home = state_home_in(unit); !home.empty())
      paths->folder = std::filesystem::path(home) / "fettle" / name;
    InstalledEngine engine{.paths = *paths, .outlasts_program = outlasts_program(unit)};
    const auto stored = read_installation(*paths);
    if (stored && !stored->options.after_dashes.empty()) engine.plain = plain_engine_of(*stored);
    if (!unit.empty() || engine.plain) all.push_back(std::move(engine));
  }
  return all;
}

Status uninstall(const InstalledEngine& engine) {
  const std::string unit = unit_of_name(engine.paths.name);
  const std::filesystem::path file = unit_file(engine.paths.name);
  if (engine.plain) FETTLE_CHECK(write_script(engine.paths, *engine.plain));
  // Without the user's systemd nothing runs, and the files are all that is left.
  const auto stopped = user_systemctl({"stop", unit});
  if (!stopped && holder_of(engine.paths)) return std::unexpected(stopped.error());
  std::vector files{file.parent_path() / "default.target.wants" / unit, file};
  files.emplace_back(engine.paths.stopped());
  if (engine.plain) files.emplace_back(engine.paths.installation());
  for (const std::filesystem::path& one : files) {
    std::error_code failed;
    std::filesystem::remove(one, failed);
    if (failed) return fail(Code::Io, one.string() + " cannot be removed: " + failed.message());
  }
  std::ignore = user_systemctl({"reset-failed", unit});
  std::ignore = user_systemctl({"daemon-reload"});
  return {};
}

}  // namespace fettle::cli::up
