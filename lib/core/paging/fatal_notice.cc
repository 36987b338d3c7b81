#include "core/paging/fatal_notice.h"

#include <algorithm>

#include "core/health/quiet.h"
#include "core/paging/outbox.h"
#include "core/paging/situation/cause_text.h"

namespace fettle::core {
namespace {

/// The client's address stays in the evidence, which fewer may read than an alert.
std::string newest_without_client(const std::string& lines) {
  const std::string line = lines.substr(0, lines.find('\n'));
  return line.substr(0, line.find(" from ")) + line.substr(std::min(line.rfind(", "), line.size()));
}

std::string warning_text(const std::string& service, const std::string& requests,
                         const std::string& cause, IncidentId id) {
  return service + " failed twice under one request: " + newest_without_client(requests) + ". " +
         cause + (cause.empty() ? "" : " ") +
         "The gateway refuses it for 10 minutes. For its client, see: fettle incidents " +
         std::to_string(id.value);
}

}  // namespace

void warn_of_fatal_requests(Applying& ap, const command::ReportDirectors& report) {
  const State& state = ap.state;
  if (state.level < kGateLongStarts) return;
  for (const auto& [service, view] : report.views) {
    for (const auto& [name, death] : view.deaths) {
      if (death.fatal.empty() || !state.nodes.contains(name) || is_quiet(state, name)) continue;
      const auto id = state.nodes.at(name).last_incident;
      if (!id || !state.incidents.contains(*id)) continue;
      // Only an incident's first ban, so that a client cannot flood the receiver.
      const auto& timeline = state.incidents.at(*id).timeline;
      const auto first = std::ranges::find_if(
          timeline, [](const auto& entry) { return entry.what == "requests.refused"; });
      if (first == timeline.end() || first->index != ap.index) continue;
      // This warning may precede the alert about the crash.
      const std::string cause = cause_text(state, state.incidents.at(*id));
      tell_route(ap, name + "-fatal-request", warning_text(service, death.fatal, cause, *id));
    }
  }
}

}  // namespace fettle::core
