#include "cli/setup/unit/move_units.h"

#include <unistd.h>

#include <csignal>
#include <thread>

#include "cli/commands/service.h"
#include "cli/setup/ask.h"
#include "cli/setup/first_start.h"
#include "cli/setup/steps.h"
#include "cli/setup/unit/closed_ports.h"
#include "cli/setup/unit/find_units.h"
#include "cli/setup/unit/follow_unit.h"
#include "cli/setup/unit/running_requests.h"
#include "cli/setup/unit/status_check.h"
#include "cli/setup/write.h"
#include "io/host/port_filter.h"
#include "io/host/proc_files.h"
#include "io/loop/files.h"
#include "io/loop/timer.h"
#include "spec/founding.h"

namespace fettle::cli::setup {
namespace {

constexpr auto kUnitPollEvery = std::chrono::milliseconds(200);
constexpr std::array kInterruptions{SIGINT, SIGTERM, SIGHUP};

volatile std::sig_atomic_t move_interrupted = 0;  // NOLINT(*-non-const-global-variables)

Status pause_unless_interrupted() {
  std::this_thread::sleep_for(kUnitPollEvery);
  return move_interrupted == 0 ? Status{} : fail(Code::Cancelled, "Setup was interrupted.");
}

Status systemctl(Words arguments) {
  arguments.insert(arguments.begin(), "systemctl");
  FETTLE_CHECK(run_system_program(std::move(arguments)));
  return {};
}

/// Returns the ID of the new start, once the old process has ended and its address is free. A
/// restart, unlike a stop and a start, also brings back the units that require this one.
Result<std::string> restart_unit(const std::string& unit) {
  constexpr core::Duration kStopsWithin = std::chrono::minutes(10);
  const std::string before = show_unit(unit, "InvocationID")["InvocationID"];
  FETTLE_CHECK(systemctl({"restart", "--no-block", "--", unit}));
  for (const core::Time latest = io::Loop::now() + kStopsWithin; io::Loop::now() < latest;) {
    Variables now = show_unit(unit, "InvocationID,Job");
    const bool is_new = !has({"", before}, now["InvocationID"]);
    if (is_new || (now.contains("Job") && now["Job"].empty())) return now["InvocationID"];
    FETTLE_CHECK(pause_unless_interrupted());
  }
  return fail(Code::Timeout, unit + " did not stop within " + core::to_string(kStopsWithin) + ".");
}

/// The gateway holds a request until the engine is in traffic, so the engine is asked first.
bool serves_in_place(const Move& move, const Options& options) {
  return std::ranges::all_of(std::array{move.engine, move.listen.front()}, [&](const auto& at) {
    const Identity is = ask_servers({{at, {}}}, options.api_key).at(at).identity;
    return is.answers && !is.starting;
  });
}

/// Says, as a clause, why the unit's start will not serve. Empty: it still may. `shown`: the unit's
/// properties now. `invocation`: the ID of that start.
std::string why_start_is_over(const std::string& unit, Variables& shown,
                              const std::string& invocation, FirstStart& start) {
  if (!shown.contains("InvocationID")) return "";  // systemd has not responded
  if (shown["InvocationID"] != invocation || has({"failed", "inactive"}, shown["ActiveState"]) ||
      shown["SubState"].starts_with("auto-restart"))
    return "it ended during its start";
  // Until the unit has a main process, its `ExecStartPre` runs.
  const std::string& pid = shown[shown["MainPID"] == "0" ? "ControlPID" : "MainPID"];
  const auto main = static_cast<pid_t>(io::leading_number(pid));
  if (main == 0) return "";
  const core::Assessment found = start.assess(io::ProcessGroup(main, unit, core::unit_kind(unit)));
  if (found.state != core::ProgressState::Hung) return "";
  return "its start showed no work for " + core::to_string(core::kIdleStartFor);
}

Status await_unit(const UnitMove& one, const std::string& invocation, const Options& options) {
  constexpr core::Duration kStartMax = std::chrono::minutes(30);
  std::fprintf(stderr, "Waiting until %s serves. Ctrl-C undoes the setup.\n", one.unit.c_str());
  FirstStart start;
  for (const core::Time latest = io::Loop::now() + kStartMax;;) {
    if (const std::string why = why_unit_is_unwatched(one.unit); !why.empty())
      return fail(Code::Io, why);
    Variables now = show_unit(one.unit, "InvocationID,ActiveState,SubState,MainPID,ControlPID");
    if (now["ActiveState"] == "active" && serves_in_place(one.move, options)) return {};
    const std::string why = io::Loop::now() < latest
                                ? why_start_is_over(one.unit, now, invocation, start)
                                : "it did not serve within " + core::to_string(kStartMax);
    if (!why.empty()) {
      return fail(Code::Io, one.unit + " does not serve at " + to_string(one.move.engine) +
                                " behind the gateway: " + why + ". See: journalctl -u " +
                                shell_word(one.unit));
    }
    FETTLE_CHECK(pause_unless_interrupted());
  }
}

Status await_quiet_moment(const UnitMove& one) {
  constexpr core::Duration kWaitMax = std::chrono::seconds(30);
  if (!has_running_request(one.move)) return {};
  std::fprintf(stderr, "Waiting until %s has no request.\n", one.unit.c_str());
  const core::Time latest = io::Loop::now() + kWaitMax;
  while (has_running_request(one.move) && io::Loop::now() < latest)
    FETTLE_CHECK(pause_unless_interrupted());
  return {};
}

/// A difference must last, since the gateway and the engine have only just started.
Status await_same_statuses(const std::string& unit, const StatusCheck& check) {
  constexpr core::Duration kSettlesWithin = std::chrono::seconds(15);
  for (const core::Time latest = io::Loop::now() + kSettlesWithin;;) {
    const Status same = check.compare();
    if (same) return {};
    if (io::Loop::now() >= latest) {
      return fail(Code::Conflict, "The clients of " + unit + " would notice the gateway. " +
                                      same.error().what +
                                      " To give it a port of its own, use: fettle setup --gateway");
    }
    FETTLE_CHECK(pause_unless_interrupted());
  }
}

/// By unit. A gateway that is not in the engine's place passes only some paths anyway.
std::map<std::string, StatusCheck> ask_before_moves(const Plan& plan, const Options& options) {
  const std::string own_ip =
      options.address.empty() ? find_own_address().value_or("") : options.address;
  std::map<std::string, StatusCheck> checks;
  for (const UnitMove& one : plan.moves) {
    const bool is_in_place = std::ranges::any_of(plan.services, [&](const Service& service) {
      return service.in_place && service.listen == one.move.listen.front();
    });
    if (one.restarts && (is_in_place || !one.is_new)) checks.try_emplace(one.unit, one, own_ip);
  }
  return checks;
}

Status await_predecessors(const std::function<bool()>& is_done) {
  constexpr core::Duration kEndsWithin = std::chrono::minutes(3);
  for (const core::Time latest = io::Loop::now() + kEndsWithin; !is_done();) {
    if (io::Loop::now() >= latest)
      return fail(Code::Timeout,
                  "The old engine still runs after " + core::to_string(kEndsWithin) + ".");
    FETTLE_CHECK(pause_unless_interrupted());
  }
  return {};
}

/// One attempt, and what is needed to take it back.
class Relocation {
 public:
  Relocation(const Plan& plan, Predecessors& predecessors)
      : plan_(plan),
        predecessors_(predecessors),
        had_data_(access((plan.member.data_dir + "/group.db").c_str(), F_OK) == 0) {
    for (const char* service : {"fettled.service", kGatewayUnit})
      services_[service] = show_unit(service, "ActiveState,UnitFileState");
  }

  /// The gateway starts while the engines load, so it holds their clients' requests, and an
  /// `ExecStartPost=` that polls the former address gets its response.
  Status run(const Common& common, const Options& options, Words& written) {
    const auto checks = ask_before_moves(plan_, options);
    FETTLE_CHECK(write_plan(plan_, options, written));
    for (const UnitMove& one : plan_.moves) {
      if (!one.drop_in.changes()) continue;
      FETTLE_CHECK(put_file(one.drop_in, one.drop_in.text));
      written.push_back(one.drop_in.path);
    }
    FETTLE_CHECK(update_follow_unit());
    const io::Descriptor announced = announce_setup();
    FETTLE_CHECK(systemctl({"daemon-reload"}));
    FETTLE_CHECK(systemctl({"stop", "fettled"}));  // it would take the restarts for faults
    FETTLE_CHECK(start_gateway());
    for (const UnitMove& one : plan_.moves) {
      if (!one.restarts || one.is_new) continue;
      FETTLE_CHECK(await_quiet_moment(one));
      std::string& invocation = restarted_[one.unit];
      FETTLE_TRY(invocation, restart_unit(one.unit));
    }
    // The gateway takes over while the old engines finish their requests, and then free their GPUs.
    FETTLE_CHECK(predecessors_.stop());
    FETTLE_CHECK(await_predecessors([&] { return predecessors_.have_left_addresses(); }));
    FETTLE_CHECK(start_service(common));
    FETTLE_CHECK(await_predecessors([&] { return predecessors_.have_ended(); }));
    for (const UnitMove& one : plan_.moves) {
      if (!one.is_new) continue;
      std::string& invocation = restarted_[one.unit];
      FETTLE_CHECK(systemctl({"--no-reload", "enable", "--", one.unit}));
      FETTLE_TRY(invocation, restart_unit(one.unit));
    }
    for (const UnitMove& one : plan_.moves) {
      if (one.restarts) FETTLE_CHECK(await_unit(one, restarted_.at(one.unit), options));
    }
    for (const auto& [unit, check] : checks) FETTLE_CHECK(await_same_statuses(unit, check));
    return {};
  }

  /// Goes on after a failed step. Returns the errors.
  Words take_back(const Words& written) {
    const auto filtered = io::read_filtered_ports();
    Words errors;
    const auto step = [&](const Status& done) {
      if (!done) errors.push_back(done.error().what);
    };
    step(systemctl({"stop", "fettled"}));
    step(systemctl({"stop", kGatewayUnit}));
    for (const UnitMove& one : plan_.moves) {
      if (!one.is_new || restarted_.erase(one.unit) == 0) continue;
      step(systemctl({"disable", "--now", "--", one.unit}));
    }
    step(predecessors_.resume());
    std::vector<File> files = plan_.files;
    for (const UnitMove& one : plan_.moves) files.push_back(one.drop_in);
    for (const File& file : files) {
      if (has(written, file.path)) step(put_file(file, file.before));
    }
    forget_addresses();
    step(update_follow_unit());
    step(systemctl({"daemon-reload"}));
    for (auto& [service, was] : services_) {
      if (was["UnitFileState"] == "disabled") step(systemctl({"--quiet", "disable", service}));
      if (was["ActiveState"] == "active") step(systemctl({"start", service}));
    }
    // Only now, because a unit that was moved before would start without a stopped gateway.
    for (const auto& [unit, invocation] : restarted_) {
      step(systemctl({"reset-failed", "--", unit}));  // its failed starts count against a limit
      step(systemctl({"restart", "--no-block", "--", unit}));
    }
    remove_port_filter(filtered);
    return errors;
  }

 private:
  /// The gateway would listen by its saved list, and a first daemon's data would block a new setup.
  void forget_addresses() const {
    Words paths = io::glob("/var/lib/fettle-gateway/*");
    for (const std::string& path : had_data_ ? Words{} : io::glob(plan_.member.data_dir + "/*.db*"))
      paths.push_back(path);
    if (!had_data_) paths.push_back(spec::founding_mark(plan_.member));
    for (const std::string& path : paths) unlink(path.c_str());
  }

  const Plan& plan_;
  Predecessors& predecessors_;
  bool had_data_;
  std::map<std::string, Variables> services_;     // Fettle's own, as they were
  std::map<std::string, std::string> restarted_;  // the ID of each unit's new start
};

}  // namespace

Status move_units(const Common& common, const Options& options, const Plan& plan,
                  Predecessors& predecessors, Words& written) {
  for (const int signal : kInterruptions) std::signal(signal, [](int) { move_interrupted = 1; });
  Relocation relocation(plan, predecessors);
  Status done = relocation.run(common, options, written);
  if (!done) {
    const Words errors = relocation.take_back(written);
    written.clear();
    done.error().what +=
        errors.empty()
            ? "\nSetup has undone its changes. The engine starts at its own address again."
            : "\nSetup could not undo everything. Run `fettle uninstall`.\n" + joined(errors, "\n");
  }
  for (const int signal : kInterruptions) std::signal(signal, SIG_DFL);
  return done;
}

}  // namespace fettle::cli::setup
