#include "core/detect/record/user_errors.h"

#include <algorithm>
#include <utility>

namespace fettle::core {

void UserErrors::add(UserError error, std::uint64_t request, Time at) {
  std::string words = error.message;
  std::erase_if(words, [](char c) { return c >= '0' && c <= '9'; });
  words += std::to_string(error.status);
  error.is_shared = std::ranges::any_of(
      entries_, [&](const Entry& one) { return one.words == words && one.request != request; });
  if (entries_.size() == kKeptMax) entries_.pop_front();
  entries_.push_back({std::move(error), std::move(words), request, at});
}

UserError UserErrors::commonest(Time since) const {
  const auto first = std::ranges::lower_bound(entries_, since, {}, &Entry::at);
  UserError found;
  std::ptrdiff_t most = 0;
  for (auto one = first; one != entries_.end(); ++one) {
    const auto count = std::ranges::count(first, entries_.end(), one->words, &Entry::words);
    if (count >= most) found = one->error;
    most = std::max(most, count);
  }
  return found;
}

}  // namespace fettle::core
