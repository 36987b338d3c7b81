// For a condition that is checked again and again: since when it has held.
#pragma once

#include <algorithm>

#include "core/model/time.h"

namespace fettle::core {

/// Keeps in `since` when `holds` became true; kNever while it is false.
inline void track_since(Time& since, bool holds, Time now) {
  since = holds ? std::min(since, now) : kNever;
}

}  // namespace fettle::core
