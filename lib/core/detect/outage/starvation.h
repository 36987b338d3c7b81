// Starvation: do most users of a service get nothing, although its engines may work? A request
// starves if its client leaves with nothing after kUnservedAfter, or if it is a stream whose first
// token is a minute overdue. It takes three over a minute, so one cancelled batch is no outage.
// Pure.
#pragma once

#include <deque>
#include <string>

#include "core/detect/record/service_record.h"

namespace fettle::core {

class Starvation {
 public:
  static constexpr Duration kRemembered = std::chrono::minutes(3);

  /// To be called about once a second, before the others.
  void follow(const ServiceRecord& service);
  /// `7 of 8 requests got nothing`; empty: most users are served.
  [[nodiscard]] std::string finding(const ServiceRecord& service, Time now) const;
  /// For how long requests have starved.
  [[nodiscard]] Duration age(Time now) const;
  /// Users have been served again since finding().
  [[nodiscard]] bool is_over(const ServiceRecord& service, Time now) const;
  /// Sentences on the one request or the overload that users wait for; empty: it is not known.
  [[nodiscard]] static std::string advice(const ServiceRecord& service, Time now);
  void clear() { marks_.clear(); }

 private:
  std::deque<Time> marks_;  // seconds in which a request starved, within kRemembered of the newest
  Time newest_;             // also after clear()
};

}  // namespace fettle::core
