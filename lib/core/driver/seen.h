// Seen: how a node looks from some time on, as a test of playbooks says it
// (core/driver/rehearsal.h).
#pragma once

#include <map>
#include <string>

#include "core/model/words.h"

namespace fettle::core {

struct Seen {
  Outcome fault = Outcome::Pass;              // every probe that can notice it does
  bool busy = false;                          // its health checks time out, and it answers requests
  std::map<std::string, Outcome> by_probe{};  // instead: what each of these probes sees
};

}  // namespace fettle::core
