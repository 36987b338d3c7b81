// Group: runs a group::Voter on the group loop, with real links, timers and a disk. What the work
// loop asks is posted to this loop, and answers are posted back. It decides nothing.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "daemon/common/group_side.h"
#include "daemon/common/log_writer.h"
#include "daemon/common/outdated_members.h"
#include "daemon/voter/links.h"
#include "daemon/voter/readers.h"
#include "daemon/voter/windows.h"
#include "group/voter.h"
#include "io/loop/loop.h"

namespace fettle::daemon {

class Group final : public GroupSide, private group::Host {
 public:
  Group(io::Loop& loop, io::Loop& work, io::Worker& disk, store::GroupStore& store,
        group::Config config, const store::LoadedGroup& loaded, std::shared_ptr<io::TlsContext> tls,
        GroupEvents events);
  ~Group() override;
  Group(const Group&) = delete;
  Group& operator=(const Group&) = delete;

  /// Before the loop runs. Listens for peers if there are any.
  Status start(const std::optional<io::SockAddress>& listen);

  /// One short line for people: what this member is, its nodes, its open incidents.
  std::string summary() const override;
  void catch_up(std::function<void(bool)> done) override;
  void report(std::vector<core::Opinion> opinions) override;
  void answer(core::TaskKey key, core::TaskResult result) override;
  void applied(std::function<void(Index, core::Time)> done) override;
  void directors(DirectorWatches done) override;
  void report_directors(std::map<std::string, core::DirectorView> views) override;
  void report_replicas(std::map<std::string, core::Replicas> replicas) override;
  void alert_finished(core::command::AlertFinished finished) override;
  void write(core::Command command, std::string key, core::Caller caller,
             std::function<void(Result<core::ClientAnswer>)> done) override;
  void read(api::Question question, bool linearizable, api::ReadDone done) override;
  void read_kv(api::KvQuery query, bool linearizable,
               std::function<void(Result<api::KvRead>)> done) override;
  void metrics(std::function<void(Result<api::GroupMetrics>)> done) override;
  void change_members(api::MemberChange change,
                      std::function<void(Result<std::string>)> done) override;
  void transfer(std::string to, std::function<void(Result<std::string>)> done) override;
  void snapshot_file(std::function<void(Result<std::string>)> done) override;
  void use(std::shared_ptr<io::TlsContext> tls) override;
  void take_files(OwnFiles files) override;
  void change_facts(std::function<void(core::MemberFacts&)> change) override;
  void hand_over(std::function<void()> done) override;

 private:
  // As the voter's host.
  core::Time now() const override { return io::Loop::now(); }
  core::WallTime wall() const override { return io::Loop::wall_now(); }
  void at_end_of_turn(std::function<void()> task) override;
  void in_next_turn(std::function<void()> task) override { loop_.post_always(std::move(task)); }
  void set_alarm(core::Time at) override;
  void save(raft::Persist batch) override {
    if (voter_.config().stores) writer_.write(std::move(batch));
  }
  void log(group::Level level, const std::string& line) override;
  void halt(const std::string& why) override;
  void parse(core::Spec spec, std::function<void(Result<core::Spec>)> done) override;
  void watches_changed() override { watches_owed_ = true; }
  void extract_changed(const std::string& extract) override;
  void way_is_new() override;
  void perform(core::OrdersIn::Order order, core::HostClock clock) override;
  void cancel(wire::Cancel order) override;
  void deliver(group::Sending sending) override;
  void agent_reads(const std::string& agent, const wire::ReadState& asked) override;
  void before_apply() override;
  void applied(const group::AppliedEntry& news) override;
  void loaded(const raft::SnapshotMeta& snapshot) override;
  void rights_changed() override;
  void step_is_done() override;

  /// A member without peers or agents sweeps less often while its log stands still.
  void set_resting(bool rests);
  void sweep();
  void restore_alerts_if_due();
  void tell_watches();
  void tell_new_leader(const raft::Entry& first, bool anew);
  void to_work(std::function<void()> message);
  /// From the work loop: `task` runs on this one, and its answer goes back to `done`.
  void ask(group::WriteDone done, std::function<void(group::WriteDone)> task);
  Readers::Asks readers_ask();

  // group_status.cc and metrics.cc: what people are shown
  void remember_term(const raft::Entry& entry);
  /// Of the entry at `index`; 0: from before what this member has applied since its start.
  Term term_at(Index index) const;
  std::int64_t stale_ms() const;
  api::GroupStatus status() const;
  void tell_files(api::GroupStatus& status) const;
  void tell_timing(api::GroupStatus& status) const;
  std::optional<double> rtt_ms(const std::string& peer) const;
  void count(const core::LogEntry& entry, const core::Applied& applied);
  api::GroupMetrics gather() const;
  LinkEvents link_events();
  const std::string& self() const { return voter_.self(); }

  io::Loop& loop_;
  io::Loop& work_;
  GroupEvents events_;
  core::Engine engine_;
  group::Voter voter_;
  group::Network nobody_;
  OutdatedMembers outdated_;
  std::unique_ptr<Links> links_;  // null: this member is alone, or cannot store
  LogWriter writer_;
  Readers readers_;
  Windows windows_;  // asked by a leader
  io::Timer alarm_;
  io::Timer sweeper_;
  bool rests_ = false;
  core::Time restore_alerts_at_;

  bool watches_owed_ = false;    // the work loop's table is not the newest
  bool watches_on_way_ = false;  // or the pause after that is not over
  io::Timer watches_pause_;
  std::vector<core::Event> told_events_;          // of this step, not yet posted
  std::vector<core::effect::KvChanged> told_kv_;  // likewise
  std::map<Index, Term> term_starts_;  // the first entry of each term that was applied here
  core::EventCounts counts_;           // of what was applied anew since this start
  core::Histogram apply_times_{core::work_bounds()};
  core::Histogram apply_work_{core::work_bounds()};
  core::Time apply_began_;
  core::Duration worked_before_{0};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::daemon
