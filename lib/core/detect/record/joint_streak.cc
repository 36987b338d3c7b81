#include "core/detect/record/joint_streak.h"

#include <algorithm>
#include <vector>

namespace fettle::core {

void JointStreak::hear(const SharedLossesByHost& reports, Time now) {
  std::erase_if(others_, [&](const auto& other) { return !reports.contains(other.first); });
  for (const auto& [host, report] : reports) {
    Other& other = others_[host];
    if (other.report != report) other = {report, now - report.at};
  }
}

const SharedLosses& JointStreak::share(const RequestLedger& own, Time now) {
  // A failure between two good responses is no news.
  constexpr Duration kLastsFor = std::chrono::seconds(2);
  std::vector<Time> lost_at = own.first_losses();
  if (!lost_at.empty() && now - lost_at.front() < kLastsFor) lost_at.clear();
  const bool has_served = own.served_at() > shared_.served_at;
  if (lost_at != shared_.lost_at || (has_served && now - shared_.at >= RequestLedger::kSpread))
    shared_ = {now, own.served_at(), std::move(lost_at)};
  return shared_;
}

Time JointStreak::served_at() const {
  Time newest;
  for (const auto& [host, other] : others_) {
    if (other.report.served_at != Time{})
      newest = std::max(newest, other.report.served_at + other.lag);
  }
  return newest;
}

std::optional<RequestLedger::Sum> JointStreak::find(const RequestLedger& own) const {
  const Time served = std::max(own.served_at(), served_at());
  if (own.first_losses().empty() || own.lost_at() <= served) return std::nullopt;
  std::vector<Time> losses = own.first_losses();
  if (own.lost_at() > losses.back()) losses.push_back(own.lost_at());
  for (const auto& [host, other] : others_) {
    for (const Time at : other.report.lost_at) losses.push_back(at + other.lag);
  }
  std::erase_if(losses, [&](Time at) { return at <= served; });
  const auto [first, last] = std::ranges::minmax(losses);
  if (std::ssize(losses) < RequestLedger::kLostMin || last - first < RequestLedger::kSpread)
    return std::nullopt;
  return RequestLedger::Sum{.lost = std::ssize(losses), .first_loss = first};
}

}  // namespace fettle::core
