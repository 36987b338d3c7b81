// The stored form of a MemberReport: texts by key, such as `outage/chat`. A report travels in the
// hello, whose layout never changes, so it has this one form at every level. A new field gets a new
// key, which older members keep and ignore; a rule that reads it needs a gate.
// Only this codec builds or parses such a key, also where a Concern stores one. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/model/member_report.h"
#include "core/state/state.h"

namespace fettle::core {

/// `member`: whose report it is. Some keys hold that name.
Texts encode_report(const MemberReport& report, const std::string& member);
/// Never fails, and encode_report() gives the same entries back: see MemberReport::unknown.
MemberReport decode_report(Texts entries, const std::string& member);

/// What the incident of a reported problem is about. Members share one for a receiver, a secret, a
/// program, a file, a time zone or a trigger.
Concern about_problem(const std::string& member, const HostProblem& problem);
/// The reverse. Nothing: the incident is not of a reported problem.
std::optional<HostProblem> problem_of(const Concern& about);

/// What the warning for an entry of MemberReport::slow or MemberReport::losses is about.
Concern about_slowness(const ServicePart& slow);
Concern about_losses(const ServicePart& losing);
/// The reverse of both.
ServicePart service_part_of(const Concern& about);

}  // namespace fettle::core
