// VersionJudge: do users fare worse at the new version of a service than at the old one? It goes by
// the ended requests at one director, and is one of those whom a rollout asks.
//
// Four things are asked: do more requests fail, are more turned away, are answers slower, and are
// they much shorter? The evidence decides, not a window of time: how much more
// likely are the newest answers from a version that is worse by what CompareSpec says than from one
// that is like the old one?
//
// - The old version's answers of the same time are what they are compared with: what troubles both
//   proves nothing. Without any, its past is, but for speed only while as many servers have no more
//   to do than it had.
// - What goes wrong within kBurst is one accident, such as one long request that held up all
// others:
//   the worst one is left out.
// - A server is compared with what it did itself under the old version: one may be slower, or get
//   other requests, than the next.
// - Its answers count once it has been back in traffic for `warm_up` when they begin.
// - Requests that do not speak for the engine are judged apart, and cannot outvote those that do.
//
// Pure; it has no clock.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/detect/ended_request.h"
#include "core/detect/pace.h"
#include "core/detect/sides.h"
#include "core/model/model.h"

namespace fettle::core {

class VersionJudge {
 public:
  static constexpr double kProof = 14;        // e^kProof to 1, that it is worse
  static constexpr double kProofOfSlow = 22;  // a queue of long requests looks like it for a while
  static constexpr double kAlike = 5;         // that it is not
  static constexpr Duration kBurst = std::chrono::seconds(10);
  static constexpr std::size_t kKept = 500;       // newest requests of the new version
  static constexpr std::size_t kOldKept = 2000;   // and of the old one
  static constexpr std::size_t kOldMin = 50;      // fewer of them do not show what it is like
  static constexpr std::size_t kEach = 10;        // answers of each new server are wanted
  static constexpr std::size_t kThingsMax = 256;  // that are asked for, with their sizes
  static constexpr std::size_t kCounted = 200;    // newest requests tell how many come
  static constexpr double kBusier = 1.25;         // times as many may explain longer answers
  static constexpr std::size_t kKnown = 5;        // answers, until a usual time is known
  static constexpr Duration kEvery = std::chrono::seconds(1);  // it is weighed at most so often
  /// So long after a further server got the new version nothing is said, so that all hear of it.
  static constexpr Duration kSettles = std::chrono::seconds(5);

  /// The servers, and which of them has the new version. Without any, all show how the old one is.
  void watch(const std::map<std::string, bool>& fresh, const CompareSpec& compare, Time at);
  /// Whether the director would send to a server now.
  void serves(const std::string& server, bool sends, Time at);
  /// Forgets all requests: they are heard of in another way now.
  void begin_anew();
  /// Requests come in the order of their ends.
  void ended(const std::string& server, const EndedRequest& request, Time at);
  Compared said(Time at);
  /// The server has the new version, and the requests that begin there now count.
  [[nodiscard]] bool is_compared(const std::string& server, Time at) const;

 private:
  enum class Worse : std::uint8_t { Fails, TurnsAway, Slower, Shorter };
  static constexpr std::array kAll{Worse::Fails, Worse::TurnsAway, Worse::Slower, Worse::Shorter};

  /// What one request tells; by Worse.
  struct Seen {
    Time at;
    std::uint64_t client = 0;
    std::array<std::optional<bool>, kAll.size()> bad{};
    std::optional<bool>& operator[](Worse worse) { return bad[std::size_t(worse)]; }
    const std::optional<bool>& operator[](Worse worse) const { return bad[std::size_t(worse)]; }
  };
  /// What two versions did: Sides::Here is the new one.
  using Group = std::array<std::deque<Seen>, 2>;
  struct Proof {
    double worse = 0;    // by those newest answers that say so most
    double all = 0;      // the same, by all of them
    bool known = false;  // there is something to go by
  };
  struct Server {
    bool sends = true;
    Time counts_from;                // as a new one
    std::optional<std::size_t> own;  // answers since then; nothing: it has the old version
    std::array<Pace, 2> beside;      // how much longer than others it takes; [1]: whatever the size
  };
  struct Thing {
    Time at;
    Pace took;   // at the old version, as log2
    Pace bytes;  // the same, of its answers
  };
  /// What was asked for, and about how large the answer was, or kAnySize.
  using ThingId = std::pair<std::uint64_t, int>;
  static constexpr int kAnySize = -1;

  /// How many servers get requests.
  struct Sending {
    std::size_t old, fresh;
  };
  const Sending& sending() const;
  bool old_serves() const { return sending().old > 0; }
  bool new_serves() const { return sending().fresh > 0; }
  static void keep(std::deque<Seen>& kept, std::size_t most, const Seen& seen);
  bool is_busier() const;
  bool tells_of_speed() const { return old_serves() || !is_busier(); }
  std::optional<double> longer(const Server& server, const ThingId& id, Duration took) const;
  std::optional<bool> is_slow(const Server& server, const EndedRequest& request) const;
  Seen look(const Server& server, const EndedRequest& request, Time at) const;
  void learn(Server& server, const EndedRequest& request, Time at);
  double share(const Group& group, Worse worse, double spread) const;
  Proof proof(const Group& group, Worse worse) const;
  Compared weigh(const Group& group) const;
  Compared weigh_all() const;
  bool each_was_heard() const;

  CompareSpec compare_;
  /// What all servers together have to do.
  struct Load {
    double rate = 0;  // requests in a second
    std::size_t servers = 0;
  };
  Load load() const;

  std::map<std::string, Server> servers_;
  mutable std::optional<Sending> sending_;  // counted once after a change, not for each request
  std::deque<Time> ends_;                   // of the newest requests
  Load old_load_;                           // while the old version served
  std::array<Group, 2> groups_;             // [1]: by what speaks for the engine
  std::map<ThingId, Thing> things_;
  bool timed_ = false;  // it is known how long requests take
  bool judges_ = false;
  std::optional<Time> newest_;  // request
  Time changed_at_;             // a server got the new version
  Compared said_ = Compared::Quiet;
  Time weighed_at_;
};

}  // namespace fettle::core
