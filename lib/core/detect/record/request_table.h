// RequestTable: how the requests of one node have ended, and when those began that still run. Its
// other half is Progress, which follows the running ones. Pure; it has no clock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "core/detect/ended_request.h"

namespace fettle::core {

class RequestTable {
 public:
  static constexpr std::size_t kEndedKept = 256;

  enum class Result : std::uint8_t {
    Open,      // it still runs
    Served,    // to its end, with a good status
    Failed,    // no response, a broken one, or one of the server's own errors
    Rejected,  // with a 4xx; or with 429, 503 or 529 while the node worked on nothing
    Unknown    // the client left, or the node was full
  };
  struct Row {
    Time began;
    Time ended;
    Result result = Result::Open;
    std::uint64_t client = 0;
    std::uint64_t kind = 0;  // its method and path; 0: not known
  };

  /// The load balancer's count of running requests. Each new one gets an open row.
  void counted(std::uint64_t running, Time at);
  /// `works`: other requests run there and make progress. Of an overtaken one: only its model or
  /// rank stalls.
  void ended(const EndedRequest& request, bool works, Time at);
  /// The node has a new process.
  void forget_ended() { ended_.clear(); }

  /// All rows in the order of their start.
  [[nodiscard]] std::vector<Row> by_start() const;
  [[nodiscard]] const std::deque<Row>& by_end() const { return ended_; }
  [[nodiscard]] Time newest_end() const { return ended_.empty() ? Time{} : ended_.back().ended; }
  [[nodiscard]] std::size_t open_since(Time began) const;
  /// The share of Failed among far more requests than the table keeps; never zero.
  [[nodiscard]] double failed_share() const { return (failures_ + 1) / (results_ + 2); }
  [[nodiscard]] std::uint64_t served() const { return served_; }
  /// The newest Rejected had a status that a full node gives too.
  [[nodiscard]] bool rejects_as_full() const { return rejects_as_full_; }

 private:
  std::deque<Row> ended_;
  std::deque<Time> open_;  // each at the count before its start
  Time counted_;           // zero: the load balancer cannot count
  double failures_ = 0, results_ = 0;
  std::uint64_t served_ = 0;
  bool rejects_as_full_ = false;
};

}  // namespace fettle::core
