// The places from which `fettle logs` reads. Each prints the last lines of one start, and then
// follows all later starts if it is asked to. All calls block.
#pragma once

#include <chrono>
#include <string>

#include "cli/logs/logs.h"
#include "cli/up/paths.h"

namespace fettle::cli::logs {

inline constexpr std::chrono::milliseconds kPollEvery(250);

Status print_of_up(const up::Paths& paths, const Options& options);
/// `unit`: as in the spec.
Status print_of_unit(const std::string& unit, const Options& options);
Status print_of_container(const std::string& name, const Options& options);

/// Without control characters, which a user's prompt could aim at the operator's terminal.
void print_line(const std::string& line);
/// Waits for the next poll. An error: nobody reads the output any more.
Status await_more();
inline std::unexpected<Error> no_previous_start() {
  return fail(Code::NotFound, "There is no output of an earlier start.");
}

}  // namespace fettle::cli::logs
