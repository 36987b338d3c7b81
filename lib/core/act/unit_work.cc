#include "core/act/unit_work.h"

#include <algorithm>

#include "core/model/hang_limits.h"
#include "core/model/unit_name.h"

namespace fettle::core {
namespace {

std::string engine_in_words(const std::string& unit) {
  return unit_kind(unit) == UnitKind::Up ? "the engine" : unit_in_words(unit);
}

UnitWork::Next answer(TaskState state, std::string text) {
  return {.answer = TaskResult{state, std::move(text), {}}};
}

std::string seconds_text(Duration length) {
  return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(length).count()) + " s";
}

std::string runtime_of(const std::string& unit) {
  if (unit_kind(unit) == UnitKind::Up || unit_kind(unit) == UnitKind::ByCommand) return "Fettle";
  return is_container(unit) ? "the container runtime" : "systemd";
}

}  // namespace

bool is_up(const UnitFacts& facts) {
  const bool runs = facts.active == "active" || facts.active == "reloading";
  return runs || (facts.active == "activating" && facts.pid != 0);
}

UnitWork::Next UnitWork::heard(Time now, const UnitFacts& facts) {
  // The end of the process that failed before this order is no result of it.
  const bool is_new =
      phase_ == Phase::Starting ? !facts_.out_of_memory : facts.invocation != invocation_;
  if (phase_ != Phase::Looking && is_new && facts.out_of_memory) out_of_memory_ = true;
  if (!facts.end.empty()) last_end_ = facts.end;
  facts_ = facts;
  if (!looked_) asked_ = now;
  looked_ = true;
  switch (phase_) {
    case Phase::Looking:
      return begin(now);
    case Phase::Stopping:
      return watch_stop(now);
    case Phase::Starting:
      break;
  }
  return watch_start(now);
}

UnitWork::Next UnitWork::tick(Time now) {
  if (phase_ == Phase::Looking) return {};
  return phase_ == Phase::Stopping ? kill_if_late(now) : watch_start(now);
}

UnitWork::Next UnitWork::begin(Time now) {
  const std::string unit = unit_in_words(order_.unit);
  began_ = now;
  invocation_ = facts_.invocation;
  if (facts_.load == "not-found") {
    return answer(TaskState::Failed, "there is no unit " + unit + " on this host");
  }
  if (facts_.load != "loaded") {
    return answer(TaskState::Failed, unit + " is " + facts_.load + ": " + facts_.how_to_inspect);
  }
  const bool loads = facts_.active == "activating" && facts_.pid != 0;  // somebody started it
  if (!order_.by_person && !loads && (facts_.job || facts_.active == "deactivating")) {
    return {};  // somebody else's order is under way: what it leads to decides
  }
  const bool fettles = order_.by_person || order_.again;
  if (!fettles && gone() && facts_.told_to_stop) {
    return answer(
        TaskState::Refused,
        "somebody stopped " + unit + ", so it stays stopped. To start it: " + facts_.how_to_start);
  }
  if (order_.what == UnitOrder::What::Stop) {
    // Fettle did not run at the boot then, and users may have come to depend on that process.
    constexpr Duration kNewFor = std::chrono::minutes(10);
    if (order_.only_if_new && is_up(facts_) && facts_.age > kNewFor)
      return answer(TaskState::Refused, unit + " has run for a while, so it is left running");
    if (order_.stays_stopped && unit_kind(order_.unit) == UnitKind::Up)
      return ordered(now, Ask::StayStopped);
    if (gone() && !facts_.job) return answer(TaskState::Done, unit + " was stopped already");
    return ordered(now, Ask::Stop);
  }
  if (!order_.by_person && !order_.lifts_start_limit && facts_.result == "start-limit-hit") {
    return ended("systemd has given up on " + unit + ", which ended at each start: " + facts_.end);
  }
  const Duration fault = order_.fault_age + (now - asked_) + kLooksApart;
  const bool hangs = order_.start_hangs && facts_.age >= kIdleStartFor;  // else it was replaced
  const bool new_since =
      !order_.by_person && !hangs &&
      (supervisor_tries() || (order_.fault_age.count() > 0 && (loads || facts_.age < fault)));
  if (order_.what == UnitOrder::What::Check) {
    const bool fresh = new_since && is_up(facts_);  // the other parts cannot wait for a crash loop
    const std::string text =
        fresh ? " was restarted by " + runtime_of(order_.unit) + " already" : " may be restarted";
    return {.answer = TaskResult{TaskState::Done, unit + text, {{"fresh", fresh}}}};
  }
  if (comes_up() && (order_.what == UnitOrder::What::Start || new_since)) {
    by_systemd_ = true;
    phase_ = Phase::Starting;
    started_ = now;
    return watch_start(now);
  }
  // systemd lets a start wait for `RestartSec`, and a restart not.
  const bool starts = order_.what == UnitOrder::What::Start && !is_scheduled();
  return ordered(now, starts ? Ask::Start : Ask::Restart);
}

UnitWork::Next UnitWork::ordered(Time now, Ask ask) {
  phase_ = Phase::Stopping;
  const bool stops = order_.what != UnitOrder::What::Start;
  if (stops && order_.kill_after == Duration{0} && unit_kind(order_.unit) != UnitKind::Up)
    order_.kill_after = std::max(kStopMin, facts_.stop_timeout);
  return {.ask = ask, .again = order_.kill_after.count() > 0 ? now + order_.kill_after : kNever};
}

/// Only what still runs is killed, and only if nothing of the unit's own is stopping it.
UnitWork::Next UnitWork::kill_if_late(Time now) {
  const Time patience = began_ + order_.kill_after;
  if (killed_ || order_.kill_after.count() <= 0) return {};
  if (now < patience) return {.again = patience};
  if (facts_.active != "deactivating" || facts_.stop_command) return {};
  killed_ = true;
  return {.ask = Ask::Kill};
}

UnitWork::Next UnitWork::watch_stop(Time now) {
  const bool stops = order_.what == UnitOrder::What::Stop;
  if (!stops && comes_up() && facts_.invocation != invocation_) {
    phase_ = Phase::Starting;
    invocation_ = facts_.invocation;
    started_ = now;
    return watch_start(now);
  }
  if (order_.only_one_try && is_scheduled() && facts_.invocation != invocation_) {
    phase_ = Phase::Starting;
    return watch_start(now);
  }
  if (gone() && !facts_.job) {
    if (stops) return done(now, "stopped");
    const std::string failure =
        runtime_of(order_.unit) + " did not start " + unit_in_words(order_.unit) + ": ";
    const std::string end = facts_.end.empty() ? facts_.result : facts_.end;
    // After crashes, systemd keeps their result when it refuses a start.
    const bool refused =
        facts_.active == "failed" && facts_.invocation == invocation_ && !is_container(order_.unit);
    if (!refused) return ended(failure + end);
    return ended(failure +
                 "its start limit is reached, which `fettle restart` resets, or a unit that "
                 "it needs has failed. Its last run: " +
                 end);
  }
  return kill_if_late(now);
}

UnitWork::Next UnitWork::watch_start(Time now) {
  const bool another = comes_up() && facts_.invocation != invocation_;
  if (another) {
    invocation_ = facts_.invocation;
    started_ = now;
    ++ends_;
  }
  const bool over = gone() && !facts_.job;
  const bool has_ended = ends_ > 0 || is_scheduled() || facts_.restarting;
  if (over || ends_ >= kEndsMax || (order_.only_one_try && has_ended)) {
    const std::string times = ends_ < 2 ? "" : std::to_string(ends_) + " times ";
    return ended(engine_in_words(order_.unit) + " ended " + times + "while it started" +
                 (last_end_.empty() ? "" : ": " + last_end_));
  }
  if (order_.serves || !is_up(facts_)) return {};
  if (now >= started_ + kSteady) return done(now, by_systemd_ ? "running" : "started");
  return {.again = started_ + kSteady};
}

UnitWork::Next UnitWork::accepts(Time now) {
  if (!awaits_port() || !is_up(facts_)) return {};
  return done(now, by_systemd_ ? "running" : "started");
}

UnitWork::Next UnitWork::done(Time now, const std::string& what) const {
  const std::string unit = engine_in_words(order_.unit);
  std::string text = by_systemd_ ? unit + " was running again already"
                                 : unit + " " + what + " within " + seconds_text(now - began_);
  if (killed_) {
    text += "; it had to be killed after " + seconds_text(order_.kill_after);
  }
  Options output;
  if (by_systemd_ && order_.what == UnitOrder::What::Restart) output["fresh"] = true;
  return {.answer = TaskResult{TaskState::Done, std::move(text), std::move(output)}};
}

UnitWork::Next UnitWork::ended(std::string text) const {
  Options output{{kStartEnded, true}};
  if (out_of_memory_) output[kStartOutOfMemory] = true;
  if (order_.what == UnitOrder::What::Start && phase_ != Phase::Starting &&
      facts_.invocation == invocation_)
    output[kNeverRan] = true;
  return {.answer = TaskResult{TaskState::Failed, std::move(text), std::move(output)}};
}

bool UnitWork::supervisor_tries() const {
  return facts_.restarting || (order_.awaits_supervisor && is_scheduled());
}

TaskResult UnitWork::late() const {
  const std::string unit = unit_in_words(order_.unit);
  switch (phase_) {
    case Phase::Looking:
      return not_now(facts_.job ? "somebody else's order for " + unit + " was not over in time"
                                : runtime_of(order_.unit) + " did not answer in time");
    case Phase::Stopping:
      return {TaskState::InDoubt,
              unit + " is " + facts_.active + ": the order was not carried out in time",
              {}};
    case Phase::Starting:
      break;
  }
  if (supervisor_tries())
    return ended(unit + " has ended, and " + runtime_of(order_.unit) + " will start it again")
        .answer.value();
  return {
      TaskState::Failed, unit + " was restarted and still runs, but accepts no connection yet", {}};
}

}  // namespace fettle::core
