// ChangeWatcher: records each good start of a unit on this host, and finds what has changed since
// then while its node fails (io/host/start_record.h). Work loop only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/detect/judge.h"
#include "core/detect/record/service_record.h"
#include "io/clients/container_api.h"
#include "io/host/start_reader.h"
#include "io/loop/blocking_call.h"
#include "io/loop/worker.h"
#include "probes/host/host_context.h"
#include "probes/probe.h"

namespace fettle::probes {
class PartProcesses;
}  // namespace fettle::probes

namespace fettle::daemon {

class ChangeWatcher {
 public:
  using Found = std::function<void(const std::string& node, const core::Diagnosis&)>;

  /// Blocks: make it before the loop runs. All outlive it.
  ChangeWatcher(probes::HostContext& host, io::Worker& files, const core::WorkRecords& records,
                Found found);

  void watch(const std::vector<core::Watch>& watches);
  void probed(const core::Sample& sample, const core::Judgement& judgement);
  /// Passes CauseWatcher's diagnosis on with the changes, and again whenever those differ. It stays
  /// pending until they were read once.
  void complete(const std::string& name, const core::Diagnosis& cause);

 private:
  /// Destroying it ends its reading.
  struct Part {
    std::unique_ptr<io::ContainerApi> runtime;
    std::optional<io::BlockingCall> call;
    bool is_reading = false;
    core::Time read_at;                  // of the next reading
    std::string input;                   // of the newest one; another makes the next due at once
    std::optional<std::string> changes;  // nothing: they were not read in this fault
  };
  struct Node {
    probes::Target target;
    bool has_canary = false;
    bool fails_by_cluster = false;
    bool fails_here = false;
    core::Time failing_since = core::kNever;  // by either
    core::Diagnosis cause;
    core::Diagnosis reported;
    core::Time doubted_at = io::Loop::now();  // a probe failed, or the node did
    std::map<std::string, Part> parts;        // by unit; for one fault, or one time without any
  };

  void follow(Node& node);
  void add_changes(Node& node, core::Diagnosis& diagnosis);
  [[nodiscard]] bool has_served(const Node& node, core::Time started) const;
  void record_start(Node& node, const probes::PartProcesses& processes);
  void read_changes(Node& node, const probes::PartProcesses& processes,
                    const io::StartRecord& good);
  io::ContainerApi& runtime_for(Part& part, const std::string& container);
  void read(Part& part, const std::string& key, std::function<void()> work,
            std::function<void()> done);
  void save(io::StartRecord record);

  probes::HostContext& host_;
  io::Worker& files_;
  const core::WorkRecords& records_;
  Found found_;
  std::string boot_id_;
  io::GoodStarts starts_;
  std::map<std::string, Node> nodes_;  // those with a unit on this host
};

}  // namespace fettle::daemon
