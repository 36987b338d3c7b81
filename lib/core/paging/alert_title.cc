#include "core/paging/alert_title.h"

#include <algorithm>

#include "base/text.h"
#include "core/health/hangs.h"
#include "core/health/incidents.h"
#include "core/health/serving.h"
#include "core/paging/alert_task.h"
#include "core/paging/situation/narrator.h"
#include "core/paging/user_text.h"
#include "core/state/report_codec.h"

namespace fettle::core {
namespace alert_title {
namespace {

constexpr std::size_t kSubjectBytesMax = 90;

/// `chat on gpu1` for an only node, else `chat`.
std::string name_of(const State& state, const std::string& service) {
  if (service.empty() || service == kOwnService) return "Fettle";
  const NodeSpec* only = only_node_of(state, service);
  const bool has_host = only != nullptr && !only->host.empty();
  return beginning(service + (has_host ? " on " + only->host : ""), kSubjectBytesMax);
}

std::string state_of_only_node(const State& state, const Incident& incident) {
  const NodeState& node = state.nodes.at(incident.node);
  if (crash_loop(incident) && node.verdict != Verdict::Degraded)
    return in_short(condition_of_loop(incident));
  return in_short(is_bad(node.verdict) ? situation_of_fault(state, incident.node).condition
                                       : Condition::Healthy);
}

std::string state_of_outage(const State& state, const Incident& outage) {
  if (crash_loop(outage)) return "keeps going down";
  if (outage.verdict != Verdict::Down) return "is partly back";
  return somebody_serves(state, outage.service) ? "is failing requests" : "is down";
}

std::string state_of_fleet(const State& state, const AlertSubject& subject) {
  const std::string& service = subject.nodes.front()->service;
  const auto is_down = [&](const Incident* one) {
    return one->service == service && state.nodes.at(one->node).verdict == Verdict::Down;
  };
  const auto down = std::ranges::count_if(subject.nodes, is_down);
  if (down > 1) return "has lost " + std::to_string(down) + " nodes";
  return down == 1 ? "has lost a node" : "has a faulty node";
}

/// A trouble's incident is filed under Fettle itself, whichever service it is about.
std::string service_of(const State& state, const Concern& about) {
  if (state.nodes.contains(about.node)) return state.nodes.at(about.node).service;
  return about.trouble == Trouble::Slow ? service_part_of(about).service : about.service;
}

/// Of a message that is about no page, such as a playbook's.
std::string service_of(const State& state, const Alert& alert) {
  if (!alert.page && !alert.runs.empty() && state.runs.contains(alert.runs.front()))
    return state.runs.at(alert.runs.front()).service;
  const bool has_incident =
      !alert.incidents.empty() && state.incidents.contains(alert.incidents.front());
  return has_incident ? state.incidents.at(alert.incidents.front()).service : "";
}

std::string headline_of_trouble(const State& state, const Incident& incident) {
  const auto found = std::ranges::find(state.troubles, incident.id,
                                       [](const auto& trouble) { return trouble.second; });
  if (found == state.troubles.end()) return name_of(state, incident.service) + " has a problem";
  const Concern& about = found->first;
  const std::string name = name_of(state, service_of(state, about));
  switch (about.trouble) {
    case Trouble::Member:
      return "Host " + beginning(about.host, kSubjectBytesMax) + " is lost";
    case Trouble::Steer:
    case Trouble::Director:
      return name + " has a problem at its load balancer";
    case Trouble::Losses:
      return name + " is losing some requests";
    case Trouble::Slow:
      return name + (only_node_of(state, service_of(state, about)) != nullptr ? " is slow"
                                                                              : " has a slow node");
    default:
      return name + " has a problem";
  }
}

/// Of the incident that the text begins with.
std::string headline_of(const State& state, const AlertSubject& subject) {
  const Incident* node = subject.nodes.empty() ? nullptr : subject.nodes.front();
  const Incident* outage = subject.outages.empty() ? nullptr : subject.outages.front();
  if (outage == nullptr && !subject.troubles.empty())
    return headline_of_trouble(state, *subject.troubles.front());
  if (outage == nullptr && node == nullptr) return "";
  const std::string& service = outage != nullptr ? outage->service : node->service;
  const std::string name = name_of(state, service) + " ";
  if (node != nullptr && node->service == service && only_node_of(state, service) != nullptr) {
    const NodeState& known = state.nodes.at(node->node);
    if (!subject.is_down(service) || known.verdict == Verdict::Down || is_stalled(known))
      return name + state_of_only_node(state, *node);
  }
  return name +
         (outage != nullptr ? state_of_outage(state, *outage) : state_of_fleet(state, subject));
}

}  // namespace
}  // namespace alert_title

std::string title_of(const State& state, const Alert& alert) {
  using namespace alert_title;
  if (!alert.title.empty()) return alert.title;
  std::string headline = name_of(state, service_of(state, alert));
  if (alert.status == AlertStatus::Resolved) return headline + ": resolved";
  if (alert.severity == Severity::Info) return headline + ": for your information";
  AlertTask task = AlertTask::None;
  if (alert.page && state.pages.contains(*alert.page)) {
    const AlertSubject subject = subject_of(state, state.pages.at(*alert.page));
    task = task_of(state, subject);
    if (std::string found = headline_of(state, subject); !found.empty()) headline = found;
  }
  if (task == AlertTask::Repairing) return headline + ": Fettle is repairing it";
  const bool is_needed = task == AlertTask::Needed || alert.severity == Severity::Critical;
  return headline + (is_needed ? ": action needed" : ": warning");
}

}  // namespace fettle::core
