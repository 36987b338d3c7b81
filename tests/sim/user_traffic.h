// UserTraffic: faults that only users' requests and canaries show, and what each load balancer's
// host reports of them. The reports follow from the simulated fault, and not from the daemon's
// request judge: what is tested is what the group makes of them. Driven by the clockwork and hosts.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/rng.h"
#include "core/engine/engine.h"
#include "tests/sim/clockwork.h"

namespace fettle::sim {

class World;

/// The unit that a node runs as, and an entry of an allow-list that holds all of them.
inline std::string unit_of(const std::string& node) { return "llm-" + node + ".service"; }
inline constexpr const char* kAllUnits = "llm-*";

class UserTraffic {
 public:
  explicit UserTraffic(World& world, Rng rng) : world_(world), rng_(rng) {}

  /// Gives the service a canary, a probe of its users, units, and times that fit into a seed.
  void prepare(core::ServiceSpec& service);
  void start();

  bool keeps_waiting(const std::string& node, const core::ProbeSpec& probe) const;
  /// Pass while users of the host's load balancer are served there; else Nothing.
  core::Outcome users_see(const std::string& host, const std::string& node) const;
  /// The host sets the weights that `watch` asks for, and adds what requests show to its view.
  void look(const std::string& host, const core::DirectorWatch& watch, core::DirectorView& view);
  /// The host's process begins, remembers no request, and gives all weights back.
  void forget(const std::string& host) { balancers_.erase(host); }
  void restart(const std::string& node);
  /// Told of each entry of the log, as somebody applies it first.
  void applied(const core::State& state, const core::Applied& applied);

  /// Ends every fault but the hangs, which only a restart ends.
  void heal();
  /// An operator restarts the hung nodes that Fettle may not.
  void call_operator(const core::State& state);
  /// The first thing that is not as it must be in the end; empty: all is well.
  std::string not_converged(const core::State& state) const;

 private:
  enum class Kind : std::uint8_t { FalseSuspicion, Hang, LongResponse, Errors, Unavailable };
  struct Fault {
    Kind kind = Kind::FalseSuspicion;
    core::DivertCause cause = core::DivertCause::None;
    Instant since{0};
    Instant until{0};
    Instant convicted_from{0};
    std::string only_at;            // the one load balancer that sees it; empty: all do
    bool others_have_users = true;  // at the load balancers that do not see it
    std::set<std::string> holders;  // the load balancers through which a request runs there
    Instant requests_end{0};
    bool blocks_port = false;  // its health path waits behind its requests
    bool was_well = false;     // before it began, also by the log
  };
  /// What a load balancer's host keeps of a server.
  struct Server {
    bool diverted = false;
    std::optional<Instant> unfit_since;
    std::optional<Instant> ran;  // a request was last seen there
  };

  static bool makes_wait(Kind kind) { return kind == Kind::Hang || kind == Kind::LongResponse; }
  Instant now() const;
  Instant span(std::uint64_t least_ms, std::uint64_t most_ms);
  void strike();
  void begin_fault(const core::ServiceSpec& service, const std::string& node, Kind kind);
  const Fault* fault_of(const std::string& node) const;
  bool runs(const std::string& host, const std::string& node) const;
  void show_fault(const std::string& host, const std::string& node, core::ServerView& view) const;
  core::Pending pending(const core::DirectorWatch& watch, const std::string& node,
                        const Server& server, bool running) const;

  World& world_;
  Rng rng_;
  std::map<std::string, Fault> faults_;                             // the newest, by node
  std::map<std::string, std::map<std::string, Server>> balancers_;  // by host, node
  std::map<std::string, Instant> unreadable_until_;                 // by host
  std::map<std::string, Instant> called_unwell_;  // by node: when the log last did
  std::set<std::string> called_well_;
  std::string cannot_count_;  // the host whose load balancer does not count running requests
};

}  // namespace fettle::sim
