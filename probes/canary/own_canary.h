// An `http` probe that posts: a canary whose request the operator has written.
#pragma once

#include <memory>

#include "probes/probe.h"

namespace fettle::probes {

std::unique_ptr<Probe> make_own_canary(const core::ProbeSpec& spec, const Target& target,
                                       ProbeContext& context);

}  // namespace fettle::probes
