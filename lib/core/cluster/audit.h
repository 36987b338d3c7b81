// Audit: each write of a client becomes an event, and a line that the group keeps.
#pragma once

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// No decision reads these lines. Older ones stay in the journals of the voters.
inline constexpr std::size_t kAuditOrdersKept = 1000;
inline constexpr std::size_t kAuditRoutineKept = 200;
/// Further routine writes of one caller are only counted: journald drops the lines of a
/// unit that writes too many, those of an incident too.
inline constexpr std::size_t kRoutineLinesPerMinute = 10;

void keep_in_audit(Applying& ap, const LogEntry& entry, const ClientAnswer& answer);

}  // namespace fettle::core
