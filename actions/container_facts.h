// What the state and the events of a container mean for the rules of a restart. No I/O.
#pragma once

#include <optional>
#include <string>

#include "core/act/unit_work.h"
#include "io/clients/container_answers.h"

namespace fettle::actions {

/// `events`: since the container's last start. Without them, nothing is concluded about who ended
/// it. `program`: `docker` or `podman`, for advice.
core::UnitFacts facts_of(const io::Container& container,
                         const std::optional<io::ContainerEvents>& events, core::WallTime now,
                         const std::string& program);

/// What the runtime still has, and what was seen while it happened.
io::ContainerEvents with_kept(io::ContainerEvents events, const io::ContainerEvents& kept);

/// For the evidence of an incident.
std::string state_in_words(const io::Container& container);

/// For a container `name` whose node has the address `host`: says so if that lies in one of the
/// container's networks and is not the container's own. Else empty.
std::string address_mismatch(const io::Container& container, const std::string& name,
                             const std::string& host);

}  // namespace fettle::actions
