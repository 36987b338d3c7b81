// Happy path: the unit is allowed → its processes are read → the process is a child among them →
// SIGKILL. Otherwise nothing is signalled.
#include <algorithm>
#include <csignal>
#include <utility>

#include "actions/unit_visits.h"
#include "io/loop/descriptor.h"
#include "io/loop/one_answer.h"

namespace fettle::actions {
namespace {

core::TaskResult kill_child(pid_t pid, const std::vector<io::UnitProcess>& all) {
  const std::string name = "process " + std::to_string(pid);
  const auto child = std::ranges::find(all, pid, &io::UnitProcess::pid);
  if (child == all.end() || std::ranges::count(all, child->parent, &io::UnitProcess::pid) == 0)
    return {core::TaskState::Refused, name + " is no child of the node's processes", {}};
  if (kill(pid, SIGKILL) != 0)
    return {core::TaskState::Failed, io::system_error(name).error().what, {}};
  return {core::TaskState::Done, name + " was killed", {}};
}

struct ChildVisit final : Door::Visit {
  ChildVisit(io::Loop& loop, std::unique_ptr<Runtime> of_unit)
      : answer(loop), runtime(std::move(of_unit)) {}

  io::OneAnswer<core::TaskResult> answer;
  std::unique_ptr<Runtime> runtime;
};

}  // namespace

std::unique_ptr<Door::Visit> end_child(io::Loop& loop, const core::AllowList& allow,
                                       std::unique_ptr<Runtime> runtime, const EndChild& request,
                                       Door::Done done) {
  auto visit = std::make_unique<ChildVisit>(loop, std::move(runtime));
  io::OneAnswer<core::TaskResult>& answer = visit->answer;
  answer.begin(request.within, std::move(done),
               [] { return core::not_now("its processes were not read in time"); });
  if (const std::string why = why_not_unit(allow, request.unit); !why.empty()) {
    answer.answer({core::TaskState::Refused, why, {}});
    return visit;
  }
  visit->runtime->read(
      {}, answer.if_open([&answer, pid = request.pid](const Result<UnitReading>& reading) {
        answer.answer(reading ? kill_child(pid, reading->processes)
                              : core::not_now(reading.error().what));
      }));
  return visit;
}

}  // namespace fettle::actions
