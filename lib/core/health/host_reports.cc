#include "core/health/host_reports.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/health/assignment.h"
#include "core/health/troubles.h"

namespace fettle::core {
namespace {

/// The first opinion on the question that `wanted` accepts, of those who vote on it; or null.
template <typename Wanted>
const ClassOpinion* first_opinion(const NodeState& node, const Question& question, Wanted wanted) {
  for (const std::string& member : lookers_from(node, question.from)) {
    const ClassOpinion* said = said_by(node, member, question);
    if (said != nullptr && wanted(*said)) return said;
  }
  return nullptr;
}

/// The report behind the bad answer to the question; or null.
const HostReport* report_on(const NodeState& node, const Question& question) {
  const HeldAnswer answer = answer_to(node, question);
  const ClassOpinion* said = first_opinion(node, question, [&](const ClassOpinion& one) {
    return is_bad(one.grade) && one.outcome == answer.cause && !one.host.text.empty();
  });
  return said != nullptr && is_bad(answer.verdict) ? &said->host : nullptr;
}

bool lists_probe(const ServiceSpec& service, const std::string& probe) {
  return std::ranges::find(service.probes, probe, &ProbeSpec::name) != service.probes.end();
}

/// A warning sign that a default probe reports; or null.
const ClassOpinion* warning_of(const ServiceSpec& service, const NodeState& node) {
  return first_opinion(node, kHardware, [&](const ClassOpinion& said) {
    return said.grade == Verdict::Degraded && !lists_probe(service, said.probe);
  });
}

Concern about_node(const std::string& node) { return {.trouble = Trouble::Host, .node = node}; }

}  // namespace

std::vector<std::string> probing_hosts(const State& state, const ServiceSpec& service,
                                       const NodeSpec& node) {
  const bool by_default = state.level >= kGateHostReports;
  const bool listed =
      std::ranges::find(service.probes, From::Host, &ProbeSpec::from) != service.probes.end();
  std::vector<std::string> hosts;
  const auto add = [&](const std::string& host) {
    if (state.members.contains(host) && std::ranges::count(hosts, host) == 0) hosts.push_back(host);
  };
  if (by_default || listed) add(node.host);
  for (const PartSpec& part : node.parts) {
    if (by_default) add(part.host);
  }
  return hosts;
}

void add_host_questions(const State& state, const NodeState& node, std::set<Question>& questions) {
  if (state.level < kGateHostReports || is_nobodys(node, From::Host)) return;
  for (const Question& question : {kProcess, kHardware}) {
    const bool reported =
        first_opinion(node, question, [](const ClassOpinion& /*any*/) { return true; }) != nullptr;
    const bool stands = question == kHardware && answer_to(node, question).verdict == Verdict::Down;
    if (reported || stands) questions.insert(question);
  }
}

bool awaits_lost_host(const State& state, const ServiceSpec& service, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (state.level < kGateHostReports || !needs_more_than_restart(node)) return false;
  const NodeSpec* spec = spec_of(state, name);
  return spec != nullptr &&
         lookers_from(node, From::Host).size() < probing_hosts(state, service, *spec).size();
}

Answer weigh_warning(const State& state, const ServiceSpec& service, const NodeState& node,
                     const Question& question, Answer answer) {
  if (state.level < kGateHostReports || question != kHardware) return answer;
  if (answer.verdict != Verdict::Degraded || warning_of(service, node) == nullptr) return answer;
  return {Verdict::Healthy, Outcome::Pass, answer.votes};
}

bool update_fault(const State& state, NodeState& node, const Question& question, Verdict verdict) {
  if (state.level < kGateHostReports) return false;
  const bool hardware = answer_to(node, kHardware).verdict == Verdict::Down;
  const HostReport* report = report_on(node, hardware ? kHardware : question);
  // Once a new process loads, the observers' probes fail. How the old one ended still explains it.
  const bool explains = verdict == Verdict::Down && node.fault.remedy == Remedy::Restart;
  if (report == nullptr && (hardware || explains)) return false;
  HostReport fault = report != nullptr && is_bad(verdict) ? *report : HostReport{};
  if (!hardware && question == kProcess && verdict == Verdict::Down) fault.remedy = Remedy::Restart;
  const HostReport before = std::exchange(node.fault, std::move(fault));
  return before.remedy != node.fault.remedy || before.gpus != node.fault.gpus;
}

bool needs_more_than_restart(const NodeState& node) { return node.fault.remedy > Remedy::Restart; }

ActivityReport activity_of(const State& state, const NodeState& node) {
  if (state.level < kGateActivity) return {};
  const ClassOpinion* said = first_opinion(
      node, kProcess, [](const ClassOpinion& one) { return one.findings.activity.works; });
  // A part that a signal has stopped holds up all others, whatever they do.
  const auto is_stopped = [](const ClassOpinion& one) {
    return is_bad(one.grade) && one.findings.activity.is == Activity::Stopped;
  };
  if (const ClassOpinion* stopped = first_opinion(node, kProcess, is_stopped);
      stopped != nullptr && state.level >= kGateParts)
    said = stopped;
  if (said == nullptr)
    said = first_opinion(node, kProcess, [](const ClassOpinion& /*any*/) { return true; });
  return said == nullptr ? ActivityReport{} : said->findings.activity;
}

bool has_idle_processes(const NodeState& node) {
  return answer_to(node, kProcess) == HeldAnswer{Verdict::Down, Outcome::NoProgress};
}

void update_host_warnings(Applying& ap, const std::string& name) {
  const NodeState& own = ap.state.nodes.at(name);
  const ServiceSpec* service = ap.service(own.service);
  if (ap.state.level < kGateHostReports || service == nullptr) return;
  const Concern common{.trouble = Trouble::Host, .service = service->name};
  const bool known =
      ap.state.troubles.contains(about_node(name)) || ap.state.troubles.contains(common);
  if (!known && warning_of(*service, own) == nullptr) return;

  std::set<std::string> hosts;
  std::set<std::string> warned;
  std::map<std::string, std::string> signs;  // by node
  for (const NodeSpec& spec : service->nodes) {
    if (!spec.host.empty()) hosts.insert(spec.host);
    const ClassOpinion* said = warning_of(*service, ap.state.nodes.at(spec.name));
    if (said == nullptr) continue;
    warned.insert(spec.host);
    signs[spec.name] = spec.name + ": " + said->host.text;
  }
  const bool most = hosts.size() >= 3 && warned.size() * 2 > hosts.size();
  if (most) {
    keep_warning(ap, common,
                 std::to_string(warned.size()) + " of " + std::to_string(hosts.size()) +
                     " hosts of " + service->name + " show a warning sign, so check what they " +
                     "share. One of them is " + signs.begin()->second);
  } else {
    close_trouble(ap, common, "most hosts of " + service->name + " show no warning sign any more");
  }
  for (const NodeSpec& spec : service->nodes) {
    const auto sign = signs.find(spec.name);
    if (sign == signs.end()) {
      close_trouble(ap, about_node(spec.name), "the warning sign at " + spec.name + " is gone");
    } else if (!most) {
      keep_warning(ap, about_node(spec.name), sign->second);
    } else {
      close_trouble(ap, about_node(spec.name),
                    "the warning sign at " + spec.name + " is now one of several hosts");
    }
  }
}

}  // namespace fettle::core
