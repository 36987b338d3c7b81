// rollouts: new versions, and how each comes to the nodes of its service.
#include <algorithm>

#include "core/repair/playbook_values.h"
#include "core/state/state.h"
#include "spec/keys.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

/// Looks whether so many nodes may be out of traffic at a time; services of later files are known
/// only once all are read, and then the limits make the rollout wait.
void check_share(Section& section, Reader& reader, const core::RolloutSpec& rollout) {
  const core::ServiceSpec* service = core::find_service(section.spec, rollout.service);
  const auto nodes = core::at_a_time(rollout.share, service == nullptr ? 1 : service->nodes.size());
  if (!nodes) {
    return reader.wrong(*reader.take("share"), "share",
                        "'" + shown(rollout.share) + "' is no number of nodes",
                        "a number, or a share such as 34%");
  }
  const bool leave =
      rollout.strategy != core::Strategy::BlueGreen;  // its standbys are out as it is
  if (service == nullptr || *nodes <= service->max_isolated || !leave) return;
  const std::string most = std::to_string(service->max_isolated);
  section.report.add(reader.value().place, reader.path_of("share"),
                     std::to_string(*nodes) + " nodes would be out of traffic at a time, and " +
                         service->name + " allows " + most,
                     "`share: " + most + "`, or another `max_isolated` at the service");
}

void check_steps(Reader& reader, const core::RolloutSpec& rollout) {
  const Value* steps = reader.take("steps");
  if (steps == nullptr) return;
  if (core::shares_of(rollout).empty()) {
    reader.wrong(*steps, "steps", "these shares do not rise up to 100%",
                 "such as [5%, 25%, 50%, 100%]");
  } else if (rollout.strategy != core::Strategy::Weighted) {
    reader.wrong(*steps, "steps", "only `strategy: weighted` goes by steps", "none here");
  }
}

void parse_change(Section& section, core::RolloutSpec& rollout, Reader& outer) {
  const Value* value = outer.take("change");
  if (value == nullptr) return;
  Reader reader(section.report, *value, outer.path_of("change"));
  take_keys(section, reader, rollout.change, core::step_values());
  const std::size_t before = section.references.hosts.size();
  if (!parse_act(section, reader, rollout.change.step)) return;
  for (std::size_t i = before; i < section.references.hosts.size(); ++i) {
    section.references.hosts[i].service = rollout.service;
  }
  const auto kind =
      std::ranges::find(step_kinds(), rollout.change.step.action, &core::KindSpec::name);
  if (by_member(kind->means.does) && kind->means.destructive) return;
  reader.wrong(*reader.take("action"), "action", "this changes nothing at a node's host",
               "such as exec.run");
}

}  // namespace

void parse_rollout(Section& section, const Value& item, const std::string& path) {
  Reader reader(section.report, item, path);
  core::RolloutSpec rollout;
  rollout.name = take_name(section, reader, section.names.rollouts);
  take_keys(section, reader, rollout);
  parse_change(section, rollout, reader);
  check_share(section, reader, rollout);
  check_steps(reader, rollout);
  section.spec.rollouts.push_back(std::move(rollout));
}

}  // namespace fettle::spec
