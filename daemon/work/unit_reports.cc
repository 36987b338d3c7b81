#include "daemon/work/unit_reports.h"

#include <filesystem>
#include <utility>

#include "base/text.h"
#include "core/repair/unwatched_units.h"
#include "io/loop/files.h"

namespace fettle::daemon {
namespace {

std::map<std::string, std::string> read_unwatched_units(const std::string& member) {
  constexpr std::size_t kReportBytesMax = 4096;
  std::map<std::string, std::string> problems;
  for (const std::string& path :
       io::glob(std::string(core::kUnitStartsFolder) + "/*" + core::kUnwatchedEnding)) {
    if (const auto text = io::read_file(path, kReportBytesMax))
      problems[core::unwatched_key(member, std::filesystem::path(path).stem())] = printable(*text);
  }
  return problems;
}

}  // namespace

UnitReports::UnitReports(io::Loop& loop, io::Worker& files, std::string member)
    : loop_(loop), files_(files), member_(std::move(member)) {
  state_->problems = read_unwatched_units(member_);
}

void UnitReports::read() {
  if (state_->is_reading) return;
  const auto found = std::make_shared<std::map<std::string, std::string>>();
  state_->is_reading = files_.submit(
      loop_, [found, member = member_] { *found = read_unwatched_units(member); },
      [found, state = state_] { *state = {.problems = std::move(*found)}; });
}

std::optional<core::TaskResult> UnitReports::instead_of(const core::Task& task) const {
  const std::string unit = core::text_option(task.input, "unit");
  if (task.action != "unit.restart" || core::flag_option(task.input, "by_person") ||
      !state_->problems.contains(core::unwatched_key(member_, unit)))
    return std::nullopt;
  return core::not_now(unit + " runs without Fettle");
}

}  // namespace fettle::daemon
