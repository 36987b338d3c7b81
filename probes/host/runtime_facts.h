// What a runtime says of a unit or container, as core::StopJudge takes it. No I/O.
#pragma once

#include "core/detect/stop_judge.h"
#include "io/clients/container_answers.h"
#include "io/host/unit.h"

namespace fettle::probes {

core::RunFacts run_facts_of(const core::UnitFacts& unit);
/// `events`: those of this container that were seen. They may be newer than `container`.
core::RunFacts run_facts_of(const io::Container& container, const io::ContainerEvents& events,
                            core::WallTime now);
/// The same, of a container that has been removed since it was inspected.
core::RunFacts run_facts_of_removed(const io::Container& container,
                                    const io::ContainerEvents& events);

}  // namespace fettle::probes
