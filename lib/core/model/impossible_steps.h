// Impossible steps: those of a playbook that can work at none of the services that it takes.
// `validate` and `apply` refuse them. A spec that has one still loads, and gets an alert. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "core/model/model.h"

namespace fettle::core {

struct ImpossibleStep {
  std::size_t playbook = 0;  // in Spec::playbooks
  std::size_t step = 0;      // in its steps
  std::string name;          // `playbooks.rest.out`
  std::string why;           // `traffic.isolate can never work: chat has no `traffic``
};

/// The spec's steps must have been declared.
std::vector<ImpossibleStep> impossible_steps(const Spec& spec);

}  // namespace fettle::core
