#include "core/repair/ends/death_evidence.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "core/health/director_hosts.h"
#include "core/health/incidents.h"

namespace fettle::core {
namespace {

void keep_fatal_requests(Applying& ap, IncidentId id, const std::string& part,
                         const std::string& lines) {
  keep_evidence(ap.state, id, part, {{"fatal-requests", lines}});
  note(ap, id, "requests.refused",
       "the gateway refuses a request that ran at two servers when they died. See fatal-requests "
       "in: fettle incidents " +
           std::to_string(id.value));
}

}  // namespace

void shorten(DeathReport& death) {
  death.text = beginning(death.text, kDeathTextBytesMax);
  death.fatal = beginning(death.fatal, kDeathTextBytesMax);
}

void keep_deaths(Applying& ap, const ServiceSpec& service, const std::string& host,
                 const DirectorView& view, const std::map<std::string, DeathReport>& known) {
  static constexpr std::string_view kName = "requests-at-death-";
  const State& state = ap.state;
  for (const auto& [name, death] : view.deaths) {
    const auto before = known.find(name);
    const bool is_new = before == known.end() || before->second.id != death.id;
    const bool new_fatal =
        !death.fatal.empty() && (before == known.end() || before->second.fatal != death.fatal);
    if (!is_new && !new_fatal) continue;
    const std::optional<IncidentId> id = state.nodes.at(name).last_incident;
    if (!id || !state.incidents.contains(*id)) continue;
    const bool several = director_hosts(state, service).size() > 1;
    if (new_fatal) keep_fatal_requests(ap, *id, several ? host : "", death.fatal);
    if (!is_new || death.count == 0) continue;
    const auto kept = static_cast<std::size_t>(
        std::ranges::count_if(state.incidents.at(*id).evidence,
                              [](const auto& entry) { return entry.first.starts_with(kName); }));
    if (kept >= kDeathsKept) continue;
    const std::string key = std::string(kName) + std::to_string(kept + 1);
    keep_evidence(ap.state, *id, several ? host : "", {{key, death.text}});
    // Clients' addresses and paths stay in the evidence, which fewer may read than the timeline.
    std::string text = std::to_string(death.count) + (death.count == 1 ? " request" : " requests");
    text.append(death.attempts ? " ran when " : " failed when ")
        .append(name)
        .append(" died. See ")
        .append(key);
    note(ap, *id, death.attempts ? "requests.interrupted" : "requests.failed",
         text + " in: fettle incidents " + std::to_string(id->value));
  }
}

}  // namespace fettle::core
