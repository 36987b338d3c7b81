// Play: what all parts of one play of a scenario share: its clock, its trace, and the record of
// what really happened, which Fettle does not see.
#pragma once

#include <array>
#include <cstdio>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "core/model/time.h"
#include "tests/sim/fleets/scenario.h"
#include "tests/sim/fleets/score.h"

namespace fettle::sim::fleets {

inline constexpr std::size_t kNodesMax = 5;
/// From one program to another.
inline constexpr Instant kHop = std::chrono::microseconds(200);

inline std::string seconds_text(Instant time) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.1f s", in_seconds(time));
  return text.data();
}
inline std::string node_name(std::size_t index) { return "n" + std::to_string(index); }
inline std::size_t node_index(const std::string& name) {
  return static_cast<std::size_t>(name.at(1) - '0');
}
inline std::string member_name(std::size_t index) { return "m" + std::to_string(index + 1); }
inline std::string request_name(const Request& request) {
  return request.is_of_user() ? "#" + std::to_string(request.id) : "canary";
}

struct Play {
  /// A connection that takes a request to a node.
  struct Attempt {
    std::size_t node = 0;
    std::uint32_t of_try = 0;
    Instant at{0};
    std::optional<Instant> begun_at;  // in the engine
  };
  struct Fate {
    bool got_call = false;  // or a part of one that took too long to hold
    bool got_tokens = false;
    std::uint32_t tries = 0;     // by its client
    std::uint32_t attempts = 0;  // connections to nodes, in all tries
    Attempt newest;
    bool was_dropped = false;
    bool open = false;
    Instant asked_at{0};  // its first try
    Instant tried_at{0};  // its newest try
    /// Of that try: a node has ended a connection; one came after that, or after a wait; the proxy
    /// has made a further one by its own choice.
    bool was_failed = false, was_saved = false, was_moved = false;
    bool was_read = false;  // an engine has begun with it
    std::uint32_t tool_runs = 0;
    std::array<std::uint32_t, kNodesMax> connections{};  // that are open, by node
  };
  /// How the clients' tries have ended.
  struct ClientLog {
    std::uint64_t served = 0, rejected = 0, failed = 0, given_up = 0;
    std::uint64_t saved = 0, moved = 0;  // of those that were served, as in Fate
  };
  /// How long a fault has kept a node from serving, as its connections show.
  struct Gap {
    std::optional<Instant> from;  // the crash, or since when a request waits at a hung node
    std::optional<Instant> to;    // its next good response
  };

  Play(const Scenario& drawn, bool traces)
      : scenario(drawn), tracing(traces), fates(drawn.requests.size()) {}

  /// Fettle's clock, which does not begin at 0.
  [[nodiscard]] static core::Time time_of(Instant when) { return {when.count() + 1'000'000'000}; }
  [[nodiscard]] static Instant instant_of(core::Time time) {
    return Instant(time.ns - time_of({}).ns);
  }
  [[nodiscard]] core::Time now() const { return time_of(clock.now()); }

  /// How the trace names a part of a member, such as its gateway.
  [[nodiscard]] std::string label(const std::string& part, std::size_t member) const {
    return scenario.members == 1 ? part : member_name(member) + " " + part;
  }
  void trace(const std::string& who, const std::string& what) const {
    if (!tracing) return;
    std::fprintf(stderr, "%9.3f %-10s %s\n", in_seconds(clock.now()), who.c_str(), what.c_str());
  }
  /// The same for what goes into the seed's hash.
  void note(const std::string& who, const std::string& what) {
    hash = (hash ^ stable_hash(who + what)) * 0x100000001b3ULL;
    hash = (hash ^ static_cast<std::uint64_t>(clock.now().count())) * 0x100000001b3ULL;
    trace(who, what);
  }
  /// The play goes on, so that the pooled figures are whole.
  void violate(const std::string& what) {
    if (std::exchange(newest_violation, what) != what) trace("BROKEN", what);
    if (violation.empty()) violation = what + " (at " + seconds_text(clock.now()) + ")";
  }

  const Scenario& scenario;
  bool tracing;
  bool behind_fettle = false;
  Clockwork clock;
  std::vector<Fate> fates;               // by Request::id
  Instant served_at{0};                  // the newest whole response
  std::optional<Instant> started_up_at;  // when a node's newest start came to serve
  std::size_t starting = 0;              // nodes
  bool has_had_long_load = false;        // that of Fault::StuckLoad or LookAlike::SlowDisk
  Tally tally;
  ClientLog client_log;
  std::map<std::string, Gap> gaps;  // by node
  Counts counts;
  std::uint64_t hash = 0;
  std::string violation;  // the first
  std::string newest_violation;
};

}  // namespace fettle::sim::fleets
