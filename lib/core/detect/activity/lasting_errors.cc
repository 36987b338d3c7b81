#include "core/detect/activity/lasting_errors.h"

#include <algorithm>
#include <set>

#include "base/text.h"

namespace fettle::core {

std::optional<Time> LastingErrors::read(Sample& sample, const Node& node) {
  constexpr Duration kLogLagsBy = std::chrono::seconds(10);
  const Time now = sample.at;
  const Time follows = std::max(node.opened_at, node.work.completed_at);
  if (follows != streak_.follows) streak_ = {.follows = follows};
  if (node.work.completed_at > restarted_for_ || restarted_for_ <= now - kNoRepeatFor)
    restarted_for_ = kNever;
  if (node.rests) streak_.rested_at = std::min(streak_.rested_at, now);
  const auto is_own = [&](const FailedRequest& one) { return one.began >= follows; };
  const std::span failed(std::ranges::find_if(node.work.failed, is_own), node.work.failed.end());
  if (failed.empty()) return std::nullopt;

  streak_.began = std::min(streak_.began, failed.front().began);
  if (streak_.finding.empty()) streak_.finding = find(failed, node);
  if (streak_.finding.empty()) {
    const bool is_new = failed.size() > 1 && now - failed.back().ended < kLogLagsBy;
    return is_new ? std::optional(streak_.began) : std::nullopt;
  }
  if (restarted_for_ == kNever) {
    restarted_for_ = now;
    asked_of_ = node.opened_at;
  }
  if (asked_of_ == node.opened_at) {
    sample.outcome = Outcome::BadStatus;
    sample.detail = streak_.finding;
    sample.host.remedy = Remedy::Restart;
  } else {
    sample.outcome = Outcome::Warned;
    sample.detail = "its requests still fail after a restart, so it gets no other for a day";
  }
  sample.host.text = sample.detail;
  return std::nullopt;
}

std::string LastingErrors::find(std::span<const FailedRequest> failed, const Node& node) const {
  constexpr std::size_t kTargetBytesMax = 60;
  const FailedRequest& last = failed.back();
  const std::string error = " (status " + std::to_string(last.status) + " at `" +
                            without_mentions(shortened(last.target, kTargetBytesMax)) + "`)";
  if (streak_.gpu_failed) return "its requests fail after a fatal GPU error" + error;
  std::set<std::uint64_t> different;
  for (const FailedRequest& one : failed) different.insert(one.identity);
  // A job may go on after its response. Failing requests may keep the processes busy too.
  const bool is_free = (node.rests && streak_.rested_at <= last.began) ||
                       last.began - streak_.began >= node.hang_after;
  if (different.size() < kDifferentRequests || !is_free || node.work.waits_since <= streak_.began)
    return "";
  return "five different requests in a row have failed" + error;
}

}  // namespace fettle::core
