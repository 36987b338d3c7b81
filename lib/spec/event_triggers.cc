#include "spec/event_triggers.h"

#include <algorithm>

#include "base/duration.h"
#include "base/text.h"
#include "core/detect/trigger_judge.h"
#include "core/model/calendar.h"
#include "core/model/declared.h"
#include "core/model/host_probes.h"
#include "core/model/line_pattern.h"
#include "core/model/playbook_traits.h"
#include "spec/expressions.h"
#include "spec/forms.h"
#include "spec/parse.h"
#include "spec/slips.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

using core::Trigger;

void finish_schedule(Reader& reader, core::TriggerSpec& trigger) {
  const std::string written = lower_case(trigger.schedule);
  const auto period = written.starts_with("every ")
                          ? read_duration(written.substr(written.find(' ') + 1))
                          : std::nullopt;
  trigger.schedule =
      period ? "every " + core::to_string(*period) : canonical_times(trigger.schedule);
  if (!core::parse_schedule(trigger.schedule) && !core::parse_period(trigger.schedule)) {
    reader.wrong(*reader.take("schedule"), "schedule", "'" + shown(written) + "' is not a schedule",
                 "`daily 04:00`, `weekly, sunday 04:00`, or `every 6h` from a minute to a week");
  }
  if (period && reader.has("location")) {
    reader.report().warn(
        reader.take("location")->place, reader.path_of("location"),
        "`every` counts in UTC and ignores `location`: remove it, or write `daily 04:00`");
  }
  check_location(reader, trigger.location);
}

void finish_log(Section& section, Reader& reader, const core::TriggerSpec& trigger) {
  const Value& log = *reader.take("log");
  if (core::is_line_pattern(trigger.log)) {
    section.report.warn(log.place, reader.path_of("log"), slip_in_pattern(trigger.log));
  } else {
    reader.wrong(log, "log", log.describe() + " is not a pattern", core::kLinePatternInWords);
  }
  section.references.hosts.push_back({section.report.file, log.place, reader.path_of("log"),
                                      section.spec.playbooks.size(), "", trigger.file.empty()});
  section.run_values.push_back({core::kLogLine, core::ValueType::Text});
}

/// What the playbook's `when` can name.
std::vector<core::ValueSpec> readings_for(const core::Spec& spec,
                                          const core::PlaybookSpec& playbook) {
  std::vector<core::ValueSpec> known = core::derived_readings();
  const auto add = [&](const std::vector<core::ProbeSpec>& probes) {
    for (const core::ProbeSpec& probe : probes) {
      const auto kind = std::ranges::find(probe_kinds(), probe.kind, &core::KindSpec::name);
      if (kind == probe_kinds().end()) continue;
      const std::string prefix = core::as_identifier(probe.name) + ".";
      known.push_back({prefix + "result", core::ValueType::Text});
      for (const core::ValueSpec& one : core::readings_of(*kind, probe.options))
        known.push_back({prefix + one.name, one.type, "", one.measure});
    }
  };
  for (const core::ServiceSpec& service : spec.services) {
    if (is_for_service(playbook, service.name)) add(core::with_host_probes(service));
  }
  if (!spec.services.empty()) return known;
  // Without a service, those of the usual probes.
  add(builtin_engines().at("vllm").probes);
  add(core::default_host_probes());
  return known;
}

}  // namespace

void finish_trigger(Section& section, Reader& playbook, core::TriggerSpec& trigger) {
  const Value* value = playbook.take("trigger");
  if (value == nullptr || value->kind != Value::Kind::Map) return;
  Reader reader(section.report, *value, playbook.path_of("trigger"));
  reader.take_rest();
  std::set<std::string> keys{"verdict", "class", "reason", "probe", "for"};
  if (trigger.verdict == Trigger::Started) keys = {"verdict"};
  if (!trigger.log.empty()) {
    trigger.verdict = Trigger::Log;
    keys = {"log", "file"};
    finish_log(section, reader, trigger);
  } else if (!trigger.schedule.empty()) {
    trigger.verdict = Trigger::Schedule;
    keys = {"schedule", "location"};
    finish_schedule(reader, trigger);
  } else if (!trigger.when.empty()) {
    trigger.verdict = Trigger::When;
    keys = {"when", "for"};
    section.references.playbooks.back().when = *reader.take("when");
    // The reason of such a run quotes its readings.
    section.run_values.push_back({"node.reason", core::ValueType::Text});
    std::set<std::string> names;
    if (const auto read = core::Expression::read(trigger.when)) read->names(names);
    for (const std::string& name : names)
      section.run_values.push_back({name, core::ValueType::Any});
  }
  for (const char* key :
       {"verdict", "class", "reason", "probe", "for", "file", "schedule", "location", "when"}) {
    if (!reader.has(key) || keys.contains(key)) continue;
    reader.wrong(
        *reader.take(key), key,
        "this does not go with the trigger `" + std::string(to_string(trigger.verdict)) + "`",
        "one trigger in a playbook; `conditions` can narrow it");
  }
}

void check_readings(const core::Spec& spec, const std::vector<PlacedPlaybook>& placed,
                    std::vector<Diagnostic>& diagnostics, std::vector<Diagnostic>& warnings) {
  std::size_t events = 0;
  for (std::size_t i = 0; i < spec.playbooks.size(); ++i) {
    const core::PlaybookSpec& playbook = spec.playbooks[i];
    Report report{placed[i].file, Strictness::Apply, diagnostics, &warnings};
    if (is_event(playbook.trigger.verdict) && ++events == core::kEventPlaybooksMax + 1) {
      return report.add(placed[i].place, placed[i].path,
                        "more than " + std::to_string(core::kEventPlaybooksMax) +
                            " playbooks have a trigger that is no verdict");
    }
    if (playbook.trigger.verdict != Trigger::When) continue;
    // Without a service, only the syntax and the units can be checked.
    if (spec.services.empty() && core::Expression::read(playbook.trigger.when)) {
      warn_of_units(report, placed[i].path + ".trigger.when", placed[i].when,
                    readings_for(spec, playbook));
      continue;
    }
    check_condition(report, placed[i].path + ".trigger.when", placed[i].when,
                    readings_for(spec, playbook));
  }
}

}  // namespace fettle::spec
