// CauseWatcher: the one search for the cause of a node's fault, or of its service's outage
// (core/health/diagnoses.h). It reads the responses to this member's probes and the error that
// users get. Of a node on this host it also reads how its process has ended, its log since the last
// good response, and who holds the memory that it lacks. Work loop only.
#pragma once

#include "actions/door.h"
#include "actions/error_line.h"
#include "core/detect/judge.h"
#include "io/loop/timer.h"
#include "probes/host/host_context.h"

namespace fettle::daemon {

class CauseWatcher {
 public:
  struct Calls {
    /// After each change. A diagnosis without findings also says that the fault is over.
    std::function<void(const std::string& node, const core::Diagnosis&)> found;
    /// The log of a node has the fatal GPU error that core::ActivityNeeds has asked about.
    std::function<void(const std::string& node)> gpu_failed;
    std::function<void(const std::string& node)> send_canary;
  };

  /// All outlive it. Only the logs of units on the allow-list are read.
  CauseWatcher(probes::HostContext& host, io::Worker& files, actions::Door& door,
               const core::AllowList& allow, const core::WorkRecords& records, Calls calls)
      : host_(host),
        files_(files),
        door_(door),
        allow_(allow),
        records_(records),
        calls_(std::move(calls)),
        tick_(host.loop()) {}

  void watch(const std::vector<core::Watch>& watches);
  void probed(const core::Sample& sample, const core::Judgement& judgement);
  /// Fettle ends a process of the node, so what its log says from now on is no cause.
  void ends_process_of(const std::string& name);

 private:
  /// Of one fault. It goes on after `is_done`, since a later start may fail.
  struct Search {
    core::Time began;
    core::WallTime since;  // the first line of the log that counts
    core::WallTime until;  // the start of a successor that was just found; zero: none was
    core::Diagnosis found;
    core::Time error_at = core::kNever;  // a request first got an error, and an exit may follow
    bool awaits_canary = false;
    bool is_dead = false;
    bool was_stopped = false;
    bool has_read = false;
    bool is_done = false;   // the first alert need not wait
    core::Time read_at;     // of the next reading; kNever: one is under way
    core::Time read_began;  // of the newest one
    core::Time news_at;     // an earlier reading cannot end the search
    std::unique_ptr<actions::Runtime> log;
  };
  struct Node {
    std::string name;
    std::string service;
    core::PartSpec part;          // the first on this host; without a unit there is no log
    bool has_ended_part = false;  // in this fault, and `part` is that one
    core::Texts errors;
    bool has_canary = false;
    bool sees_users = false;
    bool is_down = false;  // these three by the cluster
    bool has_fault = false;
    core::WallTime outage_at;
    bool fails = false;                               // by this member
    core::WallTime served_at = io::Loop::wall_now();  // a probe
    /// Of the newest process that began after `served_at`; zero: none has.
    core::WallTime started;
    core::ProcessEnds ends;  // the newest of each
    /// Before the newest end of a main process. Its successor may end before its log is read.
    core::ProcessEnds earlier_ends;
    std::uint64_t memory_bytes = 0;
    std::shared_ptr<Search> search;  // null: it has no fault
    core::Diagnosis reported;
    core::Time gpu_search_at;  // for a fatal GPU error of a node that is not down yet
    std::unique_ptr<actions::Runtime> gpu_log;
  };
  /// Shared, so that a job on the worker can tell whether its node or its search is gone.
  using NodePtr = std::shared_ptr<Node>;

  static void note_process(Node& node, const core::Sample& sample);
  void note_failure(Node& node, const core::Sample& sample, const core::Judgement& judgement);
  void follow(const NodePtr& node);
  void begin_search(Node& node);
  void note_error(Node& node);
  void take_users_error(Node& node);
  void tick();
  void report(Node& node);
  static void reopen(Search& search);
  static void take(Search& search, const core::Diagnosis& found);
  static void end_if_complete(Search& search);

  [[nodiscard]] core::Time good_response_at(const Node& node) const;
  [[nodiscard]] bool has_log(const Node& node) const;
  [[nodiscard]] actions::LogEnding ending_between(const Node& node, actions::LogTail window) const;
  void read(const NodePtr& node);
  void take_reading(const NodePtr& node, actions::LogTail window, actions::UnitReading reading);
  void analyse(const NodePtr& node, actions::LogTail window, bool is_start,
               actions::UnitReading reading);
  void end_reading(Node& node);
  void search_gpu_error(const NodePtr& node, core::Time since);

  probes::HostContext& host_;
  io::Worker& files_;
  actions::Door& door_;
  const core::AllowList& allow_;
  const core::WorkRecords& records_;
  Calls calls_;
  std::unordered_map<std::string, NodePtr> nodes_;
  io::Timer tick_;  // while a node has a search
};

}  // namespace fettle::daemon
