#include "cli/up/up.h"

#include <csignal>
#include <cstdlib>

#include "cli/commands/service.h"
#include "cli/setup/named_servers.h"
#include "cli/setup/plan.h"
#include "cli/up/engine_command.h"
#include "cli/up/entrypoint.h"
#include "cli/up/folder.h"
#include "cli/up/install.h"
#include "cli/up/last_run.h"
#include "cli/up/own_alerts.h"
#include "cli/up/port_claims.h"
#include "cli/up/read_options.h"
#include "cli/up/session.h"
#include "cli/up/shared_state.h"
#include "cli/up/step_aside.h"
#include "cli/up/stored.h"
#include "cli/up/supervisor.h"
#include "cli/up/trial.h"
#include "cli/up/user_unit.h"
#include "io/host/engine_link.h"
#include "io/host/followed_file.h"
#include "io/host/proc_files.h"
#include "migration/old_forms.h"

namespace fettle::cli::up {
namespace {

using setup::kKeyVariable;

/// Ours, without the key, and without what a service manager meant for this process.
std::vector<std::string> environment_for_children() {
  const setup::Words withheld{kKeyVariable,    "CREDENTIALS_DIRECTORY", "JOURNAL_STREAM",
                              "NOTIFY_SOCKET", "WATCHDOG_PID",          "WATCHDOG_USEC"};
  std::vector<std::string> all;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    if (!setup::has(withheld, text.substr(0, text.find('=')))) all.emplace_back(text);
  }
  return all;
}

std::string log_ends_variable(const Settings& settings) {
  std::string variable = std::string(io::kLogEndsVariable) + "=";
  for (const std::string& path : followed_logs(settings))
    variable += path + "\t" + io::FollowedFile::end_of(path) + "\n";
  return variable;
}

Status check_engine_port(const Settings& settings) {
  if (settings.command.empty() || settings.urls.empty()) return {};
  const spec::ServerUrl& url = settings.urls.front();
  const std::string ip = url.address.host == "localhost" ? "127.0.0.1" : url.address.host;
  if (try_to_bind({ip, url.address.port}) != EADDRINUSE) return {};
  return fail(Code::Conflict, "Another program listens at " + url.url() + ". Stop it first.");
}

/// A name keeps its address, since its clients know that.
void recall(const EngineRecord& record, Settings& settings) {
  const bool has_served = record.served && record.command == settings.digest() &&
                          !SharedState::get().trial.is_first_start;
  SharedState::get().served = has_served;
  if (settings.chooses_port && record.listen != record.server.address)
    settings.listen.port = record.listen.port;
  if (has_served) settings.chooses_port = false;
  // The gateway would listen at the address that it has saved.
  if (!has_served || settings.listen != record.listen)
    unlink(settings.paths.gateway_state().c_str());
}

Launch first_launch(const Settings& settings) {
  Launch launch{settings.command, settings.command, settings.folder};
  for (char** entry = environ; *entry != nullptr; ++entry) launch.environment.emplace_back(*entry);
  if (!settings.in_place) return launch;
  launch.command = settings.in_place->command;
  launch.environment = with_variables(launch.environment, settings.in_place->variables);
  return launch;
}

int end_with(const Error& error) {
  SharedState::get().set_end(error.what.substr(0, error.what.find('\n')));
  return say(error);
}

/// A unit goes on with the last good --file, since its files may be on a disk that is mounted late.
/// Any other start fails, and keeps that file only for its receivers.
Status read_files_again(const Options& options, const EngineRecord& record, Settings& settings) {
  if (settings.is_unit && !options.file.empty()) settings.file_secrets = record.file_secrets;
  const std::string last_good = migration::upgrade_spec_text(record.file);
  Status read = read_named_files(options, settings.is_unit ? last_good : "", settings);
  if (!read && !options.file.empty() && !last_good.empty()) {
    settings.file = {options.file, last_good};
    settings.file_secrets = record.file_secrets;
  }
  return read;
}

/// Returns the exit code, or a fault of Fettle's own. `is_unattended`: nobody may be reading, so
/// wrong options are alerted too.
Result<int> serve_in(Folder& folder, const Options& options, bool is_unattended,
                     Settings& settings) {
  const auto record = read_record(settings.paths);
  if (record) settings.engine_node = record->server.name;  // the host may have a new name
  if (is_unattended)
    FETTLE_CHECK(read_files_again(options, record.value_or(EngineRecord{}), settings));
  Programs programs{.environment = environment_for_children(), .print_logs = options.verbose};
  programs.environment.insert(programs.environment.begin(),
                              "FETTLE_MEMORY_DIR=" + memory_for_data(settings.paths));
  if (settings.container) drop_preloading(programs.environment);
  FETTLE_TRY(programs.fettled, find_own_program("fettled"));
  FETTLE_TRY(programs.gateway, find_own_program("fettle-gateway"));
  if (const Status free = check_engine_port(settings); !free) return end_with(free.error());
  PortClaims claims;
  if (options.in_place) {
    const Status moved =
        move_engine(claims, options, record ? record->server.address.port : 0, settings);
    if (!moved && !is_unattended) return say(moved.error());
    FETTLE_CHECK(moved);
  }
  if (record) recall(*record, settings);
  if (const Status own = claim_fixed_ports(claims, settings); !own) return end_with(own.error());
  FETTLE_TRY(settings.web_ui,
             choose_web_ui(claims, options, settings.listen, record ? record->ui_port : 0));
  if (settings.command.empty()) {
    if (!settings.receiver_url.empty()) set_title("fettle up");
    FETTLE_CHECK(run_session(settings, programs, {.folder = &folder}));
    return 0;
  }
  programs.environment.insert(
      programs.environment.begin(),
      {io::EngineLink::kSocketVariable + ("=" + settings.paths.engine_socket()),
       log_ends_variable(settings)});
  FETTLE_CHECK(SharedState::get().trial.set_first(first_launch(settings)));
  return supervise(settings, folder, [&](pid_t guard) {
    const Status ran = run_session(
        settings, programs, {.guard = guard, .follows_kill = record && folder.was_abandoned()});
    return ran ? 0 : end_with(ran.error());
  });
}

/// Its clients use the engine's own address, and nobody has just typed this command.
bool may_step_aside(const Options& options, const Settings& settings) {
  if (!options.in_place && !options.no_gateway) return false;
  if (settings.is_unit || settings.container) return true;
  Settings moved = settings;
  if (options.in_place) moved.in_place.emplace();
  const auto record = read_record(settings.paths);
  return isatty(STDIN_FILENO) == 0 && record && record->served && record->command == moved.digest();
}

/// The unit of --install starts the engine also if its installation cannot be read.
Result<Options> load_or_step_aside(const std::string& name, std::optional<TrialRequest>& trial) {
  auto options = load_installed(name, trial);
  const auto paths = paths_of_name(name);
  if (options || !paths || access(paths->plain_script().c_str(), R_OK) != 0 ||
      !io::text_of_process(getpid(), "cgroup").contains(unit_of_name(name)))
    return options;
  std::fprintf(stderr, "fettle: The engine runs without Fettle, at its own address. %s\n",
               options.error().what.c_str());
  run_without_fettle({"/bin/sh", paths->plain_script()});
}

/// Returns the exit code, unless another program replaces this one.
Result<int> serve_with(const Options& options, Settings& settings,
                       const std::optional<TrialRequest>& trial, OwnStart& own_start) {
  // A name that has run before may be started by cron or a container.
  const bool is_unattended = settings.is_unit || settings.container ||
                             (!options.name.empty() && read_record(settings.paths));
  if (!is_unattended) FETTLE_CHECK(read_named_files(options, "", settings));
  if (const Status serves = setup::check_not_worker(settings.command, setup::this_host());
      !serves) {
    if (!is_unattended) return std::unexpected(serves.error());
    step_aside(settings, serves.error().what);
  }
  const bool steps_aside = !trial && may_step_aside(options, settings);
  SharedState& shared = SharedState::get();
  auto folder = Folder::take(settings.paths);
  if (!folder && steps_aside && folder.error().code != Code::Conflict)
    step_aside(settings, folder.error().what);
  if (!folder) return std::unexpected(folder.error());
  settings.warnings["disk"] = (*folder)->about_disk();
  if (!(*folder)->about_disk().empty())
    std::fprintf(stderr, "fettle: %s\n", (*folder)->about_disk().c_str());
  if (trial) FETTLE_CHECK(begin_first_start(settings.paths, *trial));
  const Result<int> served = serve_in(**folder, options, is_unattended, settings);
  if (!served) shared.ending = SessionEnd::OwnFault;
  const int code = served ? *served : end_with(served.error());
  (*folder)->record_end(shared.end());
  if (trial && shared.trial.is_first_start) {
    end_trial(settings.paths,
              {.id = trial->id, .text = shared.end(), .is_over = true, .has_error = true});
    return code;
  }
  // Only a new start knows the installed command and variables, with which to step aside.
  const bool starts_anew = shared.ending == SessionEnd::NewAddress ||
                           (shared.ending == SessionEnd::OwnFault && shared.trial.has_served);
  if (shared.ending == SessionEnd::Other ||
      (shared.ending == SessionEnd::OwnFault && !steps_aside && !starts_anew)) {
    alert_of_end(settings);
    return code;
  }
  if (!starts_anew) (*folder)->record_end(std::string(kSteppedAside) + shared.end());
  folder->reset();
  if (!starts_anew) step_aside(settings, shared.end());
  own_start.repeat();
  step_aside(settings, io::system_error("Fettle cannot start again").error().what);
}

Result<int> serve(const Common& common, Options options) {
  OwnStart own_start;
  if (common.format != Format::Table) {
    return fail(Code::Invalid,
                "`fettle up` prints text. Beside it, run: fettle events --follow --output json");
  }
  if (options.install && options.name.empty())
    return fail(Code::Invalid, "--install needs --name.");
  if (options.install) {
    FETTLE_CHECK(install(options));
    return 0;
  }
  std::optional<TrialRequest> trial;
  if (!options.name.empty() && options == Options{.name = options.name}) {
    FETTLE_TRY(options, load_or_step_aside(options.name, trial));
  }
  if (options.prepares_volume) {
    FETTLE_CHECK(prepare_volume());
    return 0;
  }
  std::optional<setup::ContainerSettings> container;
  if (options.entrypoint) {
    FETTLE_TRY(container, enter_container(options));
  }
  auto settings = settings_of(options, container);
  if (!settings && container) {
    const setup::Options receiver{.receiver = options.receiver,
                                  .receiver_kind = options.receiver_kind};
    step_aside({.paths = paths_of_name(options.name).value_or(paths_of_user()),
                .command = options.after_dashes,
                .receiver_url = options.receiver,
                .receiver_kind = setup::kind_of_receiver(receiver),
                .container = container,
                .host = container->host},
               settings.error().what);
  }
  if (!settings) return std::unexpected(settings.error());
  return serve_with(options, *settings, trial, own_start);
}

}  // namespace

void run(const Common& common, const Options& options) {
  std::signal(SIGPIPE, SIG_IGN);
  const Result<int> served = serve(common, options);
  const int code = served ? *served : say(served.error());
  std::fflush(nullptr);
  std::_Exit(code);  // a thread that still asks a server must not see static objects destroyed
}

}  // namespace fettle::cli::up
