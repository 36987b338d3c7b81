// The part of a proposal that `--in-place` adds: the gateway takes each engine's address, and a
// drop-in moves the engine. Pure.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// `found`, with what each engine says of itself when it gets the key from its unit.
Found with_units_keys(Found found);

/// One of core/model/moved_ports.h that resembles the former port.
std::uint16_t port_for_engine(std::uint16_t former, const std::set<std::uint16_t>& used);

/// After the services were chosen. Fills `plan.moves`, or `plan.obstacle` if any engine cannot be
/// moved.
void take_addresses(const Found& found, Plan& plan);

}  // namespace fettle::cli::setup
