// Fleet: a service whose nodes are all well, but busy; three members watch it, and one of them has
// the director. Whatever is decided is decided by the daemon's own code: Judge, UserRequests and
// the Engine. No node may be called down, and none taken out. The seed draws a fleet for one
// node-day, or the order names a case of LLM traffic, which runs for an hour.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/detect/outage/outage_judge.h"
#include "core/detect/user_requests.h"
#include "core/engine/engine.h"
#include "tests/sim/counts.h"
#include "tests/sim/noise/daily_demand.h"
#include "tests/sim/noise/llm_cases.h"
#include "tests/sim/noise/model_server.h"
#include "tests/sim/noise/observer.h"
#include "tests/sim/noise/users.h"

namespace fettle::sim::noise {

struct Order {
  std::string llm_case{};   // empty: none
  double load = 0;          // times what the fleet can do, or the case's rate; 0: by the seed, or 1
  double slower = 1;        // so much slower is the first node than the others
  double errors = 0;        // share of its answers that are errors
  bool every_look = false;  // also those that can change nothing
  bool measures = false;    // a node that is called down is counted, and no violation
  bool tracing = false;
  bool divert = true;
  Fault fault = Fault::None;   // of the first node of an LLM case; the run ends a minute later
  std::uint32_t minutes = 60;  // of traffic in an LLM case without a fault
};

class Fleet {
 public:
  /// The member whose host has the director.
  static constexpr const char* kAtDirector = "m1";

  Fleet(std::uint64_t seed, const Order& order);
  Outcome run();

  // For its observers.
  Clockwork& clock() { return clock_; }
  Counts& counts() { return counts_; }
  const Order& order() const { return order_; }
  Server& server(const std::string& node) { return *servers_[servers_by_name_.at(node)]; }
  core::UsersSay users_say(const std::string& node) const;
  core::Time time_of(Instant when) const;
  Instant instant_of(core::Time time) const { return Instant(time.ns - time_of({}).ns); }
  void stands_still(const std::string& observer, Instant until);
  void probed(const std::string& observer, const core::Sample& sample, core::Outcome counted);
  void report(const std::string& observer, core::Opinion opinion);
  void trace(const std::string& who, const std::string& what) const;

 private:
  void draw_fleet();
  void set_up(const LlmCase& llm);
  Flaws flaws_of_next(double slower) const;
  void add_users(std::unique_ptr<Demand> demand, bool least_connections);
  void draw_engine();
  UsersKind draw_users();
  core::Spec spec() const;
  void found();
  void apply(core::Command command);
  void take(const core::Event& event);
  void deliver(const std::string& key);
  void count_bad(const std::string& observer, const core::Opinion& opinion);
  void watch();
  void wake();
  void look_at_director();
  void judge_outage(const std::string& service);
  void divert(const std::set<std::string>& nodes);
  void call_probes();
  void fail();
  bool is_faulty(const std::string& node) const;
  void check_found();
  void heard(std::string_view line);
  void note(const std::string& who, const std::string& what);
  std::string busy_nodes() const;

  Order order_;
  Rng rng_;
  Clockwork clock_;
  Counts counts_;
  EngineKind engine_kind_;
  Servers servers_;
  Instant lasts_{0};
  std::map<std::string, std::size_t> servers_by_name_;
  std::unique_ptr<Users> users_;
  std::vector<std::unique_ptr<Observer>> observers_;
  bool logged_;  // the director has a log of its requests; else its counters must do
  std::shared_ptr<core::WorkRecords> records_ =
      std::make_shared<core::WorkRecords>();  // of kAtDirector
  core::UserRequests requests_{records_};
  core::OutageJudge outage_judge_;
  core::Engine engine_;
  std::uint64_t index_ = 0;
  std::uint64_t watched_index_ = 0;  // of the entry after which watch_ was made
  core::DirectorWatch watch_;
  std::uint64_t looks_ = 0;  // at the director, numbered: an older one is void
  bool watches_changed_ = false;
  std::map<std::string, Instant> diverted_;  // by node: since when
  core::Time woken_at_ = core::kNever;
  using Asked =
      std::pair<std::pair<std::string, std::string>, core::Question>;  // who, of which node
  std::set<Asked> bad_;
  std::optional<Instant> found_at_;         // the faulty node was first diverted or isolated
  std::pair<Instant, Instant> last_pause_;  // of the load balancer's member, before that
  std::size_t requests_at_fault_ = 0;
  bool isolated_ = false;  // it is, and the run ends
  bool outage_ = false;    // nothing was called down wrongly, but the day ends
  std::uint64_t hash_ = 0;
  std::string violation_;
};

}  // namespace fettle::sim::noise
