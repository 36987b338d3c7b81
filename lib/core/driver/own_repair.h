// OwnRepair: how a host judges and restarts its nodes while it has no leader. It has no rules of
// hangs or restarts. It runs a private Engine on the newest extract of the cluster's state
// (host_extract.h), and feeds it the host's own probes. That engine is dropped when a leader is
// back; the journal of its restarts stays for a while (restart_journal.h).
//
// Pure: the clocks, the disk and the actions are its Edges. fettled and the simulator drive it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/driver/restart_journal.h"
#include "core/engine/engine.h"

namespace fettle::core {

class OwnRepair {
 public:
  /// An election takes less.
  static constexpr Duration kJudgesAfter = std::chrono::seconds(5);
  /// A restart or an upgrade of a voter's fettled takes less.
  static constexpr Duration kRepairsAfter = std::chrono::seconds(30);
  /// The journal is cleared once the host has had a leader for so long.
  static constexpr Duration kJournalKept = std::chrono::hours(1);
  /// The private engine numbers its incidents and runs from here, apart from the cluster's.
  static constexpr std::uint64_t kFirstNumber = 900'000'001;

  /// None of them may call OwnRepair, or a `done`, before it has returned.
  struct Edges {
    std::function<Time()> now;  // monotonic; it may begin anew with each process
    std::function<WallTime()> wall;
    std::function<std::vector<Opinion>()> opinions;
    /// Replaces the saved bytes durably; empty ones remove them. One call at a time.
    std::function<void(std::string bytes, std::function<void(Status)> done)> save;
    std::function<void(const Task&, Duration within, std::function<void(TaskResult)> done)> act;
    /// Stops that action, if it runs. Its `done` still follows.
    std::function<void(const TaskKey&)> cancel;
    std::function<void(const Event&)> happened;
  };

  /// It begins without a leader.
  OwnRepair(std::string self, Edges edges);
  /// Takes what an earlier process has saved. After an error a freeze may be lost, so the host
  /// restarts nothing until it has had a leader.
  Status load(std::string_view bytes);

  /// Takes an encoded extract. One that is no newer than the last is ignored. An empty one says
  /// that this member was removed from the cluster.
  Status take_extract(const std::string& bytes);
  void set_led(bool led);
  /// False: the host still judges its nodes, and restarts none.
  void set_enabled(bool enabled);
  void take_views(const std::map<std::string, DirectorView>& views);
  /// About twice a second.
  void tick();

  /// Handles a freeze or its end for this host alone. `done` follows once that is durable. False:
  /// the command is for the cluster.
  bool take_order(const Command& command, const std::function<void(Result<ClientAnswer>)>& done);
  /// The result of a leader's task that must not be carried out; nothing: it may be.
  [[nodiscard]] std::optional<TaskResult> instead_of(const Task& task) const;

  /// What the host is to probe, given what the cluster has assigned to it.
  [[nodiscard]] std::vector<Watch> watches(std::vector<Watch> assigned) const;
  /// Whether watches() has changed since the last call.
  bool take_watches_changed() { return std::exchange(watches_changed_, false); }
  /// The private engine's state; null while there is none.
  [[nodiscard]] const State* view() const { return engine_ ? &engine_->state() : nullptr; }
  /// Nothing: it has a leader.
  [[nodiscard]] std::optional<Duration> leaderless_for() const;
  /// Its restarts and freezes.
  [[nodiscard]] MemberReport report() const;

 private:
  /// Its times are of now(), which goes on across restarts of fettled.
  struct Saved {
    Time at;
    WallTime wall;
    State extract;
    Duration engine_ahead{0};  // of now()
    std::string resume;        // an extract of the private engine, which has its counts of restarts
    std::vector<FreezeState> freezes;  // set at this host
    RestartJournal journal;
    bool incomplete = false;  // load() has failed

    template <typename Archive>
    friend void fields(Archive& ar, Saved& v) {
      ar(v.at, v.wall, v.extract, v.engine_ahead, v.resume, v.freezes, v.journal.units,
         v.incomplete);
    }
  };

  [[nodiscard]] Time now() const { return edges_.now() + clock_shift_; }
  [[nodiscard]] Time engine_time() const { return now() + saved_.engine_ahead; }
  void start_engine();
  void stop_engine();
  void keep_progress();
  ClientAnswer apply(Command command);
  void perform(const Task& task);
  void restart(const Task& task, const std::function<void(TaskResult)>& answer);
  void save(std::function<void(Status)> then = nullptr);

  std::string self_;
  Edges edges_;
  Saved saved_;
  Duration clock_shift_{0};
  bool enabled_ = true;
  bool led_ = false;
  Time since_;  // of `led_`, by Edges::now
  std::optional<Engine> engine_;
  std::uint64_t engines_ = 0;              // started so far; a result belongs to one of them
  std::uint64_t progress_ = 0;             // the digest of Saved::resume
  std::uint64_t next_run_ = kFirstNumber;  // so that no two of them use one TaskKey
  std::vector<Task> due_;
  bool watches_changed_ = false;
  bool saving_ = false;
  bool unsaved_ = false;
  std::vector<std::function<void(Status)>> awaiting_save_;
};

}  // namespace fettle::core
