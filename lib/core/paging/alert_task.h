// AlertTask: whether the reader of a firing alert must act. It follows from the next act of each
// node, and both the title and the text say it. It decides only the wording. Pure.
#pragma once

#include <cstdint>

#include "core/paging/alert_subject.h"

namespace fettle::core {

/// The more urgent one is the greater.
enum class AlertTask : std::uint8_t {
  Repairing,  // a repair runs or is due
  None,       // no repair is due, and the nodes still serve
  Needed      // no repair is due, or no restart cures the cause
};

AlertTask task_of(const State& state, const AlertSubject& subject);

}  // namespace fettle::core
