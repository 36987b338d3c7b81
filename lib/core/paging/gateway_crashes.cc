#include "core/paging/gateway_crashes.h"

#include "core/health/troubles.h"
#include "core/paging/outbox.h"
#include "core/paging/page_text.h"

namespace fettle::core {

void record_gateway_crashes(Applying& ap, const MemberFacts& facts) {
  if (ap.state.level < kGateLoneGateway) return;
  const auto known = ap.state.members.find(facts.name);
  for (const auto& [process, text] : facts.report.gateway_crashes) {
    if (known != ap.state.members.end() && known->second.report.gateway_crashes.contains(process))
      continue;
    const IncidentId id = open_service_incident(ap, kOwnService, "gateway_crash", text);
    close_service_incident(ap, id, "the gateway on " + facts.name + " runs again");
    queue_alert(ap, {.key = ap.state.cluster + "/" + std::to_string(id.value) + "-crash/firing/1",
                     .receiver = ap.state.spec.route.receiver,
                     .severity = Severity::Warning,
                     .incidents = {id},
                     .text = notice_text(text)});
  }
}

}  // namespace fettle::core
