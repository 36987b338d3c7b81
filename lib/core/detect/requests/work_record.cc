#include "core/detect/requests/work_record.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/bytes.h"

namespace fettle::core {

/// A path that is not known may be as slow as any other.
void WorkRecord::listed(std::span<const RequestLook* const> list, Time at) {
  Duration longest{0};
  facts_.waits_since = kNever;
  for (const RequestLook* request : list) {
    if (request->client_paced) continue;
    const auto path = paths_.find(request->target);
    longest = std::max(longest, path == paths_.end() ? longest_ : path->second.longest);
    facts_.waits_since = std::min(facts_.waits_since, at - request->age);
  }
  if (facts_.waits_since != kNever) facts_.longest_response = longest;
}

void WorkRecord::ended(const EndedRequest& request, Time at) {
  if (request.ending == Ending::Left) facts_.left_at = at;
  if (!request.speaks) return;
  const RequestOrigin& origin = request.origin;
  if (request.ending == Ending::Failed && !request.is_attempt) {
    // A load balancer's log shows no body, so one client's requests of one size are identical.
    const std::uint64_t identity = request.client ^ request.kind ^ origin.bytes.value_or(0);
    return add_failure({at - request.took, at, identity, request.status, origin.target});
  }
  if (request.ending != Ending::Whole) return;
  const std::uint64_t target = stable_hash(origin.target);
  if (paths_.size() == kPathsMax && !paths_.contains(target)) {
    paths_.erase(
        std::ranges::min_element(paths_, {}, [](const auto& one) { return one.second.served_at; }));
  }
  Path& path = paths_[target];
  path = {std::max(path.longest, request.took), at};
  longest_ = std::max(longest_, request.took);
  facts_.longest_response = std::max(facts_.longest_response, path.longest);
  facts_.completed_at = at;
  facts_.failed.clear();
}

void WorkRecord::lost(const RescuedRequest& request, Time at) {
  if (request.speaks && request.result == Rescue::Lost)
    add_failure({at - request.took, at, request.identity, request.status, request.origin.target});
}

/// A request that began before the last good response may only have timed out behind that.
void WorkRecord::add_failure(FailedRequest request) {
  constexpr std::uint16_t kFirstServerError = 500;
  constexpr auto kIsBusyOrUnsupported = std::to_array<std::uint16_t>({501, 503, 529});
  if (request.status < kFirstServerError || request.began < facts_.completed_at ||
      std::ranges::count(kIsBusyOrUnsupported, request.status) > 0 ||
      !paths_.contains(stable_hash(request.target)))
    return;
  // One request's repeats must not push the others out.
  std::vector<FailedRequest>& failed = facts_.failed;
  if (std::ranges::count(failed, request.identity, &FailedRequest::identity) > 1)
    failed.erase(std::ranges::find(failed, request.identity, &FailedRequest::identity));
  if (failed.size() == kFailedMax) failed.erase(failed.begin());
  failed.push_back(std::move(request));
}

}  // namespace fettle::core
