// Replay: finds the request that crashes a service's only node, where all requests run at each
// crash. Pure.
//
// A request's *lead* is the time from its start to a fault's onset. After a crash, the requests
// without a token and with the shortest leads form a line. They go after all others, one at a time.
// A second crash then counts only against those that have about the same lead again. If those are
// several, they fail, and their clients' repeats run one at a time until one of them is banned.
// A response that is not streamed shows no token, so that alone gets no request banned.
//
// With several nodes there is no line, and no request reaches a third node. The leads only spare
// requests the ban, if another one has the same lead again.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "gateway/rules/attempt.h"

namespace fettle::gateway {

class Replay {
 public:
  static constexpr Duration kLeadInLineMax = std::chrono::seconds(5);
  static constexpr std::size_t kInLineMax = 4;
  /// The line waits so long for the other requests to end.
  static constexpr Duration kOthersFirstFor = std::chrono::seconds(5);
  /// After this time nobody waits in it, even if repeats have kept it filled.
  static constexpr Duration kLineWithin = std::chrono::seconds(25);
  static_assert(kLineWithin < kTurnWithin);

  /// A repeat waits so long to run alone.
  static constexpr Duration kAloneWithin = std::chrono::minutes(10);

  /// Equal requests count as one.
  enum class Part : std::uint8_t { Bystander, OneOfSeveral, Alone };

  /// A replayed request runs there without a token, or may just have crashed it.
  static bool has_suspect(const Server& server);
  /// For the head of the line, once the server could take it.
  bool has_turn(const Server& server, Time now);
  /// Its turn lasts until it has a token, ends, or has outlived its lead.
  void begin_turn(const Attempt& attempt, Duration lead);

  /// The attempts of one fault leave one by one, so all are judged when the first one asks.
  [[nodiscard]] bool has_judged(const Attempt& attempt, const Fault& fault) const;
  /// `replays`: all attempts at the fault's server that have an `earlier_lead`.
  void judge(const std::vector<const Attempt*>& replays, const std::shared_ptr<const Fault>& fault,
             bool has_peers);
  [[nodiscard]] Part part_of(const Attempt& attempt) const { return parts_.at(attempt.id); }

  Time banned_at;  // of the newest ban

 private:
  std::weak_ptr<const Server::Cache> process_;  // for which the line has opened
  Time opened_;
  std::uint64_t turn_of_ = 0;  // an attempt
  Time turn_until_;

  std::weak_ptr<const Fault> judged_;
  std::map<std::uint64_t, Part> parts_;  // by attempt
};

}  // namespace fettle::gateway
