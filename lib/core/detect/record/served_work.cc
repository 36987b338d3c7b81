#include "core/detect/record/served_work.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"

namespace fettle::core {
namespace {

/// The node gave a status of 500 or above, dropped the connection, or sent an error event. A closed
/// port is for the probes to judge.
bool is_failure_of_node(const EndedRequest& request) {
  if (request.ending == Ending::Refused) return request.status == FailedRequest::kUnavailable;
  return (request.ending == Ending::Failed || request.ending == Ending::Cut) &&
         request.origin.reached != false;
}

/// The request is wrong or not supported, or the node's queue is full.
bool refuses_request(std::uint16_t status) {
  constexpr std::uint16_t kClientErrors = 4, kNotImplemented = 501, kOverloaded = 529;
  return status / 100 == kClientErrors || status == kNotImplemented || status == kOverloaded;
}

/// FailedRequest::identity. The client's hash has no salt, so that all hosts agree on it. It is
/// mixed, because similar addresses differ only in the hash's lower bits.
std::uint64_t identity_of(std::uint64_t content, std::string_view client) {
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  return (content & FailedRequest::kContentBits) |
         ((stable_hash(client) * kGoldenRatio) & ~FailedRequest::kContentBits);
}

}  // namespace

/// A path that is not known may be as slow as any other.
void ServedWork::listed(std::span<const RequestLook* const> list) {
  std::optional<Duration> longest;
  for (const RequestLook* request : list) {
    if (request->client_paced) continue;
    const auto path = known_.find(request->target);
    longest = std::max(longest, {path == known_.end() ? longest_ : path->second.longest});
  }
  longest_awaited_ = longest.value_or(longest_awaited_);
}

void ServedWork::ended(const EndedRequest& request, Time at) {
  if (request.ending == Ending::Left) left_at_ = at;
  if (!request.speaks) return;
  if (request.ending == Ending::Whole) return served(request, at);
  if (!is_failure_of_node(request)) return;
  // A load balancer's log shows no body, so one client's requests of one size are identical.
  const std::uint64_t content = request.client ^ request.kind ^ request.origin.bytes.value_or(0);
  FailedRequest failed{.began = at - request.took,
                       .ended = at,
                       .identity = identity_of(content, request.origin.client),
                       .status = request.status,
                       .target = request.origin.target,
                       .model = request.model};
  if (request.is_attempt) {
    failed_attempt_ = std::move(failed);
  } else {
    add_failure(std::move(failed));
  }
}

void ServedWork::rescued(const RescuedRequest& request, Time at) {
  std::optional<FailedRequest> attempt = std::exchange(failed_attempt_, {});
  if (is_saved(request.result) && attempt) {
    // A peer has served this request, so it was no bad input, and it counts like a new client's.
    const auto unique = static_cast<std::uint64_t>(attempt->ended.ns);
    attempt->identity = identity_of(unique, std::to_string(unique));
    return add_failure(*std::move(attempt));
  }
  if (!request.speaks || request.result != Rescue::Lost || refuses_request(request.status)) return;
  add_failure({at - request.took, at, identity_of(request.identity, request.origin.client),
               request.status, request.origin.target, request.model});
}

void ServedWork::served(const EndedRequest& request, Time at) {
  if (request.model != 0) learn(request.model, request.took, at);
  longest_awaited_ =
      std::max(longest_awaited_, learn(stable_hash(request.origin.target), request.took, at));
  longest_ = std::max(longest_, request.took);
  usual_wait_.add(seconds_in(request.streamed ? request.first_token : request.took), at);
  completed_at_ = at;
  failed_.clear();
}

/// Returns the longest response of that path or model.
Duration ServedWork::learn(std::uint64_t hash, Duration took, Time at) {
  if (known_.size() == kKnownMax && !known_.contains(hash)) {
    known_.erase(
        std::ranges::min_element(known_, {}, [](const auto& one) { return one.second.served_at; }));
  }
  Known& known = known_[hash];
  known = {std::max(known.longest, took), at};
  return known.longest;
}

/// A request that began before the last good response may only have timed out behind that.
void ServedWork::add_failure(FailedRequest request) {
  const bool has_served = known_.contains(stable_hash(request.target)) &&
                          (request.model == 0 || known_.contains(request.model));
  if (has_served && request.began >= completed_at_) add_to(failed_, std::move(request));
}

}  // namespace fettle::core
