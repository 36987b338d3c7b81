#include "cli/setup/coverage.h"

#include "base/text.h"
#include "core/model/spec/gateway_watch.h"
#include "spec/engines.h"

namespace fettle::cli::setup {
namespace {

const core::ProbeSpec* first_probe(const core::ServiceSpec& service, auto is_wanted) {
  const auto found = std::ranges::find_if(service.probes, is_wanted);
  return found == service.probes.end() ? nullptr : &*found;
}

struct Coverage {
  Words found{"a crash"};
  Words missed;
  Words keys;  // of the probes to add
};

void add_users_work(const core::ServiceSpec& service, bool has_canary, Coverage& all) {
  const bool sees_processes = std::ranges::none_of(
      service.nodes, [](const core::NodeSpec& node) { return node.unit.empty(); });
  const bool sees_requests =
      service.traffic.kind == core::kGatewayKind || service.traffic.options.contains("requests");
  const bool has_queue = first_probe(service, [](const auto& one) {
                           return one.options.contains("queue");
                         }) != nullptr;
  if (sees_requests) {
    all.found.emplace_back(sees_processes
                               ? "requests that wait at idle processes, or keep failing with 5xx"
                               : "requests that wait or fail, but only for an alert");
  } else if (!has_canary) {
    all.missed.emplace_back("requests that wait or fail, because it does not see them");
  }
  if (has_queue && sees_processes) {
    all.found.emplace_back("jobs that wait in its queue at idle processes");
  } else if (!has_queue && sees_processes && service.engine == "generic") {
    all.missed.emplace_back("a dead worker, if the server accepts jobs and runs them later");
    all.keys.emplace_back("name: jobs, kind: http, path: /STATUS, json: {n: /LENGTH}, queue: n");
  }
}

}  // namespace

Words coverage_of(const core::ServiceSpec& service, const std::string& place) {
  if (!service.judges_work) return {};
  const auto* health = first_probe(service, [](const core::ProbeSpec& one) {
    return one.kind == "http" && one.from == core::From::Each && one.affects == core::Affects::Down;
  });
  const auto* canary = first_probe(
      service, [](const core::ProbeSpec& one) { return core::is_canary(one.question()); });
  Coverage all;
  if (health != nullptr) {
    all.found.push_back("a failing GET " + core::text_option(health->options, "path"));
  } else {
    all.missed.emplace_back("a hang of its web server, because no health path responds");
  }
  add_users_work(service, canary != nullptr, all);
  if (canary != nullptr) {
    all.found.push_back("what the probe `" + canary->name +
                        "` gets wrong, once it has passed; `fettle doctor` shows that");
  } else {
    const std::string& example = spec::profile_of(service.engine).canary;
    all.missed.emplace_back(
        "wrong results, errors with status 200, and faults while no user comes");
    if (example != "none")
      all.keys.push_back("name: canary, kind: http, " +
                         (example.empty() ? "path: /PATH, body: {text: hello}" : example));
  }
  Words lines{"At " + service.name + ", Fettle finds:"};
  for (const std::string& one : all.found) lines.push_back("  - " + one);
  if (!all.missed.empty()) lines.emplace_back("It does not find:");
  for (const std::string& one : all.missed) lines.push_back("  - " + one);
  if (!all.keys.empty())
    lines.insert(lines.end(),
                 {"To close that, adapt these lines and put them " + place + ":", "  probes:"});
  for (const std::string& keys : all.keys) lines.push_back("    - {" + keys + "}");
  for (std::string& line : lines) line = printable(line);
  return lines;
}

}  // namespace fettle::cli::setup
