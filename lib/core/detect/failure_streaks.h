// FailureStreaks: the requests of one kind that failed in a row at a node, and what became of such
// requests at its peers meanwhile. Pure; it has no clock.
//
// A request has failed if it got a 5xx or the server broke it off. 404 counts where the node or all
// its peers have served that path. A streak ends with a good response to a request that began after
// its first failure. One of 503s or 404s ends with any good response: the node is full, or lacks
// only one model. Streams that break off are judged apart from whole responses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "core/detect/ended_request.h"
#include "core/model/time.h"

namespace fettle::core {

struct Streak {
  static constexpr std::size_t kClientsMax = 8;

  std::uint64_t kind = 0;
  Time began;  // when its first request did
  std::uint32_t count = 0;
  std::uint32_t fresh = 0;  // of them: since the node last got its traffic back
  std::set<std::uint64_t> clients;
  bool only_cut = true;
  bool only_not_found = true;
  bool unavailable = true;  // only 503 and 404
  bool suspected = false;   // it has led to a suspicion
  Time suspected_at{};      // first
  std::uint32_t whole = 0;  // good responses that were not streamed, since its newest failure
  std::uint32_t shed = 0;   // requests since it began that found no room, or were given up waiting
  // At the peers, since it began:
  std::uint32_t served = 0;
  bool clients_served = false;  // one of its clients got a good response there
  std::uint32_t moved = 0;  // failures of its clients since it was suspected, at peers that served
  double expected = 0;      // as many as the service's usual errors explain
};

class FailureStreaks {
 public:
  static constexpr std::size_t kKindsMax = 64;
  /// A request is compared with at most so many other nodes.
  static constexpr std::size_t kPeersMax = 16;
  /// How long a client whose requests fail everywhere is not counted.
  static constexpr Duration kDiscountedFor = std::chrono::minutes(10);
  static constexpr std::size_t kDiscountedMax = 1024;

  void watch(const std::set<std::string>& servers);
  /// True: it is a failure that counts.
  bool ended(const std::string& server, const EndedRequest& request, Time at);

  /// The node's longest streak, or null.
  [[nodiscard]] const Streak* longest(const std::string& server) const;
  /// A streak of the node that chance does not explain, while its peers serve that kind; or null.
  [[nodiscard]] const Streak* suspicious(const std::string& server, Time at) const;
  void suspect(const std::string& server, Time at);
  /// The node gets requests again: only new failures make it suspicious.
  void let_through(const std::string& server);
  /// The failures were the requests' fault. Their clients are discounted, except one that sends
  /// most of the traffic. For kDiscountedFor, every node needs a longer streak.
  void acquit(const std::string& server, Time at);

 private:
  struct Kind {
    Time at;                                // of its newest request
    double error_share = 0;                 // leaves out the streaks that were suspected
    std::map<std::string, Streak> streaks;  // by server
    std::map<std::string, Time> served_at;  // by server: its newest good response
  };

  Kind& kind_of(std::uint64_t id, Time at);
  [[nodiscard]] bool is_failure(const Kind& kind, const std::string& server,
                                const EndedRequest& request) const;
  static void served(Kind& kind, const std::string& server, const EndedRequest& request, Time at);
  static void failed(Kind& kind, const std::string& server, const EndedRequest& request, Time at);
  [[nodiscard]] std::uint32_t needed(const Kind& kind, const Streak& streak, Time at) const;
  void follow_clients(std::uint64_t client);

  std::set<std::string> servers_;
  std::map<std::uint64_t, Kind> kinds_;
  std::map<std::uint64_t, Time> discounted_;  // by client: until when
  std::uint64_t main_client_ = 0;             // the only one that may send most of the traffic
  std::uint32_t main_lead_ = 0;               // its requests less those of all others, lately
  std::uint32_t acquittals_ = 0;
  Time acquitted_at_;
};

}  // namespace fettle::core
