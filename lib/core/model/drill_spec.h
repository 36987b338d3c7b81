// DrillSpec: a drill as people write it: which fault, at which service, when, and what is expected
// of Fettle. Plain data.
#pragma once

#include <cstdint>
#include <string>

#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

/// Times are since the fault began; 0: nothing is expected.
struct ExpectSpec {
  Duration detected{0};
  Duration out{0};
  Duration healed{0};
  std::int64_t requests_lost = -1;  // at most; -1: nothing is expected
  std::int64_t pages = -1;          // likewise
};

struct DrillSpec {
  std::string name;
  std::string service;
  std::string node;  // empty: another one each time
  Fault fault = Fault::Kill;
  Duration lasts{std::chrono::minutes(1)};  // the fault ends by itself then
  std::string schedule;          // `monthly, tuesday 10:00`; empty: only a person starts it
  std::string location = "UTC";  // whose clocks it goes by: `Europe/Berlin`
  ExpectSpec expect;
};

template <typename Archive>
void fields(Archive& ar, ExpectSpec& v) {
  ar(v.detected, v.out, v.healed, v.requests_lost, v.pages);
}
template <typename Archive>
void fields(Archive& ar, DrillSpec& v) {
  ar(v.name, v.service, v.node, v.fault, v.lasts, v.schedule, v.location, v.expect);
}

}  // namespace fettle::core
