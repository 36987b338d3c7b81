// unit.start, unit.stop, unit.restart and evidence.collect: acts on a unit or container of this
// host, through the host's door (actions/door.h). core/act/unit_work.h has the rules. After a
// restart of this member the unit's newest start tells whether the act was done.
#include <optional>
#include <utility>

#include "actions/action.h"
#include "core/act/confidences.h"
#include "core/model/spec_keys.h"
#include "core/model/unit_name.h"
#include "io/loop/timer.h"

namespace fettle::actions {
namespace {

using What = core::UnitOrder::What;

core::Duration span_option(const core::Options& input, const std::string& name) {
  const auto found = input.find(name);
  const auto* span = found == input.end() ? nullptr : std::get_if<core::Duration>(&found->second);
  return span == nullptr ? core::Duration{0} : *span;
}

/// The node's address in numbers, or nothing.
class Addressed {
 public:
  using At = std::optional<io::SockAddress>;

  explicit Addressed(ActionContext& context) : context_(context) {}

  void find(const core::Options& input, std::function<void(At)> found) {
    const auto address = core::parse_address(core::text_option(input, "node_address"));
    if (!address) return found(std::nullopt);
    context_.resolver.resolve(address->host, address->port,
                              [found = std::move(found), alive = alive_](const auto& resolved) {
                                if (alive.use_count() == 1) return;  // the action is gone
                                found(resolved ? At(*resolved) : std::nullopt);
                              });
  }

 private:
  ActionContext& context_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

/// What to do with the unit. The parts of a node are restarted in rounds (core/repair/parts.h).
What what_of(What what, const core::Options& input) {
  core::Round round = core::Round::Whole;
  core::take_option(core::text_option(input, "round"), round);
  switch (round) {
    case core::Round::Check:
      return What::Check;
    case core::Round::Stop:
      return What::Stop;
    case core::Round::Start:
      return What::Start;
    case core::Round::Whole:
      break;
  }
  return what;
}

class UnitAction final : public Action {
 public:
  UnitAction(ActionContext& context, What what)
      : context_(context), what_(what), address_(context), late_(context.loop) {}

  void start(const core::Task& task, core::Duration within, Done done) override {
    const core::Time end = io::Loop::now() + within;
    if (core::flag_option(task.input, core::kOnlyRunner) && context_.replace_runner)
      return replace_runner(task.input, end, std::move(done));
    core::UnitOrder order{.what = what_of(what_, task.input),
                          .unit = core::text_option(task.input, "unit"),
                          .kill_after = span_option(task.input, "kill_after"),
                          .again = core::flag_option(task.input, "again")};
    const core::Duration fault = span_option(task.input, "fault_age");
    if (fault.count() > 0) order.fault_age = fault - within;
    order.by_person = core::flag_option(task.input, "by_person");
    order.start_hangs = core::flag_option(task.input, "start_hangs");
    order.lifts_start_limit = core::flag_option(task.input, "lifts_start_limit");
    order.awaits_supervisor = core::flag_option(task.input, "awaits_supervisor");
    order.stays_stopped = core::flag_option(task.input, core::kStaysStopped);
    order.only_if_new = core::flag_option(task.input, core::kOnlyIfNew);
    order.only_one_try = core::flag_option(task.input, core::kOnlyOneTry);
    const auto node = core::parse_address(core::text_option(task.input, "node_address"));
    const bool follows = node && core::flag_option(task.input, "follows_container");
    const auto ask = [this, order, end, node, follows,
                      done = std::move(done)](Addressed::At address) {
      OrderUnit request{order, std::move(address), end - io::Loop::now(), node ? node->host : ""};
      if (follows) request.container_port = node->port;
      request.order.serves = (follows || request.address) && request.order.what != What::Stop;
      visit_ = context_.door.ask(std::move(request), done);
    };
    // The resolver refuses a container's outdated address, which the restart has to name.
    const Addressed::At numeric = node ? io::parse_numeric(node->host, node->port) : std::nullopt;
    if (follows || numeric) return ask(numeric);
    address_.find(task.input, ask);
  }

  void inspect(const core::JournalEntry& entry, core::Duration ago, Found found) override {
    constexpr core::Duration kInspectTimeout = std::chrono::seconds(5);
    found_ = std::move(found);
    const std::string unit = core::text_option(entry.input, "unit");
    const bool container = core::is_container(unit);
    constexpr core::Duration kOwnTimeoutWithin = std::chrono::hours(1);
    const core::Duration kill_after = entry.input.contains("kill_after")
                                          ? span_option(entry.input, "kill_after")
                                          : kOwnTimeoutWithin;
    const bool waits = container && what_ != What::Start;
    const core::Duration stopping = waits ? kill_after + kInspectTimeout : core::Duration{0};
    late_.start(kInspectTimeout + stopping, [this] {
      tell(core::Finding::CannotTell, "its runtime does not tell whether it was done");
    });
    runtime_ = context_.door.runtime_of(
        unit, core::parse_address(core::text_option(entry.input, "node_address")));
    runtime_->watch([this, ago, container, unit, asked = io::Loop::now(),
                     what = what_of(what_, entry.input)](Result<core::UnitFacts> facts) {
      if (!facts) return tell(core::Finding::CannotTell, facts.error().what);
      // A container runtime goes on with an order whose sender has died, and would
      // carry out a second one after it.
      if (container && facts->job) return;
      const bool up = core::is_up(*facts);
      const bool done = what == What::Stop    ? !up
                        : what == What::Start ? up
                                              : (up || facts->restarting) &&
                                                    facts->age < ago + (io::Loop::now() - asked);
      // Such a command may still run, or its server may load behind a closed port.
      if (!done && core::unit_kind(unit) == core::UnitKind::ByCommand)
        return tell(core::Finding::CannotTell, "its `restart_command` may have run");
      tell(done ? core::Finding::WasDone : core::Finding::NotDone, facts->active);
    });
  }

 private:
  void replace_runner(const core::Options& input, core::Time end, Done done) {
    const auto end_process = [this, input, end](pid_t pid, Done ended) {
      const EndChild request{core::text_option(input, "unit"),
                             core::parse_address(core::text_option(input, "node_address")), pid,
                             end - io::Loop::now()};
      visit_ = context_.door.ask(request, std::move(ended));
    };
    const auto report = [done = std::move(done)](core::TaskResult result) {
      result.text = core::without_confidences(result.text);  // it may quote the engine
      done(std::move(result));
    };
    runner_ = context_.replace_runner(
        {core::text_option(input, "service"), core::text_option(input, "node"),
         end - io::Loop::now(), end_process},
        report);
  }

  void tell(core::Finding finding, std::string text) {
    const Found found = std::exchange(found_, nullptr);
    if (found) found(finding, {core::TaskState::Done, std::move(text), {}});
  }

  ActionContext& context_;
  What what_;
  Addressed address_;
  std::unique_ptr<Door::Visit> visit_;
  std::unique_ptr<Runtime> runtime_;
  std::shared_ptr<void> runner_;
  io::Timer late_;
  Found found_;
};

class Evidence final : public Action {
 public:
  explicit Evidence(ActionContext& context) : context_(context), address_(context) {}

  void start(const core::Task& task, core::Duration within, Done done) override {
    const core::Time end = io::Loop::now() + within;
    const std::string unit = core::text_option(task.input, "unit");
    const std::vector<std::string> gpus = core::list_option(task.input, "gpus");
    address_.find(task.input, [this, unit, gpus, end, done = std::move(done)](Addressed::At at) {
      visit_ =
          context_.door.ask(ExplainUnit{unit, gpus, std::move(at), end - io::Loop::now()}, done);
    });
  }
  /// Reading it twice changes nothing.
  void inspect(const core::JournalEntry&, core::Duration, Found found) override {
    found(core::Finding::NotDone, {});
  }

 private:
  ActionContext& context_;
  Addressed address_;
  std::unique_ptr<Door::Visit> visit_;
};

}  // namespace

std::unique_ptr<Action> make_unit_restart(ActionContext& context) {
  return std::make_unique<UnitAction>(context, What::Restart);
}
std::unique_ptr<Action> make_unit_start(ActionContext& context) {
  return std::make_unique<UnitAction>(context, What::Start);
}
std::unique_ptr<Action> make_unit_stop(ActionContext& context) {
  return std::make_unique<UnitAction>(context, What::Stop);
}
std::unique_ptr<Action> make_evidence_collect(ActionContext& context) {
  return std::make_unique<Evidence>(context);
}

}  // namespace fettle::actions
