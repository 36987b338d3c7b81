// DeathWitness: which requests ran when a node died, by the request log of one load balancer. One
// of them may have killed it, and kill the next node when its client tries again. Pure; it has no
// clock.
//
// The verdict comes later than the death, so the death is dated by the first of a burst of failed
// requests. Those that had begun by then were running. A burst that no death follows is forgotten.
//
// The gateway tells which of them had no token yet. These are the suspects, and are listed first. A
// request that it refuses as fatal is named at the first of its two nodes.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/detect/ended_request.h"
#include "core/model/director_view.h"
#include "core/model/sample.h"

namespace fettle::core {

class DeathWitness {
 public:
  /// Of each death: those that began last.
  static constexpr std::size_t kListed = 5;
  /// After a verdict, the last lines of the log may take this long.
  static constexpr Duration kLogArrivesWithin = std::chrono::seconds(1);
  /// A longer pause between two failures ends a burst.
  static constexpr Duration kBurstGap = std::chrono::seconds(5);
  /// A death belongs to a burst that ended at most this long before. Its report lasts as long.
  static constexpr Duration kVerdictWithin = std::chrono::seconds(30);
  /// A fatal request waits so long for its node's bad verdict, or comes so long after it.
  static constexpr Duration kFatalWithin = std::chrono::minutes(2);
  /// Listed requests are compared with so many of earlier deaths, of at most this age.
  static constexpr std::size_t kRemembered = 64;
  static constexpr Duration kRememberedFor = std::chrono::hours(1);

  void watch(const DirectorWatch& watch, Time at);
  void heard(const EndedRequest& request, Time at);
  /// The gateway told what became of a request.
  void rescued(const RescuedRequest& request, Time at);
  /// DirectorView::deaths.
  std::map<std::string, DeathReport> reports(Time now);

 private:
  struct Running {
    EndedRequest request;
    Time began;
    /// The highest are listed.
    [[nodiscard]] std::pair<bool, Time> rank() const;
  };
  struct Burst {
    Time first, last;
    std::uint64_t count = 0;
    std::vector<Running> newest;  // by rank
  };
  struct Node {
    std::string name;
    Burst burst;
    bool dead = false;
    std::optional<Time> report_at;
    std::optional<Time> bad_at;     // its verdict last was
    std::deque<std::string> fatal;  // lines, the newest first
    Time fatal_at;                  // of the newest
    bool fatal_is_news = false;
  };
  struct Earlier {
    std::uint64_t client = 0, kind = 0;
    std::string node;
    Time at;
  };
  struct Reported {
    DeathReport report;
    Time until;
  };

  void report(const Node& node, Time now);
  void report_fatal(Node& node, Time now);
  [[nodiscard]] std::string line_of(const EndedRequest& request, Time died) const;

  std::map<std::string, Node> nodes_;         // by server
  std::deque<Earlier> earlier_;               // the newest first
  std::map<std::string, Reported> reported_;  // by node
};

}  // namespace fettle::core
