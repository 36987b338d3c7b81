// The keys of what a service promises, as model/spec_keys.h describes those of everything else.
#pragma once

#include "core/model/kind.h"
#include "core/model/model.h"

namespace fettle::core {

template <typename Visitor>
void describe(Visitor& v, SloSpec& slo) {
  using std::chrono::hours;
  v.key({.name = "availability",
         .required = true,
         .doc = "of its requests, or of the time; such as `99.99%`"},
        slo.availability);
  v.key({.name = "window",
         .min = Duration(hours(1)).count(),
         .max = kYear.count(),
         .doc = "the SLO's period"},
        slo.window);
}

}  // namespace fettle::core
