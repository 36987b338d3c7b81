// Signals: what one observer's looks at its nodes mean beside each other, before they are counted.
// Two things are asked in turn, told apart by what they ask about: an engine's own counters
// (progress), and a canary, which is a question like a user's (quality).
//
// - No progress: the engine's heartbeat did not move for kStill, and each look in that time found
//   work: requests that run or wait there, requests at this host's director of which the node
//   answers none, or a canary that timed out; an engine's gauges may be stale. While it reads a
//   long prompt its memory grows, and the heartbeat may rest (EngineCounters). Or, for kStuck:
//   requests wait, none runs, and none uses memory. It lasts until the heartbeat moves, the process
//   is gone or a canary gets a response: that the clients gave up, or that the counters cannot be
//   read any more, is no good news.
//
// - Frozen: no progress for the limit that StepLimit chooses. Where an engine counts each rank
//   apart, one that stands still beside others that move counts too. The shorter limits need sight
//   of the node's processes, so its host reports those hangs by their probe (NodeActivity).
//
// - Full: a canary was not answered in time, but the heartbeat moved meanwhile. That says nothing
//   against the node, unless neither a queue nor its load explains that: then it crawls. It takes
//   two looks at the counters within one canary.
//
// - Crawls: a canary took far longer than it used to, and the peers' did not (CanarySpeed).
//
// - Nothing to see: the engine has no work, and the node's canary got no answer. The engine may be
//   well, and what is in front of it may hang: it does not speak for the node, as one that works
//   does.
//
// - Asleep: its engine says that it rests, as it was told to. Then a canary that fails is no news.
//
// A counter that is missing, or that a restart set back, says nothing. Pure; it has no clock.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/detect/activity/node_activity.h"
#include "core/detect/canary_speed.h"
#include "core/detect/engine_counters.h"
#include "core/detect/step_limit.h"
#include "core/model/sample.h"
#include "core/model/time.h"

namespace fettle::core {

class Signals {
 public:
  static constexpr Duration kStill = std::chrono::seconds(10);
  static constexpr Duration kStuck = std::chrono::seconds(30);
  /// A node that crawls must do so for this long: a batch of long requests looks the same.
  static constexpr Duration kCrawlsFor = std::chrono::seconds(30);
  static constexpr Duration kWorksFor = std::chrono::minutes(1);

  /// Forgets all other nodes.
  void watch(const std::vector<Watch>& watches);
  /// What the look counts as; `seen`: what it is by itself.
  Outcome outcome(const std::string& service, const Question& question, const Sample& sample,
                  Outcome seen);
  /// What the newest counters of the node prove.
  Findings frozen(const std::string& node) const;
  /// The reading of a node on this host, after processes().
  const NodeActivity& activity(const std::string& node) const { return activities_.at(node); }
  /// Findings::limit.
  std::optional<AppliedLimit> limit(const std::string& node) const;
  /// See NodeActivity::read().
  ActivityNeeds processes(Sample& sample);
  /// See NodeActivity::gpu_failed().
  void gpu_failed(const std::string& node) {
    if (activities_.contains(node)) activities_.at(node).gpu_failed();
  }
  /// The figures behind Crawls or NoProgress.
  std::optional<Measurement> measurement(const std::string& service, const std::string& node,
                                         Outcome outcome) const;
  /// It or one of its ranks makes no progress, and it has a canary that could refute that.
  bool still_stands(const std::string& node) const;
  /// Its heartbeat has moved within kWorksFor.
  bool works(const std::string& node, Time at) const;
  /// See CanarySpeed::warnings() and restarts(); by slow_key() and slow_restart_key().
  std::map<std::string, std::string> warnings() const;
  /// By service.
  std::map<std::string, CanarySpeed>& speeds() { return speeds_; }

 private:
  struct Rank {
    EngineCounters counters;
    std::optional<Time> moved;
    std::optional<Time> still_since;  // with work
  };
  struct Engine {
    EngineCounters counters;  // the newest with a heartbeat
    double waiting = 0;
    Time looked;
    Time read_at, read_before;        // the newest two samples that passed
    std::optional<Time> moves_since;  // the look before the newest that found it moved
    std::optional<Time> still_since;  // with work
    std::optional<Time> stuck_since;
    std::optional<Time> moved;        // the newest sample that found it moved
    std::optional<Time> health_late;  // its newest timeout
    bool stood = false;               // it made no progress, and there is no good news since
    bool owes_canary =
        false;  // one has timed out, and the heartbeat has not moved since it was sent
    bool asleep = false;
    std::map<std::string, Rank> ranks;
    StepLimit steps;
    std::uint64_t life = 0;  // HostReport::life
    bool hung = false;       // NodeActivity::hangs_by_counters()
  };

  Outcome progress(const Sample& sample);
  void counters_unread(const Sample& sample);
  Outcome canary(const std::string& service, const Sample& sample, Outcome seen);
  static void follow_ranks(Engine& engine, const Sample& sample);
  static bool a_rank_stands(const Engine& engine, Duration length);
  CounterFacts facts_of(const std::string& node, Time now) const;
  const Options& options_of(const std::string& node) const;
  bool asked_in_vain(const std::string& node) const;
  bool sleeps(const std::string& node) const;
  bool moves(const Sample& canary) const;

  std::map<std::string, Engine> engines_;           // by node
  std::map<std::string, NodeActivity> activities_;  // by node on this host
  std::map<std::string, Options> options_;          // by node: of the probe that reads its counters
  std::map<std::string, bool> in_vain_;        // by node: its newest canary got no answer in time
  std::map<std::string, CanarySpeed> speeds_;  // by service
  std::map<std::string, std::uint32_t> observers_;  // by node: how many send canaries
};

}  // namespace fettle::core
