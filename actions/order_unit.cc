// Happy path of a restart: its processes are noted → its runtime tells of the unit → core::UnitWork
// says what to ask of that → the new process listens → the shared memory that the old ones left
// is removed. A unit that did not start is answered with the error in the log of that start.
#include <optional>
#include <utility>

#include "actions/error_line.h"
#include "actions/log_errors.h"
#include "actions/unit_visits.h"
#include "base/text.h"
#include "core/act/confidences.h"
#include "core/model/model.h"
#include "core/model/unit_name.h"
#include "io/host/unit_processes.h"
#include "io/loop/one_answer.h"
#include "io/net/held_knock.h"
#include "io/net/knock.h"

namespace fettle::actions {
namespace {

constexpr core::Duration kKnockEvery = std::chrono::milliseconds(500);

using Processes = std::vector<io::UnitProcess>;

class UnitVisit final : public Door::Visit {
 public:
  UnitVisit(io::Loop& loop, io::Worker& files, std::unique_ptr<Runtime> runtime, OrderUnit request)
      : loop_(loop),
        files_(files),
        request_(std::move(request)),
        work_(request_.order),
        answer_(loop),
        tick_(loop),
        knock_(loop),
        held_(loop),
        again_(loop),
        runtime_(std::move(runtime)) {}

  void begin(const core::AllowList& allow, Door::Done done) {
    answer_.begin(request_.within, std::move(done), [this] { return work_.late(); });
    const std::string& unit = request_.order.unit;
    if (const std::string why = why_not_unit(allow, unit); !why.empty()) {
      return answer_.answer({core::TaskState::Refused, why, {}});
    }
    runtime_->read({}, answer_.if_open([this](const Result<UnitReading>& reading) {
      if (reading) old_ = reading->processes;
      // A container may be missing for the moment in which it is replaced.
      if (!reading && reading.error().code != Code::NotFound)
        return heard(std::unexpected(reading.error()));
      runtime_->watch(
          answer_.if_open([this](const Result<core::UnitFacts>& facts) { heard(facts); }));
    }));
  }

 private:
  void heard(const Result<core::UnitFacts>& facts) {
    if (over_) return;
    if (facts) return follow(work_.heard(io::Loop::now(), *facts));
    // Docker answers no question about a container while it starts it or handles its exit.
    const bool busy = facts.error().code == Code::Io || facts.error().code == Code::Timeout;
    if (!asked_ && busy) return finish(core::not_now(facts.error().what));
    const bool refused = !asked_ || facts.error().code == Code::Refused;
    finish({refused ? core::TaskState::Failed : core::TaskState::InDoubt, facts.error().what, {}});
  }

  void follow(core::UnitWork::Next next) {
    if (over_) return;
    if (next.answer) return finish(std::move(*next.answer));
    if (next.ask != core::UnitWork::Ask::Nothing) {
      asked_ = true;
      runtime_->ask(next.ask, work_.order());
    }
    if (next.again != core::kNever) {
      tick_.start(next.again - io::Loop::now(), [this] { follow(work_.tick(io::Loop::now())); });
    }
    if (!work_.awaits_port()) return;
    // Whatever accepts at such an address is another container.
    if (std::string why = runtime_->why_not_at(request_.host); !why.empty()) {
      over_ = true;
      return note_leftovers({core::TaskState::Failed, std::move(why), {}});
    }
    if (!knocking_) knock();
  }

  void knock() {
    knocking_ = true;
    const std::optional<io::SockAddress> to = address();
    if (!to) return knocked(false);
    const auto done = [this](std::optional<io::End> end, const std::string&) { knocked(!end); };
    if (core::is_container(request_.order.unit)) return held_.at(*to, done);
    knock_.at(*to, done);
  }

  /// A start may give a container other addresses.
  std::optional<io::SockAddress> address() const {
    if (request_.container_port == 0) return request_.address;
    auto all = std::make_shared<io::NameAddresses>(runtime_->addresses());
    return all->numeric.empty() ? std::nullopt : io::any_of(all, request_.container_port);
  }

  void knocked(bool accepts) {
    if (over_) return;
    if (accepts) follow(work_.accepts(io::Loop::now()));
    again_.start(kKnockEvery, [this] {
      knocking_ = false;
      if (work_.awaits_port() && !over_) knock();
    });
  }

  void finish(core::TaskResult result) {
    over_ = true;
    if (!asked_) return answer_.answer(std::move(result));  // nothing has changed
    if (result.state != core::TaskState::Failed) return note_leftovers(std::move(result));
    runtime_->read({kErrorLinesRead, began_},
                   answer_.if_open([this, result](const Result<UnitReading>& reading) {
                     // What the old process wrote may hold a user's text.
                     if (!reading || reading->started < began_) return note_leftovers(result);
                     quote_start(result, reading->started);
                   }));
  }

  void quote_start(const core::TaskResult& failure, core::WallTime started) {
    runtime_->read(
        {kErrorLinesRead, started},
        answer_.if_open([this, result = failure](const Result<UnitReading>& reading) mutable {
          if (!reading || reading->log.empty()) return note_leftovers(std::move(result));
          const core::Diagnosis error = error_in_log(reading->log, true);
          if (error.may_be_quoted()) result.text += "; its log has: " + error.line;
          if (error.line.empty() && !shows_serving(reading->log))
            result.text +=
                "; its log ends with: " + printable(core::without_confidences(reading->log.back()));
          note_leftovers(std::move(result));
        }));
  }

  /// Notes how the unit left the host, and answers.
  void note_leftovers(core::TaskResult result) {
    auto whole = std::make_shared<core::TaskResult>(std::move(result));
    auto note = std::make_shared<std::string>();
    const bool failed = whole->state == core::TaskState::Failed;
    const bool queued = files_.submit(
        loop_,
        [note, old = old_, failed] {
          *note = io::survivors(old);
          if (!failed && note->empty()) *note = io::remove_shared(old);
        },
        answer_.if_open([this, whole, note] {
          whole->text += (note->empty() ? "" : "; ") + *note;
          answer_.answer(std::move(*whole));
        }));
    if (!queued) answer_.answer(std::move(*whole));
  }

  io::Loop& loop_;
  io::Worker& files_;
  OrderUnit request_;
  core::UnitWork work_;
  io::OneAnswer<core::TaskResult> answer_;
  io::Timer tick_;
  io::Knock knock_;
  io::HeldKnock held_;
  io::Timer again_;
  Processes old_;  // of the unit, before anything was asked
  std::unique_ptr<Runtime> runtime_;
  core::WallTime began_ = io::Loop::wall_now();
  bool asked_ = false;
  bool knocking_ = false;
  bool over_ = false;
};

}  // namespace

std::string why_not_unit(const core::AllowList& allow, const std::string& unit) {
  if (!core::is_valid_unit(unit)) return "'" + unit + "' is not a valid name of a unit";
  const auto missing = core::missing_entry(allow, "units", unit);
  if (!missing) return "";
  const auto& [word, value] = *missing;
  return "this host's allow-list (allow." + word + ") does not hold " + value;
}

std::unique_ptr<Door::Visit> order_unit(io::Loop& loop, io::Worker& files,
                                        const core::AllowList& allow,
                                        std::unique_ptr<Runtime> runtime, OrderUnit request,
                                        Door::Done done) {
  auto visit = std::make_unique<UnitVisit>(loop, files, std::move(runtime), std::move(request));
  visit->begin(allow, std::move(done));
  return visit;
}

}  // namespace fettle::actions
