// VirtualGroup: a whole group under virtual time, for the tests of playbooks
// (core/driver/rehearsal.h). The engine, the judges and the times of the looks are the real ones.
// The nodes, directors, programs and receivers are simulated: a node answers as the test says,
// unless its unit was stopped, and each act ends after kActTakes. There is one engine for all
// members, and each report is committed at once. Pure: the same calls give the same story.
//
// The members are those that the spec names, at most kVotersMax of them voters. If it names none,
// there are three. The allow-list of each member holds all that the spec uses on a host.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/detect/judge.h"
#include "core/detect/look_times.h"
#include "core/driver/seen.h"
#include "core/engine/engine.h"

namespace fettle::core {

/// The outcome of this probe's looks at a node with this fault; nullopt: the probe does not notice
/// the fault. A hung node still accepts connections, so the probe of its port notices a timeout
/// only if no other probe looks at the node.
std::optional<Outcome> seen_by(const ServiceSpec& service, const ProbeSpec& probe, Outcome fault);

class VirtualGroup {
 public:
  static constexpr std::size_t kVotersMax = 7;
  /// The time that an act at a host takes, and a message to a receiver.
  static constexpr Duration kActTakes = std::chrono::milliseconds(100);

  /// Called after each entry of the log, with the effects of that entry.
  using Heard = std::function<void(const std::vector<Effect>&)>;

  /// Every node is well until set_seen() says otherwise.
  explicit VirtualGroup(Spec spec, std::uint32_t level = kEngineLevel);
  VirtualGroup(const VirtualGroup&) = delete;
  VirtualGroup& operator=(const VirtualGroup&) = delete;

  void set_heard(Heard heard) { heard_ = std::move(heard); }
  /// From now on the node looks so.
  void set_seen(const std::string& node, const Seen& seen);
  /// A client's command; empty: it was accepted, else why not.
  std::string order(Command command) { return commit(std::move(command)); }
  /// Every act of this step or action ends as a failure with this text.
  void set_fails(const std::string& step_or_action, const std::string& text) {
    fails_[step_or_action] = text;
  }

  /// What the steps print, by their IDs.
  void set_outputs(Texts outputs) { outputs_ = std::move(outputs); }
  void set_firings(const std::string& node, const Firings& firings);
  /// Time passes until `end`; everything that falls due happens at its time.
  void live_until(Time end);

  Time now() const { return now_; }
  const State& state() const { return engine_.state(); }

 private:
  struct Fault {
    Outcome seen = Outcome::Pass;  // requests fare so
    Time since;
    std::map<std::string, Outcome> by_probe;
  };
  /// A member's looks.
  struct Observer {
    Duration ahead{0};  // its clock, so that members look at different times
    Judge judge;
    LookTimes times;
    Time armed = kNever;                          // when its next looks are due
    std::map<std::uint32_t, std::uint32_t> well;  // by target: passes in a row
  };

  void later(Duration delay, std::function<void()> what) {
    due_.emplace(now_ + delay, std::move(what));
  }
  void found(const Spec& spec, std::uint32_t level);
  std::string commit(Command command);
  void carry_out(const Effect& effect);
  void perform(const Task& task);
  TaskResult result_of(const Task& task);
  void move_unit(const StepProgress& step, const Task& task);
  void send(const effect::Send& order);

  void watch();
  void report(const std::string& name, Opinion opinion);
  LookTimes::Now clock_of(const Observer& observer) const;
  void arm(const std::string& name);
  void look(const std::string& name, const LookTimes::Target& target);
  void seen(const std::string& name, const LookTimes::Target& target, const Sample& sample);
  Outcome outcome_of(const std::string& node, const ProbeSpec& probe) const;
  Fault fault_of(const std::string& node) const;

  void look_at_directors(const std::string& host);
  DirectorView view_of(const std::string& host, const DirectorWatch& watch) const;
  Evidence evidence_of(const DirectorWatch& watch, const std::string& node) const;

  Engine engine_{kEngineLevel, {.own_host_observes = false}};
  Time now_;
  std::uint64_t index_ = 0;
  std::multimap<Time, std::function<void()>> due_;  // equal times: in the order of their making
  Heard heard_;
  std::map<std::string, Observer> observers_;
  std::map<std::string, Fault> faults_;                    // by node
  std::map<std::string, std::string> fails_;               // by step or action
  std::set<std::pair<std::string, std::string>> out_;      // by director host: the nodes it has out
  std::set<std::pair<std::string, std::string>> stopped_;  // units, by host, that acts stopped
  Texts outputs_;
  std::map<std::string, Firings> firings_;  // by node
  std::set<TaskKey> open_;                  // acts under way
};

}  // namespace fettle::core
