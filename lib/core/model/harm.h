// Harm: what trouble has cost users. The gateway, or the host of another load balancer, gathers it
// in spells, and health/ledger.h gives each spell to the fault that it falls into. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/model/losses.h"
#include "core/model/time.h"

namespace fettle::core {

struct Harm {
  Losses lost;
  Saves saved;
  std::uint64_t longest_wait_ms = 0;  // of a request that was saved
  friend bool operator==(const Harm&, const Harm&) = default;

  [[nodiscard]] bool is_none() const { return lost.all() == 0 && saved.all() == 0; }
  Harm& operator+=(const Harm& more);
};

/// What a spell has gained between two reports of it.
Harm gain_of(const Harm& before, const Harm& now);

/// The requests that met trouble at one place and at about one time.
struct HarmSpell {
  std::uint64_t id = 0;  // it stays the same while the spell grows
  std::string place;     // a server, and in a report its node; empty: no server could take them
  Duration age{0};       // of the first trouble, when it was reported
  Harm harm;

  /// The age alone is no news.
  friend bool operator==(const HarmSpell& one, const HarmSpell& other) {
    return one.id == other.id && one.harm == other.harm;
  }
};
inline constexpr std::size_t kHarmSpellsMax = 256;

/// The recent spells of one service at one load balancer.
class HarmLog {
 public:
  /// A reader that is away for longer misses spells. The counts of all requests still have them.
  static constexpr Duration kKeptFor = std::chrono::minutes(10);

  /// A request has ended `now`. Its trouble lasted from `began` until a server took it again.
  void add(const std::string& server, Time began, Time until, const Harm& harm, Time now);
  [[nodiscard]] std::vector<HarmSpell> spells(Time now) const;

 private:
  struct Kept {
    HarmSpell spell;
    Time from, until, changed;
  };

  void drop_old(Time now);

  std::vector<Kept> kept_;
};

template <typename Archive>
void fields(Archive& ar, Harm& v) {
  ar(v.lost, v.saved, v.longest_wait_ms);
}
template <typename Archive>
void fields(Archive& ar, HarmSpell& v) {
  ar(v.id, v.place, v.age, v.harm);
}

}  // namespace fettle::core
