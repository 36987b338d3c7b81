// Workload: how fast one server has worked lately, and what it has yet to read. It is measured at
// users' requests. Times are in seconds. Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <optional>

#include "gateway/protocol/messages.h"

namespace fettle::gateway {

inline double seconds_of(Duration span) { return std::chrono::duration<double>(span).count(); }

/// A quotient of two sums, in which new samples count most.
struct Average {
  double sum = 0;
  double weight = 0;

  void add(double amount, double its_weight = 1);
  Average& operator+=(const Average& other) {
    sum += other.sum;
    weight += other.weight;
    return *this;
  }
  /// `guess` counts like a sample of that weight.
  [[nodiscard]] double with(double guess, double its_weight) const {
    return (sum + (guess * its_weight)) / (weight + its_weight);
  }
};

class Workload {
 public:
  /// What is expected of one request at this server.
  struct Plan {
    std::uint64_t kind = 0;  // a hash of its API and model: only equal kinds write alike
    double bytes = 0;        // that are not cached
    double reads_for = 0;
    double cache_saves = 0;
    double rounds = 0;  // for which it waits for a slot, in lengths of a usual request
    bool loads = false;
    bool streams = false;
    bool is_prompt = false;  // its first token, or its embedding, follows the reading at once
  };
  /// One request that runs here. Its attempt keeps it.
  struct Job {
    Plan plan;
    std::uint64_t id = 0;
    Time began;
    double ahead = 0;      // the backlog that it found
    double prefill = 0;    // Plan::reads_for, without the cap for a response that is no stream
    double sent_upto = 0;  // the reading times of all jobs up to this one
    std::optional<Time> first_token;
    std::uint32_t events = 0;  // after the first, until its pace is noted
    double event_bytes = 0;
    bool pace_is_noted = false;
  };

  Job begin(const Plan& plan, Time now);
  void progressed(Job& job, std::size_t bytes, Time now);
  void end(const Job& job, bool is_whole, Time now);

  /// Until it has read the prompts that it has.
  [[nodiscard]] double backlog(Time now) const;
  /// By which a first token is later than planned, at most.
  [[nodiscard]] double overdue(Time now) const;
  /// For a byte of a stream of that kind. Nothing: it has written too few lately.
  [[nodiscard]] std::optional<double> pace(std::uint64_t kind, Time now) const;
  /// The share of recent turns whose first token came as late as without a cache.
  [[nodiscard]] double evictions(Time now) const;
  [[nodiscard]] bool has_read_lately(Time now) const;

  Average reading;   // for a byte of a prompt
  Average serving;   // for which a request has a slot
  Average queueing;  // Plan::rounds
  Average loading;   // of a model
  /// For a byte. It is all that a response shows which is no stream.
  double reading_max = std::numeric_limits<double>::infinity();

 private:
  struct Pace {
    std::uint64_t kind = 0;
    double per_byte = 0;
    Time at;
  };
  void note_first_token(Job& job, Time now);
  void set_backlog(double backlog, Time now);

  std::uint64_t jobs_begun_ = 0;
  double sent_ = 0;  // the reading times of all jobs
  Time reads_until_;
  Time read_at_;                       // the newest sample of `reading`
  std::map<std::uint64_t, Time> due_;  // by job: its first token, while no later job has had one
  std::deque<Pace> paces_;
  Average evictions_;
  Time evicted_at_;
};

}  // namespace fettle::gateway
