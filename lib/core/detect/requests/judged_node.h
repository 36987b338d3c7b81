// JudgedNode: one node behind one load balancer. It runs the three tests on the node's table, and
// turns their findings into the breaker's signs and into what the probe `traffic` says. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/detect/requests/breaker.h"
#include "core/detect/requests/canary_record.h"
#include "core/detect/requests/errors.h"
#include "core/detect/requests/pending.h"
#include "core/detect/requests/probe_check.h"
#include "core/detect/requests/request_table.h"
#include "core/detect/requests/silence.h"
#include "core/detect/requests/slowness.h"
#include "core/detect/requests/users_say.h"

namespace fettle::core {

struct JudgedNode {
  /// A node is diverted for slowness at so many times its usual time, and crawls at twice that.
  static constexpr double kDivertsAt = 5;
  /// So many clients fail only if the node does.
  static constexpr std::size_t kManyClients = 3;
  /// No fewer failures change a verdict.
  static constexpr std::size_t kFailuresMin = 4;
  /// Requests that ended longer ago say nothing of the node.
  static constexpr Duration kQuietAfter = std::chrono::minutes(1);

  /// What a node is compared with: the next ones that are in traffic and not suspected.
  struct Peers {
    std::vector<const JudgedNode*> nodes;
    std::vector<const RequestTable*> tables;
    std::vector<const Silence*> silences;
    std::vector<const Slowness*> speeds;
    Time served_at;          // the newest among them
    std::uint64_t seen = 0;  // by all of them
  };
  /// What holds for all nodes of the service.
  struct Setting {
    Outlier outlier;
    bool logged = false;  // the log tells of each request; else only counters do
    bool posts = false;   // it has had a request that speaks for an engine
    bool sticky = false;  // the load balancer hashes, or binds clients to servers
  };

  /// Runs the tests, and moves the breaker.
  void review(const Setting& setting, Time now);
  /// Why it should get no new requests.
  [[nodiscard]] DivertCause suspected(const Setting& setting) const;
  [[nodiscard]] UsersSay say(Time now) const;
  [[nodiscard]] Evidence evidence(Time now);

  std::string name;
  std::uint64_t version = 0;  // DirectorWatch::versions
  Peers peers;
  // As the newest poll showed it.
  bool in_traffic = true;  // apart from a diversion
  bool backup = false;
  bool may_run = false;  // requests that the load balancer does not count
  Time returned_at;      // into traffic
  std::optional<Time> diverted_at;
  bool leaks = false;          // requests reach it during a diversion: their clients stick
  Time died_at;                // when its port was last found closed
  Time full_at;                // when it last had a queue, or no room
  bool awaits_reload = false;  // it is suspected, but the load balancer was reloaded too often

  RequestTable table;
  Silence silence;
  Slowness slowness;
  CanaryRecord canaries;
  Breaker breaker;
  ProbeCheck probes;
  PendingRequests pending;

  ErrorFinding errors;
  SilenceFinding silent;
  SlownessFinding slow;

 private:
  [[nodiscard]] CanaryRecord::Result canary(Time now) const;
  [[nodiscard]] DivertCause suspicion(const Setting& setting, Time now) const;
  [[nodiscard]] Breaker::Canary canary_sign(Time now) const;
  [[nodiscard]] Conviction proof(const Setting& setting, Time now) const;
  [[nodiscard]] bool has_recovered(Time now) const;
};

}  // namespace fettle::core
