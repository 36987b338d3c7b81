#include "api/views/host_views.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <tuple>
#include <utility>

#include "api/views/views.h"
#include "base/text.h"
#include "core/detect/host_readings.h"
#include "core/health/assignment.h"
#include "core/health/starts.h"
#include "core/health/votes.h"
#include "core/model/host_probes.h"
#include "core/state/time_words.h"
#include "io/host/kernel_log_file.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

ordered_json gpu_view(const core::NodeGpu& gpu, const ordered_json& host) {
  return {{"index", gpu.index},
          {"host", host},
          {"uuid", gpu.uuid},
          {"name", gpu.name},
          {"faulty", gpu.faulty}};
}

std::vector<core::ProbeSpec> host_probes_for(const core::State& state,
                                             const core::NodeState& node) {
  std::vector<core::ProbeSpec> probes = probes_for(state, node);
  std::erase_if(probes, [](const core::ProbeSpec& probe) {
    return probe.from != core::From::Host || probe.affects == core::Affects::None;
  });
  return probes;
}

/// The probe's newest result on the member that asks; null if it passed or does not run there.
const core::ProbeLooks* result_of(const std::vector<core::ProbeLooks>& results,
                                  const std::string& probe) {
  for (const core::ProbeLooks& one : results) {
    if (one.probe == probe && !one.looks.empty()) return &one;
  }
  return nullptr;
}

/// Each probe that cannot probe at the node, with the cause as far as it is known here.
std::map<std::string, std::string> blind_probes(const core::State& state,
                                                const core::NodeState& node,
                                                const std::vector<core::ProbeLooks>& results) {
  std::map<std::string, std::string> blind;
  std::map<core::Question, std::vector<std::string>> unexplained;
  std::vector<core::Question> explained;
  for (const core::ProbeSpec& probe : host_probes_for(state, node)) {
    const core::ProbeLooks* own = result_of(results, probe.name);
    if (own != nullptr && own->looks.back().outcome == core::Outcome::CannotProbe) {
      blind[probe.name] = printable(own->detail);
      explained.push_back(probe.question());
    } else {
      unexplained[probe.question()].push_back(probe.name);
    }
  }
  for (const core::Question& question : explained) unexplained.erase(question);
  // An opinion does not say which of the probes behind it is the one.
  for (const auto& [question, names] : unexplained) {
    for (const std::string& host : core::lookers_from(node, core::From::Host)) {
      const core::ClassOpinion* said = core::said_by(node, host, question);
      if (said != nullptr && said->blind) {
        blind[joined(names, " or ")] = "for the cause, run `fettle doctor` on " + host;
      }
    }
  }
  return blind;
}

std::string subject_of(const std::string& kind) {
  if (kind == "gpu") return "GPUs";
  if (kind == "exec") return "script probes";
  return kind == "process" ? "processes" : "disks";
}

/// One note for each text of the reading, which names its nodes between `before` and `after`.
void add_notes(ordered_json& checks, const Backend& backend, const char* reading,
               const std::string& before, const std::string& after, bool warns = false) {
  std::map<std::string, std::vector<std::string>> nodes;
  for (const std::string& node : backend.watched()) {
    for (const core::ProbeLooks& probe : backend.looks(node)) {
      const std::string text = core::text_reading(probe.readings, reading);
      if (!text.empty()) nodes[text].push_back(node);
    }
  }
  for (const auto& [text, names] : nodes) {
    checks.push_back({{"about", core::kOwnService},
                      {"well", nullptr},
                      {"text", (before + few(names)).append(after).append(text)},
                      {"warning", warns},
                      {"pending", false},
                      {"detail", std::string_view(reading) == core::kSpinLimit}});
  }
}

/// Empty unless a start that Fettle has not timed makes the limit of a spinning start longer.
std::string untimed_start_note(const core::State& state, const std::string& name) {
  constexpr core::Duration kTimedWithin = std::chrono::seconds(30);
  const core::NodeState& node = state.nodes.at(name);
  const core::Duration limit =
      std::min(core::spinning_start_limit(node.start),
               core::start_period_of(*core::find_service(state.spec, node.service)));
  if (node.start.good_took <= node.start.longest + kTimedWithin || limit <= core::kSpinningStartFor)
    return "";
  return "a start of " + name + " that spins is restarted only after " + core::in_words(limit) +
         ". Fettle knows only that the last good start took at most " +
         core::in_words(node.start.good_took) + ", and will time the next one";
}

}  // namespace

std::vector<core::ProbeSpec> probes_for(const core::State& state, const core::NodeState& node) {
  const core::ServiceSpec& service = *core::find_service(state.spec, node.service);
  const bool has_host =
      state.level >= core::kGateHostReports && node.on_site.contains(core::From::Host);
  return has_host ? core::with_host_probes(service) : service.probes;
}

bool is_default_host_probe(const std::string& name) {
  const std::vector<core::ProbeSpec>& probes = core::default_host_probes();
  return std::any_of(probes.begin(), probes.end(),
                     [&](const core::ProbeSpec& probe) { return probe.name == name; });
}

void add_host_report(ordered_json& view, const core::NodeState& node) {
  ordered_json gpus = ordered_json::array();
  for (const std::string& host : core::lookers_from(node, core::From::Host)) {
    const core::ClassOpinion* said = core::said_by(node, host, core::kHardware);
    if (said == nullptr) continue;
    for (const core::NodeGpu& gpu : said->host.gpus) gpus.push_back(gpu_view(gpu, host));
  }
  if (gpus.empty()) {  // the fault outlasts the loss of the host that reported it
    const ordered_json host = view.contains("parts") ? ordered_json() : view["host"];
    for (const core::NodeGpu& gpu : node.fault.gpus) gpus.push_back(gpu_view(gpu, host));
  }
  view["gpus"] = std::move(gpus);
  view["fault"] = nullptr;
  if (node.fault.text.empty()) return;
  view["fault"] = {{"text", node.fault.text},
                   {"remedy", to_string(node.fault.remedy)},
                   {"advice", core::advice_on(node.fault.remedy)}};
}

std::string with_gpu_readings(std::string view, const std::vector<core::ProbeLooks>& probes) {
  ordered_json node = ordered_json::parse(view, nullptr, false);
  if (!node.contains("gpus") || node["gpus"].empty()) return view;
  const ordered_json self = node["seen_from"];
  for (ordered_json& gpu : node["gpus"]) {
    if (gpu["host"] != self) continue;
    for (const core::ProbeLooks& probe : probes) {
      const auto device = probe.devices.find(gpu["index"].dump());
      if (device == probe.devices.end()) continue;
      for (const auto& [name, value] : device->second) {
        if (const double* number = std::get_if<double>(&value)) gpu[name] = *number;
      }
    }
  }
  return dump(node);
}

std::vector<ProbeFinding> host_findings(const core::State& state, const core::ServiceSpec& service,
                                        const LooksAt& results) {
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> nodes;
  for (const core::NodeSpec& spec : service.nodes) {
    for (const auto& blind : blind_probes(state, state.nodes.at(spec.name), results(spec.name))) {
      nodes[blind].push_back(spec.name);
    }
  }
  std::vector<ProbeFinding> findings;
  for (const auto& [blind, names] : nodes) {
    const auto& [probe, cause] = blind;
    ProbeFinding& finding = findings.emplace_back();
    finding.probe = probe;
    finding.nodes = names;
    finding.text.append("the probe ").append(probe).append(" cannot probe ").append(few(names));
    finding.text.append(": ").append(cause);
  }
  return findings;
}

std::vector<HostCheck> host_checks(const core::State& state, const std::string& self,
                                   const LooksAt& results) {
  // By the probe's kind, whether it sees nothing, and why.
  std::map<std::tuple<std::string, bool, std::string>, std::vector<std::string>> nodes;
  std::vector<HostCheck> checks;
  for (const auto& [name, node] : state.nodes) {
    const auto& hosts = core::lookers_from(node, core::From::Host);
    if (std::find(hosts.begin(), hosts.end(), self) == hosts.end()) continue;
    if (std::string note = untimed_start_note(state, name); !note.empty())
      checks.push_back({std::nullopt, std::move(note), true});
    const std::vector<core::ProbeLooks> own = results(name);
    for (const core::ProbeSpec& probe : host_probes_for(state, node)) {
      const core::ProbeLooks* result = result_of(own, probe.name);
      const auto outcome = result == nullptr ? core::Outcome::Pass : result->looks.back().outcome;
      if (outcome == core::Outcome::Nothing) {
        nodes[{probe.kind, true, printable(result->detail)}].push_back(name);
      } else if (outcome != core::Outcome::CannotProbe &&
                 core::said_by(node, self, probe.question()) != nullptr) {
        nodes[{probe.kind, false, ""}].push_back(name);
      }
    }
  }
  for (const auto& [key, names] : nodes) {
    const auto& [kind, nothing, why] = key;
    HostCheck& check = checks.emplace_back();
    check.text = self + (nothing ? " reads no " : " reads the ") + subject_of(kind) + " of ";
    check.text += few(names);
    if (nothing) check.text += ": " + why;
    if (!nothing) check.well = true;
    check.is_detail = kind != "process";
  }
  return checks;
}

std::string with_host_limits(std::string view, const Backend& backend) {
  bool has_own_node = false;
  std::string unseen = "Xids are not seen on this host, and kills for memory are only counted: ";
  for (const std::string& node : backend.watched()) {
    for (const core::ProbeLooks& probe : backend.looks(node)) {
      has_own_node = has_own_node || is_default_host_probe(probe.probe);
      if (!probe.readings.contains(core::kXidSource)) continue;
      unseen =
          "Xids come from NVML, which names no process, and kills for memory are only counted on "
          "this host: ";
    }
  }
  ordered_json document = has_own_node ? ordered_json::parse(view, nullptr, false) : ordered_json();
  if (!document.contains("checks") || !document["checks"].is_array()) return view;
  const auto log = io::open_kernel_log(io::kernel_log_path());
  const std::string text =
      log ? "the kernel's log can be read on this host" : unseen + printable(log.error().what);
  document["checks"].push_back({{"about", core::kOwnService},
                                {"well", log ? ordered_json(true) : ordered_json()},
                                {"text", text},
                                {"warning", !log && log.error().code != Code::NotFound},
                                {"pending", false},
                                {"detail", log || log.error().code == Code::NotFound}});
  add_notes(document["checks"], backend, core::kSpinLimit, "a spinning hang of ",
            " is confirmed after ");
  add_notes(document["checks"], backend, core::kIdleUnknown,
            "idle processes cannot confirm a hang of ", ", so that may take minutes: ");
  add_notes(document["checks"], backend, core::kUnlistedParts, "a repair of ",
            " restarts only some of its parts. Run `fettle join` on each worker's host, or list "
            "them all in `parts`: ",
            true);
  add_notes(document["checks"], backend, core::kResetObstacle,
            "the driver may refuse to reset a GPU of ", ": ");
  return dump(document);
}

}  // namespace fettle::api
