// Report: shows what setup found and proposes, to a person or to a program. Secrets are left out.
#pragma once

#include "cli/client/output.h"
#include "cli/setup/deaths.h"

namespace fettle::cli::setup {

/// Each has all of the one before.
enum class Shown : std::uint8_t {
  Effects,  // what changes for users, what the operator must do, and files that are not Fettle's
  Files,    // with --dry-run
  All       // with --verbose: all findings, and the simulated crashes
};
inline Shown shown_for(bool verbose, const Options& options) {
  return verbose ? Shown::All : options.dry_run ? Shown::Files : Shown::Effects;
}

void print_found(const Found& found, const Plan& plan, Shown shown);
void print_plan(const Plan& plan, const std::vector<Death>& deaths, Shown shown);
void print_next_steps(const Plan& plan, bool invites, Shown shown);

ordered_json document_of(const Found& found, const Plan& plan, const std::vector<Death>& deaths);

}  // namespace fettle::cli::setup
