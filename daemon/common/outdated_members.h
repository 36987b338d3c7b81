// OutdatedMembers: refuses the links of members whose release is too old to share a cluster with
// this one, and remembers them for the operator. Such a member dials again every few seconds, so
// each is logged only once. One loop's thread.
#pragma once

#include <map>
#include <string>

#include "core/state/state.h"

namespace fettle::daemon {

class OutdatedMembers {
 public:
  /// A member that was not refused for this long has been stopped or upgraded.
  static constexpr core::Duration kRemembered = std::chrono::minutes(1);
  /// Further members are refused too, but neither logged nor named.
  static constexpr std::size_t kRememberedMax = 64;

  /// Takes the facts of a hello. Returns Code::Conflict, with the step to take, if the member
  /// supports less than core::kOldestMemberLevel.
  Status check(core::Time now, const core::MemberFacts& facts);
  /// Names the members that were refused lately, and the step to take. Empty if there are none.
  [[nodiscard]] std::string note(core::Time now) const;

 private:
  std::map<std::string, core::Time> refused_at_;  // by member: its last refusal
};

}  // namespace fettle::daemon
