// The warning that names a request which the gateway has banned. It is a message of its own,
// because the ban may follow the alert about the crash. A step of apply(), from kGateLongStarts.
#pragma once

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// After take_directors().
void warn_of_fatal_requests(Applying& ap, const command::ReportDirectors& report);

}  // namespace fettle::core
