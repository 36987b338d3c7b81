#include "gateway/rules/conversations.h"

#include <algorithm>

namespace fettle::gateway {
namespace {

/// A prefix at which more requests have branched off is common to many conversations, and each
/// server will soon have it. Later in a dialogue, a branch is more often a retry or an edit.
constexpr std::uint32_t kOpeningBranchesMax = 2;
constexpr std::uint32_t kDialogueBranchesMax = 8;
/// Agents with the same task may begin with the same replies.
constexpr std::uint64_t kCommonRepliesBytes = 2 * kKiB;

/// The next turn matches one of the last prefixes. The others serve if a client edits its history.
bool is_worth_keeping(const std::vector<Prefix>& prefixes, std::size_t index) {
  constexpr std::size_t kLast = 4, kOneIn = 8;
  return index + kLast >= prefixes.size() || index % kOneIn == 0 ||
         prefixes[index].of != prefixes[index + 1].of;
}

}  // namespace

Conversations::Entry* Conversations::find(const Prefix& prefix, Time now) {
  Entry* entry = entries_.find(prefix.hash);
  return entry != nullptr && now - entry->used < kPrefixKeptFor ? entry : nullptr;
}

Reading Conversations::recognise(const Prompt& prompt, Time now) {
  Reading reading{.at_home = prompt.bytes, .elsewhere = prompt.bytes};
  const auto reply = std::ranges::find(prompt.prefixes, Prefix::Of::Dialogue, &Prefix::of);
  reading.has_reply = reply != prompt.prefixes.end();
  const std::uint64_t opening =
      reading.has_reply ? reply->bytes + kCommonRepliesBytes : prompt.bytes;
  bool has_match = false;
  for (std::size_t index = prompt.prefixes.size(); index-- > 0;) {
    const Prefix& prefix = prompt.prefixes[index];
    if (has_match && !is_worth_keeping(prompt.prefixes, index)) continue;
    Entry* entry = find(prefix, now);
    if (entry == nullptr) continue;
    if (!has_match && prompt.bytes <= entry->longest) ++entry->branches;
    const std::uint32_t most = prefix.bytes <= opening ? kOpeningBranchesMax : kDialogueBranchesMax;
    if (prefix.of == Prefix::Of::Instructions || entry->branches > most) {
      reading.elsewhere -= prefix.bytes;
      break;
    }
    if (std::exchange(has_match, true)) continue;
    reading.home = entry->cache;
    reading.at_home -= prefix.bytes;
  }
  reading.at_home = std::min(reading.at_home, reading.elsewhere);
  // Equal short questions are no conversation.
  if (!reading.has_reply && reading.elsewhere - reading.at_home < kKiB) reading.home.reset();
  return reading;
}

void Conversations::note(const Prompt& prompt, const Server& reader, Time now) {
  for (std::size_t index = 0; index < prompt.prefixes.size(); ++index) {
    if (!is_worth_keeping(prompt.prefixes, index)) continue;
    const Entry* known = find(prompt.prefixes[index], now);
    entries_.put(prompt.prefixes[index].hash,
                 {.cache = reader.cache,
                  .used = now,
                  .longest = std::max(prompt.bytes, known == nullptr ? 0 : known->longest),
                  .branches = known == nullptr ? 0 : known->branches});
  }
}

}  // namespace fettle::gateway
