#include "tests/sim/fleets/restart_task.h"

namespace fettle::sim::fleets {
namespace {

core::UnitOrder unit_order_of(const core::Task& task, core::Time now) {
  const auto span = [&task](const char* name) {
    const auto found = task.input.find(name);
    return found == task.input.end() ? core::Duration{0} : std::get<core::Duration>(found->second);
  };
  const auto flag = [&task](const char* name) { return core::flag_option(task.input, name); };
  core::UnitOrder order{.unit = core::text_option(task.input, "unit"),
                        .kill_after = span("kill_after"),
                        .fault_age = span("fault_age"),  // at the task's deadline
                        .by_person = flag("by_person"),
                        .again = flag("again"),
                        .serves = true,
                        .start_hangs = flag("start_hangs"),
                        .lifts_start_limit = flag("lifts_start_limit"),
                        .awaits_supervisor = flag("awaits_supervisor")};
  if (order.fault_age > core::Duration{0}) order.fault_age -= task.deadline - now;
  return order;
}

}  // namespace

RestartTask::RestartTask(Play& play, Node& node, Promises& promises, const core::Task& task)
    : play_(play),
      node_(node),
      promises_(promises),
      reason_(task.reason),
      deadline_(task.deadline),
      order_(unit_order_of(task, play.now())),
      work_(order_) {}

std::optional<core::TaskResult> RestartTask::poll() {
  using Ask = core::UnitWork::Ask;
  if (play_.now() >= deadline_) return work_.late();
  const core::UnitWork::Next next = work_.heard(play_.now(), node_.unit_facts());
  if (next.answer) return next.answer;
  if (next.ask == Ask::Kill) node_.kill();
  if (next.ask == Ask::Restart) {
    play_.note("member", "restarts " + node_.name());
    ++play_.counts[Count::Restarts];
    promises_.restarts(node_.name(), reason_);
    if (order_.by_person || order_.lifts_start_limit) node_.reset_failed();
    node_.restart();
  }
  return node_.listens() ? work_.accepts(play_.now()).answer : std::nullopt;
}

}  // namespace fettle::sim::fleets
