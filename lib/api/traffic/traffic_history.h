// The last hour of users' traffic, as the polls of this host's load balancers show it. It is kept
// in memory, and its size does not depend on the number of requests. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "core/model/time.h"

namespace fettle::api {

enum class Quantity : std::uint8_t {
  // Counters.
  Requests,  // that have ended; at a node of the gateway, attempts
  Failed,    // of those
  Saved,
  Lost,
  Refused,
  Tokens,  // of output, as an estimate
  PromptTokens,
  CachedTokens,
  FirstTokens,
  FirstTokenMs,  // their sum
  // Gauges.
  Running,
  AwaitingToken,
  Waiting,  // for a node
  Rescuing
};

/// Numbers of one service or node. Each may be unknown.
class Quantities {
 public:
  static constexpr std::size_t kSize = static_cast<std::size_t>(Quantity::Rescuing) + 1;

  Quantities();
  [[nodiscard]] std::optional<double> operator[](Quantity which) const;
  void set(Quantity which, double value) { values_.at(static_cast<std::size_t>(which)) = value; }
  /// An unknown one becomes known.
  template <typename Number>
  void add(Quantity which, Number more) {
    set(which, (*this)[which].value_or(0) + static_cast<double>(more));
  }

  /// A histogram: how many first tokens took about so many milliseconds.
  std::map<double, double> first_tokens;

 private:
  std::array<double, kSize> values_{};
};

/// What happened in some time. Gauges are multiplied by `seconds`.
struct TrafficSpan {
  double seconds = 0;  // that polls have covered
  Quantities sums;

  void add(const TrafficSpan& other);
  /// A counter's increase in a second, or a gauge's mean.
  [[nodiscard]] std::optional<double> per_second(Quantity which) const;
  [[nodiscard]] std::optional<double> ratio(Quantity part, Quantity whole) const;
  [[nodiscard]] std::optional<double> first_token_quantile(double share) const;
};

/// The newest spans of equal length.
class TrafficSteps {
 public:
  TrafficSteps(core::Duration its_step, std::int64_t count) : step(its_step), count_(count) {}

  void add(const TrafficSpan& span, core::Time now);
  /// Of `steps` steps, of which the last holds `until`.
  [[nodiscard]] TrafficSpan sum(core::Time until, std::int64_t steps) const;

  core::Duration step;

 private:
  std::int64_t count_;
  std::deque<std::pair<std::int64_t, TrafficSpan>> spans_;  // by the number of the step
};

class TrafficHistory {
 public:
  static constexpr core::Duration kFineStep = std::chrono::seconds(2);
  static constexpr std::int64_t kFineSteps = 150;
  static constexpr core::Duration kCoarseStep = std::chrono::seconds(20);
  static constexpr std::int64_t kCoarseSteps = 180;
  static constexpr std::int64_t kMinuteSteps = 30;  // fine ones

  /// `is_brief`: it keeps only the last minute, and the sums of the hour in a few steps.
  explicit TrafficHistory(bool is_brief = false);

  /// `reading` has counters as they stand. The first one is only the base for the next. A counter
  /// that has fallen, and each after a `restart`, has begun at zero.
  void read(const Quantities& reading, bool restart, core::Time now);
  [[nodiscard]] const Quantities& newest() const { return newest_; }
  [[nodiscard]] TrafficSpan last_hour(core::Time now) const;

  TrafficSteps fine;
  TrafficSteps coarse;

 private:
  Quantities newest_;
  Quantities counted_;  // each counter when it was last known
  std::optional<core::Time> read_at_;
};

struct ServiceReading {
  std::string process;  // whose counters these are; empty: they only show a restart by falling
  Quantities all;
  std::map<std::string, Quantities> nodes;
};

class ServiceHistory {
 public:
  /// The histories of further nodes are brief.
  static constexpr std::size_t kChartedNodesMax = 64;

  /// Nodes that the reading lacks are forgotten.
  void read(const ServiceReading& reading, core::Time now);

  std::string kind;     // of its load balancer
  std::string title;    // the same for people
  std::string problem;  // why the newest poll failed; empty: it did not
  std::optional<core::Time> since;
  TrafficHistory all;
  std::map<std::string, TrafficHistory> nodes;

 private:
  std::string process_;
};

struct TrafficBook {
  std::string member;
  std::map<std::string, ServiceHistory> services;  // whose load balancer is on its host
};

}  // namespace fettle::api
