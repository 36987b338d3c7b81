// drills: what is broken on purpose, when, and what is expected of Fettle.
#include "core/model/calendar.h"
#include "core/model/faults.h"
#include "spec/keys.h"
#include "spec/text.h"

namespace fettle::spec {

void parse_drill(Section& section, const Value& item, const std::string& path) {
  Reader reader(section.report, item, path);
  core::DrillSpec drill;
  drill.name = take_name(section, reader, section.names.drills);
  take_keys(section, reader, drill);
  drill.schedule = canonical_times(drill.schedule);
  if (!drill.schedule.empty() && !core::parse_schedule(drill.schedule)) {
    const Value& schedule = *reader.take("schedule");
    reader.wrong(schedule, "schedule", schedule.describe() + " is not a schedule",
                 "`daily 10:00`, `weekly, tuesday 10:00`, `monthly, …` or `quarterly, …`");
  }
  check_location(reader, drill.location);
  if (drill.fault == core::Fault::Load && drill.expect.out.count() > 0) {
    reader.wrong(*reader.take("expect"), "expect.out",
                 "a node that only gets much to do is not taken out of traffic",
                 "another `fault`, or no `out`");
  }
  if (const Value* fault = reader.take("fault"); fault != nullptr) {
    section.references.hosts.push_back({.file = section.report.file,
                                        .place = fault->place,
                                        .path = reader.path_of("fault"),
                                        .node = drill.node,
                                        .unit = core::needs_unit(drill.fault),
                                        .service = drill.service});
  }
  section.spec.drills.push_back(std::move(drill));
}

}  // namespace fettle::spec
