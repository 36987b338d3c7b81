// Agent: a member without a log. It decides by way of which voter it speaks to the leader, whose
// word on what to watch is the newest, and when an order may begin. daemon/agent and the simulator
// drive this same class.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/act/host_clock.h"
#include "core/act/orders_in.h"
#include "core/driver/way_up.h"
#include "group/wire.h"

namespace fettle::group {

struct AgentEdges {
  // Its links to a few voters.
  std::function<void(const std::string& voter, const wire::Frame&)> send;
  std::function<void()> ask_time;
  std::function<void(std::vector<wire::Voter>)> set_voters;
  /// Another voter is to be tried in its place.
  std::function<void(const std::string& voter)> give_up;
  // Its host, as in group/host.h.
  std::function<void()> way_is_new;
  std::function<void(std::vector<core::Watch>)> watch;
  std::function<void(core::OrdersIn::Order, core::HostClock)> perform;
  std::function<void(wire::Cancel)> cancel;
  /// Before `watch`, with all that a voter has told.
  std::function<void(const wire::Watches&)> told = [](const wire::Watches&) {};
};

class Agent {
 public:
  /// If its voters reach no leader for so long, others may.
  static constexpr core::Duration kStrandedAfter = std::chrono::seconds(10);
  static constexpr std::size_t kUnsentMax = 4096;

  /// `facts` outlive it. `generation`: the newest that this host has heard of.
  Agent(const core::MemberFacts& facts, std::string cluster, std::uint64_t generation,
        AgentEdges edges)
      : facts_(facts),
        cluster_(std::move(cluster)),
        generation_(generation),
        edges_(std::move(edges)) {}

  wire::Hello own_hello() const;
  Status on_hello(const wire::Hello& hello) const;
  /// `first`: no other link is up.
  void on_up(const std::string& voter, bool first);
  void on_down(const std::string& voter);
  void on_frame(core::Time now, const std::string& voter, wire::Frame frame);
  void on_time(core::Time now, core::Time said, core::Time asked);
  /// About once a second.
  void tick(core::Time now);

  /// What a voter told before this start. It is used only if none has told anything since.
  void recall(wire::Watches watches);
  /// It goes by such old watches.
  bool recalls() const { return source_ == Source::Recalled; }

  void report(std::vector<core::Opinion> opinions);
  void report_directors(std::map<std::string, core::DirectorView> views);
  void report_replicas(std::map<std::string, core::Replicas> replicas);
  void answer(const core::TaskKey& key, core::TaskResult result);

  /// What is said goes to it; empty: none has a leader.
  const std::string& voter() const { return voter_; }
  const core::Followed& follows() const { return follows_; }
  std::uint64_t generation() const { return generation_; }
  /// The newest that a voter of this generation told.
  const wire::Applied& applied() const { return applied_; }
  const std::vector<core::DirectorWatch>& directors() const { return directors_; }

 private:
  enum class Source : std::uint8_t { None, Recalled, Voter };

  void use_watches(wire::Watches watches);
  bool is_absurd(const wire::Led& led) const;
  void take_led(const std::string& voter, wire::Led led);
  void take_watches(wire::Watches watches);
  void choose_voter();
  void send_answers();

  const core::MemberFacts& facts_;
  std::string cluster_;
  std::uint64_t generation_;
  AgentEdges edges_;
  std::map<std::string, core::Followed> led_;  // by voter with a link: its newest word
  std::size_t voters_ = 0;                     // of the group
  std::string voter_;
  core::Followed follows_;
  core::Time stranded_ = core::kNever;  // since when it has voters, and none with a leader
  wire::Applied applied_;
  core::HostClock clock_;
  core::OrdersIn orders_in_;
  Source source_ = Source::None;  // of the watches
  Index watches_at_;
  std::vector<core::DirectorWatch> directors_;  // as of then
  std::map<core::TaskKey, core::TaskResult> unsent_answers_;
};

}  // namespace fettle::group
