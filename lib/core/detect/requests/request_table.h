// RequestTable: the requests of one node, in the order of their start, and when they last made
// progress. Every source fills in what it can tell: the load balancer's count and list of running
// requests, its log or counters of ended ones, and the engine's own counters. The three tests read
// nothing else. Pure; it has no clock.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/detect/requests/usual.h"
#include "core/model/sample.h"

namespace fettle::core {

/// What a running request waits for. Progress in one phase also counts for the phases before it.
enum class Phase : std::uint8_t {
  Response,    // it has no byte yet
  FirstToken,  // it has a header
  NextToken
};
inline constexpr std::array kPhases{Phase::Response, Phase::FirstToken, Phase::NextToken};

class RequestTable {
 public:
  /// Rows that are kept beyond the number of running requests.
  static constexpr std::size_t kRowsKept = 256;
  /// Keep-alive comments add fewer bytes a second to a response, and tokens more.
  static constexpr double kTokenBytesPerSecond = 64;
  /// Timing::kind of the bytes that streams write.
  static constexpr std::uint64_t kStreams = 1;

  enum class Result : std::uint8_t {
    Open,      // it still runs
    Served,    // to its end, with a good status
    Failed,    // no response, a broken one, or one of the server's own errors
    Rejected,  // with a 4xx; or with 429, 503 or 529 while the node worked on nothing
    Unknown    // the client left, or the node was full
  };
  struct Row {
    Time began;
    Time ended{};
    Result result = Result::Open;
    std::uint64_t client = 0;
    std::uint64_t kind = 0;  // its method and path; 0: not known
  };

  /// What the load balancer counts at the node. `counts_running`: `look.running` is known.
  void counted(const ServerLook& look, bool counts_running, Time at);
  /// The node's part of a list of running requests, after counted(). Returns how fast its streams
  /// wrote, and without a log how long the requests took that are gone.
  std::vector<Timing> listed(std::span<const RequestLook* const> list, bool logged, Time at);
  /// `stuck`: the running requests make no progress, so they do not show that the node is full.
  void ended(const EndedRequest& request, bool stuck, Time at);
  /// A sample of the engine's own counters.
  void read(const Sample& sample);
  /// A canary that timed out is work that waited, like a request that was given up.
  void canary_ended(const Sample& sample);
  /// The load balancer has a new process, with new ids and counters.
  void forget_running();
  /// The node has shown that it works. What stands still there now no longer waits for it.
  void excuse();

  [[nodiscard]] const std::deque<Row>& rows() const { return rows_; }
  /// The share of Failed among far more requests than the table keeps; never zero.
  [[nodiscard]] double failed_share() const { return (failures_ + 1) / (results_ + 2); }
  /// By the load balancer's count, else by the engine's.
  [[nodiscard]] std::uint64_t running() const { return running_; }
  /// Requests that the newest two lists had, and that do not wait for their client.
  [[nodiscard]] std::uint64_t waiting(Phase phase) const { return waiting_.at(index(phase)); }
  [[nodiscard]] std::uint64_t waiting() const { return waiting_[0] + waiting_[1] + waiting_[2]; }
  /// Requests that clients gave up since the last progress. They still count as work.
  [[nodiscard]] std::uint64_t abandoned() const { return abandoned_; }
  [[nodiscard]] Duration longest_abandoned() const { return longest_abandoned_; }
  [[nodiscard]] Duration canary_waited() const { return canary_waited_; }
  /// All requests that it has served.
  [[nodiscard]] std::uint64_t seen() const { return seen_; }
  /// Progress of any source, the engine's counters and canaries too.
  [[nodiscard]] Time progress_at(Phase phase) const { return progress_.at(index(phase)); }
  [[nodiscard]] bool heartbeat_stands() const;
  /// When a user's response last grew or completed, and the latest start among all that did.
  [[nodiscard]] Time served_at() const { return served_at_; }
  [[nodiscard]] Time served_began() const { return served_began_; }
  /// When the load balancer last counted a failed connection or a broken response.
  [[nodiscard]] Time broke_at() const { return broke_at_; }
  /// Its newest Rejected had a status that a full node gives too.
  [[nodiscard]] bool rejects_as_full() const { return rejects_as_full_; }
  /// When a request that speaks for the engine was last Served or Failed.
  [[nodiscard]] Time ended_at() const { return ended_at_; }

 private:
  struct Running {
    Time began;  // or a little later
    Phase phase = Phase::Response;
    std::uint64_t bytes = 0;
    std::uint64_t marked_bytes = 0;  // growth is measured from here, for a second at a time
    Time marked{};
    bool excused = false;
  };
  struct Engine {
    Time read;
    double heartbeat = 0;
    std::optional<double> memory;
    bool stood = false;  // since the reading before
  };

  static std::size_t index(Phase phase) { return static_cast<std::size_t>(phase); }
  bool follow(Running& request, std::uint64_t bytes, Time at);
  void progressed(Phase phase, Time at);
  void served(Phase phase, Time began, Time at);
  void add(Row row);

  std::deque<Row> rows_;
  bool rejects_as_full_ = false;
  double failures_ = 0, results_ = 0;
  std::optional<ServerCounts> counts_;
  bool counts_running_ = true;
  std::uint64_t running_ = 0;
  std::uint64_t unopened_ = 0;  // running_ at the last count, less those that have ended since
  Time counted_;
  std::unordered_map<std::uint64_t, Running> list_;
  Time listed_;
  std::array<std::uint64_t, kPhases.size()> waiting_{};
  std::int64_t unlisted_answers_ = 0;  // responses that were counted, less those that lists showed
  Duration streams_wait_{0};           // since their last Timing
  std::uint64_t abandoned_ = 0;
  Duration longest_abandoned_{0};
  Duration canary_waited_{0};
  std::uint64_t seen_ = 0;
  std::optional<Engine> engine_;
  std::array<Time, kPhases.size()> progress_{};
  Time served_at_, served_began_, broke_at_, ended_at_;
};

}  // namespace fettle::core
