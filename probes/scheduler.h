// Scheduler: lets the probes of every watched node look when core::LookTimes says so. Owns the
// probes and one timer.
//
// While a few nodes are well and have no traffic, it rests: the probes that fall due within one
// kRestingStep run together at its end. That keeps their intervals, and saves most wake-ups. Only
// the quick probes at a load balancer run less often then, and they have nothing new to read.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/detect/judge.h"
#include "core/detect/look_counts.h"
#include "core/detect/look_times.h"
#include "core/model/sample.h"
#include "io/loop/timer.h"
#include "probes/probe.h"

namespace fettle::probes {

class Scheduler {
 public:
  /// A look that begins this long after it was due, or a whole interval, is late by our own fault.
  static constexpr core::Duration kLate = core::Judge::kLoopLagMax;
  static constexpr core::Duration kRestingStep = std::chrono::milliseconds(500);
  /// Takes the sample, and answers what it counts as and whether to look again after confirm_gap.
  /// Must not call watch().
  using OnSample = std::function<core::Judgement(const core::Sample&)>;

  Scheduler(ProbeContext context, OnSample on_sample);
  Scheduler(const Scheduler&) = delete;
  Scheduler& operator=(const Scheduler&) = delete;

  /// Replaces what is watched; a (node, revision) that stays keeps its probes and connections.
  /// Answers what could not be made, as sentences.
  std::vector<std::string> watch(const std::vector<core::Watch>& watches);

  /// See core::LookTimes::hurry().
  void hurry(const std::string& node, core::Duration gap, core::Question which = core::kCanary);
  /// All probes of the node run now.
  void alarm(const std::string& node);
  /// Ends its rest, or puts that off: a load balancer has traffic, or a probe has failed.
  void stir(core::Duration lasts = std::chrono::seconds(3));

  /// As its probes have it.
  ProbeContext& context() { return context_; }

  /// Of every look since the start.
  const core::LookCounts& counts() const { return counts_; }

 private:
  using Target = core::LookTimes::Target;

  void arm();
  void run_due();
  void finished(const Target& target, core::Time began, Look look);

  std::map<std::string, core::CanaryHints> hints_;         // by node
  std::map<std::string, core::AgreementHints> agreement_;  // by node
  ProbeContext context_;
  OnSample on_sample_;
  core::LookCounts counts_;
  io::Timer timer_;
  bool may_rest_ = false;  // the watched probes allow it
  core::Time rests_from_;
  core::Time rested_until_;  // no probe counts as late before this
  core::LookTimes times_;
  std::vector<std::unique_ptr<Probe>> probes_;        // by Target::id
  std::vector<std::string> services_;                 // of their nodes
  std::vector<std::shared_ptr<NodeRecord>> records_;  // of their nodes; null without a canary
};

}  // namespace fettle::probes
