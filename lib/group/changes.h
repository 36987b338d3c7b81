// Changes: what a leader makes of a person's wish to add, promote or remove a member that holds the
// log. What is so already is answered; the rest is Raft's to do or to refuse.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "base/result.h"
#include "core/model/member_change.h"
#include "raft/step.h"

namespace fettle::group {

inline constexpr std::ptrdiff_t kVotersMax = 7;
inline constexpr std::size_t kServersMax = 16;  // learners included

struct PlannedChange {
  std::string text;                    // what the person is told when it is done
  std::optional<raft::Input> input{};  // nullopt: it is so already
};
Result<PlannedChange> plan_change(const raft::Configuration& now, const core::MemberChange& change,
                                  std::uint64_t token);

}  // namespace fettle::group
