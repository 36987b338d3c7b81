// Duties: what a leader does with its members' words and the engine's decisions. Reports, views,
// answers and facts are proposed, each once, and only what is new of them. Orders go to hosts once
// a majority has confirmed, after the entry that decided them, that this member still leads; and
// again until the group has their answer, for a connection may have swallowed either. Also who is
// lost or back, and the engine's level. Pure: words and the host's clock in, effects out;
// group/voter.h drives it.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/driver/contact.h"
#include "core/driver/hearing.h"
#include "core/driver/reach.h"
#include "core/engine/engine.h"
#include "core/planned/drills.h"

namespace fettle::core {

namespace duties {
struct Propose {
  Command command;
};
/// A majority is to confirm that this member leads; Duties::confirmed() follows.
struct Confirm {
  std::uint64_t token = 0;
};
/// To the task's host. `finished_below`: every attempt decided below it is closed.
struct Order {
  Task task;
  Index finished_below;
  std::string via;     // whose link to the host it takes: this member's own, or another voter's
  bool again = false;  // it was sent before
};
/// Likewise: it is to stop, and to say so.
struct Recall {
  TaskKey key;
  Fence fence;
  std::string reason;
  std::string via;
};
using Effect = std::variant<Propose, Confirm, Order, Recall>;
}  // namespace duties

class Duties {
 public:
  using Effects = std::vector<duties::Effect>;

  /// Open orders are sent again this often.
  static constexpr Duration kAgainEvery = std::chrono::seconds(1);
  /// Facts of agents in one entry, and when what was proposed of one is proposed again.
  static constexpr std::size_t kFactsPerEntry = 512;
  static constexpr Duration kFactsAgainAfter = std::chrono::seconds(2);
  /// One agent says something new of itself at most so often: each time every voter works.
  static constexpr Duration kNewFactsEvery = std::chrono::seconds(5);
  /// Opinions of one observer, and answers, that wait until this member leads surely.
  static constexpr std::size_t kEarlyMax = 4096;
  /// Answers that are remembered as known: a host that is asked again while its answer is on its
  /// way gives it twice.
  static constexpr std::size_t kAnsweredMax = 1024;

  /// `engine` outlives it.
  Duties(const Engine& engine, std::string self, Contact contact = Contact());

  /// This member was elected in `term`: from now on others tell it what they see.
  void elected(Time now, Term term);
  /// And it has applied all that it was left.
  Effects begin(Time now);
  /// It leads no more: what it proposed may or may not be committed by the next one.
  void end();
  bool leads() const { return leads_; }
  bool elected_in(Term term) const { return elected_ && term_ == term; }

  /// The entry was applied: from here on the state says what is known of it.
  void applied(const Command& command);
  /// What the engine decided by an entry.
  Effects decided(const std::vector<Effect>& effects);
  /// A proposal was refused. `heard`: it was a command::Heard.
  void refused(bool heard);
  Effects confirmed(std::uint64_t token, bool ok);

  /// True: propose_heard() is due, at the end of the turn, with whatever else comes in it.
  bool hears(const command::ReportOpinions& report);
  bool hears(const command::ReportDirectors& report);
  bool hears(const command::TaskFinished& answer);
  Effects propose_heard();
  Effects hears(std::vector<MemberFacts> said);
  Effects hears(const command::StateHash& said);

  /// A link to the member is up, or down.
  Effects up(Time now, const std::string& member);
  Effects down(Time now, const std::string& member);
  /// Nothing comes from the voter (Contact::kSilentAfter), or something does.
  void set_silent(Time now, const std::string& voter, bool silent) {
    contact_.set_silent(voter, silent, now);
  }
  Effects hears(Time now, const std::string& voter, const AgentLinks& links);
  const Reach& reach() const { return reach_; }

  /// By the calendar: for how long each maintenance window is still open; 0: it is closed. Only
  /// what the group does not know is proposed.
  Effects keep_windows(WallTime now, const std::map<std::string, Duration>& left) const;

  /// Likewise: which drills are due, and which playbooks are to ask from now on.
  Effects keep_drills(WallTime now, const std::map<std::string, DrillClock>& clocks) const;

  /// Now and then: what falls due by this host's clock.
  Effects tick(Time now);
  /// When (engine time) a Wake is to be proposed; kNever: nothing is due, or one is on its way.
  Time wake_at() const;
  Effects wake();

 private:
  struct Proposed {
    MemberFacts facts;
    Time at;
  };
  struct Orders {
    std::vector<Effect> decided;
    std::size_t turn = 0;  // 0: the first time
  };
  /// Of one observer, by node.
  struct Told {
    std::string incarnation;
    std::map<std::string, Opinion> opinions;
  };

  Effects find_sender(const std::string& key) const;
  Effects confirm(std::vector<Effect> orders, bool again);
  Effects moved(Time now, const Reach::News& news);
  void keep_early(const command::ReportOpinions& report);
  std::string way_to(const std::string& host, std::size_t turn) const;
  std::vector<Effect> open_at(const std::set<std::string>& hosts) const;
  std::vector<MemberFacts> agents_news(Time now);
  void tell_asked(Time now);

  const Engine& engine_;
  std::string self_;
  Term term_;  // it was elected in
  bool elected_ = false;
  bool leads_ = false;
  Contact contact_;
  Reach reach_;
  std::map<std::string, Proposed> proposed_facts_;  // of agents
  std::uint64_t token_ = 0;
  std::map<std::uint64_t, Orders> confirming_;
  Time sent_;             // all open orders
  std::size_t turn_ = 0;  // grows whenever orders are sent again: each time by another way
  std::map<std::string, Told> early_;  // by observer
  std::map<TaskKey, TaskResult> early_answers_;
  std::map<std::string, command::StateHash> early_hashes_;     // by voter
  std::set<TaskKey> answered_;                                 // applied; the newest
  std::map<std::string, std::map<std::string, Asked>> asked_;  // by host, service: not told yet
  Time asked_told_;

  Hearing hearing_;
  // Proposed, and not applied yet.
  bool wake_ = false;
  bool raise_ = false;
  bool refused_ = false;
  bool heard_refused_ = false;
};

}  // namespace fettle::core
