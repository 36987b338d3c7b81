#include "tests/sim/fleets/restart_task.h"

namespace fettle::sim::fleets {
namespace {

core::UnitOrder unit_order_of(const core::Task& task, core::Time now) {
  const auto span = [&task](const char* name) {
    const auto found = task.input.find(name);
    return found == task.input.end() ? core::Duration{0} : std::get<core::Duration>(found->second);
  };
  const auto flag = [&task](const char* name) { return core::flag_option(task.input, name); };
  using What = core::UnitOrder::What;
  const std::string round = core::text_option(task.input, "round");
  const What what = round == "check"   ? What::Check
                    : round == "stop"  ? What::Stop
                    : round == "start" ? What::Start
                                       : What::Restart;
  core::UnitOrder order{.what = what,
                        .unit = core::text_option(task.input, "unit"),
                        .kill_after = span("kill_after"),
                        .fault_age = span("fault_age"),  // at the task's deadline
                        .by_person = flag("by_person"),
                        .again = flag("again"),
                        .serves = round.empty(),
                        .start_hangs = flag("start_hangs"),
                        .lifts_start_limit = flag("lifts_start_limit"),
                        .awaits_supervisor = flag("awaits_supervisor"),
                        .only_one_try = flag(core::kOnlyOneTry)};
  if (order.fault_age > core::Duration{0}) order.fault_age -= task.deadline - now;
  return order;
}

}  // namespace

RestartTask::RestartTask(Play& play, Node& node, Promises& promises, const core::Task& task)
    : play_(play),
      node_(node),
      promises_(promises),
      name_(core::text_option(task.input, "node")),
      reason_(task.reason),
      deadline_(task.deadline),
      order_(unit_order_of(task, play.now())),
      work_(order_) {}

std::optional<core::TaskResult> RestartTask::poll() {
  using Ask = core::UnitWork::Ask;
  if (play_.now() >= deadline_) return work_.late();
  const core::UnitWork::Next next = work_.heard(play_.now(), node_.unit_facts());
  // As on one host, a restart that systemd has just made counts as the announced one.
  const bool is_fresh = next.answer && core::flag_option(next.answer->output, "fresh");
  if (order_.what != core::UnitOrder::What::Check || is_fresh) promises_.repairs(name_);
  if (next.answer) return next.answer;
  if (next.ask == Ask::Kill) node_.kill();
  const bool starts = next.ask == Ask::Start || next.ask == Ask::Restart;
  if (starts && (order_.by_person || order_.lifts_start_limit)) node_.reset_failed();
  if (next.ask == Ask::Start) node_.start_on_order();
  if (next.ask == Ask::Restart || next.ask == Ask::Stop) {
    play_.note("member", (starts ? "restarts " : "stops ") + node_.name());
    ++play_.counts[Count::Restarts];
    promises_.restarts(name_, reason_);
    starts ? node_.restart() : node_.stop();
  }
  return node_.listens() ? work_.accepts(play_.now()).answer : std::nullopt;
}

}  // namespace fettle::sim::fleets
