#include "api/views/doctor.h"

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

#include "api/views/agreement_views.h"
#include "api/views/cluster_findings.h"
#include "api/views/diagnosis_view.h"
#include "api/views/host_views.h"
#include "api/views/probe_findings.h"
#include "api/views/spec_findings.h"
#include "api/views/summary.h"
#include "api/views/unknown_servers.h"
#include "api/views/views.h"
#include "base/text.h"
#include "core/detect/signals.h"
#include "core/health/director_hosts.h"
#include "core/health/outage_reports.h"
#include "core/health/troubles.h"
#include "core/repair/next/next_act.h"
#include "core/repair/runs.h"
#include "core/repair/stops/operator_stop.h"
#include "spec/advised_commands.h"
#include "spec/engines.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

constexpr const char* kCouldSteer = "its nodes could be taken out of traffic now";

/// The group's state shows a load balancer's failure only after a while, and nothing of its files.
void correct_steering(ordered_json& check, const RequestsHeard& balancer) {
  if (!balancer.unreachable.empty()) {
    // A reload may have delayed that one poll, so `fettle doctor` waits for a better one.
    check.update({{"well", false},
                  {"text", "its nodes could not be taken out of traffic: " + balancer.unreachable},
                  {"pending", true},
                  {"detail", false}});
  } else if (!balancer.polled) {
    check.update({{"well", nullptr},
                  {"text", "its load balancer has not been checked yet"},
                  {"pending", true},
                  {"detail", false}});
  } else if (!balancer.confirmed) {
    check.update({{"well", nullptr},
                  {"text", "it is unknown whether its nodes could be taken out of traffic"},
                  {"detail", false}});
  }
}

/// A voter with a gateway whose death no member would report; empty: there is none. Of three voters
/// two go on. An agent with a gateway alerts by itself when its only voter is gone.
std::string unwatched_gateway_host(const core::State& state) {
  const auto has_role = [&](const std::string& name, core::MemberRole role) {
    const auto member = state.members.find(name);
    return member != state.members.end() && member->second.role == role;
  };
  const auto voters = std::ranges::count_if(state.members, [&](const auto& member) {
    return member.second.role == core::MemberRole::Voter && !state.learners.contains(member.first);
  });
  if (voters >= 3 || !state.spec.deadman.receiver.empty()) return "";
  std::string found;
  for (const core::ServiceSpec& service : state.spec.services) {
    if (service.traffic.kind != core::kGatewayKind) continue;
    for (const std::string& host : core::director_hosts(state, service)) {
      const bool alerts =
          voters == 1 && has_role(host, core::MemberRole::Agent) && !state.lost.contains(host);
      if (alerts) return "";
      if (found.empty() && has_role(host, core::MemberRole::Voter)) found = host;
    }
  }
  return found;
}

class Doctor {
 public:
  Doctor(const Snapshot& snapshot, const std::map<std::string, RequestsHeard>& heard,
         const LooksAt& looks)
      : state_(*snapshot.state), self_(snapshot.group.self), heard_(heard), looks_(looks) {}

  ordered_json checks() {
    for (const core::ServiceSpec& service : state_.spec.services) {
      about_ = service.name;
      const bool is_stopped = core::is_service_stopped(state_, service);
      const std::size_t first = checks_.size();
      stops(service);
      if (!is_stopped) outage(service.name);
      // The service's summary says the same.
      for (std::size_t i = first; i < checks_.size(); ++i) checks_[i]["detail"] = true;
      if (is_stopped) continue;
      for (const SpecFinding& one : spec_findings(state_, service, self_)) {
        add_problem(one.fails, one.text);
      }
      if (service.nodes.empty()) {
        add(false, "it has no node: none was discovered so far");
        continue;
      }
      const std::string unknown = unknown_servers_of(state_, service);
      if (!unknown.empty()) add_problem(false, unknown);
      sight(service);
      readings(service);
      engine(service);
      for (const HostCheck& check : agreement_checks(state_, service, looks_)) {
        add(check.well, check.text);
      }
      if (service.traffic.kind.empty()) {
        add(std::nullopt,
            "clients reach it directly, so Fettle neither sees nor saves their requests. For that, "
            "give it `traffic` in the spec, or run: fettle setup --in-place");
      } else {
        reach(service);
        requests(service);
        bypass(service);
      }
    }
    about_ = core::kOwnService;
    telling();
    for (const ClusterFinding& one : cluster_findings(state_)) {
      add(std::nullopt, one.text);
      checks_.back().update(ordered_json{{"warning", one.warns}, {"cause", one.cause}});
    }
    for (const HostCheck& check : host_checks(state_, self_, looks_)) {
      add(check.well, check.text);
      if (check.is_detail) checks_.back()["detail"] = true;
    }
    return std::move(checks_);
  }

 private:
  void add(std::optional<bool> well, std::string text) {
    checks_.push_back({{"about", about_},
                       {"well", well ? ordered_json(*well) : ordered_json(nullptr)},
                       {"text", std::move(text)},
                       {"warning", false},
                       {"pending", false},
                       {"detail", well.value_or(false)}});
  }

  void add_detail(std::string text) {
    add(std::nullopt, std::move(text));
    checks_.back()["detail"] = true;
  }

  void add_problem(bool fails, std::string text) {
    add(fails ? std::optional(false) : std::nullopt, std::move(text));
    checks_.back()["warning"] = !fails;
  }

  /// Null: the service has no open outage.
  const core::Incident* open_outage(const std::string& service) const {
    const auto id = state_.outages.find(service);
    if (id == state_.outages.end() || !state_.incidents.contains(id->second)) return nullptr;
    const core::Incident& incident = state_.incidents.at(id->second);
    return incident.resolved_at ? nullptr : &incident;
  }

  void stops(const core::ServiceSpec& service) {
    for (const core::NodeSpec& spec : service.nodes) {
      const core::NodeState& node = state_.nodes.at(spec.name);
      if (node.work && node.work->of_host)
        add_problem(false, spec.name + " is in maintenance: " + node.work->reason);
      if (!node.stop) continue;
      add_problem(false, (service.nodes.size() == 1 ? "it" : spec.name) + " is " +
                             core::operator_stop_in_words(state_, node) + ". " +
                             core::next_act(state_, spec.name).in_full());
    }
  }

  void outage(const std::string& service) {
    if (const std::string shown = core::shown_outage(state_, service); !shown.empty()) {
      add(false, "it is down: " + shown);
    } else if (const core::Incident* open = open_outage(service); open != nullptr) {
      add(false, (open->verdict == core::Verdict::Down ? "it is down: " : "its outage is open: ") +
                     open->reason + ". More: fettle incidents " + std::to_string(open->id.value));
    } else if (core::service_verdict(state_, service) == core::Verdict::Down) {
      add(false, "it is down: none of its nodes is healthy. More: fettle status");
    } else {
      return;
    }
    checks_.back()["diagnosis"] = diagnosis_view(state_, service, "");
  }

  /// Do its probes see something?
  void sight(const core::ServiceSpec& service) {
    const std::vector<ProbeFinding> findings = probe_findings(state_, service, looks_);
    for (const ProbeFinding& one : findings) {
      add_problem(one.fails, one.text);
      checks_.back().update(ordered_json{{"pending", one.pending},
                                         {"probe", one.probe},
                                         {"cause", one.cause},
                                         {"nodes", one.nodes}});
      if (one.fails) failing_.insert(one.nodes.begin(), one.nodes.end());
    }
    if (findings.empty()) add(true, "all its probes can run at its nodes");
  }

  /// Numbers that a probe is told to read, and does not find. Some engines have them only once
  /// somebody has asked them something.
  void readings(const core::ServiceSpec& service) {
    std::map<std::string, std::vector<std::string>> missing;  // nodes, by what is not found
    for (const core::NodeSpec& node : service.nodes) {
      for (const core::ProbeLooks& probe : looks_(node.name)) {
        if (!probe.detail.starts_with(core::kNotThere)) continue;
        missing[probe.probe + " misses what it is to read (" + probe.detail + ")"].push_back(
            node.name);
      }
    }
    for (const auto& [what, nodes] : missing) {
      add(std::nullopt, "the probe " + what + ", at " + few(nodes) + ". Is the name right?");
    }
  }

  void engine(const core::ServiceSpec& service) {
    if (!spec::profile_of(service.engine).tested) {
      add(std::nullopt, "the profile " + service.engine +
                            " was written after the engine's public sources, and has not met a "
                            "real one yet. Compare: fettle nodes " +
                            service.nodes.front().name);
    }
    const bool asked = std::ranges::any_of(service.probes, [](const core::ProbeSpec& probe) {
      return core::is_canary(probe.question());
    });
    if (!asked && service.judges_work) {
      add(std::nullopt,
          "it has no canary, so wrong results and errors with status 200 go unnoticed. Add a "
          "probe of kind http with a `body`");
    } else if (!asked) {
      add(std::nullopt,
          "it has no canary, so only users would notice a hang behind a green "
          "health path. Name its `engine`, or add a probe of kind inference");
    } else if (std::ranges::none_of(service.probes, &core::ProbeSpec::asks_model)) {
      return;
    } else if (service.model.id.empty()) {
      add_detail("without `model: {id: NAME}` another model there is no fault");
    } else if (!service.model.previous.empty()) {
      add(std::nullopt, "its nodes may still serve " + service.model.previous +
                            ". Remove `model.previous` once the rename is done");
    }
  }

  /// Could its nodes be taken out now? If not, a trouble of `fettle` says why.
  void reach(const core::ServiceSpec& service) {
    const bool could =
        !state_.troubles.contains({.trouble = core::Trouble::Steer, .service = service.name});
    if (!could || state_.on_its_own || !has_traffic_host(state_, service)) return;
    const bool local =
        service.traffic.options.contains("file") || service.traffic.kind == core::kGatewayKind;
    if (heard_.contains(service.name) || !local) {
      return add(true, kCouldSteer);
    }
    add(std::nullopt,
        "only its load balancer's host knows whether a change can be made: run `fettle doctor` "
        "on " +
            joined(core::director_hosts(state_, service)));
  }

  void bypass(const core::ServiceSpec& service) {
    const std::string nodes = core::reported_bypass(state_, service.name);
    if (nodes.empty()) return;
    add_problem(false,
                "clients bypass the gateway, and reach " + nodes +
                    " directly. Fettle neither sees nor saves their requests. Point them to " +
                    core::text_option(service.traffic.options, "listen"));
    checks_.back()["cause"] = "bypassed";
  }

  void requests(const core::ServiceSpec& service) {
    const bool gateway = service.traffic.kind == core::kGatewayKind;
    if (gateway && !heard_.contains(service.name)) return;  // reach() names its host
    if (!gateway && core::text_option(service.traffic.options, "requests").empty()) {
      return add(std::nullopt,
                 "its users' requests are at most counted: with `requests` at `traffic` "
                 "Fettle sees each request, and slow ones too");
    }
    const auto here = heard_.find(service.name);
    if (here == heard_.end()) {
      return add(std::nullopt,
                 "only its load balancer's host knows whether the request log arrives: "
                 "run `fettle doctor` on " +
                     joined(core::director_hosts(state_, service)));
    }
    const RequestsHeard& heard = here->second;
    if (gateway && (!heard.polled || !heard.unreachable.empty())) return;  // reach() says so
    if (!heard.problem.empty())
      return add(false, "the request log does not arrive: " + heard.problem);
    if (heard.count == 0 && gateway) return add_detail("no request has reached the gateway yet");
    if (heard.count == 0) {
      return add(std::nullopt, "no request has come since " + self_ +
                                   " started. To send one: fettle doctor --through URL");
    }
    add(true, "the request log arrives (" + std::to_string(heard.count) + " so far)");
  }

  /// Does anybody hear of it?
  void telling() {
    if (state_.on_its_own) return;  // a host's own view has no route
    const bool routed = !state_.spec.route.receiver.empty();
    add(routed, routed ? "alerts go to " + state_.spec.route.receiver +
                             ". To try it: fettle alert test " + state_.spec.route.receiver
                       : "nobody is alerted of faults: the spec has no `route`");
    checks_.back()["detail"] = false;
    if (!routed) checks_.back()["cause"] = "no_route";
    if (const std::string host = routed ? unwatched_gateway_host(state_) : ""; !host.empty()) {
      add_problem(false, "if " + host +
                             " goes off, you get no alert. To add a heartbeat, put `deadman: "
                             "{receiver: NAME}` into the spec, with the receiver of an outside "
                             "monitor");
      checks_.back()["cause"] = "no_deadman";
    }
    for (const auto& [about, id] : state_.troubles) {
      const bool excused = about.trouble == core::Trouble::Blind && !failing_.contains(about.node);
      add_problem(!excused, state_.incidents.at(id).reason);
    }
  }

  const core::State& state_;
  std::string self_;
  const std::map<std::string, RequestsHeard>& heard_;
  const LooksAt& looks_;
  std::string about_;
  std::set<std::string> failing_;  // nodes at which a probe fails the check
  ordered_json checks_ = ordered_json::array();
};

}  // namespace

ordered_json doctor_view(const Snapshot& snapshot,
                         const std::map<std::string, RequestsHeard>& heard, const LooksAt& looks) {
  ordered_json checks = Doctor(snapshot, heard, looks).checks();
  for (ordered_json& check : checks)
    check["text"] = spec::with_engine_names(snapshot.state->spec, check["text"]);
  const bool well = std::ranges::none_of(
      checks, [](const ordered_json& check) { return check["well"] == false; });
  ordered_json marks = ordered_json::array();
  for (const auto& [service, requests] : heard) {
    if (!requests.mark.empty()) marks.push_back(requests.mark);
  }
  ordered_json haproxy = ordered_json::array();
  for (const core::ServiceSpec& service : snapshot.state->spec.services) {
    if (service.traffic.kind != "haproxy") continue;
    haproxy.push_back({{"service", service.name},
                       {"socket", service.traffic.place},
                       {"backends", core::list_option(service.traffic.options, "backend")}});
  }
  ordered_json summaries = ordered_json::object();
  for (const core::ServiceSpec& service : snapshot.state->spec.services)
    summaries[service.name] = service_summary_view(*snapshot.state, service);
  return {{"well", well},
          {"marks", std::move(marks)},
          {"checks", std::move(checks)},
          {"haproxy", std::move(haproxy)},
          {"summaries", std::move(summaries)}};
}

std::string with_balancer_checks(std::string view,
                                 const std::map<std::string, RequestsHeard>& heard) {
  ordered_json document = ordered_json::parse(view, nullptr, false);
  if (!document.contains("checks") || !document["checks"].is_array()) return view;
  ordered_json& checks = document["checks"];
  for (const auto& [service, balancer] : heard) {
    const auto last =
        std::find_if(checks.rbegin(), checks.rend(), [&name = service](const ordered_json& one) {
          return one.contains("about") && one.at("about") == name;
        });
    if (last == checks.rend()) continue;
    auto at = static_cast<std::ptrdiff_t>(checks.rend() - last);
    for (const auto* texts : {&balancer.faults, &balancer.passed, &balancer.limits,
                              &balancer.details, &balancer.warnings}) {
      const bool decided = texts == &balancer.faults || texts == &balancer.passed;
      const ordered_json well = decided ? ordered_json(texts == &balancer.passed) : ordered_json();
      for (const std::string& text : *texts) {
        checks.insert(checks.begin() + at++, ordered_json{{"about", service},
                                                          {"well", well},
                                                          {"text", text},
                                                          {"warning", texts == &balancer.warnings},
                                                          {"pending", false},
                                                          {"detail", texts == &balancer.details}});
      }
    }
    const auto steering =
        std::find_if(checks.begin(), checks.end(), [&name = service](const ordered_json& one) {
          return one.value("about", "") == name && one.value("text", "") == kCouldSteer;
        });
    if (steering != checks.end()) correct_steering(*steering, balancer);
  }
  if (std::ranges::any_of(checks, [](ordered_json& one) { return one["well"] == false; })) {
    document["well"] = false;
  }
  return dump(document);
}

}  // namespace fettle::api
