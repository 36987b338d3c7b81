// drill.break and drill.mend: what a drill breaks at a node, and its end (fault_programs.h). Happy
// path: the host's door runs one program after the other. A drill that a restart of this member
// interrupts is in doubt: the engine then ends it.
#include "actions/action.h"
#include "core/model/spec_keys.h"

namespace fettle::actions {
namespace {

class DrillAct final : public Action {
 public:
  DrillAct(ActionContext& context, bool ends) : door_(context.door), ends_(ends) {}

  void start(const core::Task& task, core::Duration within, Done done) override {
    BreakNode request{.ends = ends_, .within = within};
    request.follows_container = core::flag_option(task.input, "follows_container");
    core::FaultOrder& order = request.order;
    const std::string fault = core::text_option(task.input, "fault");
    core::take_option(fault, order.fault);
    request.known = to_string(order.fault) == fault;
    order.unit = core::text_option(task.input, "unit");
    order.model = core::text_option(task.input, "model");
    order.address =
        core::parse_address(core::text_option(task.input, "address")).value_or(core::Address{});
    const auto lasts = task.input.find("lasts");
    if (lasts != task.input.end()) core::take_option(lasts->second, order.lasts);
    visit_ = door_.ask(std::move(request), std::move(done));
  }
  void inspect(const core::JournalEntry& entry, core::Duration ago, Found found) override {
    if (!ends_) return Action::inspect(entry, ago, std::move(found));
    found(core::Finding::NotDone, {});  // to end it twice changes nothing
  }

 private:
  Door& door_;
  bool ends_;
  std::unique_ptr<Door::Visit> visit_;
};

}  // namespace

std::unique_ptr<Action> make_drill_break(ActionContext& context) {
  return std::make_unique<DrillAct>(context, false);
}
std::unique_ptr<Action> make_drill_mend(ActionContext& context) {
  return std::make_unique<DrillAct>(context, true);
}

}  // namespace fettle::actions
