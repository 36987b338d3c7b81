#include "daemon/common/outdated_members.h"

#include <format>
#include <vector>

#include "base/text.h"
#include "core/model/gates.h"
#include "daemon/common/log.h"

namespace fettle::daemon {
namespace {

std::string refusal_of_outdated(const std::string& names) {
  return std::format(
      "the release on {} is older than 0.{}.0, and cannot share a cluster with newer ones. Stop "
      "fettled on all members, upgrade them all, and start them again. Their data is kept",
      printable(names), core::kOldestMemberLevel);
}

}  // namespace

Status OutdatedMembers::check(core::Time now, const core::MemberFacts& facts) {
  if (facts.level >= core::kOldestMemberLevel) {
    refused_at_.erase(facts.name);
    return {};
  }
  std::erase_if(refused_at_, [now](const auto& one) { return now - one.second > kRemembered; });
  const std::string refusal = refusal_of_outdated(facts.name);
  if (refused_at_.contains(facts.name)) {
    refused_at_[facts.name] = now;
  } else if (refused_at_.size() < kRememberedMax) {
    refused_at_[facts.name] = now;
    log::error(std::format("link.outdated peer={}: {}", facts.name, refusal));
  }
  return fail(Code::Conflict, refusal);
}

std::string OutdatedMembers::note(core::Time now) const {
  std::vector<std::string> names;
  for (const auto& [name, refused_at] : refused_at_) {
    if (now - refused_at <= kRemembered) names.push_back(name);
  }
  return names.empty() ? "" : refusal_of_outdated(few(names));
}

}  // namespace fettle::daemon
