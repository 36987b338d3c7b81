// Telling: the parts of the engine's state that are about telling people, as plain data. The rules,
// who is told of what and when, are in core/paging/pages.h.
#pragma once

#include <cstdint>
#include <string>

#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

/// The worst that people were told of an incident; a worse fault is told again.
struct Told {
  Severity severity = Severity::Info;
  Verdict verdict = Verdict::Unknown;
  bool again_and_again = false;
  friend auto operator<=>(const Told&, const Told&) = default;
};

/// Who mends a fault. A page is sent again when that gets more urgent for people than it said.
enum class Mender : std::uint8_t {
  Fettle,  // a run is at it, or begins soon
  Person,  // nobody, unless a person does
  Asked,   // a run that waits for a person's word
  Both     // restarts have not helped: Fettle goes on, and an operator should look
};
constexpr Mender enum_last(Mender) { return Mender::Both; }

/// A person is at it: no page of it is repeated unless the fault gets worse than `worst`.
struct Acknowledged {
  std::string by;
  WallTime at;
  Told worst;
};

/// A receiver that did not take the newest message for it.
struct DeafReceiver {
  WallTime since;
  std::string reason;
};

/// A time in which nobody is paged for something (core/health/quiet.h).
struct QuietTime {
  Time until;
  WallTime wall_until;
  std::string by;
  std::string reason;
};

}  // namespace fettle::core
