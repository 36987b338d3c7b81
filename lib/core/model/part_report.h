// What the hosts of a node with `parts` tell each other through the log. Each change costs an
// entry, so there are no live numbers. The part that has the node's address is its head, and the
// others are its workers.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/model/activity.h"

namespace fettle::core {

/// By part, a number that differs for each of its processes. 0: it has none. A part of which that
/// is not known is left out.
using PartLives = std::map<std::string, std::uint64_t>;

/// Names a part among those of all hosts.
inline std::string part_key(const std::string& host, const std::string& unit) {
  return host + "/" + unit;
}

/// From one host, about its own parts.
struct PartReport {
  /// The unit that has the node's address. Empty: none here. Nothing: that is not known yet.
  std::optional<std::string> head;
  PartLives lives;    // by unit
  std::string ended;  // a unit whose process has ended by itself, and has no successor
  /// From a worker's host: what its processes do. Empty: their rest would prove nothing.
  std::set<ActivitySign> signs;
  /// From the head's host, by part_key(): the workers with which the head's process has served.
  PartLives served_with;
  friend bool operator==(const PartReport&, const PartReport&) = default;
};

template <typename Archive>
void fields(Archive& archive, PartReport& report) {
  archive(report.head, report.lives, report.ended, report.signs, report.served_with);
}

/// To one host. Only the head's gets more than its role.
struct PartsWatch {
  enum class Role : std::uint8_t { None, Head, Worker };

  Role role = Role::None;
  PartLives workers;             // by part_key()
  std::set<ActivitySign> signs;  // of all other hosts together
  bool is_complete = false;      // each other host has reported its signs, or is lost
  bool has_lost_host = false;
  friend bool operator==(const PartsWatch&, const PartsWatch&) = default;
};
constexpr PartsWatch::Role enum_last(PartsWatch::Role /*any*/) { return PartsWatch::Role::Worker; }

template <typename Archive>
void fields(Archive& archive, PartsWatch& watch) {
  archive(watch.role, watch.workers, watch.signs, watch.is_complete, watch.has_lost_host);
}

}  // namespace fettle::core
