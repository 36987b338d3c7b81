// WorkFacts: what the load balancers have seen of users' work at one node. It is the only evidence
// at a server without a canary or counters. SharedWork: the part of that which one load balancer's
// host tells the other hosts.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "core/model/gates.h"
#include "core/model/time.h"

namespace fettle::core {

/// A request that a node has failed, for a path and a model that have served there.
struct FailedRequest {
  static constexpr std::uint16_t kFirstServerError = 500, kUnavailable = 503;
  static constexpr std::uint64_t kContentBits = (std::uint64_t{1} << 48U) - 1;

  Time began;
  Time ended;
  std::uint64_t identity = 0;  // kContentBits of a hash of it, and the others of one of its client
  std::uint16_t status = 0;    // below kFirstServerError: the response broke off
  std::string target;          // `POST /predict`
  std::uint64_t model = 0;     // a hash of its name; 0: it names none

  /// Equal for identical requests.
  [[nodiscard]] std::uint64_t content() const { return identity & kContentBits; }
  /// Equal for requests from one address.
  [[nodiscard]] std::uint64_t client() const { return identity & ~kContentBits; }
  friend bool operator==(const FailedRequest&, const FailedRequest&) = default;
};

template <typename Archive>
void fields(Archive& archive, FailedRequest& request) {
  archive(request.began, request.ended, request.identity, request.status, request.target,
          request.model);
}

/// The oldest first.
using FailedRequests = std::vector<FailedRequest>;
inline constexpr std::size_t kFailedRequestsMax = 16;

/// One request's repeats must not push the others out.
inline void add_to(FailedRequests& failed, FailedRequest request) {
  if (std::ranges::count(failed, request.content(), &FailedRequest::content) > 1)
    failed.erase(std::ranges::find(failed, request.content(), &FailedRequest::content));
  if (failed.size() == kFailedRequestsMax) failed.erase(failed.begin());
  failed.push_back(std::move(request));
}

/// Five different requests are among them, so no single bad input explains them.
template <typename Requests>
bool are_many_different(Requests&& failed) {
  constexpr std::size_t kDifferentRequests = 5;
  std::set<std::uint64_t> different;
  for (const FailedRequest& one : std::forward<Requests>(failed)) different.insert(one.content());
  return different.size() >= kDifferentRequests;
}

/// A time of zero means never.
struct WorkFacts {
  bool runs = false;               // this host's load balancer has a request there
  bool is_used_elsewhere = false;  // another one may have
  /// When the oldest request began that waits for the node, and not for its client. Polls, open
  /// event streams and WebSockets are none.
  Time waits_since = kNever;
  /// The longest good response at the paths that were last waited for.
  Duration longest_response{0};
  Time served_at;         // a response has grown or completed, then or later
  Time completed_at;      // no good response has ended later than this
  Time left_at;           // a client last gave up any request
  FailedRequests failed;  // those that began after `completed_at`
};

/// A model and path of a node for which requests get nothing, as one load balancer's host knows it.
struct WaitingPart {
  /// From the first wait at any load balancer. That is before any alert about its users.
  static constexpr Duration kReportedAfter = std::chrono::seconds(30);
  static constexpr std::uint8_t kSeveral = 2;
  static constexpr std::size_t kListedMax = 4;

  std::uint64_t model = 0;  // hashes, as in RequestLook
  std::uint64_t target = 0;
  std::uint8_t requests = 0;  // that wait or gave up at this load balancer, up to kSeveral
  bool has_served = false;    // at any time, by this load balancer
  bool is_overtaken = false;  // the node has served later work
  friend bool operator==(const WaitingPart&, const WaitingPart&) = default;
};

template <typename Archive>
void fields(Archive& archive, WaitingPart& part) {
  archive(part.model, part.target, part.requests, part.has_served, part.is_overtaken);
}

/// Each change costs a log entry, so it has no live numbers.
struct SharedWork {
  /// Views store it, so append only.
  enum class State : std::uint8_t {
    Unknown,  // the load balancer cannot count requests, or its host is not heard
    Unused,   // no request for kLastsFor
    Used,
    Served,  // a response has grown or completed within kLastsFor, and none waits or fails since
    Waits    // a request has waited for kWaitsFrom without any sign of work
  };
  static constexpr Duration kLastsFor = std::chrono::minutes(1);
  static constexpr Duration kWaitsFrom = std::chrono::seconds(10);
  static constexpr std::uint8_t kCountedMax = 3;

  State state = State::Unknown;
  bool prepares = false;         // a picture or a grammar may block the node's web server
  std::uint8_t waiting = 0;      // with Waits: the requests, up to kCountedMax
  Duration longest_response{0};  // the same
  FailedRequests failed;         // in a row, by that host's clock
  /// Only the node's own host can tell whether its processes work on their requests.
  std::vector<WaitingPart> parts;
  friend bool operator==(const SharedWork&, const SharedWork&) = default;
};
constexpr SharedWork::State enum_last(SharedWork::State /*any*/) {
  return SharedWork::State::Waits;
}

template <typename Archive>
void fields(Archive& archive, SharedWork& work) {
  archive(work.state, work.prepares, work.waiting, work.longest_response, work.failed);
  since(archive, kGateAssessment, work.parts);
}

using SharedWorkByHost = std::map<std::string, SharedWork>;

/// What one load balancer's host tells the others of a whole service, by its own clock.
struct SharedLosses {
  Time at;                    // of this report
  Time served_at;             // the last request; zero: none
  std::vector<Time> lost_at;  // the first SharedWork::kCountedMax requests since then
  friend bool operator==(const SharedLosses&, const SharedLosses&) = default;
};

template <typename Archive>
void fields(Archive& archive, SharedLosses& losses) {
  archive(losses.at, losses.served_at, losses.lost_at);
}

using SharedLossesByHost = std::map<std::string, SharedLosses>;

}  // namespace fettle::core
