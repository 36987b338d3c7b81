#include "core/detect/activity/lasting_errors.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "base/text.h"
#include "core/detect/activity/usage_meter.h"
#include "core/detect/activity/waiting_work.h"
#include "core/detect/requests/errors.h"

namespace fettle::core {
namespace {

bool is_server_error(const FailedRequest& request) {
  return request.status >= FailedRequest::kFirstServerError &&
         request.status != FailedRequest::kUnavailable;
}

bool are_of_many_clients(std::span<const FailedRequest> failed) {
  std::set<std::uint64_t> clients;
  for (const FailedRequest& one : failed) clients.insert(one.client());
  return clients.size() >= kManyClients;
}

std::string failure_in_words(const FailedRequest& request) {
  constexpr std::size_t kTargetBytesMax = 60;
  const std::string how = request.status >= FailedRequest::kFirstServerError
                              ? "status " + std::to_string(request.status)
                              : "a broken response";
  return " (" + how + " at `" + without_mentions(shortened(request.target, kTargetBytesMax)) + "`)";
}

}  // namespace

std::optional<Time> LastingErrors::read(Sample& sample, const Node& node) {
  constexpr Duration kLogLagsBy = std::chrono::seconds(10);
  const Time now = sample.at;
  const Time follows = std::max(node.opened_at, node.work.completed_at);
  if (follows != streak_.follows) streak_ = {.follows = follows};
  if (restart_ && (node.work.completed_at > restart_->at || now - restart_->at >= kNoRepeatFor))
    restart_.reset();
  if (node.idle_for >= UsageMeter::kIdleFor) streak_.rested_at = std::min(streak_.rested_at, now);
  if (node.idle_for >= WaitingWork::kSuspectAfter) streak_.paused_at = now;
  FailedRequests failed;
  std::ranges::copy_if(node.work.failed, std::back_inserter(failed),
                       [&](const FailedRequest& one) { return one.began >= follows; });
  if (failed.empty()) return std::nullopt;

  streak_.began = std::min(streak_.began, failed.front().began);
  FailedRequests errors;
  std::ranges::copy_if(failed, std::back_inserter(errors), is_server_error);
  if (streak_.finding.empty()) streak_.finding = find_quickly(errors, node);
  if (streak_.finding.empty()) {
    streak_.finding = now - failed.back().ended < kLogLagsBy ? find_slowly(failed, node) : "";
    streak_.is_slow_rule = !streak_.finding.empty();
  }
  if (streak_.finding.empty()) {
    const bool is_new = errors.size() > 1 && now - errors.back().ended < kLogLagsBy;
    return is_new ? std::optional(streak_.began) : std::nullopt;
  }
  if (may_restart(node, now)) {
    sample.outcome = Outcome::BadStatus;
    sample.detail = streak_.finding;
    sample.host.remedy = Remedy::Restart;
  } else {
    sample.outcome = Outcome::Warned;
    sample.detail = std::string("its requests ") + (restart_ ? "still fail" : "fail again") +
                    " after a restart, so it gets no other for a day";
  }
  sample.host.text = sample.detail;
  return std::nullopt;
}

bool LastingErrors::may_restart(const Node& node, Time now) {
  if (restart_) return restart_->of == node.opened_at;
  if (streak_.is_slow_rule) {
    if (slow_restart_at_ && now - *slow_restart_at_ < kNoRepeatFor) return false;
    slow_restart_at_ = now;
  }
  restart_ = {now, node.opened_at};
  return true;
}

std::string LastingErrors::find_quickly(std::span<const FailedRequest> failed,
                                        const Node& node) const {
  if (failed.empty()) return "";
  const FailedRequest& last = failed.back();
  if (streak_.gpu_failed)
    return "its requests fail after a fatal GPU error" + failure_in_words(last);
  if (!are_many_different(failed) || !are_of_many_clients(failed) || !has_ended_work(last, node) ||
      node.work.waits_since <= streak_.began)
    return "";
  return "five different requests in a row have failed" + failure_in_words(last);
}

/// A job may go on after its response. Failing requests may keep the processes busy too.
bool LastingErrors::has_ended_work(const FailedRequest& last, const Node& node) const {
  const bool rests = node.idle_for >= UsageMeter::kIdleFor;
  return (rests && streak_.rested_at <= last.began) ||
         last.began - streak_.began >= node.hang_after;
}

/// A server that loads, or whose queue is full, gives 503 while it is busy. One that has just been
/// idle and then fails a request in another way has had no other work.
std::string LastingErrors::find_slowly(std::span<const FailedRequest> failed,
                                       const Node& node) const {
  const FailedRequest& last = failed.back();
  const bool has_paused = last.status == FailedRequest::kUnavailable
                              ? node.idle_for >= UsageMeter::kIdleFor
                              : streak_.paused_at >= last.began - WaitingWork::kSuspectAfter;
  const bool is_free = has_paused || (is_server_error(last) && has_ended_work(last, node));
  if (!are_many_different(failed) || last.ended - streak_.began < kLastingFor || !is_free ||
      node.work.waits_since <= streak_.began)
    return "";
  return "all its requests have failed for 2 minutes" + failure_in_words(last);
}

}  // namespace fettle::core
