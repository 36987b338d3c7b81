// Site: the cluster. It runs the real engine with the engine's real profile, carries out its tasks,
// and delivers its alerts. Its members share that one engine, and never lose their leader.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "core/engine/engine.h"
#include "tests/sim/fleets/prober.h"
#include "tests/sim/fleets/promises.h"
#include "tests/sim/fleets/repair_times.h"
#include "tests/sim/fleets/restart_task.h"
#include "tests/sim/fleets/watcher.h"
#include "tests/support/dead_ends.h"

namespace fettle::sim::fleets {

class Site {
 public:
  Site(Play& play, Nodes& nodes, Promises& promises);

  Proxies gateways();
  /// Each node is healthy and in traffic, or else no repair can be expected.
  [[nodiscard]] bool is_settled() const;
  [[nodiscard]] const core::State& state() const { return engine_.state(); }

 private:
  struct Member {
    Member(Site& site, std::size_t index);
    /// As after a start of fettled, or with a new revision of its watches.
    void begin_probes(Site& site);

    std::size_t number;
    std::string name;
    bool is_away = false;
    std::optional<std::uint64_t> revision;  // of its first watch
    GatewayProxy gateway;
    std::shared_ptr<core::WorkRecords> records = std::make_shared<core::WorkRecords>();
    std::deque<Prober> probers;  // all but the last are retired
    Watcher watcher;
  };

  void found_cluster();
  void propose(core::Command command);
  void apply(core::Command command);
  void take(const core::Effect& effect);
  void take_event(const core::Event& event);
  void follow_state();
  void tell_watches(Member& member);
  void lose_workers_member();
  void each_second();
  void deliver(const core::effect::Send& order);
  void perform(const core::Task& task);
  void steer(const core::Task& task, bool out);
  void restart(const core::Task& task);
  void follow(const core::TaskKey& key, const std::shared_ptr<RestartTask>& task);
  void restart_as_operator();
  void answer(const core::TaskKey& key, core::TaskResult result);

  Play& play_;
  Nodes& nodes_;
  Promises& promises_;
  core::Engine engine_;
  std::uint64_t index_ = 0;
  core::Time woken_at_ = core::kNever;
  bool watches_changed_ = false;
  core::DeadEnds dead_ends_;
  RepairTimes repair_times_{play_, nodes_, engine_};
  std::set<std::string> down_;
  std::set<core::TaskKey> open_tasks_;
  std::deque<Member> members_;
};

}  // namespace fettle::sim::fleets
