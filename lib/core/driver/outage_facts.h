// What a host's OutageJudge has found, in the form that the cluster reads
// (health/outage_reports.h).
#pragma once

#include "core/detect/outage/outage_judge.h"
#include "core/model/member_report.h"
#include "core/model/model.h"

namespace fettle::core {

/// As of OutageJudge::judge(). `errors`: the service's own.
MemberReport outage_facts(const std::string& service, const ServiceRecord& record,
                          const OutageJudge& judge, const Texts& errors, Time now);

}  // namespace fettle::core
