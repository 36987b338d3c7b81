#include "daemon/work/unit_reports.h"

#include <filesystem>
#include <utility>

#include "base/text.h"
#include "core/repair/unwatched_units.h"
#include "io/loop/files.h"

namespace fettle::daemon {
namespace {

core::HostProblems read_unwatched_units() {
  constexpr std::size_t kReportBytesMax = 4096;
  core::HostProblems problems;
  for (const std::string& path :
       io::glob(std::string(core::kUnitStartsFolder) + "/*" + core::kUnwatchedEnding)) {
    if (const auto text = io::read_file(path, kReportBytesMax))
      problems[{core::HostProblem::Kind::Unwatched, std::filesystem::path(path).stem()}] =
          printable(*text);
  }
  return problems;
}

}  // namespace

UnitReports::UnitReports(io::Loop& loop, io::Worker& files) : loop_(loop), files_(files) {
  state_->problems = read_unwatched_units();
}

void UnitReports::read() {
  if (state_->is_reading) return;
  const auto found = std::make_shared<core::HostProblems>();
  state_->is_reading = files_.submit(
      loop_, [found] { *found = read_unwatched_units(); },
      [found, state = state_] { *state = {.problems = std::move(*found)}; });
}

std::optional<core::TaskResult> UnitReports::instead_of(const core::Task& task) const {
  const std::string unit = core::text_option(task.input, "unit");
  if (task.action != "unit.restart" || core::flag_option(task.input, "by_person") ||
      !state_->problems.contains({core::HostProblem::Kind::Unwatched, unit}))
    return std::nullopt;
  return core::not_now(unit + " runs without Fettle");
}

}  // namespace fettle::daemon
