// Sides: the ended requests of two sides of a service, a new version beside the old one,
// as VersionJudge weighs them.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <unordered_map>

#include "core/detect/pace.h"
#include "core/model/time.h"

namespace fettle::core {

/// A shorter time is as good as this one: nobody notices.
inline constexpr Duration kNoticed = std::chrono::milliseconds(20);
inline double noticed(Duration took) { return log2_of(std::max(took, kNoticed)); }

/// Answers of about the same size: within a factor of four.
inline int size_of(std::uint64_t bytes) { return int(std::bit_width(bytes)) / 2; }

/// How much more likely `bad` of `all` are at the share `is` than at `was`, as a logarithm.
inline double likelier(double bad, double all, double is, double was) {
  return bad * std::log(is / was) + (all - bad) * std::log((1 - is) / (1 - was));
}

/// What clients got at both sides. Of one client's bad answers only kOfOneClient count beyond its
/// good ones at the other side: what fails wherever it asks is its own.
class Sides {
 public:
  static constexpr std::size_t kOfOneClient = 2;
  enum Side : std::size_t { Here, There };

  void add(Side side, std::uint64_t client, bool bad) {
    Client& got = clients_[client];
    for (const Side one : {Here, There}) bad_[one] -= counts(got, one);
    ++(bad ? got[side].bad : got[side].good);
    for (const Side one : {Here, There}) bad_[one] += counts(got, one);
    if (!bad) ++good_[side];
  }
  /// The client had a good answer at the other side before.
  void add_earlier(std::uint64_t client) { ++clients_[client][There].earlier; }
  double good(Side side) const { return double(good_[side]); }
  /// The bad answers that count beside what the same clients got at the other side.
  double bad(Side side) const { return double(bad_[side]); }

 private:
  struct Got {
    std::size_t bad = 0, good = 0, earlier = 0;
  };
  using Client = std::array<Got, 2>;
  static std::size_t counts(const Client& got, Side side) {
    const Side other = side == Here ? There : Here;
    return std::min(got[side].bad, kOfOneClient + got[other].good + got[other].earlier);
  }

  std::unordered_map<std::uint64_t, Client> clients_;
  std::array<std::size_t, 2> good_{}, bad_{};
};

}  // namespace fettle::core
