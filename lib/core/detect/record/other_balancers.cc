#include "core/detect/record/other_balancers.h"

#include <algorithm>
#include <utility>

#include "core/detect/track_since.h"

namespace fettle::core {

void OtherBalancers::hear(const SharedWorkByHost& reports) {
  std::erase_if(others_, [&](const auto& other) { return !reports.contains(other.first); });
  for (const auto& [host, report] : reports) others_[host].report = report;
}

void OtherBalancers::follow(Time now) {
  using enum SharedWork::State;
  constexpr Duration kReportLag = std::chrono::seconds(5);
  for (auto& [host, other] : others_) {
    const SharedWork::State state = other.report.state;
    if (state == Unknown) {
      other.used_at.reset();
    } else if (state != Unused) {
      other.used_at = kNever;
    } else if (other.used_at.value_or(kNever) == kNever) {
      other.used_at = now - SharedWork::kLastsFor;
    }
    track_since(other.waits_since, state == Waits, now - SharedWork::kWaitsFrom);
    take_failures(other, now);
    const bool is_news = std::exchange(other.awaits_service, state == Used || state == Unused);
    if (state != Served) continue;
    served_until_ = now;
    const Duration ago = is_news ? kReportLag : kReportLag + SharedWork::kLastsFor;
    served_after_ = std::max(served_after_, now - ago);
  }
  if (served_until_ == now) failed_.clear();
  sum_parts(now);
}

void OtherBalancers::sum_parts(Time now) {
  auto before = std::exchange(parts_, {});
  for (const auto& [host, other] : others_) {
    for (const WaitingPart& one : other.report.parts) {
      const OpenRequests::Part part{one.model, one.target};
      PartWaits& sum = parts_[part];
      sum.requests += one.requests;
      sum.has_served = sum.has_served || one.has_served;
      sum.is_overtaken = sum.is_overtaken || one.is_overtaken;
      if (one.requests > 0)
        sum.since = std::min(before[part].since, now - WaitingPart::kReportedAfter);
    }
  }
}

/// A report repeats the failures of the one before.
void OtherBalancers::take_failures(Other& other, Time now) {
  const FailedRequests& reported = other.report.failed;
  if (reported.empty()) return;
  const bool has_rebooted = reported.back().ended < other.newest_failure;
  for (FailedRequest request : reported) {
    if (request.ended <= other.newest_failure && !has_rebooted) continue;
    request.began = request.ended = now;
    add_to(failed_, std::move(request));
  }
  other.newest_failure = reported.back().ended;
}

bool OtherBalancers::may_be_used() const {
  return std::ranges::any_of(others_, [](const auto& other) {
    return other.second.report.state != SharedWork::State::Unused;
  });
}

bool OtherBalancers::are_used() const {
  return std::ranges::any_of(others_, [](const auto& other) {
    return other.second.report.state > SharedWork::State::Unused;
  });
}

bool OtherBalancers::prepare() const {
  return std::ranges::any_of(others_, [](const auto& one) { return one.second.report.prepares; });
}

std::int64_t OtherBalancers::waiting() const {
  std::int64_t all = 0;
  for (const auto& [host, other] : others_) all += other.report.waiting;
  return all;
}

std::optional<Time> OtherBalancers::used_at() const {
  Time newest;
  for (const auto& [host, other] : others_) {
    if (!other.used_at) return std::nullopt;
    newest = std::max(newest, *other.used_at);
  }
  return newest;
}

void OtherBalancers::add_work(WorkFacts& work) const {
  work.is_used_elsewhere = are_used();
  for (const auto& [host, other] : others_) {
    if (other.waits_since == kNever) continue;
    work.waits_since = std::min(work.waits_since, other.waits_since);
    work.longest_response = std::max(work.longest_response, other.report.longest_response);
  }
  work.served_at = std::max(work.served_at, served_after_);
  work.completed_at = std::max(work.completed_at, served_until_);
  work.failed.insert(work.failed.end(), failed_.begin(), failed_.end());
  std::erase_if(work.failed, [&](const auto& one) { return one.began < work.completed_at; });
  std::ranges::stable_sort(work.failed, {}, &FailedRequest::ended);
}

}  // namespace fettle::core
