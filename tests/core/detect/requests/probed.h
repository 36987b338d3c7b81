// For tests of the request judge, which have no Judge that enters samples in the record.
#pragma once

#include "core/detect/user_requests.h"

namespace fettle::core {

inline void enter_counters(const ServiceRecord& service, const Sample& sample) {
  if (sample.from == From::Turn && !sample.canary)
    service.nodes.find(sample.node)->counters.take(sample);
}

inline void enter_sample(const ServiceRecord& service, const Sample& sample, Outcome counted) {
  enter_counters(service, sample);
  service.nodes.find(sample.node)->probes.count(sample, counted);
}

inline bool probed(UserRequests& requests, const Sample& sample, Outcome counted) {
  enter_sample(requests.record(), sample, counted);
  return requests.probed(sample, counted);
}

}  // namespace fettle::core
