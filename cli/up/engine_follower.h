// EngineFollower: learns the engine of `fettle up -- COMMAND` anew at each of its starts. It also
// watches the first start, for which fettled has no address yet.
#pragma once

#include "cli/up/engine_search.h"
#include "cli/up/own_alerts.h"
#include "cli/up/stored.h"
#include "io/host/engine_link.h"

namespace fettle::cli::up {

class EngineFollower {
 public:
  struct Events {
    /// The engine of a start is up, or the other servers beside it have changed.
    std::function<void(const FoundServer& engine, const std::vector<Server>& others)> on_found;
    std::function<void(const OwnAlert&)> on_alert;
    std::function<void(const std::string& line)> on_wait;
    /// In its first start, the moved engine listens and is idle, but Fettle cannot use its API.
    std::function<void(const std::string& why)> on_unknown;
    /// The moved engine listens beyond loopback. It repeats while that lasts.
    std::function<void(const core::Address& at)> on_exposed;
    std::function<void()> on_start;  // before the settings and the record are read for it
  };

  /// `settings` and `record` outlive it. The record is that of the start before, if it has a port.
  EngineFollower(io::Loop& loop, const Settings& settings, const EngineRecord& record, pid_t guard,
                 Events events);

  /// The engine of the present start has responded, and still runs.
  [[nodiscard]] bool is_up() const { return main_ != 0 && !start_.reported.empty(); }

 private:
  struct Start {
    std::string invocation;
    std::shared_ptr<EngineSearch> search;
    core::Time began;
    EngineRecord before;
    core::Time other_up_since = core::kNever;
    std::string reported;  // the servers, as last passed to on_found
    std::string gpu_error;
    bool gpu_is_checked = false;
    bool was_exposed = false;  // at the search before
    std::string printed;
    core::Time printed_at;
  };

  void poll();
  void take_facts(const Result<core::UnitFacts>& facts);
  void take(const Findings& findings);
  const FoundServer* choose(const Findings& findings);
  void watch_first_start(const Findings& findings);
  void check_gpu(const FoundServer& engine) const;

  io::Loop& loop_;
  const Settings& settings_;
  const EngineRecord& record_;
  pid_t guard_;
  Events events_;
  pid_t main_ = 0;
  bool is_linked_ = false;
  bool alerted_ = false;
  Start start_;
  std::optional<io::EngineLink> link_;
  io::BlockingCall searching_;
  io::Timer next_;
};

}  // namespace fettle::cli::up
