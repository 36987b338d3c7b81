// NodeProcesses: the processes of one node's parts on this host, shared by the node's probes. It
// asks systemd or the container runtime for each part's main process, and has /proc read on
// another thread. It only reads. Work loop only.
#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/model/time.h"
#include "io/loop/listeners.h"

namespace fettle::probes {

class HostContext;
class PartProcesses;
struct Target;

class NodeProcesses {
 public:
  /// When the newest main process began.
  struct Start {
    core::Time boot;              // CLOCK_BOOTTIME, as io::Loop::now()
    core::Duration monotonic{0};  // CLOCK_MONOTONIC, as in the kernel's log
    friend bool operator==(const Start&, const Start&) = default;
  };

  /// The same object for all probes of the node.
  static std::shared_ptr<NodeProcesses> of(HostContext& host, const Target& target);
  /// Use of().
  NodeProcesses(HostContext& host, const Target& target);
  ~NodeProcesses();
  NodeProcesses(const NodeProcesses&) = delete;
  NodeProcesses& operator=(const NodeProcesses&) = delete;

  /// False for the first moments, until each part's runtime has responded or failed.
  [[nodiscard]] bool is_settled() const;
  /// Sorted, and at most about a second old. Empty: see why_unknown().
  [[nodiscard]] const std::vector<pid_t>& pids() const { return pids_; }
  /// Whether `pid` is one of them, or was within the last minute.
  [[nodiscard]] bool had(pid_t pid) const;
  /// It stays when the process ends. Nothing: no main process was seen yet.
  [[nodiscard]] std::optional<Start> start() const { return start_; }
  /// Why pids() is empty, such as `vllm.service has no main process`; else empty.
  [[nodiscard]] std::string why_unknown() const;

  /// `changed` is called on the loop, never from within, when any of the above has changed, for as
  /// long as the result is held. It must not destroy a probe.
  [[nodiscard]] std::shared_ptr<void> subscribe(std::function<void()> changed);

  /// The local parts that name a unit or container.
  [[nodiscard]] const std::vector<std::unique_ptr<PartProcesses>>& parts() const { return parts_; }
  /// As subscribe(), for each change of a part: about once a second.
  [[nodiscard]] std::shared_ptr<void> subscribe_to_parts(std::function<void()> changed);

 private:
  struct Registry;

  void part_changed();

  std::shared_ptr<Registry> registry_;
  std::vector<std::unique_ptr<PartProcesses>> parts_;
  std::vector<pid_t> pids_;
  std::map<pid_t, core::Time> left_;  // when each former PID was missed
  std::optional<Start> start_;
  std::string why_unknown_;  // as the listeners know it
  bool settled_ = false;     // the same
  io::Listeners<> listeners_;
  io::Listeners<> part_listeners_;
};

}  // namespace fettle::probes
