#include "core/health/part_reports.h"

#include <algorithm>
#include <utility>

#include "core/health/assignment.h"
#include "core/health/diagnoses.h"
#include "core/health/incidents.h"
#include "core/health/votes.h"
#include "core/model/unit_name.h"

namespace fettle::core {
namespace part_reports {
namespace {

std::string key_of(const PartSpec& part) { return part_key(part.host, part.unit); }

bool is_head(const NodeSpec& spec, const PartSpec& part) {
  return part.host == spec.host && part.unit == spec.unit;
}

/// Empty while that host is silent.
const HostReport& report_of(const State& state, const NodeSpec& spec, const std::string& host) {
  static const HostReport kNone;
  const ClassOpinion* said = said_by(state.nodes.at(spec.name), host, kProcess);
  return said == nullptr ? kNone : said->host;
}

template <typename Wanted>
const PartSpec* find_part(const State& state, const NodeSpec& spec, Wanted wanted) {
  if (!has_several_parts(state, spec)) return nullptr;
  const auto found = std::ranges::find_if(spec.parts, wanted);
  return found == spec.parts.end() ? nullptr : &*found;
}

/// Several hosts may take an address for theirs, such as a floating one. Only one owns the port.
int claim_to_address(const HostReport& report, const PartSpec& part) {
  if (report.part.head != part.unit) return 0;
  return report.start.sight == Sight::Port ? 2 : 1;
}

struct PartFault {
  const PartSpec* part = nullptr;
  std::string text;
};

/// The end of a process, or its stop by a signal. A worker's comes first.
PartFault reported_fault(const State& state, const NodeSpec& spec) {
  PartFault found;
  for (const PartSpec& part : spec.parts) {
    const ClassOpinion* said = said_by(state.nodes.at(spec.name), part.host, kProcess);
    if (said == nullptr || said->grade != Verdict::Down || said->host.text.empty()) continue;
    const bool is_alone = std::ranges::count(spec.parts, part.host, &PartSpec::host) == 1;
    const bool has_ended =
        said->outcome == Outcome::Exited && (is_alone || said->host.part.ended == part.unit);
    const bool is_stopped = is_alone && said->findings.activity.is == Activity::Stopped;
    if ((has_ended || is_stopped) && (found.part == nullptr || is_head(spec, *found.part)))
      found = {&part, has_ended ? said->host.text : "a signal has stopped its process"};
  }
  return found;
}

/// The fault that is to explain the verdict from now on; without a part, the present one stays.
PartFault newer_fault(const State& state, const NodeSpec& spec, Outcome cause) {
  // A head may abort without its worker before the worker's host has reported anything.
  constexpr Duration kFollowsWithin = std::chrono::seconds(2);
  const PartSpec* lost = lost_part(state, spec);
  if (lost != nullptr && (is_death(cause) || is_slowness(cause)))
    return {lost, "its host was lost"};
  if (is_being_restarted(state, spec.name)) return {};
  const NodeState& node = state.nodes.at(spec.name);
  const PartSpec* blamed = failed_part(state, spec);
  PartFault fault = reported_fault(state, spec);
  if (blamed == nullptr) {
    return fault.part != nullptr ? fault
                                 : PartFault{replaced_part(state, spec), "its process has ended"};
  }
  const bool is_early = state.now - node.verdict_at <= kFollowsWithin;
  return is_early && (fault.part == blamed || is_head(spec, *blamed)) ? fault : PartFault{};
}

/// True: no part, or another one, was blamed before. Sentences may differ between versions, so they
/// are not compared.
bool blame(State& state, NodeState& node, const PartSpec& part, const std::string& text) {
  const bool is_other = std::exchange(node.parts.failed, key_of(part)) != key_of(part);
  if (is_other && node.incident)
    state.incidents.at(*node.incident).diagnosis = {};  // it may be from another part's log
  const HostReport fault = bounded(
      {.text = "its part " + part_in_words(part) + " failed: " + text, .remedy = Remedy::Restart});
  return std::exchange(node.fault, fault).remedy != Remedy::Restart || is_other;
}

}  // namespace
}  // namespace part_reports

bool has_several_parts(const State& state, const NodeSpec& spec) {
  return state.level >= kGateParts && spec.parts.size() > 1;
}

std::string part_in_words(const PartSpec& part) {
  return unit_in_words(part.unit) + " on " + part.host;
}

const PartSpec* lost_part(const State& state, const NodeSpec& spec) {
  return part_reports::find_part(
      state, spec, [&](const PartSpec& part) { return state.lost.contains(part.host); });
}

const PartSpec* ended_part(const State& state, const NodeSpec& spec) {
  using namespace part_reports;
  return find_part(state, spec, [&](const PartSpec& part) {
    return report_of(state, spec, part.host).part.ended == part.unit;
  });
}

const PartSpec* replaced_part(const State& state, const NodeSpec& spec) {
  using namespace part_reports;
  return find_part(state, spec, [&](const PartSpec& part) {
    const PartLives& served = report_of(state, spec, spec.host).part.served_with;
    const PartLives& lives = report_of(state, spec, part.host).part.lives;
    const auto before = served.find(key_of(part));
    const auto now = lives.find(part.unit);
    return before != served.end() && now != lives.end() && before->second != now->second;
  });
}

const PartSpec* failed_part(const State& state, const NodeSpec& spec) {
  using namespace part_reports;
  return find_part(state, spec, [&](const PartSpec& part) {
    const NodeState& node = state.nodes.at(spec.name);
    return !node.fault.text.empty() && key_of(part) == node.parts.failed;
  });
}

std::vector<PartSpec> head_first(const NodeSpec& spec) {
  std::vector<PartSpec> parts = spec.parts;
  if (parts.empty()) return {{spec.host, spec.unit, spec.gpus}};
  std::ranges::stable_partition(
      parts, [&](const PartSpec& part) { return part_reports::is_head(spec, part); });
  return parts;
}

PartsWatch parts_watch(const State& state, const NodeSpec& spec, const std::string& member) {
  using namespace part_reports;
  if (!has_several_parts(state, spec) ||
      std::ranges::count(spec.parts, member, &PartSpec::host) == 0)
    return {};
  if (member != spec.host) return {.role = PartsWatch::Role::Worker};
  PartsWatch watch{.role = PartsWatch::Role::Head, .is_complete = true};
  for (const PartSpec& part : spec.parts) {
    const PartReport& report = report_of(state, spec, part.host).part;
    const auto life = report.lives.find(part.unit);
    if (!is_head(spec, part) && life != report.lives.end())
      watch.workers[key_of(part)] = life->second;
    if (part.host == member) continue;
    const bool is_lost = state.lost.contains(part.host);
    watch.has_lost_host = watch.has_lost_host || is_lost;
    watch.is_complete = watch.is_complete && (is_lost || !report.signs.empty());
    watch.signs.insert(report.signs.begin(), report.signs.end());
  }
  return watch;
}

void follow_head(Applying& ap, const std::string& name) {
  using namespace part_reports;
  const NodeSpec* spec = spec_of(ap.state, name);
  if (spec == nullptr || !has_several_parts(ap.state, *spec) || spec->follows_container) return;
  const HostReport& present = report_of(ap.state, *spec, spec->host);
  if (!present.part.head) return;
  const int to_beat = claim_to_address(present, {spec->host, spec->unit, {}});
  const PartSpec* head = find_part(ap.state, *spec, [&](const PartSpec& part) {
    return claim_to_address(report_of(ap.state, *spec, part.host), part) > to_beat;
  });
  if (head == nullptr) return;
  NodeState& node = ap.state.nodes.at(name);
  NodeSpec& changed = std::ranges::find(ap.state.spec.services, node.service, &ServiceSpec::name)
                          ->nodes.at(node.place);
  changed.host = head->host;
  changed.unit = head->unit;
  node.watch_revision = 0;
  ap.counted.clear();  // each census refers to the old spec
  reassign(ap);
}

void keep_heads(const Spec& present, Spec& next) {
  for (ServiceSpec& service : next.services) {
    for (NodeSpec& node : service.nodes) {
      const NodeSpec* known = node.parts.size() > 1 ? find_node(present, node.name) : nullptr;
      if (known == nullptr || known->address != node.address || known->parts != node.parts)
        continue;
      node.host = known->host;
      node.unit = known->unit;
    }
  }
}

std::optional<bool> update_part_fault(State& state, const NodeSpec& spec, Verdict verdict,
                                      Outcome cause) {
  using namespace part_reports;
  if (!has_several_parts(state, spec)) return std::nullopt;
  NodeState& node = state.nodes.at(spec.name);
  PartsState& parts = node.parts;
  parts.back_at = lost_part(state, spec) != nullptr ? kNever : std::min(parts.back_at, state.now);
  if (verdict == Verdict::Down && answer_to(node, kHardware).verdict != Verdict::Down) {
    if (const auto [part, text] = newer_fault(state, spec, cause); part != nullptr)
      return blame(state, node, *part, text);
    if (failed_part(state, spec) != nullptr) return false;
  }
  parts.failed.clear();
  return std::nullopt;
}

void blame_start_of(Applying& ap, const std::string& name, const PartSpec& part) {
  NodeState& node = ap.state.nodes.at(name);
  if (node.verdict != Verdict::Down || node.fault.remedy > Remedy::Restart) return;
  part_reports::blame(ap.state, node, part, "it does not start");
  update_diagnosis(ap, name);
}

}  // namespace fettle::core
