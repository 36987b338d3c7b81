// RunningMember: the fettled and the gateway of `fettle up`. It keeps both running, replaces one
// that is frozen, and puts what they report into sentences.
#pragma once

#include <set>

#include "cli/up/child.h"
#include "cli/up/engine_events.h"
#include "cli/up/feeds.h"
#include "cli/up/sentences.h"
#include "io/loop/blocking_call.h"
#include "io/net/line_client.h"

namespace fettle::cli::up {

struct Programs {
  std::string fettled;
  std::string gateway;
  std::vector<std::string> environment;
  bool print_logs = false;
};

class RunningMember {
 public:
  struct Events {
    std::function<void(const std::string& line)> on_note;
    std::function<void(const std::string& line)> on_log;
    /// Once: the gateway listens, or without one fettled responds. Or that has failed.
    std::function<void(const Status&)> on_started;
    std::function<void()> on_healthy;  // a node has become so
    std::function<void()> on_stopped;
  };

  RunningMember(io::Loop& loop, const Settings& settings, const Programs& programs, Events events);

  /// The files have been written. The first call starts the programs, and a later one reloads.
  /// `services`: those that the gateway has.
  void use_files(std::vector<std::string> services);
  /// The same after their sockets and data were removed. It cuts no request.
  void renew();
  /// Each further call means "at once".
  void stop();

  [[nodiscard]] bool has_started() const { return phase_ != Phase::New; }
  [[nodiscard]] bool serves() const { return phase_ == Phase::Serving; }

 private:
  enum class Phase : std::uint8_t { New, Starting, Serving, Stopping };

  Child::Events child_events();
  /// Something has happened, so the polls are quick for a while.
  void stir();
  void poll();
  void end_if_frozen(const Child& child, int& silent_polls, const std::string& socket,
                     core::Duration after) const;
  [[nodiscard]] bool rests() const { return quick_polls_ == 0; }
  void take_events(const std::vector<nlohmann::ordered_json>& events);
  bool take_survey(std::string_view line);
  void note_differences(const gateway::ServiceConfig& service);
  void begin_serving(const std::string& listen_fails);
  bool take_report(std::string_view line);
  void take_end(const std::string& how);
  void note(const std::string& line) const { events_.on_note(line); }
  void note_rescues();
  void note_proof(const gateway::ServiceConfig& service);
  void ask_for_outlook();

  Paths paths_;
  bool has_gateway_;
  bool is_verbose_;
  std::optional<EngineEvents> engine_;  // absent: several nodes, or --verbose
  std::string outlook_;                 // as printed last
  bool outlook_due_ = false;
  Events events_;
  std::string began_;  // as an event's time; older events are of an earlier session
  std::vector<std::string> services_;
  std::map<std::string, std::vector<std::string>> tables_;  // by service, as printed last
  std::set<std::string> proven_;                            // services whose proof has a result
  std::map<std::string, std::vector<std::string>> differences_;  // of models, by service
  std::size_t polls_ = 0;
  int quick_polls_ = 0;                          // that are left
  int gateway_silent_ = 0, fettled_silent_ = 0;  // since each last responded, in quick polls
  Phase phase_ = Phase::New;
  bool reload_due_ = false;
  RescueTally rescues_;
  RefusalTally refusals_;
  io::Timer poll_, deadline_;
  io::BlockingCall asking_;
  Child gateway_, fettled_;
  EventFeed feed_;
  io::LineClient surveys_, reports_;
};

}  // namespace fettle::cli::up
