// Agent: the group's side of a member without a log: it observes and acts by the word
// of the voters that it has links to, and keeps nothing of the group but what it needs for that.
// Which voter it speaks to does not matter to the group: the leader is reached through any. Owns
// the links and what waits for an answer; group::Agent decides. Calls from the work loop post to
// its own.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/agent/copy_keeper.h"
#include "daemon/agent/last_read.h"
#include "daemon/agent/saved_watches.h"
#include "daemon/agent/uplinks.h"
#include "daemon/common/group_side.h"
#include "daemon/common/outdated_members.h"
#include "group/agent.h"

namespace fettle::daemon {

struct AgentConfig {
  core::MemberFacts facts;  // of this agent
  std::string cluster;
  std::vector<wire::Voter> voters;  // as known at the start; from the first link on the group tells
  std::uint64_t generation = 1;     // the newest that this host has heard of
  std::uint64_t seed = 1;
  /// On the work loop: the group has named other voters than before.
  std::function<void(std::vector<wire::Voter>)> keep_voters = [](const auto&) {};
  std::string data_dir{};                 // for SavedWatches
  std::vector<wire::Voter> configured{};  // the voters as the host configuration has them
  bool stores = true;                     // false: nothing is durable here, so it dials no voter
};

class Agent final : public GroupSide {
 public:
  /// How long a caller waits before it is told that the outcome is not known.
  static constexpr core::Duration kAnswerTimeout = std::chrono::seconds(6);
  /// What waits for a voter's answer, or for a voter, at once.
  static constexpr std::size_t kPendingMax = 4096;
  /// If no voter has told it anything so long after its start, it goes by its saved watches.
  static constexpr core::Duration kRecallsAfter = std::chrono::seconds(4);

  Agent(io::Loop& loop, io::Loop& work, AgentConfig config, std::shared_ptr<io::TlsContext> tls,
        GroupEvents events);
  ~Agent() override;
  Agent(const Agent&) = delete;
  Agent& operator=(const Agent&) = delete;

  /// Before the loop runs.
  void start();

  std::string summary() const override;
  /// The links that are up, TLS handshakes since the start. On its loop.
  const Uplinks& uplinks() const { return uplinks_; }

  void catch_up(std::function<void(bool)> done) override;
  void report(std::vector<core::Opinion> opinions) override;
  void answer(core::TaskKey key, core::TaskResult result) override;
  void applied(std::function<void(Index, core::Time)> done) override;
  void directors(DirectorWatches done) override;
  void report_directors(std::map<std::string, core::DirectorView> views) override;
  void report_replicas(std::map<std::string, core::Replicas> replicas) override;
  /// Nothing is delivered by agents.
  void alert_finished(core::command::AlertFinished) override {}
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
  using WriteDone = std::function<void(Result<core::ClientAnswer>)>;
  using StateDone = std::function<void(Result<wire::StateRead>)>;
  /// A question to a voter: one of the two is set.
  struct Pending {
    std::string voter;
    std::string key;
    WriteDone write;
    StateDone read;
    core::Time deadline;
  };

  group::AgentEdges edges();
  void take_voters(std::vector<wire::Voter> all);
  void take_watches(const wire::Watches& watches);
  void on_down(const std::string& voter);
  void tell_facts();
  void on_frame(const std::string& voter, wire::Frame frame);
  Status on_hello(const wire::Hello& hello);
  std::unexpected<Error> no_voter() const;
  void take_forwarded(const wire::Forwarded& frame);
  void take_state(wire::StateRead read);
  void tell_leader();
  void ask_write(const std::function<wire::Frame(std::uint64_t id)>& make, std::string key,
                 WriteDone done);
  void ask_state(wire::ReadState read, StateDone done);
  void add_pending(std::uint64_t id, Pending pending);
  void give_up(Pending pending);
  void sweep();
  /// On the work loop. `recalled`: no voter answered, and this is what was read last.
  using Recall = std::function<void(Result<api::Rendered>, bool recalled)>;
  void ask_or_recall(wire::ReadState read, std::string key, Recall done);
  void to_work(std::function<void()> message);
  const std::string& self() const { return config_.facts.name; }

  io::Loop& loop_;
  io::Loop& work_;
  AgentConfig config_;
  GroupEvents events_;
  OutdatedMembers outdated_;
  Uplinks uplinks_;
  group::Agent agent_;
  io::Timer sweeper_;
  SavedWatches saved_;
  io::Timer recaller_;
  std::uint64_t next_id_;
  CopyKeeper copy_{loop_, config_.data_dir, std::bind_front(&Agent::ask_state, this)};
  std::map<std::uint64_t, Pending> pending_;
  LastRead last_read_;
  std::string voters_kept_;  // encoded
};

}  // namespace fettle::daemon
