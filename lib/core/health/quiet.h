// Quiet: nobody is paged for a node or a service that a person silenced, nor for a node in a
// maintenance window of the spec, which is not repaired either. Both always end. Fettle goes on to
// take out what serves nobody. The engine knows no time zones: the leader reads the calendar
// (core/model/calendar.h) and commits which windows are open. Steps of apply().
#pragma once

#include <optional>
#include <string>

#include "core/state/applying.h"
#include "core/state/command.h"
#include "core/state/hold.h"

namespace fettle::core {

/// A person silenced the service.
bool is_silenced(const State& state, const std::string& service);
/// Nobody is paged for the node: it or its service is silenced, it is in a maintenance window, or
/// its host is in maintenance.
bool is_quiet(const State& state, const std::string& node);
/// The incident is Fettle's own, about such a node, service or host.
bool is_of_quiet_node(const State& state, IncidentId id);
/// The maintenance window that keeps repairs from the node.
std::optional<Hold> window_hold(const State& state, const std::string& node);

ClientAnswer silence(Applying& ap, const command::Silence& command);
ClientAnswer end_silence(Applying& ap, const command::EndSilence& command);
ClientAnswer window_opened(Applying& ap, const command::WindowOpened& command);
ClientAnswer window_closed(Applying& ap, const command::WindowClosed& command);

/// Time has moved: true if something ended.
bool end_quiet_times(State& state);
/// When the next one ends.
Time quiet_due(const State& state);

/// Nobody is paged for it now, whatever happens: a person keeps its node out of traffic or planned
/// work has stopped it, it is silenced, or in a maintenance window.
bool is_hushed(const State& state, const Incident& incident);

}  // namespace fettle::core
