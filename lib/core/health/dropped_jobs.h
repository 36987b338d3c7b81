// Dropped jobs: what a server's own queue held when its process ended. Its users must send those
// again. The node's host reports the number (detect/activity/job_queue.h), and the node's incident
// keeps it in its timeline. No rule depends on it.
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// Before the member's new facts replace its old ones.
void record_dropped_jobs(Applying& ap, const MemberFacts& facts);

/// `The restart dropped 9 queued jobs, which …`, of the incident's newest fault; empty: none.
std::string dropped_jobs_of(const Incident& incident);

}  // namespace fettle::core
