#include "core/health/measurements.h"

#include <algorithm>

#include "core/health/assignment.h"
#include "core/health/at_directors.h"
#include "core/health/director_hosts.h"
#include "core/health/liveness.h"
#include "core/health/votes.h"

namespace fettle::core {

std::optional<Measurement> verdict_measurement(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (state.level < kGateMeasurements || !is_bad(node.verdict)) return std::nullopt;
  if (is_convicted(node)) return suspicion_measurement(state, name);
  // Counters that stand prove the hang, of which a canary's timeout is only a sign.
  const bool frozen =
      is_slowness(node.cause) && count_finding(node, kProgress, &Findings::frozen) > 0;
  const Question question = frozen ? kProgress : node.cause_of;
  for (const std::string& member : lookers_from(node, question.from)) {
    const ClassOpinion* said = said_by(node, member, question);
    if (said == nullptr || !said->measurement) continue;
    if (frozen ? said->findings.frozen : said->outcome == node.cause) {
      return bounded(*said->measurement);
    }
  }
  return std::nullopt;
}

std::optional<Measurement> suspicion_measurement(const State& state, const std::string& name) {
  const ServiceSpec& service = *find_service(state.spec, state.nodes.at(name).service);
  for (const std::string& host : director_hosts(state, service)) {
    const DirectorView* view = readable_view(state, host, service.name);
    if (view == nullptr || !is_live(state, host) || !view->servers.contains(name)) continue;
    std::optional<Measurement> found = view->servers.at(name).measurement;
    if (!found) continue;
    const auto probe = std::ranges::find(service.probes, From::Director, &ProbeSpec::from);
    if (probe != service.probes.end() && !found->key.empty()) {
      found->key = "probes." + probe->name + "." + found->key;
    }
    return found;
  }
  return std::nullopt;
}

std::string with_measurement(const std::string& text, const std::optional<Measurement>& figures) {
  return figures ? text + "; " + to_string(*figures) : text;
}

}  // namespace fettle::core
