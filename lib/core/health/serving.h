// Serving: which nodes of a service get traffic and answer it, as people who use the service see
// it. Pure.
#pragma once

#include <cstddef>
#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// `is_active` for a row; `staying`: `staying_of` its service.
inline bool is_active(const NodeRow& node, std::size_t staying) {
  return node.place < staying && node.role == NodeRole::Active;
}

/// A director would send the node a request now, by the newest looks at the directors; without a
/// look from after the last act, by what the log says.
bool gets_traffic(const State& state, const std::string& node);

/// It gets traffic and is not down. A node that nobody has seen yet counts as answering.
bool serves(const State& state, const std::string& node);

/// How the nodes of a service share the work.
struct Serving {
  std::size_t active = 0;   // nodes that are to serve
  std::size_t serving = 0;  // nodes that do, standbys included
  // Of those that have answered once, or had their time to start:
  std::size_t gone = 0;  // nodes that are down or out of traffic
  std::size_t down = 0;  // nodes that are down and that no person took out or stopped

  bool few() const { return serving * 2 < active; }
};
Serving serving_of(const State& state, const std::string& service);
/// `serving` is not 0.
bool somebody_serves(const State& state, const std::string& service);

/// `none of 3 nodes responds`.
std::string share_in_words(const Serving& serving, const std::string& does,
                           const std::string& does_not);
/// How many nodes respond, or respond `again`.
std::string responding_in_words(const Serving& serving, bool again);

}  // namespace fettle::core
