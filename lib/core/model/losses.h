// Losses and Saves: counts of the requests that users lost, and of those that the gateway saved.
#pragma once

#include <cstdint>
#include <string>

namespace fettle::core {

enum class Loss : std::uint8_t {
  Failed,  // a request without an answer, or with an error
  Cut,     // an answer that broke off
  Late     // one that came, or was given up, far later than its peers' answers
};

struct Losses {
  std::uint64_t failed = 0;
  std::uint64_t cut = 0;
  std::uint64_t late = 0;
  friend bool operator==(const Losses&, const Losses&) = default;

  std::uint64_t all() const { return failed + cut + late; }
  Losses& operator+=(const Losses& more);
  static Losses one(Loss what);
};

template <typename Archive>
void fields(Archive& ar, Losses& v) {
  ar(v.failed, v.cut, v.late);
}

/// What `now` has beyond `before`: all of it if the count began anew meanwhile.
Losses more_than(const Losses& before, const Losses& now);

/// Requests that the gateway saved.
struct Saves {
  std::uint64_t moved = 0;      // began anew at another server, or at a restarted one
  std::uint64_t continued = 0;  // their stream went on where it had stopped
  std::uint64_t waited = 0;     // no server could take them at first
  friend bool operator==(const Saves&, const Saves&) = default;

  [[nodiscard]] std::uint64_t all() const { return moved + continued + waited; }
  Saves& operator+=(const Saves& more);
};

template <typename Archive>
void fields(Archive& ar, Saves& v) {
  ar(v.moved, v.continued, v.waited);
}

Saves more_than(const Saves& before, const Saves& now);
/// `saved 3 requests (2 continued)`
std::string saved_text(const Saves& saves);

}  // namespace fettle::core
