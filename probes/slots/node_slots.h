// NodeSlots: the slots of one node, for its probe `engine`: those of llama-server itself, or those
// of Ollama's runners. A request for /slots keeps a server from sleeping, so the probe sends one
// only while needs_reading().
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "io/loop/blocking_call.h"
#include "io/loop/timer.h"
#include "probes/host/node_processes.h"
#include "probes/probed_node.h"
#include "probes/slots/runners.h"
#include "probes/slots/slot_reader.h"

namespace fettle::probes {

class NodeSlots {
 public:
  using Done = std::function<void()>;

  NodeSlots(const Target& target, ProbeContext& context);

  /// A user or a canary waits there, its processes compute or have changed, or the last reading did
  /// not find it idle. Always, if its users are not seen and its flags show that it never sleeps.
  /// Call it once for each probe.
  [[nodiscard]] bool needs_reading();
  /// Each of these calls `done` once within `timeout`, never from within. `query` names a router's
  /// model, or is empty.
  void read_node(const std::string& query, core::Duration timeout, Done done);
  void read_runners(core::Duration timeout, Done done);
  /// The server has not responded to the request that precedes the one for its slots.
  void unanswered() {
    for (auto& [id, reader] : readers_) reader.unanswered();
  }
  void skip(Done done) { timer_.start(core::Duration{0}, std::move(done)); }

  /// The last reading has the slots of every server.
  [[nodiscard]] bool are_known() const;
  /// What a probe reports of runners whose slots are not known.
  [[nodiscard]] Look why_unknown() const;
  [[nodiscard]] bool is_silent() const;
  [[nodiscard]] bool has_multimodal_runner() const { return multimodal_; }
  /// Adds the last reading to `look`. The slots must be known.
  void add_to(Look& look);

 private:
  bool processes_work();
  void follow_runners(std::vector<core::RunnerReading> runners);
  void read_each(Result<Runners> runners, core::Duration timeout, Done done);

  Target target_;
  ProbeContext& context_;
  ProbedNode node_;
  std::shared_ptr<NodeProcesses> processes_;  // null: the node is on another host
  std::vector<pid_t> pids_;
  core::Duration cpu_{0};
  core::Time cpu_at_;
  std::map<std::uint64_t, SlotReader> readers_;  // by a runner's PID, or the hash of a query
  std::size_t awaited_ = 0;
  std::string problem_;  // with the runners
  bool multimodal_ = false;
  core::SlotCounters counters_;
  io::Timer timer_;
  std::optional<io::BlockingCall> search_;
};

}  // namespace fettle::probes
