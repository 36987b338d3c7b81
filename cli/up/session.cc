// Happy path: ask the servers → write the spec → start both programs → the gateway listens → print
// events → a signal → both programs end.
// Failures: until the gateway listens, any failure ends the session. Later a program is started
// again, and a server that cannot be used is left out.
#include "cli/up/session.h"

#include <sys/resource.h>
#include <sys/stat.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <ctime>
#include <set>

#include "base/text.h"
#include "cli/setup/ask.h"
#include "cli/setup/look.h"
#include "cli/up/child.h"
#include "cli/up/feeds.h"
#include "cli/up/sentences.h"
#include "cli/up/supervisor.h"
#include "gateway/formats/proof.h"
#include "gateway/protocol/json_lines.h"
#include "gateway/protocol/model_differences.h"
#include "io/host/engine_flags.h"
#include "io/loop/blocking_call.h"
#include "io/loop/files.h"
#include "io/loop/service.h"
#include "io/loop/worker.h"
#include "io/net/line_client.h"

namespace fettle::cli::up {
namespace {

using Responses = std::map<core::Address, setup::Reached>;

/// llama.cpp's API does not show `--sleep-idle-seconds`, but a local process does. It blocks.
bool is_set_to_sleep(const core::Address& numeric) {
  if (!core::is_loopback(numeric.host)) return false;
  const std::vector<setup::Listener> all = setup::listeners_below(1);
  const setup::Listener* listener = setup::listener_at(all, numeric);
  if (listener == nullptr || listener->opener.empty()) return false;
  const int pid = std::stoi(listener->opener);
  return io::read_engine_flags(pid, {pid}).value_or(io::EngineFlags{}).sleeps;
}

constexpr core::Duration kPollEvery = std::chrono::milliseconds(250);
constexpr core::Duration kFrozenAfter = std::chrono::seconds(10);
constexpr core::Duration kAskAgainAfter = std::chrono::seconds(1);
constexpr core::Duration kListensWithin = std::chrono::seconds(60);
constexpr core::Duration kStopsWithin = std::chrono::seconds(35);  // the gateway takes up to 30 s
constexpr core::Duration kStopsAtOnceWithin = std::chrono::seconds(1);

std::string time_of_day() {
  const std::time_t now = std::time(nullptr);
  std::tm local{};
  localtime_r(&now, &local);
  std::array<char, sizeof "00:00:00"> text{};
  std::strftime(text.data(), text.size(), "%H:%M:%S", &local);
  return text.data();
}

std::vector<std::string> gateway_command(const Settings& settings, const Programs& programs) {
  std::vector<std::string> command{programs.gateway, "--socket", settings.paths.gateway_socket(),
                                   "--state", settings.paths.gateway_state()};
  if (!settings.access_log.empty()) {
    command.insert(command.end(), {"--access-log", settings.access_log});
  }
  if (settings.gateway_memory > 0) {
    command.insert(command.end(), {"--memory", std::to_string(settings.gateway_memory)});
  }
  return command;
}

class Session {
 public:
  Session(const Settings& settings, const Programs& programs, std::vector<Server> servers)
      : settings_(settings),
        waiting_(std::move(servers)),
        gateway_(loop_, gateway_command(settings, programs), programs.environment,
                 child_events(programs.print_logs)),
        fettled_(loop_, {programs.fettled, "--config", settings.paths.member()},
                 programs.environment, child_events(programs.print_logs)),
        events_(loop_, settings.paths.socket(),
                [this](const auto& events) { take_events(events); }),
        surveys_(loop_, settings.paths.gateway_socket(), gateway::kOrderBytesMax,
                 [this](std::string_view line) { return take_survey(line); }),
        reports_(loop_, settings.paths.gateway_socket(), gateway::kOrderBytesMax,
                 [this](std::string_view line) { return take_report(line); }),
        signals_(loop_, stop_signals(), [this](int number) { take_signal(number); }) {}

  Status run() {
    waiting_.empty() ? resume() : ask();
    loop_.run();
    print_rescues();
    return result_;
  }

 private:
  enum class Phase : std::uint8_t { NoServerYet, Starting, Serving, Stopping };

  /// On a thread, so that a terminal that is paused stops nothing else.
  void print(std::string line) {
    const auto write = [line = std::move(line)] {
      std::printf("%s\n", line.c_str());
      std::fflush(stdout);
    };
    printer_.submit(loop_, write, [] {});
  }
  void note(const std::string& line) {
    print((settings_.command.empty() ? "" : "fettle: ") + time_of_day() + "  " + line);
  }

  /// After the crash of an earlier session, whose files stand. The engine may be in any state.
  void resume() {
    note("The session of `fettle up` has crashed. Starting fettled and the gateway again.");
    phase_ = Phase::Serving;
    services_ = {kEngineService};
    poll_.start_repeating(kPollEvery, [this] { poll(); });
    skips_events_ = true;
    gateway_.start();
    fettled_.start();
  }

  Child::Events child_events(bool print_logs) {
    return {.on_log =
                [this, print_logs](const std::string& line) {
                  if (print_logs) print(line);
                },
            .on_end = [this](const std::string& how) { take_end(how); }};
  }

  void ask() {
    setup::Servers asked;
    for (const Server& server : waiting_) {
      asked[server.address] = {.tls = server.https, .ca_file = settings_.tls_ca};
    }
    const auto responses = std::make_shared<Responses>();
    const auto sleepers = std::make_shared<std::set<core::Address>>();
    const bool began = asking_.start(
        [responses, sleepers, asked, key = settings_.api_key] {
          *responses = ask_servers(asked, key);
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
    if (phase_ == Phase::Stopping) return;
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
    if (up_.size() > before) apply_spec();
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
    FETTLE_TRY(spec_, spec_of(services, settings_));
    up_ = std::move(all);
    if (services.size() > services_.size())
      services_.push_back(spec_.services.at(services.size() - 1).name);
    for (const std::string& line : about_server(server, !settings_.api_key.empty())) note(line);
    for (const std::string& line : about_peers(server, services)) note(line);
    return {};
  }

  void apply_spec() {
    constexpr mode_t kMode = 0600;
    const Paths& paths = settings_.paths;
    Status written = io::write_file_atomic(paths.member(), member_text(settings_, spec_), kMode);
    if (written) written = io::write_file_atomic(paths.spec(), spec_.sources.front().text, kMode);
    if (!written && phase_ == Phase::Serving) return note(written.error().what);
    if (!written) return stop(written);
    if (phase_ != Phase::NoServerYet) {
      reload_due_ = true;
      return;
    }
    phase_ = Phase::Starting;
    poll_.start_repeating(kPollEvery, [this] { poll(); });
    deadline_.start(kListensWithin, [this] {
      stop(fail(Code::Timeout, "The gateway does not listen after " +
                                   core::to_string(kListensWithin) + ". See why with --verbose."));
    });
    gateway_.start();
    if (phase_ == Phase::Starting) fettled_.start();
  }

  void poll() {
    reports_.open(gateway::to_line(gateway::Follow{}));
    print_rescues();
    for (const std::string& line : refusals_.take(io::Loop::now())) note(line);
    const std::string& service = services_[++polls_ % services_.size()];
    surveys_.open(gateway::to_line(gateway::Survey{.service = service, .config = true}));
    if (phase_ == Phase::Serving) events_.poll();
    end_frozen_gateway();
  }

  /// It counts polls and not time, so that a pause of this process or of the host ends nothing.
  void end_frozen_gateway() {
    silent_polls_ = phase_ == Phase::Serving && gateway_.runs() ? silent_polls_ + 1 : 0;
    if (silent_polls_ < kFrozenAfter / kPollEvery || !gateway_.signal(SIGKILL)) return;
    silent_polls_ = 0;
    note("fettle-gateway has not responded for " + core::to_string(kFrozenAfter) + ".");
  }

  void take_events(const std::vector<nlohmann::ordered_json>& events) {
    // SIGHUP would end a fettled that has only just started. This one has responded.
    if (reload_due_ && fettled_.signal(SIGHUP)) reload_due_ = false;
    for (const nlohmann::ordered_json& event : events) {
      if (says_healthy(event)) mknod(settings_.paths.was_healthy().c_str(), S_IFREG, 0);
      if (const std::string line = event_sentence(event); !line.empty() && !skips_events_)
        note(line);
    }
    if (events.empty()) skips_events_ = false;
  }

  bool take_survey(std::string_view line) {
    silent_polls_ = 0;
    const auto reply = gateway::parse_reply(line);
    if (!reply || !reply->status) return false;
    if (phase_ == Phase::Starting) begin_serving(reply->status->listen_fails);
    if (phase_ != Phase::Serving || !reply->status->config) return false;
    const gateway::ServiceConfig& service = *reply->status->config;
    refusals_.add(service.name, *reply);
    note_differences(service);
    const bool is_proven = gateway::continues_chat(service.continuation);
    if (is_proven && proven_.insert(service.name).second) {
      note("Responses of " + printable(service.name) + " now go on if their node crashes." +
           (service.proof_ended ? "" : " Reasoning and tool calls are still being tested."));
    } else if (!is_proven && service.proof_ended && proven_.insert(service.name).second) {
      note("Responses of " + printable(service.name) +
           " cannot go on once they have begun: its chat failed the test. `fettle doctor` says "
           "why.");
    }
    const auto table = gateway::proven_as_table(service.continuation, service.hold_back);
    if (service.proof_ended && std::exchange(tables_[service.name], table) != table &&
        !table.empty()) {
      std::string text = "Streams of " + printable(service.name) + " that are continued:";
      for (const std::string& row : table) text += "\n  " + printable(row);
      note(text);
    }
    return false;
  }

  void note_differences(const gateway::ServiceConfig& service) {
    const std::vector<std::string> lines = gateway::model_differences(service);
    const std::vector<std::string> before = std::exchange(differences_[service.name], lines);
    for (const std::string& line : lines) {
      if (std::ranges::count(before, line) == 0) note(line + ".");
    }
    if (lines.empty() && !before.empty()) {
      note("The nodes of " + printable(service.name) + " list the same models again.");
    }
  }

  void begin_serving(const std::string& listen_fails) {
    if (!listen_fails.empty()) {
      return stop(fail(Code::Conflict, "The gateway cannot listen: " + listen_fails));
    }
    phase_ = Phase::Serving;
    deadline_.stop();
    print("\n" + joined(about_addresses(settings_), "\n") + "\n" +
          "In another shell  fettle status, fettle requests, fettle incidents, fettle doctor\n" +
          joined(about_limits(settings_), "\n") + "\n");
  }

  bool take_report(std::string_view line) {
    silent_polls_ = 0;
    if (!line.starts_with(R"({"rescue")")) return true;  // each request has an attempt's line
    const auto report = gateway::parse_report(line);
    const auto* rescue = report ? std::get_if<gateway::RescueReport>(&*report) : nullptr;
    if (rescue != nullptr) rescues_.add(*rescue);
    return true;
  }

  void print_rescues() {
    for (const std::string& line : rescues_.take()) note(line);
  }

  void take_end(const std::string& how) {
    if (phase_ == Phase::Serving) return note(how + ". Starting it again.");
    if (phase_ == Phase::Starting) return stop(fail(Code::Io, how));
    if (!gateway_.runs() && !fettled_.runs()) loop_.stop();
  }

  /// A terminal that closes may cause several SIGHUP, and nobody means "at once" by them.
  void take_signal(int number) {
    if (phase_ == Phase::Stopping && number == SIGHUP) return;
    if (phase_ == Phase::Serving) {
      note("Stopping. Running requests get up to 30 s to finish; Ctrl-C ends them at once.");
    }
    stop({});
  }

  void stop(const Status& result) {
    const bool again = std::exchange(phase_, Phase::Stopping) == Phase::Stopping;
    if (!again) result_ = result;
    ask_again_.stop();
    fettled_.stop();
    gateway_.stop();
    if (!gateway_.runs() && !fettled_.runs()) return loop_.stop();
    deadline_.start(again ? kStopsAtOnceWithin : kStopsWithin, [this] { loop_.stop(); });
  }

  const Settings& settings_;
  std::vector<Server> waiting_;
  std::vector<Server> up_;  // in the order in which they came up
  core::Spec spec_;
  std::vector<std::string> services_;
  std::map<std::string, std::vector<std::string>> tables_;  // by service, as printed last
  std::set<std::string> proven_;                            // services whose proof has a result
  std::map<std::string, std::vector<std::string>> differences_;  // of models, by service
  std::size_t polls_ = 0;
  int silent_polls_ = 0;  // since the gateway last responded
  Phase phase_ = Phase::NoServerYet;
  bool asked_once_ = false;
  bool reload_due_ = false;
  bool skips_events_ = false;  // an earlier session has printed them
  Status result_;
  RescueTally rescues_;
  RefusalTally refusals_;
  io::Loop loop_;
  io::Worker printer_{"fettle-print"};
  io::BlockingCall asking_{loop_, "ask"};
  io::Timer ask_again_{loop_};
  io::Timer poll_{loop_};
  io::Timer deadline_{loop_};
  Child gateway_;
  Child fettled_;
  EventFeed events_;
  io::LineClient surveys_;
  io::LineClient reports_;
  io::Signals signals_;
};

}  // namespace

Status run_session(const Settings& settings, const Programs& programs,
                   std::vector<Server> servers) {
  const rlimit no_core{0, 0};  // the children inherit it, and a core would hold users' text
  setrlimit(RLIMIT_CORE, &no_core);
  return Session(settings, programs, std::move(servers)).run();
}

}  // namespace fettle::cli::up
