// The door's requests about units, containers and the nodes that run as them. Internal to door.cc.
#pragma once

#include <memory>

#include "actions/door.h"

namespace fettle::actions {

std::unique_ptr<Door::Visit> order_unit(io::Loop& loop, io::Worker& files,
                                        const core::AllowList& allow,
                                        std::unique_ptr<Runtime> runtime, OrderUnit request,
                                        Door::Done done);
std::unique_ptr<Door::Visit> explain_unit(io::Loop& loop, io::Worker& files,
                                          io::Processes& processes, const core::AllowList& allow,
                                          std::unique_ptr<Runtime> runtime, ExplainUnit request,
                                          Door::Done done);
std::unique_ptr<Door::Visit> break_node(io::Loop& loop, io::Processes& processes,
                                        const core::AllowList& allow,
                                        std::unique_ptr<Runtime> runtime, const BreakNode& request,
                                        Door::Done done);
std::unique_ptr<Door::Visit> end_child(io::Loop& loop, const core::AllowList& allow,
                                       std::unique_ptr<Runtime> runtime, const EndChild& request,
                                       Door::Done done);

/// Why this host does not let anybody act on the unit; empty: it does.
std::string why_not_unit(const core::AllowList& allow, const std::string& unit);

}  // namespace fettle::actions
