#include "core/model/diagnosis.h"

namespace fettle::core {

Diagnosis combined(const Diagnosis& earlier, const Diagnosis& later) {
  using enum Diagnosis::Source;
  const bool replaces = later.source == StartLog || later.rank() >= earlier.rank();
  Diagnosis both = replaces ? later : earlier;
  const Diagnosis& other = replaces ? earlier : later;
  both.is_pending = false;
  both.changes = later.changes.empty() ? earlier.changes : later.changes;
  // The rest is of a process before that start.
  if (both.source == StartLog) return both;
  const auto complete = [](std::string& text, const std::string& from) {
    if (text.empty()) text = from;
  };
  if (both.source != Response)
    complete(both.probe_error, other.source == Response ? other.line : other.probe_error);
  complete(both.ending, other.ending);
  if (other.kind == both.kind) {
    complete(both.holder, other.holder);
    if (!both.kind.empty()) complete(both.type, other.type);
  }
  return both;
}

}  // namespace fettle::core
