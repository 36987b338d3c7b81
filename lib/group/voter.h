// Voter: a member that holds the log. It joins Raft, the engine and a leader's duties, and decides
// what goes to whom. It reads no clock and touches no socket or disk: those are its Host and its
// Network. daemon/group and the simulator drive this same class.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/driver/duties.h"
#include "core/driver/engine_clock.h"
#include "core/driver/reach.h"
#include "core/driver/relay.h"
#include "core/engine/engine.h"
#include "group/acquaintance.h"
#include "group/callers.h"
#include "group/distress.h"
#include "group/host.h"
#include "group/limping.h"
#include "group/told_watches.h"
#include "raft/timing.h"

namespace fettle::group {

class Voter {
 public:
  /// `engine` is empty; it and `host` outlive the voter.
  Voter(Config config, const raft::Start& loaded, core::Engine& engine, Host& host);
  Voter(const Voter&) = delete;
  Voter& operator=(const Voter&) = delete;

  LinkEvents link_events();
  /// `links` tell link_events(), from now on.
  void start(Network& links);

  // Time and the disk.
  void on_alarm();
  /// A few times a second.
  void tick();
  void saved(std::uint64_t batch);
  /// A leader whose loop or disk limps hands over (group/limping.h).
  void tend_health(core::Duration lag, std::optional<core::Duration> write);
  /// It has no peer, so it sends no heartbeats and checks no quorum.
  [[nodiscard]] bool leads_alone() const;
  core::Duration patience() const { return Limping::patience_of(timing().election_timeout); }
  /// As core::Duties::keep_windows() and keep_drills().
  void keep_calendar(const std::map<std::string, core::Duration>& windows,
                     const std::map<std::string, core::DrillClock>& drills);

  // Reports from its own host.
  void report(std::vector<core::Opinion> opinions);
  void report_directors(std::map<std::string, core::DirectorView> views);
  void report_replicas(std::map<std::string, core::Replicas> replicas);
  void answer(const core::TaskKey& key, core::TaskResult result);
  void alert_finished(core::command::AlertFinished finished);
  void change_facts(const std::function<void(core::MemberFacts&)>& change);
  /// Its files were read again. Without a spec the one of before stays.
  void take_files(core::MemberFacts facts, std::optional<core::Spec> spec, AgentRights rights);
  /// Proposes their spec, if they are the spec.
  void apply_files();

  // What clients ask; the answer may come from within the call.
  void write(core::Command command, std::string key, WriteDone done, core::Caller caller = {});
  void read(bool linearizable, ReadReady ready);
  void change_members(const core::MemberChange& change, WriteDone done);
  void transfer(const std::string& to, WriteDone done);
  /// This member stops: if it leads, another one is to.
  void hand_over(const std::function<void()>& done);

  const std::string& self() const { return config_.facts.name; }
  const Config& config() const { return config_; }
  const raft::Raft& raft() const { return raft_; }
  const Acquaintance& acquaintance() const { return acquaintance_; }
  const Callers& callers() const { return callers_; }
  const core::Reach& reach() const { return duties_.reach(); }
  const raft::Timing& timing() const { return timing_.timing(); }
  Index applied() const { return applied_; }
  /// It leads, and has applied all that the leaders before it left.
  bool leads() const { return duties_.leads(); }
  bool files_are_spec() const;
  /// For the operator: who has taken over from this voter, and how to join. Empty: nobody has.
  const std::string& takeover_notice() const { return takeover_notice_; }
  std::vector<std::string> out_of_reach() const;
  /// As the leader measures it.
  std::optional<raft::Instant> quorum_round_trip() const;
  core::Time leader_heard() const { return leader_heard_; }
  std::uint64_t leader_changes() const { return leader_changes_; }
  std::uint64_t dropped_relays() const { return dropped_relays_; }

 private:
  struct SavedState {
    Index index;
    std::string data;
    std::size_t log_bytes;  // applied between the last snapshot and this state
  };

  // voter.cc: Raft's steps and the log's entries
  void step(raft::Input input);
  void carry_out(raft::Output output);
  void follow_leader();
  void halt(const std::string& why);
  void load(const raft::Snapshot& snapshot);
  void restore(const raft::Snapshot& snapshot);
  void caught_up();
  void rights_changed();
  bool log_has_grown(std::uint64_t times) const;
  void keep_hashed_state();
  bool waits_for_agreement() const;
  SavedState saved_state() const { return {applied_, engine_.save(), log_bytes_}; }
  void compact();
  void compact_to(SavedState state);
  void apply(const raft::Entry& entry);
  bool removes_or_moves(const raft::Entry& entry) const;
  void command_applied(const core::Command& command, bool own);
  void carry_out(const core::Effect& effect, bool anew);
  void set_alarm();
  core::Time stamp() const { return clock_.read(host_.now()); }

  // leading.cc
  void lead_as_elected();
  void begin_to_lead();
  void found_engine();
  void propose_what_is_known();
  void rejected(const raft::Rejected& rejected);
  void tend_duties();
  void find_silent_peers();
  void carry_out(core::Duties::Effects effects);
  void carry_out(core::duties::Order& order);
  void carry_out(core::duties::Recall& order);
  std::optional<core::Time> engine_time() const;
  /// What members say in one turn is proposed at its end.
  template <typename Word>
  void hears(const Word& word) {
    if (duties_.hears(word)) host_.at_end_of_turn([this] { carry_out(duties_.propose_heard()); });
  }

  // asking.cc
  Status check_proposal(const core::LogEntry& entry, std::size_t bytes) const;
  void propose(core::Command command, std::string client = "", WriteDone done = nullptr,
               core::Caller caller = {});
  void forward(std::uint64_t id, const wire::Frame& frame, WriteDone done, std::string key = "");
  void confirm_read(std::uint64_t token);
  void ask_new_leader();
  void read_done(const raft::ReadDone& read);
  void hand_over_for_maintenance();
  void transferred(const raft::Transferred& transferred);
  void read_anew(core::Command command, const WriteDone& done,
                 std::function<void(core::Command)> then);
  bool may_ask(const std::string& peer, std::uint64_t id);
  WriteDone reply_to(const std::string& peer, std::uint64_t id);

  // reporting.cc
  bool tell_leader(const wire::Frame& frame);
  void way_is_new();
  void tell_hash();
  void tell_hash_again();
  void send_alert(const core::effect::Send& order);
  void tell_finished(const core::command::AlertFinished& finished);
  void tell_finished_alerts();
  void alert_applied(const core::command::AlertFinished& told);
  void watch_leadership();
  void watch_disk();
  void send_distress(Distress& distress, const std::string& kind, const std::string& trouble,
                     const std::string& over);

  // own_files.cc
  void tell_facts();
  Status fit_to_files(core::Command& command) const;

  // peers.cc
  bool is_member() const { return raft::find_server(raft_.configuration(), self()) != nullptr; }
  Status on_hello(const wire::Hello& hello);
  Status on_agent_hello(const wire::Hello& hello);
  void notice_takeover(const wire::Hello& hello);
  void refused_by(const std::string& peer, const wire::Refused& refusal);
  void unreachable(const std::string& peer);
  void found_if_agreed();
  void link_to_peers();
  void configuration_changed();
  void drop_other_incarnations();
  void on_up(const std::string& peer);
  void on_down(const std::string& peer);
  void on_opened(const std::string& peer);
  void tend_timing();
  void record_new_addresses();

  // agents.cc
  void agent_up(const wire::Hello& hello);
  void agent_down(const std::string& agent);
  void agent_frame(const std::string& agent, wire::Frame frame);
  void agent_renews(const std::string& agent, const wire::Hello& hello);
  void agent_asks(const std::string& agent, wire::Forward& frame);
  void refuse_agent(const std::string& agent, const wire::Frame& frame, const Error& why);
  void pass_up(const std::string& agent, wire::Frame frame);
  void take_from_agent(const std::string& agent, wire::Frame frame);
  bool send_to(const std::string& member, const wire::Frame& frame);
  void send_by(const std::string& via, const std::string& host, const wire::Frame& frame);
  void tell_links(const wire::AgentLinks& links);
  void tell_all_links();
  wire::Led led() const;
  void tell_agents_of_leader();
  void tell_agents(std::vector<std::string> agents);
  void tell_agents_watches();
  void tend_agents();

  // frames.cc: what peers say; any other frame means nothing to a voter
  void on_frame(const std::string& peer, wire::Frame frame);
  void on_time(core::Time said, core::Time asked);
  void on(const std::string& peer, wire::Hello& frame);
  void on(const std::string& peer, wire::Raft& frame);
  void on(const std::string& peer, wire::Report& frame);
  void on(const std::string& peer, wire::Forward& frame);
  void on(const std::string& peer, wire::Forwarded& frame);
  void on(const std::string& peer, wire::Perform& frame);
  void on(const std::string& peer, wire::Cancel& frame);
  void on(const std::string& peer, wire::Answer& frame);
  void on(const std::string& peer, wire::ReadIndex& frame);
  void on(const std::string& peer, wire::ReadIndexReply& frame);
  void on(const std::string& peer, wire::Directors& frame);
  void on(const std::string& peer, wire::ChangeMembers& frame);
  void on(const std::string& peer, wire::HandOver& frame);
  void on(const std::string& peer, wire::AgentLinks& frame);
  void on(const std::string& peer, wire::Relay& frame);
  void on(const std::string& peer, wire::Hashed& frame);

  Config config_;
  Host& host_;
  Network* links_ = nullptr;
  core::Engine& engine_;
  raft::Raft raft_;
  Acquaintance acquaintance_;
  core::Duties duties_;
  Distress no_leader_;
  Distress disk_hangs_;
  bool caught_up_ = false;                 // the log of the start is applied
  std::optional<core::Spec> logged_spec_;  // until then, once a page needs it
  raft::TimingChooser timing_;
  core::EngineClock clock_;
  core::HostClock host_clock_;
  core::OrdersIn orders_in_;
  core::Relay relay_;
  ToldWatches told_watches_;
  Callers callers_;
  Limping limping_;
  core::Time hands_over_at_;  // for a maintenance, no sooner than then
  std::size_t hand_overs_ = 0;
  std::string takeover_notice_;
  std::map<std::string, core::Time> peers_heard_;  // their newest frames, while these are recent

  // The log.
  std::deque<raft::Input> inputs_;        // the first one is being carried out
  std::vector<raft::Propose> proposals_;  // of this turn
  Index applied_;
  Index loaded_index_;              // of the log's last entry at the start
  Term loaded_term_;                // likewise
  Index compacted_;                 // what Raft was handed a snapshot of last
  std::uint64_t decisions_ = 0;     // Config::compact_decisions, since a state was last saved
  std::size_t log_bytes_ = 0;       // applied since then
  std::uint64_t saving_ = 0;        // the newest batch
  std::uint64_t saved_ = 0;         // the newest durable one
  std::uint64_t saved_before_ = 0;  // the same at the last tick
  bool halted_ = false;
  bool refused_ = false;        // Raft did not take a proposal of this member's own
  bool facts_changed_ = false;  // in this step: links may be another incarnation's
  bool was_member_ = false;     // for the log's lines alone
  bool told_waits_ = false;     // likewise

  std::optional<SavedState> next_snapshot_;  // waits until most voters agree on its hash
  bool snapshot_is_outdated_ = false;        // in this step

  // The leader.
  std::pair<std::string, Term> followed_;
  core::Time leader_heard_;
  std::optional<raft::Instant> leader_quorum_;                // what it said of its majority last
  std::map<core::TaskKey, core::TaskResult> unsent_answers_;  // there was no way to it
  std::map<std::string, core::command::AlertFinished> finished_alerts_;  // not in the log yet
  core::Time told_alerts_;                                               // all of these
  std::uint64_t leader_changes_ = 0;
  std::uint64_t dropped_relays_ = 0;

  // Begins by chance: a peer's late reply to what this member asked before its last start names a
  // number that is not used again.
  std::uint64_t next_token_ = config_.seed;
  std::uint64_t heard_token_ = 0;                      // of the newest command::Heard
  std::map<std::uint64_t, std::uint64_t> confirming_;  // by read token: that of duties_
  std::map<std::uint64_t, std::pair<std::string, std::uint64_t>> peer_reads_;  // the peer, its id
  std::size_t parsing_ = 0;  // specs of other members that the host reads now
};

}  // namespace fettle::group
