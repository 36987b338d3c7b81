#include "daemon/work/unit_reports.h"

#include <sys/stat.h>

#include <cstdlib>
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

/// The folder is in memory, so this does not block. Each kEvery seconds it says yes in any case,
/// since the clock may be set.
bool may_have_changed() {
  constexpr std::int64_t kEvery = 10;
  const std::int64_t now = io::Loop::wall_now().ms / 1000;
  struct stat folder{};
  return now % kEvery == 0 || (stat(core::kUnitStartsFolder, &folder) == 0 &&
                               std::abs(now - folder.st_mtim.tv_sec) <= kEvery);
}

}  // namespace

UnitReports::UnitReports(io::Loop& loop, io::Worker& files) : loop_(loop), files_(files) {
  state_->problems = read_unwatched_units();
}

void UnitReports::read() {
  if (state_->is_reading || (state_->problems.empty() && !may_have_changed())) return;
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
