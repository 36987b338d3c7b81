#include "core/model/member_report.h"

#include <utility>

namespace fettle::core {

void MemberReport::merge(MemberReport other) {
  problems.merge(other.problems);
  if (full_disk.empty()) full_disk = std::move(other.full_disk);
  if (ca_key == CaKey::NotConfigured) ca_key = other.ca_key;
  outages.merge(other.outages);
  lapses.merge(other.lapses);
  losses.merge(other.losses);
  bypassed.merge(other.bypassed);
  slow.merge(other.slow);
  restarts.merge(other.restarts);
  dead_models.merge(other.dead_models);
  start_obstacles.merge(other.start_obstacles);
  dropped_jobs.merge(other.dropped_jobs);
  own_restarts.merge(other.own_restarts);
  gateway_crashes.merge(other.gateway_crashes);
  unknown.merge(other.unknown);
}

}  // namespace fettle::core
