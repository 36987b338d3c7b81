// Happy path: the host's allow-list holds it → each program of the fault ends well, one after the
// other. Failures: not allowed (refused), a program that is not there or fails, no end in time.
#include <algorithm>
#include <list>
#include <utility>

#include "actions/unit_visits.h"
#include "base/text.h"
#include "core/model/unit_name.h"
#include "io/loop/one_answer.h"
#include "io/net/address.h"

namespace fettle::actions {
namespace {

class BreakVisit final : public Door::Visit {
 public:
  BreakVisit(io::Loop& loop, io::Processes& processes, std::unique_ptr<Runtime> runtime,
             const BreakNode& request)
      : processes_(processes),
        answer_(loop),
        runtime_(std::move(runtime)),
        order_(request.order),
        known_(request.known),
        ends_(request.ends),
        follows_(request.follows_container) {
    done_ = std::string(to_string(order_.fault)) + (request.ends ? " has ended" : " has begun");
  }

  void begin(const core::AllowList& allow, core::Duration within, Door::Done done) {
    answer_.begin(within, std::move(done), [] {
      return core::TaskResult{core::TaskState::InDoubt, "a program did not end in time", {}};
    });
    const std::string why = why_not(allow);
    if (!why.empty()) return answer_.answer({core::TaskState::Refused, "this host: " + why, {}});
    const bool at_port = !core::needs_unit(order_.fault) || order_.fault == core::Fault::Load;
    if (at_port && (ends_ || !follows_)) return run({});
    runtime_->commands(answer_.if_open([this, at_port](const Result<UnitCommands>& commands) {
      if (commands) return at_port ? run_at_container(*commands) : run(*commands);
      answer_.answer({core::TaskState::Failed, commands.error().what, {}});
    }));
  }

 private:
  void run_at_container(const UnitCommands& container) {
    if (!container.runs) {
      return answer_.answer(
          {core::TaskState::Refused, core::unit_in_words(order_.unit) + " does not run", {}});
    }
    order_.address.host = container.addresses.empty() ? kHostNetwork : container.addresses.front();
    run(container);
  }
  void run(const UnitCommands& commands) {
    programs_ = ends_ ? ends(order_, commands) : begins(order_, commands);
    const auto is_missing = [](const HostProgram& program) { return program.argv.empty(); };
    if (std::ranges::none_of(programs_, is_missing)) return next();
    answer_.answer({core::TaskState::Refused, commands.why_missing, {}});
  }
  std::string why_not(const core::AllowList& allow) const {
    if (!known_) return "this version does not know the fault";
    const bool loads = order_.fault == core::Fault::Load;
    if (loads && !follows_ && !io::is_own(order_.address.host)) {
      return to_string(order_.address) + " is not an IP address of this host";
    }
    const std::string why = core::why_not_order(order_);
    return why.empty() ? core::why_not_fault(allow, order_.fault, order_.unit) : why;
  }
  void next() {
    if (at_ >= programs_.size()) return answer_.answer({core::TaskState::Done, done_, {}});
    const HostProgram& program = programs_[at_];
    auto started =
        processes_.start({program.argv, {"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C"}},
                         [this](const io::ProcessEnd& end) { ended(end); });
    if (!started) return fail_with(started.error().what);
    running_.push_back(std::move(*started));
  }
  void ended(const io::ProcessEnd& end) {
    const bool well = end.how == io::ProcessEnd::How::Exited && end.value == 0;
    if (!well && !programs_[at_].may_fail) {
      return fail_with(end.how == io::ProcessEnd::How::NotStarted
                           ? "it cannot be started; is it installed?"
                           : printable(end.output));
    }
    ++at_;
    next();
  }
  void fail_with(const std::string& why) {
    answer_.answer({core::TaskState::Failed, programs_[at_].argv.front() + ": " + why, {}});
  }

  io::Processes& processes_;
  io::OneAnswer<core::TaskResult> answer_;
  std::unique_ptr<Runtime> runtime_;
  core::FaultOrder order_;
  bool known_;
  bool ends_;
  bool follows_;
  std::vector<HostProgram> programs_;
  std::string done_;
  std::size_t at_ = 0;
  std::list<io::Process> running_;  // and those that have ended
};

}  // namespace

std::unique_ptr<Door::Visit> break_node(io::Loop& loop, io::Processes& processes,
                                        const core::AllowList& allow,
                                        std::unique_ptr<Runtime> runtime, const BreakNode& request,
                                        Door::Done done) {
  auto visit = std::make_unique<BreakVisit>(loop, processes, std::move(runtime), request);
  visit->begin(allow, request.within, std::move(done));
  return visit;
}

}  // namespace fettle::actions
