// Happy path: find the servers → write the files → the member serves → follow each change of the
// engine, of --file and of the folder → a signal → the member stops.
// Failures: until the member serves, any failure ends the session. Later the last good spec stays,
// and a server that cannot be used is left out.
#include "cli/up/session.h"

#include <sys/resource.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <ctime>
#include <filesystem>

#include "cli/client/output.h"
#include "cli/setup/ask.h"
#include "cli/up/engine_follower.h"
#include "cli/up/folder.h"
#include "cli/up/lost_gpu.h"
#include "cli/up/member_files.h"
#include "cli/up/port_claims.h"
#include "cli/up/shared_state.h"
#include "cli/up/supervisor.h"
#include "cli/up/trial.h"
#include "io/loop/service.h"
#include "io/loop/worker.h"

namespace fettle::cli::up {
namespace {

using Responses = std::map<core::Address, setup::Reached>;

constexpr core::Duration kAskAgainAfter = std::chrono::seconds(1);
constexpr core::Duration kUsualStartPeriod = std::chrono::minutes(15);
constexpr core::Duration kCheckFilesEvery = std::chrono::seconds(1);

std::string time_of_day() {
  const std::time_t now = std::time(nullptr);
  std::tm local{};
  localtime_r(&now, &local);
  std::array<char, sizeof "00:00:00"> text{};
  std::strftime(text.data(), text.size(), "%H:%M:%S", &local);
  return text.data();
}

class Session {
 public:
  Session(Settings settings, const Programs& programs, SessionPlace place)
      : settings_(std::move(settings)),
        place_(place),
        member_(loop_, settings_, programs, member_events(programs.print_logs)),
        signals_(loop_, stop_signals(), [this](int number) { take_signal(number); }) {}

  Status run() {
    if (place_.follows_kill && !shared_.watched) {
      alerts_.add({OwnAlert::About::Notice, "killed",
                   "`fettle up` starts again after an end that nobody ordered, such as a kill or a "
                   "loss of power. More: " +
                       settings_.cli_in_alerts() + " report"});
    }
    // Otherwise fettled alerts, since its data directory is on that disk.
    if (const Paths& paths = settings_.paths;
        !paths.displaced.empty() && !paths.has_data_at_home() && !shared_.watched)
      alerts_.add({OwnAlert::About::Notice, "disk", settings_.warnings["disk"]});
    if (settings_.command.empty()) {
      waiting_ = named_servers(settings_.urls);
      ask();
    } else {
      follow_engine();
    }
    check_files_.start_ticking(kCheckFilesEvery, [this] { check_files(); });
    loop_.run();
    return result_;
  }

 private:
  /// On a thread, so that a terminal that is paused stops nothing else.
  void print(std::string line) {
    const auto write = [line = std::move(line)] {
      std::printf("%s\n", line.c_str());
      std::fflush(stdout);
    };
    printer_.submit(loop_, write, [] {});
  }
  void note(const std::string& line) {
    print((settings_.command.empty() ? "" : "fettle: ") + time_of_day() + "  " +
          without_up_member(line));
  }

  RunningMember::Events member_events(bool print_logs) {
    return {.on_note = [this](const std::string& line) { note(line); },
            .on_log =
                [this, print_logs](const std::string& line) {
                  if (print_logs) print(line);
                },
            .on_started =
                [this](const Status& started) {
                  started ? greet() : stop_for(SessionEnd::OwnFault, started);
                },
            .on_healthy = [this] { note_service(); },
            .on_stopped = [this] { loop_.stop(); }};
  }

  void greet() {
    print(greeting(settings_, spec_, up_.front()));
    print_coverage();
    if (has_verdict_) note_service();
  }

  /// Again whenever it changes, as with a new canary in --file.
  void print_coverage() {
    std::string text;
    for (const std::string& line : about_coverage(settings_, spec_, up_.front()))
      text += line + "\n";
    if (std::exchange(coverage_, text) != text && !text.empty()) print(text);
  }

  void ask() {
    setup::Servers asked;
    for (const Server& server : waiting_) {
      asked[server.address] = {.tls = server.https, .ca_file = settings_.tls_ca};
    }
    const auto responses = std::make_shared<Responses>();
    const auto sleepers = std::make_shared<std::set<core::Address>>();
    const bool began = asking_.start(
        [responses, sleepers, asked, key = settings_.api_key, engines = settings_.engines()] {
          *responses = ask_servers(asked, key, engines);
          for (const auto& [address, one] : *responses) {
            if (one.identity.engine == "llamacpp" && is_set_to_sleep(one.numeric))
              sleepers->insert(address);
          }
        },
        [this, responses, sleepers] {
          for (Server& server : waiting_) server.sleeps = sleepers->contains(server.address);
          take_responses(*responses);
        });
    if (!began) ask_again_.start(kAskAgainAfter, [this] { ask(); });
  }

  void take_responses(const Responses& responses) {
    if (is_stopping_) return;
    const bool first = !std::exchange(asked_once_, true);
    const std::size_t before = up_.size();
    for (Server& server : std::exchange(waiting_, {})) {
      const setup::Reached& reached = responses.at(server.address);
      server.identity = reached.identity;
      server.numeric = reached.numeric;
      const Status taken = take_server(server, first);
      if (taken) continue;
      if (first) return stop(taken);
      note(server.name + " is left out. " + taken.error().what);
    }
    if (up_.empty() && waiting_.empty()) return stop(fail(Code::Invalid, "No node is left."));
    if (up_.empty() && first) note("Waiting for the first node.");
    if (!waiting_.empty()) ask_again_.start(kAskAgainAfter, [this] { ask(); });
    if (up_.size() > before) apply();
  }

  Status take_server(const Server& server, bool first) {
    FETTLE_TRY(const std::string why, why_not_up(server));
    if (!why.empty()) {
      if (first) note(server.url() + " is not up yet: " + why + ". It joins when it is.");
      waiting_.push_back(server);
      return {};
    }
    std::vector<Server> all = up_;
    all.push_back(server);
    FETTLE_TRY(const std::vector<Service> services, services_of(all));
    FETTLE_CHECK(spec_of(services, settings_));
    up_ = std::move(all);
    for (const std::string& line : about_server(server, !settings_.api_key.empty())) note(line);
    for (const std::string& line : about_peers(server, services)) note(line);
    return {};
  }

  /// A command that has served is watched at once, so fettled repairs a start that fails.
  void follow_engine() {
    if (shared_.watched)
      note("The session of `fettle up` has crashed. Starting fettled and the gateway again.");
    use_running_command();
    if (shared_.watched) use_file_in_force();
    const auto record = read_record(settings_.paths);
    has_verdict_ = record && record->served;
    if (record && (shared_.served || shared_.watched)) resume(*record);
    const auto alert = [this](const OwnAlert& one) {
      if (one.about == OwnAlert::About::Outage && shared_.trial.is_first_start)
        return stop(fail(Code::Io, one.text));
      if (!one.news.empty()) note(one.in_full());
      alerts_.add(one);
      if (one.about == OwnAlert::About::Gpu) warn("gpu", one.news.empty() ? "" : one.text, false);
    };
    if (!settings_.container_gpus.empty()) {
      lost_gpu_.emplace(
          loop_, settings_, place_.guard,
          LostGpu::Events{[this] { return follower_->is_up(); }, alert,
                          [this](const std::string& why) { stop(fail(Code::Io, why)); }});
    }
    const auto of_follower = [this, alert](const OwnAlert& one) {
      if (lost_gpu_ && one.about == OwnAlert::About::Gpu &&
          lost_gpu_->take_start(!one.news.empty()))
        return;
      alert(one);
    };
    follower_.emplace(
        loop_, settings_, record_, place_.guard,
        EngineFollower::Events{std::bind_front(&Session::take_engine, this), of_follower,
                               [this](const std::string& line) { print("fettle: " + line); },
                               [this](const std::string& why) {
                                 stop_for(SessionEnd::UnknownApi, fail(Code::Io, why));
                               },
                               std::bind_front(&Session::refuse_exposed, this),
                               [this] { take_start(); }});
  }

  /// The owner's firewall knows only the clients' port, and `fettle up` has no right to filter one.
  void refuse_exposed(const core::Address& at) {
    const std::string why = why_not_exposed(at, settings_);
    if (shared_.trial.is_open() && !shared_.trial.is_first_start) return shared_.trial.reject(why);
    if (!is_stopping_) stop_for(SessionEnd::OwnFault, fail(Code::Io, why));
  }

  /// The engine reads its own files of settings at each start, so the gateway's address may be old.
  void take_start() {
    use_running_command();
    if (!settings_.in_place || shared_.trial.is_open()) return;
    const auto has_moved = std::make_shared<bool>();
    planning_.start([has_moved, now = settings_] { *has_moved = has_other_address(now); },
                    [this, has_moved] {
                      if (!*has_moved || is_stopping_) return;
                      note("The engine's settings have changed its address. Starting anew.");
                      shared_.set_end("");
                      stop_for(SessionEnd::NewAddress, {});
                    });
  }

  /// A repeated --install may have changed it. The record on the disk is of the last good command.
  void use_running_command() {
    Launch launch = shared_.trial.running();
    settings_.command = std::move(launch.given);
    settings_.folder = std::move(launch.folder);
    settings_.environment = std::move(launch.environment);
    if (shared_.trial.phase() == SharedTrial::Phase::TakenBack)
      record_ = read_record(settings_.paths).value_or(record_);
  }

  /// The settings are from the start of `fettle up`, and lack later edits of --file.
  void use_file_in_force() {
    if (!settings_.file) return;
    const std::string name = settings_.file->name;
    if (read_own_file(settings_.paths.own_spec(), settings_)) settings_.file->name = name;
  }

  void check_trial() {
    if (!settings_.is_unit || is_trying_ || access(settings_.paths.trial().c_str(), F_OK) != 0)
      return;
    const bool is_first = shared_.trial.is_first_start;
    const core::Duration start_period = core::start_period_of(spec_.services.front());
    const TrialPlace place{settings_.paths, settings_.engine_node, settings_.has_gateway,
                           start_period > core::Duration{0} ? start_period : kUsualStartPeriod};
    const auto report = std::make_shared<TrialReport>();
    is_trying_ = trying_.start(
        [place, report, is_first] {
          *report = is_first ? try_first_start(place) : try_new_command(place);
        },
        [this, report, is_first] {
          if (is_first && !report->has_served) return stop(fail(Code::Io, report->text));
          is_trying_ = false;
          if (report->has_served) shared_.trial.has_served = true;
          shared_.trial.close();
          apply();
          for (const std::string& line : setup::split(report->text, "\n")) note(line);
          end_trial(settings_.paths, *report);
        });
  }

  void resume(const EngineRecord& record) {
    record_ = record;
    up_ = {record.server};
    if (settings_.api_key.empty()) settings_.api_key = record.api_key;
    if (std::exchange(settings_.chooses_port, false)) settings_.listen = record.listen;
    if (settings_.file && !record.file.empty() && !shared_.watched) {
      Settings before = settings_;
      before.file->text = record.file;
      const auto [old_spec, new_spec] = std::pair(spec_for(before), spec_for(settings_));
      if (old_spec && (!new_spec || !probes_alike(*old_spec, *new_spec))) settings_ = before;
    }
    apply();
  }

  void take_engine(const FoundServer& engine, const std::vector<Server>& others) {
    if (is_stopping_) return;
    const Server& server = engine.server;
    if (!member_.has_started()) {
      if (const Status claimed = claim_beside_engine(claims_, settings_);
          !claimed && !shared_.watched)
        return stop(claimed);
    }
    settings_.api_key = engine.api_key;
    up_ = {record_.server = server};
    std::erase(record_.other_ports, server.address.port);
    if (!others.empty()) record_.other_ports.clear();
    for (const Server& other : others) record_.other_ports.push_back(other.address.port);
    Server named = server;
    named.name = "The engine";
    const auto lines = about_server(named, !engine.api_key.empty());
    if (std::exchange(engine_lines_, lines) != lines) {
      for (const std::string& line : lines) note(line);
    }
    apply();
    warn("servers", about_unwatched(server, others));
    if (has_verdict_) note_service();
  }

  void note_service() {
    has_verdict_ = true;
    if (!member_.serves() || (follower_ && !follower_->is_up())) return;
    alerts_.add({OwnAlert::About::Outage, "", "It serves again, and Fettle watches it."});
    if (!shared_.served.exchange(true) && follower_) apply();
  }

  /// A warning stands in `status` and `doctor` until an empty text ends it.
  void warn(const std::string& topic, const std::string& text, bool prints = true) {
    if (std::exchange(settings_.warnings[topic], text) == text) return;
    if (prints && !text.empty()) note(text);
    if (member_.has_started()) apply();
  }

  [[nodiscard]] Result<core::Spec> spec_for(const Settings& settings) const {
    FETTLE_TRY(const std::vector<Service> services, services_of(up_));
    return spec_of(services, settings);
  }

  Status write_files() {
    if (!settings_.command.empty() && !settings_.has_gateway)
      settings_.listen = record_.server.address;
    FETTLE_TRY(spec_, spec_for(settings_));
    FETTLE_CHECK(write_member_files(settings_, spec_));
    // After a kill, the last good command starts, and needs its own record.
    if (settings_.command.empty() || shared_.trial.is_open()) return {};
    record_.takes_commands = settings_.is_unit && !record_.server.is_foreign;
    record_.addresses_in_place =
        settings_.in_place ? settings_.in_place->addresses() : setup::Words{};
    record_.command = settings_.digest();
    record_.served = shared_.served;
    record_.api_key = settings_.api_key;
    record_.listen = settings_.listen;
    record_.ui_port = settings_.web_ui.port;
    record_.file = settings_.file ? settings_.file->text : "";
    record_.file_secrets = settings_.file_secrets;
    return write_record(settings_.paths, record_);
  }

  /// check_files() repeats it after a failure.
  void apply() {
    if (is_stopping_) return;
    const Status written = write_files();
    if (!written && !member_.has_started() && !shared_.watched)
      return stop_for(SessionEnd::OwnFault, written);
    const std::string error = written ? "" : written.error().what;
    if (std::exchange(write_error_, error) != error && !written) note(error);
    // After a crash, the files of the earlier session will do until then.
    if (!written && (member_.has_started() || spec_.services.empty())) return;
    std::vector<std::string> names;
    for (const core::ServiceSpec& service : spec_.services) {
      if (service.traffic.kind == "gateway") names.push_back(service.name);
    }
    member_.use_files(std::move(names));
    if (member_.serves()) print_coverage();
  }

  /// fettled cannot make its socket there, so it cannot start again or alert.
  void check_disk() {
    if (access(settings_.paths.run().c_str(), W_OK) == 0 || errno != EROFS ||
        std::exchange(is_read_only_, true))
      return;
    const std::string text = "The disk of " + printable(settings_.paths.folder) +
                             " has turned read-only. Requests are served, but nothing is repaired. "
                             "Start `fettle up` again, which then runs from memory.";
    note(text);
    alerts_.add({OwnAlert::About::Outage, "unwatched", text});
  }

  void check_files() {
    if (place_.folder != nullptr) place_.folder->renew();
    if (!member_.serves() || !is_private(settings_.paths.folder)) return;
    check_disk();
    check_trial();
    std::error_code failed;
    const bool has_data = std::filesystem::exists(settings_.paths.data() + "/group.db", failed);
    if ((std::exchange(had_data_, has_data) && !has_data) ||
        !std::filesystem::exists(settings_.paths.member(), failed)) {
      if (!std::filesystem::exists(settings_.paths.secrets(), failed) || !write_files()) return;
      note("The files in " + printable(settings_.paths.folder) +
           " were removed, and are made anew.");
      return member_.renew();
    }
    if (!write_error_.empty()) apply();
    if (std::filesystem::read_symlink("/proc/self/exe", failed).string().ends_with(" (deleted)"))
      warn("program", about_replaced_program(settings_));
    if (!settings_.file) return;
    const auto edited = std::make_shared<Settings>(settings_);
    const auto read = std::make_shared<Status>();
    reading_.start(
        [edited, read, path = settings_.file->name] { *read = read_own_file(path, *edited); },
        [this, edited, read] { take_file(*edited, *read); });
  }

  /// An editor may be writing, so a text counts once it was read twice.
  void take_file(const Settings& edited, const Status& read) {
    if (!edited.file || !settings_.file) return;
    const std::string text = read ? edited.file->text : "";
    if (std::exchange(last_read_, text) != text) return;
    if (read && text == settings_.file->text && edited.file_secrets == settings_.file_secrets)
      return warn("file", "");
    const Result<core::Spec> spec = read ? spec_for(edited) : std::unexpected(read.error());
    if (!spec) return warn("file", "The last good file stays in force. " + spec.error().what);
    // fettled restarts no node that has not passed its present probes.
    if (follower_ && !follower_->is_up() && !probes_alike(spec_, *spec))
      return warn("file", "The edited file changes probes, so it waits until the engine is up.");
    settings_.file = edited.file;
    settings_.file_secrets = edited.file_secrets;
    settings_.warnings.erase("file");
    note("Reloading " + printable(edited.file->name) + ".");
    apply();
  }

  /// A terminal that closes may cause several SIGHUP, and nobody means "at once" by them.
  void take_signal(int number) {
    if (is_stopping_ && number == SIGHUP) return;
    shared_.set_end(number == SIGHUP ? kTerminalClosed : "");
    if (member_.serves() && settings_.has_gateway) {
      note(settings_.container
               ? "Stopping. Running requests may finish first."
               : "Stopping. Running requests get up to 30 s to finish; Ctrl-C ends them at once.");
    }
    stop({});
  }

  void stop_for(SessionEnd ending, const Status& result) {
    if (is_stopping_) return;
    shared_.ending = ending;
    stop(result);
  }

  void stop(const Status& result) {
    if (!std::exchange(is_stopping_, true)) result_ = result;
    ask_again_.stop();
    member_.stop();
  }

  Settings settings_;
  SessionPlace place_;
  SharedState& shared_ = SharedState::get();
  std::vector<Server> waiting_;
  std::vector<Server> up_;  // in the order in which they came up
  EngineRecord record_;
  std::vector<std::string> engine_lines_;  // as printed last
  std::string coverage_;                   // the same
  core::Spec spec_;
  std::string last_read_;  // of --file
  std::string write_error_;
  bool has_verdict_ = false;  // fettled's data has had a healthy one, which no event may repeat
  bool had_data_ = false;
  bool is_read_only_ = false;
  bool asked_once_ = false;
  bool is_trying_ = false;
  bool is_stopping_ = false;
  Status result_;
  PortClaims claims_;
  io::Loop loop_;
  io::Worker printer_{"fettle-print"};
  io::BlockingCall asking_{loop_, "ask"}, reading_{loop_, "file"}, trying_{loop_, "trial"},
      planning_{loop_, "plan"};
  io::Timer ask_again_{loop_}, check_files_{loop_};
  OwnAlertQueue alerts_{loop_, settings_, [this](const std::string& line) { note(line); }};
  std::optional<EngineFollower> follower_;
  std::optional<LostGpu> lost_gpu_;
  RunningMember member_;
  io::Signals signals_;
};

}  // namespace

Status run_session(const Settings& settings, const Programs& programs, SessionPlace place) {
  const rlimit no_core{0, 0};  // the children inherit it, and a core would hold users' text
  setrlimit(RLIMIT_CORE, &no_core);
  return Session(settings, programs, place).run();
}

}  // namespace fettle::cli::up
