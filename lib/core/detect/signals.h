// Signals: what one observer's looks at its nodes mean beside each other, before they are counted.
// Two things are asked in turn, told apart by what they ask about: an engine's own counters
// (progress), and a canary, which is a question like a user's (quality).
//
// - No progress: the engine's counters have stood still (CounterRecord) for kStill. Or, for kStuck:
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
// It enters each sample in the node's WorkRecord, and judges by that. Pure; it has no clock.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/detect/activity/node_activity.h"
#include "core/detect/canary_speed.h"
#include "core/detect/record/service_record.h"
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

  /// `records`: those of this host, which its other judges share.
  explicit Signals(std::shared_ptr<WorkRecords> records = std::make_shared<WorkRecords>())
      : records_(std::move(records)) {}

  /// Forgets all other nodes.
  void watch(const std::vector<Watch>& watches);
  /// What the look counts as; `seen`: what it is by itself.
  Outcome outcome(const std::string& service, const Question& question, const Sample& sample,
                  Outcome seen);
  /// Takes a sample of a probe that affects nothing.
  void only_read(const Question& question, const Sample& sample);
  /// After outcome(), with Judgement::counted.
  void counted(const Sample& sample, Outcome counted);
  /// What the node's probes must yet find out after this sample, so that a hang can be timed.
  ActivityNeeds lacks(const Question& question, const Sample& sample) const;
  /// What the newest counters of the node prove.
  Findings frozen(const std::string& node) const;
  /// The reading of a node on this host, after processes().
  const NodeActivity& activity(const std::string& node) const {
    return nodes_.at(node).activity.value();
  }
  /// Findings::limit.
  std::optional<AppliedLimit> limit(const std::string& node) const;
  /// See NodeActivity::read().
  ActivityNeeds processes(const std::string& service, Sample& sample);
  /// See NodeActivity::gpu_failed().
  void gpu_failed(const std::string& node);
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
  struct Node {
    std::string service;
    std::shared_ptr<ServiceRecord> of_service;
    std::shared_ptr<WorkRecord> record;
    std::optional<NodeActivity> activity;  // if it runs on this host
    std::optional<Options> options;        // of the probe that reads its counters
    std::uint32_t observers = 0;           // how many send canaries
    std::uint64_t life = 0;                // HostReport::life
    bool has_canary = false;               // one has ended
    bool stood = false;                    // it made no progress, and there is no good news since
  };

  Node& node_of(const std::string& service, const std::string& name);
  static Outcome progress(Node& node, const Sample& sample);
  static Outcome counters_unread(Node& node, const Sample& sample, Outcome seen);
  Outcome canary(Node& node, const Sample& sample, Outcome seen);
  static const Options& options_of(const Node& node);
  static bool moves(const Node& node, const Sample& canary);

  std::shared_ptr<WorkRecords> records_;
  std::map<std::string, Node> nodes_;
  std::map<std::string, CanarySpeed> speeds_;  // by service
};

}  // namespace fettle::core
