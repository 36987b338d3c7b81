// CauseWatcher: finds the error behind each failing node that this member probes, in the responses
// to its probes and in the log of a node on this host. Work loop only.
#pragma once

#include "actions/door.h"
#include "core/detect/judge.h"
#include "probes/host/host_context.h"

namespace fettle::daemon {

class CauseWatcher {
 public:
  /// An empty diagnosis says that the fault is over.
  using Found = std::function<void(const std::string& node, const core::Diagnosis&)>;
  /// The log of a node has the fatal GPU error that core::ActivityNeeds has asked about.
  using GpuFailed = std::function<void(const std::string& node)>;

  /// All outlive it. Only the logs of units on the allow-list are read.
  CauseWatcher(probes::HostContext& host, io::Worker& files, actions::Door& door,
               const core::AllowList& allow, Found found, GpuFailed gpu_failed)
      : host_(host),
        files_(files),
        door_(door),
        allow_(allow),
        found_(std::move(found)),
        gpu_failed_(std::move(gpu_failed)) {}

  void watch(const std::vector<core::Watch>& watches);
  void probed(const core::Sample& sample, const core::Judgement& judgement);

 private:
  struct Node {
    std::string name;
    core::PartSpec part;          // the first on this host; without a unit there is no log
    bool has_ended_part = false;  // in this fault, and `part` is that one
    core::Texts errors;
    bool is_down = false;  // by the cluster
    bool fails = false;    // by this member
    core::Diagnosis diagnosis;
    core::WallTime served_at = io::Loop::wall_now();
    /// Of the newest process that began after `served_at`; zero: none has.
    core::WallTime started;
    core::Time read_at;  // of the next reading
    std::unique_ptr<actions::Runtime> log;
    core::Time gpu_search_at;  // the same two, for a fatal GPU error of a node that is not down yet
    std::unique_ptr<actions::Runtime> gpu_log;
  };

  void take(Node& node, const core::Diagnosis& found);
  [[nodiscard]] bool has_log(const Node& node) const;
  void search_gpu_error(const std::shared_ptr<Node>& node, core::Time since);
  void read_log(const std::shared_ptr<Node>& node);
  void search(const std::shared_ptr<Node>& node, const actions::UnitReading& reading);

  probes::HostContext& host_;
  io::Worker& files_;
  actions::Door& door_;
  const core::AllowList& allow_;
  Found found_;
  GpuFailed gpu_failed_;
  /// Shared, so that a search on the worker can tell whether its node is gone.
  std::unordered_map<std::string, std::shared_ptr<Node>> nodes_;
};

}  // namespace fettle::daemon
