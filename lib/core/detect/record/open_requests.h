// OpenRequests: the single requests that wait at one node, the models and paths for which all of
// them do, and when the node served others. explain_waits() judges these facts. Pure; it has no
// clock.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <vector>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"

namespace fettle::core {

/// Whether a node has a request's model in memory.
enum class Residence : std::uint8_t {
  Alone,   // it has no other one, or does not load models on demand
  Beside,  // it lists it among others, perhaps while it still loads it
  Unloaded
};

class OpenRequests {
 public:
  /// A streak without a waiting request, and a span, is forgotten after this time.
  static constexpr Duration kKeptFor = std::chrono::minutes(5);
  /// Further models and paths get no streak.
  static constexpr std::size_t kStreaksMax = 64;

  /// The hashes of RequestLook. Only the gateway tells them; elsewhere both are zero.
  struct Part {
    std::uint64_t model = 0;
    std::uint64_t target = 0;
    friend auto operator<=>(const Part&, const Part&) = default;
  };
  struct Request {
    std::uint64_t id = 0;
    Part part;
    Time began;
    Time silent_since;  // its start, or the list in which it last moved
    std::uint64_t answered = 0;
    bool has_begun = false;  // it has had more than a header
    std::uint64_t request_bytes = 0;
    TokensDue due = TokensDue::Never;
    Residence residence = Residence::Alone;
    bool prepares = false;
    bool stateful = false;
  };
  /// The requests for one part that have got nothing since that part was last served.
  struct Streak {
    Time since;  // their waits together are as long as the time from here to `until`
    Time until;
    Time served_began;  // a request that began before this was overtaken by its own part
    std::int64_t waiting = 0;
    std::int64_t gone = 0;  // their clients gave up, or they were sent again
  };
  /// The node served a user or a canary in this time.
  struct Span {
    Time from, until;
  };

  /// All of the node's running requests for inference.
  void listed(std::span<const RequestLook* const> list,
              const std::function<Residence(const RequestLook&)>& residence_of, Time at);
  void ended(const EndedRequest& request, Time at);
  /// Work that is not listed, such as a canary.
  void served(Time began, Time until);

  /// Of the newest list.
  [[nodiscard]] const std::vector<Request>& requests() const { return requests_; }
  [[nodiscard]] Time listed_at() const { return listed_at_; }
  /// That list is recent enough to show what waits now.
  [[nodiscard]] bool is_listed(Time now) const {
    constexpr Duration kStandsFor = std::chrono::seconds(20);
    return now - listed_at_ <= kStandsFor;
  }
  [[nodiscard]] const std::map<Part, Streak>& streaks() const { return streaks_; }
  /// A request has lately waited for longer than a moment without moving.
  [[nodiscard]] bool has_waiting_part(Time now) const;
  /// The latest start of any work that the node has served, and when it last served any.
  [[nodiscard]] Time served_began() const { return served_began_; }
  [[nodiscard]] Time served_at() const { return spans_.empty() ? Time{} : spans_.back().until; }
  /// The node served something in a part of that time, or waited for a client.
  [[nodiscard]] bool served_in(Span span) const;

 private:
  void add_span(Span span);
  [[nodiscard]] Streak* streak_with(const Request& request, Time at);

  std::vector<Request> requests_;
  std::map<Part, Streak> streaks_;
  std::deque<Span> spans_;  // in order, and at least a second apart
  Time listed_at_;
  Time served_began_;
};

}  // namespace fettle::core
