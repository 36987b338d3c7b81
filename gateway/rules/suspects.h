// Suspects: the requests that ran without a token when a server stalled or died. It remembers their
// faults for kRefusedFor, so that a client which repeats a fatal request does not begin a new
// count. It keeps a keyed hash, and nothing of the text. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "gateway/protocol/messages.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/fault.h"
#include "gateway/rules/recent.h"

namespace fettle::gateway {

class Suspects {
 public:
  /// The length of a request's body, and its hash.
  using Key = std::pair<std::uint64_t, std::string>;

  /// See replay.h.
  struct Clues {
    Duration lead{0};                     // at its first death
    Time arrived;                         // at the server of its newest fault
    std::shared_ptr<const Fault> shared;  // a later one, for which others are as likely to blame
  };

  /// If not, a new request need not be hashed.
  [[nodiscard]] bool has_length(std::uint64_t length) const {
    const Key* next = entries_.from({length, ""});
    return next != nullptr && next->first == length;
  }
  [[nodiscard]] Faults faults_of(const Key& key, Time now) const {
    const Entry* entry = entries_.find(key);
    return entry != nullptr && now < entry->until ? entry->faults : Faults();
  }
  [[nodiscard]] Clues clues_of(const Key& key) const {
    const Entry* entry = entries_.find(key);
    return entry != nullptr ? entry->clues : Clues{};
  }
  /// Equal requests that ran side by side do not add up.
  void note(const Key& key, const Faults& faults, const Clues& clues, Time now) {
    const Faults known = faults_of(key, now);
    entries_.put(key, {unrefuted_in(faults) >= unrefuted_in(known) ? faults : known, clues,
                       now + kRefusedFor});
  }
  /// A server has served it.
  void clear(const Key& key) { entries_.erase(key); }

 private:
  struct Entry {
    Faults faults;
    Clues clues;
    Time until;
  };
  Recent<Key, Entry> entries_{kSuspectsKeptMax};
};

}  // namespace fettle::gateway
