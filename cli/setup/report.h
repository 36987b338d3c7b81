// Report: shows what setup found and proposes, to a person or to a program. Secrets are left out.
#pragma once

#include "cli/client/output.h"
#include "cli/setup/deaths.h"

namespace fettle::cli::setup {

void print_found(const Found& found, const Plan& plan);
void print_plan(const Plan& plan, const std::vector<Death>& deaths);
void print_next_steps(const Plan& plan, bool invites);

ordered_json document_of(const Found& found, const Plan& plan, const std::vector<Death>& deaths);

}  // namespace fettle::cli::setup
