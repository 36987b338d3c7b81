// Happy path: stage the command → order a planned restart → the engine's parent starts it → the run
// succeeds → install it.
// Failures: the restart is refused or its drain fails, and nothing was stopped. The command ends,
// or the run fails, and the parent starts the last good one. Alerts are silenced until that serves.
#include "cli/up/trial.h"

#include <thread>

#include "base/text.h"
#include "cli/client/client.h"
#include "cli/up/engine_command.h"
#include "cli/up/install.h"
#include "cli/up/shared_state.h"
#include "cli/up/trial_judge.h"
#include "io/host/proc_files.h"

namespace fettle::cli::up {
namespace trials {
namespace {

using Phase = SharedTrial::Phase;

constexpr core::Duration kPollGap = std::chrono::milliseconds(250);
/// fettled may be restarting, or may not have checked the files of the new command yet.
constexpr core::Duration kOrderTakenWithin = std::chrono::seconds(75);
constexpr core::Duration kOutageEndsWithin = std::chrono::seconds(90);
constexpr core::Duration kSilenceRenewedAfter = std::chrono::seconds(30);
constexpr const char* kSilenceLasts = "2m";  // so a kill of Fettle leaves no long one behind
constexpr const char* kStarting = "Starting the new command.";
constexpr const char* kReason = "a new command is on trial";

/// As the unit would start it: /proc has the variables from before any were installed.
Launch launch_of(const TrialRequest& request) {
  const Options& options = request.installation.options;
  std::map<std::string, std::string> variables = request.moved_variables;
  variables.emplace("PWD", options.folder);
  variables.insert(request.installation.environment.begin(),
                   request.installation.environment.end());
  Launch launch{options.after_dashes, request.command, options.folder};
  launch.environment = with_variables(
      setup::split(io::text_of_process(getpid(), "environ"), std::string_view("\0", 1)), variables);
  return launch;
}

class Trial {
 public:
  explicit Trial(const TrialPlace& place)
      : place_(place), client_(Daemon{.socket = place.paths.socket()}) {}

  TrialReport try_new_command() {
    if (const Status staged = stage(); !staged) return failed(staged.error().what);
    if (shared_.run == 0) order_restart();
    follow_restart();
    if (shared_.phase() == Phase::Served) return install_it();
    if (shared_.phase() == Phase::Withdrawn) {
      return failed("The new command was not started, and nothing has changed: " +
                    shared_.failure());
    }
    show("The new command has failed. Starting the last good one again.");
    const bool is_back = await_last_good();
    if (is_back) await_end_of_outage();
    end_silence();
    return failed("The new command is not installed. " + shared_.failure() +
                  "\nIts output: fettle logs --previous " + place_.paths.name +
                  (is_back
                       ? "\nThe last good command serves again."
                       : "\nThe last good command does not serve either. Fettle keeps trying it."));
  }

  TrialReport try_first_start() {
    if (const Status read = read_request(); !read) return failed(read.error().what);
    const core::Time until = io::Loop::now() + place_.start_period;
    for (; io::Loop::now() < until; std::this_thread::sleep_for(kPollGap)) {
      const auto node = get_node();
      if (!node) continue;
      keep_silence();
      if (is_stopped(*node)) std::ignore = end_stop();
      const Judgement judgement = judge_.judge_start(*node, io::Loop::now());
      if (judgement.is == Judgement::Is::Served) return install_it();
      if (judgement.is == Judgement::Is::Failed) return failed(judgement.text);
    }
    return failed(too_late());
  }

 private:
  Status read_request() {
    FETTLE_TRY(request_, read_trial_request(place_.paths.trial()));
    return {};
  }

  Status stage() {
    if (const Status read = read_request(); !read) {
      shared_.reject(read.error().what);
      return read;
    }
    return shared_.phase() == Phase::None ? shared_.stage(launch_of(request_)) : Status{};
  }

  Result<ordered_json> get_node() { return client_.get("/v1/nodes/" + place_.node); }
  [[nodiscard]] std::string run_path() const { return "/v1/runs/" + std::to_string(shared_.run); }

  static bool is_stopped(const ordered_json& node) {
    return node.value("stop", ordered_json()).is_object();
  }
  Result<ordered_json> end_stop() {
    return client_.post("/v1/start", {{"name", place_.node}, {"reason", kReason}});
  }

  /// A repair may wait a whole `start_period` for the old command, and the restart behind it.
  void cancel_repairs() {
    const auto node = get_node();
    const auto runs = client_.get("/v1/runs");
    if (!node || !runs || node->value("verdict", "") != "down") return;
    for (const ordered_json& run : runs->at("runs")) {
      if (is_open_run(run))
        std::ignore =
            client_.post("/v1/runs/" + run.at("id").dump() + "/cancel", {{"reason", kReason}});
    }
  }

  /// The reason of a guard that refuses the restart for now. --install has no --force to waive it.
  std::optional<std::string> passing_objection() {
    const auto why = client_.get("/v1/nodes/" + url_part(place_.node) + "/why");
    if (!why) return std::nullopt;
    for (const ordered_json& guard : why->at("stop_guards")) {
      if (guard.at("operator") != "go" && guard.at("waiver") == "--force")
        return guard.at("reason").get<std::string>();
    }
    return std::nullopt;
  }

  void order_restart() {
    const ordered_json order{{"names", ordered_json::array({place_.node})},
                             {"reason", kReason},
                             {"cut_requests", !place_.has_gateway}};
    const core::Time until = io::Loop::now() + kOrderTakenWithin;
    for (;; std::this_thread::sleep_for(kPollGap * 8)) {
      cancel_repairs();
      const auto node = get_node();
      const auto response =
          node && is_stopped(*node) ? end_stop() : client_.post("/v1/restart", order);
      if (response && !response->contains("run")) continue;  // the stop has just ended
      if (response) {
        shared_.run = response->at("run").get<std::uint64_t>();
        return;
      }
      const bool is_refused = response.error().code == Code::Conflict;
      const std::optional<std::string> held = is_refused ? passing_objection() : std::nullopt;
      const std::string why = held.value_or(response.error().what);
      const bool may_pass = !is_refused || held;
      if (!may_pass || io::Loop::now() >= until) return shared_.reject(why);
      show("Waiting, because " + why + ".");
    }
  }

  void follow_restart() {
    core::Time until = core::kNever;
    for (; shared_.phase() == Phase::Staged || shared_.phase() == Phase::Runs;
         std::this_thread::sleep_for(kPollGap)) {
      const bool has_begun = shared_.phase() == Phase::Runs;
      if (has_begun) {
        until = std::min(until, io::Loop::now() + place_.start_period);
        keep_silence();
        show(kStarting);
      }
      if (io::Loop::now() >= until) return shared_.reject(too_late());
      const auto run = client_.get(run_path());
      if (!run && run.error().code == Code::NotFound) return shared_.reject(run.error().what);
      const auto node = get_node();
      if (node && shared_.phase() == Phase::Staged) judge_.note_old_command(*node);
      if (run && node)
        take(judge_.judge_restart(*run, *node, io::Loop::now()), has_begun, is_open_run(*run));
    }
  }

  void take(const Judgement& judgement, bool has_begun, bool run_is_open) {
    if (judgement.is == Judgement::Is::Failed) {
      shared_.reject(has_begun ? "It did not serve: " + judgement.text + "." : judgement.text);
      if (run_is_open && shared_.phase() == Phase::Withdrawn)
        std::ignore = client_.post(run_path() + "/cancel", {{"reason", kReason}});
    } else if (judgement.is == Judgement::Is::Served) {
      has_begun ? shared_.accept() : shared_.reject("the restart has left the old command running");
    } else if (!has_begun && !judgement.text.empty()) {
      show(judgement.text);
    }
  }

  bool await_last_good() {
    const std::uint64_t ends = shared_.ends;
    const core::Time until = io::Loop::now() + place_.start_period;
    for (; io::Loop::now() < until && shared_.ends == ends; std::this_thread::sleep_for(kPollGap)) {
      keep_silence();
      const auto run = client_.get(run_path());
      const auto node = get_node();
      const bool serves = shared_.phase() == Phase::TakenBack && run && !is_open_run(*run) &&
                          node && node->value("gets_traffic", false) && is_fit(*node) &&
                          SharedState::get().listener != 0;
      if (serves) return true;
    }
    return false;
  }

  /// The held requests may have opened one, which would be alerted at the end of the silence.
  void await_end_of_outage() {
    const auto is_outage = [](const ordered_json& one) {
      return one.value("verdict", "") == "down" &&
             one.value("resolved_at", ordered_json()).is_null();
    };
    const core::Time until = io::Loop::now() + kOutageEndsWithin;
    for (; io::Loop::now() < until; std::this_thread::sleep_for(kPollGap)) {
      const auto open = client_.get("/v1/incidents");
      if (open && std::ranges::none_of(open->at("incidents"), is_outage)) return;
      keep_silence();
    }
  }

  /// The operator's own silence has the same name, and is left alone.
  std::string reason_of_silence() {
    const auto all = client_.get("/v1/silences");
    for (const ordered_json& one : all ? all->at("silences") : ordered_json::array()) {
      if (one.value("name", "") == place_.paths.name) return "for: " + one.value("reason", "");
    }
    return "";
  }
  static std::string own_reason() { return std::string("for: ") + kReason; }

  void keep_silence() {
    if (io::Loop::now() < silence_due_) return;
    if (const std::string reason = reason_of_silence(); !reason.empty() && reason != own_reason())
      return;
    const ordered_json silence{
        {"name", place_.paths.name}, {"for", kSilenceLasts}, {"reason", kReason}};
    if (client_.post("/v1/silences", silence))
      silence_due_ = io::Loop::now() + kSilenceRenewedAfter;
  }

  void end_silence() {
    if (reason_of_silence() == own_reason())
      std::ignore = client_.write("DELETE", "/v1/silences/" + place_.paths.name, nullptr);
  }

  TrialReport install_it() {
    const Status stored = store_installation(place_.paths, request_.installation);
    await_end_of_outage();
    end_silence();
    if (stored)
      return {.id = request_.id,
              .text = "The new command serves, and is installed.",
              .is_over = true,
              .has_served = true};
    return {.id = request_.id,
            .text = "The new command serves, but the next boot starts the old one: " +
                    stored.error().what,
            .is_over = true,
            .has_served = true,
            .has_error = true};
  }

  [[nodiscard]] std::string too_late() const {
    return "It did not serve within " + core::to_string(place_.start_period) +
           ", its `start_period`.";
  }

  [[nodiscard]] TrialReport failed(const std::string& why) const {
    return {.id = request_.id, .text = why, .is_over = true, .has_error = true};
  }

  void show(const std::string& text) {
    if (std::exchange(shown_, text) != text)
      std::ignore =
          write_trial_report(place_.paths, {.id = request_.id, .text = text, .run = shared_.run});
  }

  const TrialPlace& place_;
  SharedTrial& shared_ = SharedState::get().trial;
  Client client_;
  TrialRequest request_;
  TrialJudge judge_;
  std::string shown_;
  core::Time silence_due_;
};

}  // namespace
}  // namespace trials

TrialReport try_new_command(const TrialPlace& place) {
  return trials::Trial(place).try_new_command();
}

Status begin_first_start(const Paths& paths, const TrialRequest& request) {
  SharedState::get().trial.is_first_start = true;
  FETTLE_CHECK(write_trial_request(paths.trial(), request));
  return write_trial_report(paths, {.id = request.id, .text = trials::kStarting});
}

TrialReport try_first_start(const TrialPlace& place) {
  return trials::Trial(place).try_first_start();
}

void end_trial(const Paths& paths, const TrialReport& report) {
  std::ignore = write_trial_report(paths, report);
  unlink(paths.trial().c_str());
}

}  // namespace fettle::cli::up
