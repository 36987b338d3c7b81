// Death evidence: the requests that ran when a node died, as a load balancer's host reports them
// (detect/ends/death_witness.h), become evidence of the node's incident. A step of apply().
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "core/state/applying.h"

namespace fettle::core {

inline constexpr std::size_t kDeathTextBytesMax = 2048;
/// An incident keeps its first so many reports.
inline constexpr std::size_t kDeathsKept = 8;

/// Cuts its texts to kDeathTextBytesMax.
void shorten(DeathReport& death);

/// Keeps the deaths in `view` that are not `known` from the host's view before.
void keep_deaths(Applying& ap, const ServiceSpec& service, const std::string& host,
                 const DirectorView& view, const std::map<std::string, DeathReport>& known);

}  // namespace fettle::core
