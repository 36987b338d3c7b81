// RequestChecks: what the group must make of its load balancers' reports: diversions, convictions,
// proofs of a hang, and the drain before a restart. The rules are those of the manual
// (docs/explain/detection.md), worked out here from the reports in the state, without
// the engine's functions for them. Told of each entry as somebody applies it first.
#pragma once

#include <map>
#include <set>
#include <string>

#include "core/engine/engine.h"
#include "tests/sim/counts.h"

namespace fettle::sim {

class RequestChecks {
 public:
  explicit RequestChecks(Counts& counts) : counts_(counts) {}

  /// `entry` null: no command.
  void applied(const core::Engine& engine, const core::Applied& applied,
               const core::LogEntry* entry);
  const std::string& violation() const { return violation_; }

 private:
  using Names = std::set<std::string>;
  /// What the readable load balancers of live hosts say of a node.
  struct Reports {
    std::size_t views = 0;
    Names suspecting;
    bool by_canary = false;
    bool convicted = false;  // of errors or 503
    bool errors = false;
    bool serving = false;
    bool running = false;
    bool counted = false;  // each load balancer of the spec says None, Running or Hung
    bool hung = false;     // each says None or Hung, and one Hung
    bool idle = false;     // each has it out and without a request, since it was taken out
  };
  /// What is remembered of a node from earlier entries.
  struct Past {
    core::Verdict verdict = core::Verdict::Unknown;
    core::Time down_since;
    core::Time waits_since;  // it was last healthy, or a request ran there
    core::Time spared_until;
    bool refused = false;  // it was down, and its port or its process was gone
    bool may_restart = false;
    bool convicted = false;
    bool overruled = false;  // convicted, but it serves another load balancer
    bool stalled = false;
    bool held = false;  // suspected, and not diverted
    bool drains = false;
  };

  void broken(const std::string& what);
  static Reports reports_of(const core::State& state, const std::string& name);
  void take_order(const core::State& state, const core::LogEntry& entry);
  std::string why_no_diversion(const core::State& state, const std::string& name) const;
  void check_diversions(const core::State& state, const core::Applied& applied,
                        const Names& diverted);
  void check_events(const core::Applied& applied);
  void check_weights(const core::Engine& engine, const core::Applied& applied,
                     const Names& diverted);
  void check_conviction(const core::State& state, const std::string& name);
  void check_hang(const core::State& state, const core::Applied& applied, const std::string& name);
  bool may_restart(const core::State& state, const std::string& name) const;
  void check_repair(const core::State& state, const core::Run& run);
  bool has_proof_of_hang(const core::State& state, const std::string& name) const;

  Counts& counts_;
  Index index_;
  std::map<std::string, Reports> reports_;  // by node, after the entry
  std::map<std::string, Past> past_;        // by node
  Names diverted_;                          // before the entry
  std::map<std::string, Names> weights_;    // by host: the nodes that it was to divert
  Names clients_;                           // whose command was applied
  std::set<RunId> retried_;                 // a person has ordered them, and needs no proof
  std::string violation_;
};

}  // namespace fettle::sim
