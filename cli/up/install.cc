#include "cli/up/install.h"

#include <grp.h>
#include <linux/magic.h>
#include <pwd.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <cstdio>
#include <filesystem>
#include <set>
#include <thread>

#include "base/text.h"
#include "cli/commands/service.h"
#include "cli/setup/process_owner.h"
#include "cli/setup/words.h"
#include "cli/up/folder.h"
#include "cli/up/login_gpus.h"
#include "cli/up/port_claims.h"
#include "cli/up/read_options.h"
#include "cli/up/repeat.h"
#include "io/loop/files.h"
#include "spec/addresses.h"
#include "spec/up_service.h"

namespace fettle::cli::up {
namespace {

std::string unit_file(const std::string& name) {
  return user_folder("XDG_CONFIG_HOME", ".config") + "/systemd/user/" + unit_of_name(name);
}

/// A command with placeholders gets the clients' address back.
PlainEngine plain_engine_of(const Installation& installation) {
  const Options& options = installation.options;
  const auto listen = spec::read_listen_option("--listen", options.listen);
  PlainEngine plain{options.folder, options.after_dashes, installation.environment};
  if (!options.in_place || !listen) return plain;
  const auto filled = setup::fill_placeholders(plain.command, plain.environment, *listen);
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
  if (setup::lingers(user)) return "It starts at boot.";
  if (run_system_program({"loginctl", "--no-ask-password", "enable-linger", user}))
    return "It starts at boot, because lingering is now on. To undo: loginctl disable-linger";
  return "WARNING: it stops when you log out, and does not start at boot, until you run: sudo "
         "loginctl enable-linger " +
         user;
}

std::string warning_of_login_gpus() {
  constexpr int kGroupsMax = 1024;
  const passwd* user = getpwuid(geteuid());
  if (user == nullptr) return "";
  Account account{user->pw_name, user->pw_uid, std::vector<gid_t>(kGroupsMax)};
  int count = kGroupsMax;
  if (getgrouplist(user->pw_name, user->pw_gid, account.groups.data(), &count) < 0) return "";
  account.groups.resize(static_cast<std::size_t>(count));
  std::vector<GpuDevice> devices;
  for (const char* pattern :
       {"/dev/dri/renderD*", "/dev/kfd", "/dev/accel/accel*", "/dev/nvidiactl"}) {
    for (const std::string& path : io::glob(pattern)) {
      struct stat file{};
      if (access(path.c_str(), R_OK | W_OK) != 0 || stat(path.c_str(), &file) != 0) continue;
      const group* named = getgrgid(file.st_gid);
      devices.push_back({path, file.st_mode, file.st_uid, file.st_gid,
                         named != nullptr ? named->gr_name : std::to_string(file.st_gid)});
    }
  }
  return about_login_gpus(devices, account);
}

void print_lines(const setup::Words& lines) {
  for (const std::string& line : lines) {
    if (!line.empty()) std::puts(printable(line).c_str());
  }
  std::fflush(stdout);
}

/// The engine's address, model and warnings. False: it has not served yet.
bool print_state(const Paths& paths) {
  const auto record = read_record(paths);
  const auto text = io::read_file(paths.spec(), spec::kFileBytesMax);
  if (!text || !record || !record->served) return false;
  for (const char* label : {"note", "warning"})
    print_lines(spec::up_comments({{"", *text}}, label));
  return true;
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
    // The new start may have moved the folder between memory and disk.
    if (print_state(paths_of_name(settings.paths.name).value_or(settings.paths))) return {};
  }
  std::puts("The engine is still starting.");
  return {};
}

/// It keeps no claim. A unit that runs already has those ports, and its engine keeps its own.
Status try_ports(const Options& options, Settings& settings) {
  FETTLE_CHECK(setup::check_not_worker(settings.command, setup::this_host()));
  PortClaims claims;
  const bool runs = holder_of(settings.paths).has_value();
  const auto record = runs ? read_record(settings.paths) : std::nullopt;
  if (options.in_place && record && !record->addresses_in_place.empty())
    return move_engine_to(record->server.address.port, options, settings);
  if (options.in_place) FETTLE_CHECK(move_engine(claims, options, 0, settings));
  return runs ? Status{} : claim_fixed_ports(claims, settings);
}

bool is_emptied_at_boot(const std::filesystem::path& folder) {
  std::error_code ignored;  // a missing folder is in none of them
  const std::string real = std::filesystem::canonical(folder, ignored).string() + "/";
  struct statfs mount{};
  const bool is_in_memory = statfs(real.c_str(), &mount) == 0 && mount.f_type == TMPFS_MAGIC;
  return real.starts_with("/tmp/") ||
         (is_in_memory && (real.starts_with("/run/") || real.starts_with("/dev/shm/")));
}

/// As execvp finds it. Empty: it does not.
std::filesystem::path path_of_program(const std::string& program) {
  if (program.contains('/')) return program;
  const char* path = std::getenv("PATH");
  for (const std::string& folder : setup::split(path != nullptr ? path : "", ":")) {
    std::string file = folder + "/";
    file += program;
    if (access(file.c_str(), X_OK) == 0) return file;
  }
  return {};
}

/// The first argument counts too, because it may be an interpreter's script.
Status check_programs_outlast_boot(const setup::Words& command) {
  std::error_code ignored;  // a missing file is left to the start
  std::vector<std::filesystem::path> files{
      std::filesystem::read_symlink("/proc/self/exe", ignored)};
  if (!command.empty()) files.push_back(path_of_program(command.front()));
  if (command.size() > 1) files.emplace_back(command[1]);
  for (const std::filesystem::path& file : files) {
    if (!std::filesystem::is_regular_file(file, ignored)) continue;
    // Both a link and its target are needed.
    for (const std::filesystem::path& one :
         {std::filesystem::absolute(file, ignored), std::filesystem::canonical(file, ignored)}) {
      if (!is_emptied_at_boot(one.parent_path())) continue;
      return fail(Code::Invalid, printable(one.lexically_normal().string()) +
                                     " is in a folder that a reboot empties, so the engine would "
                                     "not start again. Move it, such as into your home folder.");
    }
  }
  return {};
}

/// Checks what can be checked without a start. It sets the variables in this process.
Result<Settings> checked_settings(const Installation& installation) {
  const Options& options = installation.options;
  for (const std::string& name : options.drop) unsetenv(name.c_str());
  for (const auto& [name, value] : installation.environment) setenv(name.c_str(), value.c_str(), 1);
  FETTLE_TRY(Settings settings, settings_of(options));
  FETTLE_CHECK(check_programs_outlast_boot(options.after_dashes));
  FETTLE_CHECK(read_named_files(options, "", settings));
  FETTLE_CHECK(try_ports(options, settings));
  return settings;
}

Status enable_unit(const Paths& paths) {
  const std::string unit = unit_of_name(paths.name);
  const auto main_pid = user_systemctl({"show", "-p", "MainPID", "--value", unit});
  if (!main_pid) {
    return fail(Code::Io,
                "--install needs your user's systemd. Log in as that user, or run `sudo loginctl "
                "enable-linger $USER`. In a container, leave --install out. " +
                    main_pid.error().what);
  }
  if (const auto holder = holder_of(paths); holder && std::to_string(*holder) != *main_pid) {
    return fail(Code::Conflict,
                paths.name + " runs already (PID " + std::to_string(*holder) + "). Stop it first.");
  }
  FETTLE_CHECK(make_private(paths));
  FETTLE_CHECK(write_unit(unit_file(paths.name), paths.name));
  FETTLE_CHECK(user_systemctl({"daemon-reload"}));
  FETTLE_CHECK(user_systemctl({"enable", unit}));
  unlink(paths.next_trial().c_str());
  return {};
}

Status start_anew(const Installation& installation, const Settings& settings) {
  const std::string unit = unit_of_name(settings.paths.name);
  FETTLE_CHECK(store_installation(settings.paths, installation));
  FETTLE_CHECK(user_systemctl({"restart", unit}));
  setup::Words names;
  for (const auto& [name, value] : installation.environment) names.push_back(name);
  print_lines(
      {"Installed and started " + unit + ". " + enable_lingering(),
       "Its folder     " + installation.options.folder, "Its variables  " + joined(names, " "),
       "  with their values in " + settings.paths.installation() + ", which only you can read",
       "Its state      " + settings.cli() + " status",
       "Its output     fettle logs -f " + settings.paths.name,
       "To undo        fettle uninstall --name " + settings.paths.name, warning_of_login_gpus()});
  if (settings.in_place) print_lines(settings.in_place->warnings);
  if (!settings.alerts()) print_lines({"WARNING: it sends no alert without --receiver URL."});
  return report_start(settings, unit);
}

Status report_outcome(const TrialReport& report, const Paths& paths) {
  if (report.has_error) return fail(Code::Io, report.text);
  print_lines({report.text});
  print_state(paths);
  return {};
}

Status hand_command_over(const Installation& installation, const Settings& settings) {
  const Paths& paths = settings.paths;
  const auto holder = holder_of(paths);
  print_lines({settings.has_gateway ? "The port stays open. Each request waits for the start, for "
                                      "at most 15 minutes or `traffic.wait`."
                                    : "Without a gateway, requests fail during the start."});
  FETTLE_TRY(const std::string id, request_trial(paths.trial(), installation, settings));
  const auto is_up = [&] {
    return holder_of(paths) == holder && access(paths.trial().c_str(), F_OK) == 0;
  };
  return report_outcome(await_trial(settings, id, is_up), paths);
}

/// After a failure systemd would start the installed command too, but only 30 s later.
Status restart_on_trial(const Installation& installation, const Settings& settings) {
  const std::string unit = unit_of_name(settings.paths.name);
  const auto main_pid = [&] {
    return user_systemctl({"show", "-p", "MainPID", "--value", unit}).value_or("0");
  };
  FETTLE_TRY(const std::string id,
             request_trial(settings.paths.next_trial(), installation, settings));
  FETTLE_CHECK(user_systemctl({"restart", unit}));
  const std::string pid = main_pid();
  TrialReport report = await_trial(
      settings, id, [&] { return pid != "0" && access(("/proc/" + pid).c_str(), F_OK) == 0; });
  if (report.has_served) return report_outcome(report, settings.paths);
  FETTLE_CHECK(user_systemctl({"restart", unit}));
  print_lines({"Starting the last good command again."});
  const Status started = report_start(settings, unit);
  return fail(Code::Io, "The change is not installed. " + report.text +
                            "\nIts output: fettle logs --previous " + settings.paths.name +
                            (started ? ""
                                     : "\nThe last good command does not serve either. " +
                                           started.error().what));
}

Status keep_stopped(const Procedure& procedure, const Installation& installation,
                    const Paths& paths) {
  FETTLE_CHECK(store_installation(paths, installation));
  if (procedure.kind == Procedure::Kind::Restart) {
    FETTLE_CHECK(user_systemctl({"restart", unit_of_name(paths.name)}));
    print_lines({"Fettle has been started anew."});
  }
  print_lines({"Nothing has changed, so the engine stays stopped. To start it: fettle start " +
               paths.name});
  return {};
}

Status repeat_install(const Changes& changes, const Settings& settings) {
  const Present present = find_present(settings);
  const Procedure procedure = choose_procedure(changes, present);
  using enum Procedure::Kind;
  const bool stays_stopped = present.is_stopped && present.has_served &&
                             (procedure.kind == Nothing || procedure.kind == Restart);
  if (procedure.kind != Nothing && !stays_stopped) FETTLE_CHECK(check_start_files(settings));
  FETTLE_CHECK(enable_unit(settings.paths));
  if (stays_stopped) return keep_stopped(procedure, changes.next, settings.paths);
  if (present.is_stopped) print_lines({"This ends `fettle stop`, whichever command then serves."});
  if (!procedure.why.empty()) {
    print_lines({"Fettle must restart, and the engine with it, because " + procedure.why + ".",
                 "Running requests get 30 s to finish, and the port is closed during the start."});
  }
  if (procedure.kind == Restart) return start_anew(changes.next, settings);
  const std::string lingering = enable_lingering();
  print_lines({lingering.starts_with("WARNING") ? lingering : "", warning_of_login_gpus()});
  if (procedure.kind == HandOver) return hand_command_over(changes.next, settings);
  if (procedure.kind == RestartOnTrial) return restart_on_trial(changes.next, settings);
  print_lines({"Nothing has changed, so the engine keeps running. To restart it: fettle restart " +
               settings.paths.name});
  return write_script(settings.paths, plain_engine_of(changes.next));
}

}  // namespace

Result<std::string> user_systemctl(setup::Words words) {
  const char* folder = std::getenv("XDG_RUNTIME_DIR");  // `su` and `sudo` do not set it
  words.insert(words.begin(), {"systemctl", "--user"});
  return run_system_program(
      words, {"XDG_RUNTIME_DIR=" +
              (folder != nullptr ? folder : "/run/user/" + std::to_string(geteuid()))});
}

Status install(const Options& given) {
  FETTLE_TRY(const Paths paths, paths_of_name(given.name));
  FETTLE_TRY(const io::Descriptor lock, lock_installation(paths));
  FETTLE_TRY(const Installation installation, installation_of(given));
  const auto installed = read_installation(paths);
  if (installed && !given.after_dashes.empty()) {
    FETTLE_TRY(const Changes changes, changes_between(*installed, installation));
    print_lines(changes.lines);
    FETTLE_TRY(const Settings settings, checked_settings(changes.next));
    return repeat_install(changes, settings);
  }
  FETTLE_TRY(const Settings settings, checked_settings(installation));
  if (!given.drop.empty())
    return fail(Code::Invalid, "--drop: nothing is installed as " + given.name + ".");
  FETTLE_CHECK(enable_unit(paths));
  return start_anew(installation, settings);
}

Status store_installation(const Paths& paths, const Installation& installation) {
  FETTLE_CHECK(write_installation(paths, installation));
  return write_script(paths, plain_engine_of(installation));
}

Result<Options> load_installed(const std::string& name, std::optional<TrialRequest>& trial) {
  FETTLE_TRY(const Paths paths, paths_of_name(name));
  auto installed = read_installation(paths);
  if (!installed && installed.error().code == Code::NotFound) {
    return fail(Code::Invalid,
                "Nothing is installed as " + name + ". Add `--` and the engine's command.");
  }
  if (!installed) return std::unexpected(installed.error());
  FETTLE_CHECK(make_private(paths));
  // A trial gets one start, however that ends.
  if (const auto next = read_trial_request(paths.next_trial());
      next && unlink(paths.next_trial().c_str()) == 0) {
    trial = *next;
    installed = next->installation;
  }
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
    if (const std::string home = state_home_in(unit); !home.empty() && home != state_home())
      paths = Paths{std::filesystem::path(home) / "fettle" / name, name};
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
  // Without the user's systemd nothing runs, and the files are all that is left.
  const auto stopped = user_systemctl({"stop", unit});
  if (!stopped && holder_of(engine.paths)) return std::unexpected(stopped.error());
  std::vector files{file.parent_path() / "default.target.wants" / unit, file};
  const bool runs_by_hand = holder_of(engine.paths).has_value();
  for (const Paths& paths : {engine.paths, Paths{engine.paths.home(), engine.paths.name}}) {
    if (!runs_by_hand) files.emplace_back(paths.run());
    files.insert(files.end(),
                 {paths.stopped(), paths.record(), paths.next_trial(), paths.plain_script()});
  }
  files.emplace_back(engine.paths.installation());  // last, so that a failure can be repeated
  for (const std::filesystem::path& one : files) {
    std::error_code failed;
    std::filesystem::remove_all(one, failed);
    if (failed) return fail(Code::Io, one.string() + " cannot be removed: " + failed.message());
  }
  std::ignore = user_systemctl({"reset-failed", unit});
  std::ignore = user_systemctl({"daemon-reload"});
  return {};
}

}  // namespace fettle::cli::up
