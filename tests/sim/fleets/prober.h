// Prober: a member's probes, begun by core::LookTimes and judged by core::Judge, as
// probes/scheduler.cc and daemon/work/observer.cc do it.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "core/detect/judge.h"
#include "core/detect/look_times.h"
#include "tests/sim/fleets/canary.h"
#include "tests/sim/fleets/progress_probe.h"

namespace fettle::sim::fleets {

class Prober {
 public:
  struct Hooks {
    std::function<core::UsersSay(const std::string& node)> users_say;
    std::function<void(const core::Sample&, core::Outcome counted)> probed;
    std::function<void(core::Opinion)> report;
  };

  Prober(Play& play, Nodes& nodes, std::size_t member,
         const std::shared_ptr<core::WorkRecords>& records, Hooks hooks);

  void watch(const std::vector<core::Watch>& watches);
  /// It probes and reports nothing more. What it has scheduled still refers to it.
  void retire() { is_retired_ = true; }
  void hurry(const std::string& node, core::Duration gap, core::Question which);
  [[nodiscard]] core::MemberReport warnings() const { return judge_.warnings(); }

 private:
  using Target = core::LookTimes::Target;
  struct Probe {
    void (Prober::*look)(const Target&) = nullptr;
    Instant began{0};
    std::uint64_t number = 0;  // of its look; an older one is void
    std::uint32_t passes = 0;  // in a row
    core::Outcome last = core::Outcome::CannotProbe;
  };
  /// What the probes keep of one node.
  struct Probed {
    Node* node = nullptr;
    Node* local = nullptr;                      // its part on this host
    std::optional<std::uint64_t> port_seen_in;  // the life of a worker that has seen the port open
    std::unique_ptr<Canary> canary;
    std::unique_ptr<ProgressProbe> progress;
    std::optional<std::uint64_t> running;  // in the newest sample of users' requests
    core::StopJudge stops{Play::time_of({}), kStartPeriod};
    HostSigns signs;  // of the newest sample
    core::Time sampled_at;
    bool wants_details = false;
  };

  Probed& probed(const Target& target) { return nodes_[node_index(target.node)]; }
  void arm();
  void hurry_for_policy(const Target& target, const core::UsersSay& users);
  void look_at_port(const Target& target);
  void look_at_health(const Target& target);
  void look_at_users(const Target& target);
  void look_at_counters(const Target& target);
  void look_at_process(const Target& target);
  core::Sample sample_process(const Target& target);
  [[nodiscard]] static core::PartReport part_report(const Probed& known, core::StopSign stop);
  void ask_canary(const Target& target);
  /// Gives what ends the look, unless its timeout has done so with `late`.
  std::function<void(core::Sample)> await(const Target& target, core::Outcome late);
  void pass(const Target& target);
  void finish(const Target& target, core::Sample sample);

  Play& play_;
  std::string label_;
  Hooks hooks_;
  std::vector<Probed> nodes_;
  std::shared_ptr<core::WorkRecords> records_;
  core::Judge judge_;
  core::LookTimes times_;
  std::vector<Probe> probes_;  // by Target::id
  core::Time armed_ = core::kNever;
  bool is_retired_ = false;
};

}  // namespace fettle::sim::fleets
