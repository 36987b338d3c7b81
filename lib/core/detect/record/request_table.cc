#include "core/detect/record/request_table.h"

#include <algorithm>

namespace fettle::core {
namespace {

RequestTable::Result result_of(const EndedRequest& request, bool works) {
  using Result = RequestTable::Result;
  switch (request.ending) {
    case Ending::Whole:
      return Result::Served;
    case Ending::Failed:
    case Ending::Cut:
    case Ending::Repeated:
      return Result::Failed;
    case Ending::Refused:
      return is_overload(request) && works ? Result::Unknown : Result::Rejected;
    case Ending::Left:
    case Ending::NoWord:
      break;
  }
  return request.overtaken && works ? Result::Failed : Result::Unknown;
}

}  // namespace

void RequestTable::counted(std::uint64_t running, Time at) {
  // Without a log it is not known which requests have ended.
  while (open_.size() > running) open_.pop_front();
  open_.resize(running, std::max(counted_, at - std::chrono::seconds(1)));
  counted_ = at;
}

void RequestTable::ended(const EndedRequest& request, bool works, Time at) {
  // Errors end at once and good responses late. Where no open rows stand for the latter, the order
  // of the starts would show only errors for a while, so the order of the ends must do.
  const Time began = counted_ == Time{} ? at : at - request.took;
  const auto later = std::ranges::upper_bound(open_, began);
  if (began < counted_ && later != open_.begin()) open_.erase(std::prev(later));
  const Result result = result_of(request, works);
  if (ended_.size() == kEndedKept) ended_.pop_front();
  ended_.push_back({began, at, result, request.client, request.kind});
  if (result == Result::Served) ++served_;
  if (result == Result::Rejected) rejects_as_full_ = is_overload(request);
  if (result != Result::Served && result != Result::Failed) return;
  constexpr double kFades = 0.999;
  failures_ = (failures_ * kFades) + (result == Result::Failed ? 1 : 0);
  results_ = (results_ * kFades) + 1;
}

/// Of the requests that began before the oldest end that is kept, the quick ones are gone. The
/// others are placed by their end, or they would seem to have failed in a row.
std::vector<RequestTable::Row> RequestTable::by_start() const {
  const Time complete_from = ended_.size() == kEndedKept ? ended_.front().ended : Time{};
  std::vector<Row> rows(ended_.begin(), ended_.end());
  for (Row& row : rows) row.began = row.began < complete_from ? row.ended : row.began;
  for (auto open = std::ranges::lower_bound(open_, complete_from); open != open_.end(); ++open) {
    rows.push_back({.began = *open});
  }
  std::ranges::stable_sort(rows, {}, &Row::began);
  return rows;
}

std::size_t RequestTable::open_since(Time began) const {
  return std::size_t(open_.end() - std::ranges::lower_bound(open_, began));
}

}  // namespace fettle::core
