#include "core/model/harm.h"

#include <algorithm>

#include "base/bytes.h"

namespace fettle::core {

Harm& Harm::operator+=(const Harm& more) {
  lost += more.lost;
  saved += more.saved;
  longest_wait_ms = std::max(longest_wait_ms, more.longest_wait_ms);
  return *this;
}

Harm gain_of(const Harm& before, const Harm& now) {
  if (now.lost.all() < before.lost.all() || now.saved.all() < before.saved.all()) return {};
  const bool waited_longer = now.longest_wait_ms > before.longest_wait_ms;
  return {.lost = more_than(before.lost, now.lost),
          .saved = more_than(before.saved, now.saved),
          .longest_wait_ms = waited_longer ? now.longest_wait_ms : 0};
}

void HarmLog::add(const std::string& server, Time began, Time until, const Harm& harm, Time now) {
  constexpr Duration kTogether = std::chrono::seconds(2);
  auto kept = std::ranges::find_if(kept_, [&](const Kept& one) {
    // The next fault may come just after those who waited were taken again.
    const bool overlaps = began <= one.until && one.from <= until;
    return one.spell.place == server && now - one.changed < kKeptFor &&
           (overlaps || std::chrono::abs(began - one.from) <= kTogether);
  });
  if (kept == kept_.end()) {
    drop_old(now);
    const std::uint64_t id = stable_hash(server) + static_cast<std::uint64_t>(began.ns);
    kept_.push_back({.spell = {.id = id, .place = server}, .from = began, .until = until});
    kept = std::prev(kept_.end());
  }
  // Only waits stretch a spell. Errors that never pause would join any fault to their beginning.
  if (until > began) {
    kept->from = std::min(kept->from, began);
    kept->until = std::max(kept->until, until);
  }
  kept->spell.harm += harm;
  kept->changed = now;
}

/// Each report has all spells, so only a few stay once a poll has had the time to read them.
void HarmLog::drop_old(Time now) {
  constexpr std::size_t kFew = 16;
  constexpr Duration kReadWithin = std::chrono::seconds(15);
  while (kept_.size() >= kFew) {
    const auto oldest = std::ranges::min_element(kept_, {}, &Kept::changed);
    if (kept_.size() < kHarmSpellsMax && now - oldest->changed < kReadWithin) return;
    kept_.erase(oldest);
  }
}

std::vector<HarmSpell> HarmLog::spells(Time now) const {
  std::vector<HarmSpell> recent;
  for (const Kept& one : kept_) {
    if (now - one.changed < kKeptFor) recent.emplace_back(one.spell).age = now - one.from;
  }
  return recent;
}

}  // namespace fettle::core
