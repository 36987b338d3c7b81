// PartProcesses: the processes of one unit or container on this host. Happy path: its runtime names
// the main process → that is polled until it ends → the runtime names the cause, and later the next
// main process. Failures: no runtime, no such unit, PIDs of another namespace; each is tried again.
// It also follows who ended or started it (core::StopJudge). It only reads. Work loop only.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "core/detect/activity/start_time.h"
#include "core/detect/memory_kills.h"
#include "core/detect/process_exit.h"
#include "core/detect/stop_judge.h"
#include "core/model/model.h"
#include "io/clients/container_answers.h"
#include "io/host/watched_process.h"
#include "io/loop/loop.h"
#include "io/loop/timer.h"

namespace fettle::io {
class ContainerApi;
class ContainerWatch;
class UnitLink;
}  // namespace fettle::io

namespace fettle::probes {

class HostContext;
class WrappedContainer;

class PartProcesses {
 public:
  /// Its runtime tells of a process's end, but only /proc shows that the end has begun. That is
  /// polled closely, except while the engine of `fettle up` is idle.
  static constexpr core::Duration kPollEvery = std::chrono::milliseconds(20);
  static constexpr core::Duration kRestingPollEvery = std::chrono::milliseconds(500);
  static constexpr core::Duration kSampleEvery = std::chrono::seconds(1);
  /// Details are also read unasked in one of so many samples, so that `doctor` knows the devices.
  static constexpr unsigned kDetailsEvery = 30;

  struct Main {
    pid_t pid = 0;
    core::Time began;
    std::string group;  // the unit's name or the container's ID
  };
  struct State {
    bool settled = false;
    std::optional<Main> main;  // the latest that was seen alive
    std::optional<core::EndedProcess> ended;
    core::Time ended_at;
    bool failed = false;      // its runtime says so, and does not start it again
    bool is_absent = false;   // its runtime says that it has no main process
    io::GroupUsage usage;     // without PIDs unless the main process lives
    std::string why_unknown;  // while there are no PIDs
    bool blocked = false;     // that is because a right is missing or the runtime hangs
    core::MemoryKills memory_kills;
    io::OpenDevices devices;  // by the newest details that were read
  };

  /// `unit`: as in core::PartSpec. `address`: the node's. `changed` is called after each change of
  /// state(), never from within a call. It must not destroy this object.
  PartProcesses(HostContext& host, std::string unit, core::Address address,
                core::Duration start_period, std::function<void()> changed);
  ~PartProcesses();
  PartProcesses(const PartProcesses&) = delete;
  PartProcesses& operator=(const PartProcesses&) = delete;

  [[nodiscard]] const State& state() const { return state_; }
  [[nodiscard]] const std::string& unit() const { return unit_; }
  /// core::UnitFacts::command; empty for a container.
  [[nodiscard]] const std::vector<std::string>& command() const { return command_; }
  /// core::UnitFacts::files.
  [[nodiscard]] const std::vector<std::string>& unit_files() const { return unit_files_; }
  /// As it was inspected last. Nothing for a unit.
  [[nodiscard]] const std::optional<io::Container>& container() const { return inspected_; }
  /// The ID of the container that a unit's client runs; empty: none is known.
  [[nodiscard]] const std::string& wrapped_container() const { return included_.id; }
  /// Of a running unit. `by_server` says only that no other process than the main one may notify.
  [[nodiscard]] std::optional<core::ReadyNotice> ready_notice() const { return ready_notice_; }
  [[nodiscard]] core::StopSign stop_sign() const { return stops_.sign(io::Loop::now()); }
  /// Its process has just ended, and its runtime is about to say whether on an order.
  [[nodiscard]] bool awaits_runtime() const { return awaits_runtime_; }
  /// Whether the next samples need GroupUsage::details and `activity`.
  void want_details(bool wanted) { *details_ = wanted; }

 private:
  struct Pollers;

  [[nodiscard]] bool lives() const { return state_.main && !state_.ended; }
  void ask();
  void ask_later();
  void ask_link();
  void ask_container_runtime();
  void watch_container();
  void check_stop_event();
  void take_event(const io::ContainerEvent& event);
  void take_container(const Result<io::Container>& found);
  void judge_container();
  void take_run_facts(const core::RunFacts& facts);
  void runtime_responded();
  void runtime_failed(const Error& error);
  void runtime_names(pid_t pid, const std::string& group, core::ExitCause cause, bool failed);
  bool holds_successor();
  void not_known(std::string why, bool blocked = false);
  void open(const Main& main);
  void watch(const Main& main, const std::shared_ptr<io::MainProcess>& process,
             const io::ProcessGroup& group, const io::GroupUsage& usage);
  void sample(io::ProcessGroup group);
  void follow_container(const io::ProcessGroup& group);
  void take_usage(const io::GroupUsage& usage);
  /// `counts`: of that moment; nothing: they were not read.
  void ends(bool gone, int wait_status, const std::optional<core::MemoryCounts>& counts = {});

  HostContext& host_;
  std::string unit_;
  core::Address address_;
  std::vector<std::string> command_;
  std::vector<std::string> unit_files_;
  std::optional<core::ReadyNotice> ready_notice_;
  std::unique_ptr<WrappedContainer> wrapped_;  // null until a client hides its container
  io::ContainerProcess included_;              // in the samples
  std::function<void()> changed_;
  std::shared_ptr<Pollers> pollers_;
  State state_;
  core::ExitCause cause_;  // of the end of the main process, by its runtime
  std::unique_ptr<io::UnitLink> link_;
  std::unique_ptr<io::ContainerApi> container_;
  bool inspecting_ = false;
  bool outdated_ = false;  // something has happened since that inspection began
  core::StopJudge stops_;
  std::optional<io::Container> inspected_;  // the newest that was found
  io::ContainerEvents events_;              // of that one
  bool removed_ = false;
  bool may_have_heir_ = false;
  std::string invocation_;
  std::optional<core::Time> start_began_;  // a script's heir is no new start
  bool end_is_held_ = false;
  std::uint64_t restarts_ = 0;  // as in core::RunFacts
  bool is_replaced_ = false;    // its runtime has restarted it since the main process was named
  bool awaits_runtime_ = false;
  io::Timer runtime_due_;
  std::shared_ptr<io::ContainerWatch> containers_;
  std::shared_ptr<void> on_events_;
  std::shared_ptr<void> on_containers_;
  std::string listed_;  // its ID and status, as `containers_` had them last
  core::Time unknown_since_;
  io::Timer ask_;
  std::shared_ptr<std::atomic<bool>> details_ = std::make_shared<std::atomic<bool>>(false);
  std::shared_ptr<void> opening_;
  std::shared_ptr<void> polling_;
  std::shared_ptr<void> sampling_;
};

}  // namespace fettle::probes
