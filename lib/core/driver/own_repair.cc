// Happy path: the private engine orders a restart → the journal is saved → the action runs → its
// result goes to that engine. Failures: the save fails, or a leader or a freeze comes first
// (nothing is done); the engine is dropped meanwhile (the action ends, and only the journal has its
// result); fettled ends (the next one counts the restart as made, and waits for the back-off).
#include "core/driver/own_repair.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/driver/host_extract.h"
#include "core/health/history.h"
#include "core/health/verdicts.h"
#include "core/repair/drift.h"
#include "core/repair/limits.h"
#include "core/repair/next/without_leader.h"
#include "core/state/codec.h"

namespace fettle::core {
namespace own_repair {
namespace {

/// The later rounds of a node with parts must go on, or those would stay stopped.
bool begins_restart(const Task& task) {
  const std::string round = text_option(task.input, "round");
  return task.action == "unit.restart" && (round.empty() || round == to_string(Round::Check));
}

TaskResult restarted_already(const std::string& host) {
  return {TaskState::Done, host + " has restarted it already, without a leader", {{"fresh", true}}};
}

/// The first line of the saved bytes: their format, and a checksum of the rest.
std::string header_of(std::string_view rest) {
  return "own-repair 1 " + std::to_string(stable_hash(rest)) + "\n";
}

}  // namespace
}  // namespace own_repair

OwnRepair::OwnRepair(std::string self, Edges edges)
    : self_(std::move(self)), edges_(std::move(edges)), since_(edges_.now()) {}

Status OwnRepair::load(std::string_view bytes) {
  saved_.incomplete = true;
  const std::string_view rest = bytes.substr(bytes.find('\n') + 1);
  if (!bytes.starts_with(own_repair::header_of(rest)))
    return fail(Code::Corrupt, "it is damaged or of another version");
  FETTLE_TRY(Saved saved, decode<Saved>(rest));
  if (saved.extract.on_its_own.value_or(OnItsOwn{}).host != self_)
    return fail(Code::Invalid, "it is of another member");
  saved_ = std::move(saved);
  const std::chrono::milliseconds away(std::max(edges_.wall(), saved_.wall).ms - saved_.wall.ms);
  clock_shift_ = (saved_.at + away) - edges_.now();
  return {};
}

Status OwnRepair::take_extract(const std::string& bytes) {
  if (bytes.empty()) {
    stop_engine();
    if (!std::exchange(saved_, {}).extract.nodes.empty()) save();
    return {};
  }
  FETTLE_TRY(State extract, decode<State>(bytes));
  if (!extract.on_its_own || extract.on_its_own->host != self_ || extract.level > kEngineLevel)
    return fail(Code::Invalid, "it is not meant for this member");
  const State& known = saved_.extract;
  if (extract.cluster.empty() ||
      (extract.cluster == known.cluster &&
       std::tie(extract.generation, extract.applied) <= std::tie(known.generation, known.applied)))
    return {};
  // An `unfreeze` in the cluster also ends the freeze that an operator repeated at this host.
  for (const FreezeState& freeze : known.freezes) {
    const auto is_same = [&](const FreezeState& one) { return one.service == freeze.service; };
    if (freeze.until > extract.now && std::ranges::none_of(extract.freezes, is_same))
      std::erase_if(saved_.freezes, is_same);
  }
  const bool matters = !extract.nodes.empty() || !known.nodes.empty();
  saved_.engine_ahead = extract.now - now();
  saved_.extract = std::move(extract);
  saved_.resume.clear();
  stop_engine();
  if (matters) save();
  return {};
}

void OwnRepair::set_led(bool led) {
  if (std::exchange(led_, led) == led) return;
  since_ = edges_.now();
  if (!led) return;
  keep_progress();
  stop_engine();
  const bool was_incomplete = std::exchange(saved_.incomplete, false);
  if (!std::exchange(saved_.resume, "").empty() || was_incomplete) save();
}

void OwnRepair::set_enabled(bool enabled) {
  if (std::exchange(enabled_, enabled) == enabled) return;
  keep_progress();
  stop_engine();
}

std::optional<Duration> OwnRepair::leaderless_for() const {
  return led_ ? std::nullopt : std::optional(edges_.now() - since_);
}

void OwnRepair::start_engine() {
  State state = decode<State>(saved_.resume).value_or(saved_.extract);
  state.now = engine_time();
  state.wall = edges_.wall();
  state.next_run = std::max(state.next_run, next_run_);
  state.next_incident = std::max(state.next_incident, kFirstNumber);
  std::erase_if(state.freezes, [&](const FreezeState& one) { return one.until <= state.now; });
  for (FreezeState own : saved_.freezes) {
    own.until = own.until + saved_.engine_ahead;
    std::erase_if(state.freezes, [&](const FreezeState& known) {
      return known.service == own.service && known.until <= own.until;
    });
    if (std::ranges::count(state.freezes, own.service, &FreezeState::service) == 0)
      state.freezes.push_back(std::move(own));
  }
  saved_.journal.restore_counts(state, saved_.engine_ahead);
  for (const auto& [name, node] : state.nodes) {
    if (saved_.incomplete)
      state.on_its_own.value().left_alone[name] = "its file `own-repair` could not be read";
  }
  const Duration wait = std::max(kRepairsAfter - (edges_.now() - since_), kJudgesAfter);
  state.on_its_own.value().repairs_from = enabled_ ? state.now + wait : kNever;
  if (!engine_.emplace().load(encode(state))) return engine_.reset();
  ++engines_;
  watches_changed_ = true;
}

void OwnRepair::stop_engine() {
  watches_changed_ = watches_changed_ || engine_.has_value();
  if (engine_) next_run_ = engine_->state().next_run;
  engine_.reset();
  due_.clear();
}

void OwnRepair::keep_progress() {
  if (!engine_) return;
  const std::uint64_t digest = extract_digests(engine_->state(), {self_}).at(self_);
  if (std::exchange(progress_, digest) == digest && !saved_.resume.empty()) return;
  saved_.journal.note_counts(engine_->state(), saved_.engine_ahead);
  saved_.resume = encode(extracts_for(engine_->state(), {self_}, engine_time()).at(self_));
  unsaved_ = true;
}

void OwnRepair::tick() {
  const Duration lasts = edges_.now() - since_;
  std::erase_if(saved_.freezes, [&](const FreezeState& one) { return one.until <= now(); });
  if (led_ && lasts >= kJournalKept && !std::exchange(saved_.journal.units, {}).empty())
    unsaved_ = true;
  if (!saved_.journal.units.empty()) saved_.journal.follow(now(), edges_.opinions());
  if (!led_ && !engine_ && lasts >= kJudgesAfter && !saved_.extract.nodes.empty()) start_engine();
  if (engine_) {
    auto news = news_of(engine_->state(), command::ReportOpinions{self_, "", edges_.opinions()});
    if (!news.opinions.empty()) apply(command::Heard(std::move(news)));
    if (engine_.value().next_wake() <= engine_time()) apply(command::Wake{});
    keep_progress();
    for (const Task& task : std::exchange(due_, {})) perform(task);
  }
  if (unsaved_) save();
}

void OwnRepair::take_views(const std::map<std::string, DirectorView>& views) {
  if (!engine_) return;
  command::ReportDirectors report{self_, views};
  for (auto& [service, view] : report.views) view.seen = engine_->state().applied;
  auto news = news_of(engine_->state(), report);
  news.asked.clear();
  if (!news.views.empty()) apply(command::Heard(std::move(news)));
}

ClientAnswer OwnRepair::apply(Command command) {
  Engine& engine = engine_.value();
  Applied applied =
      engine.apply(Index{engine.state().applied.value + 1}, {.level = engine.state().level,
                                                             .stamp = engine_time(),
                                                             .wall = edges_.wall(),
                                                             .command = std::move(command)});
  for (Effect& effect : applied.effects) {
    if (auto* order = std::get_if<effect::Perform>(&effect)) due_.push_back(std::move(order->task));
    if (const auto* cancel = std::get_if<effect::Cancel>(&effect)) edges_.cancel(cancel->key);
    if (const auto* news = std::get_if<effect::Happened>(&effect)) edges_.happened(news->event);
    if (std::holds_alternative<effect::WatchesChanged>(effect)) watches_changed_ = true;
  }
  return applied.answer;
}

void OwnRepair::perform(const Task& task) {
  const auto answer = [this, key = task.key, engine = engines_](TaskResult result) {
    if (engine_ && engine == engines_)
      apply(command::Heard(command::TaskFinished{key, std::move(result)}));
  };
  if (own_repair::begins_restart(task)) return restart(task, answer);
  if (task.action != "evidence.collect") return answer(not_now("that needs a leader"));
  edges_.act(task, task.deadline - engine_time(), answer);
}

void OwnRepair::restart(const Task& task, const std::function<void(TaskResult)>& answer) {
  if (saved_.journal.is_acting_on(text_option(task.input, "unit")))
    return answer(own_repair::restarted_already(self_));
  saved_.journal.begin(task, edges_.wall(), task.deadline - saved_.engine_ahead);
  const auto finish = [this, task, answer](TaskResult result) {
    saved_.journal.end(task, result);
    unsaved_ = true;
    answer(std::move(result));
  };
  save([this, task, finish, engine = engines_](const Status& durable) {
    if (!durable) return finish(not_now("its journal cannot be saved: " + durable.error().what));
    if (!engine_ || engine != engines_ || task.deadline <= engine_time() ||
        freeze_hold(engine_->state(), text_option(task.input, "service")))
      return finish(not_now("it was called off before it began"));
    edges_.act(task, task.deadline - engine_time(), finish);
  });
}

/// A save that fails is tried again with each tick.
void OwnRepair::save(std::function<void(Status)> then) {
  if (then) awaiting_save_.push_back(std::move(then));
  unsaved_ = saving_;
  if (std::exchange(saving_, true)) return;
  saved_.at = now();
  saved_.wall = edges_.wall();
  const bool needless =
      saved_.extract.nodes.empty() && saved_.journal.units.empty() && saved_.freezes.empty();
  const std::string bytes = encode(saved_);
  edges_.save(needless ? "" : own_repair::header_of(bytes) + bytes,
              [this, waiting = std::exchange(awaiting_save_, {})](const Status& durable) {
                saving_ = false;
                if (unsaved_) save();
                unsaved_ = unsaved_ || !durable;
                for (const auto& one : waiting) one(durable);
              });
}

bool OwnRepair::take_order(const Command& command,
                           const std::function<void(Result<ClientAnswer>)>& done) {
  const auto* freeze = std::get_if<command::Freeze>(&command);
  const auto* unfreeze = std::get_if<command::Unfreeze>(&command);
  if (unfreeze == nullptr && (freeze == nullptr || !engine_)) return false;
  const std::string& service = freeze != nullptr ? freeze->service : unfreeze->service;
  const auto is_replaced = [&](const FreezeState& one) { return one.service == service; };
  if (!engine_ && std::ranges::none_of(saved_.freezes, is_replaced)) return false;
  ClientAnswer answer = engine_ ? apply(command) : ClientAnswer{.text = "unfrozen"};
  if (answer.ok) {
    std::erase_if(saved_.freezes, is_replaced);
    if (freeze != nullptr) {
      saved_.freezes.push_back({service, now() + freeze->length,
                                WallTime{edges_.wall().ms + to_ms(freeze->length)}, freeze->by,
                                freeze->reason});
    }
    answer.text += ". This applies only to restarts on " + self_ +
                   (engine_ ? ", which has no leader" : ". Repeat it for a freeze of the cluster");
    keep_progress();
  }
  save([done, answer](const Status& durable) {
    if (durable || !answer.ok) return done(answer);
    done(fail(Code::Io, "this holds only until fettled restarts: " + durable.error().what));
  });
  return true;
}

std::optional<TaskResult> OwnRepair::instead_of(const Task& task) const {
  const bool restarts = own_repair::begins_restart(task);
  if (!restarts && task.action != "unit.stop") return std::nullopt;
  const Duration led_for = led_ ? edges_.now() - since_ : Duration{0};
  if (restarts && !saved_.journal.units.empty() &&
      saved_.journal.covers(task, now(), led_for, edges_.opinions()))
    return own_repair::restarted_already(self_);
  if (flag_option(task.input, "by_person")) return std::nullopt;
  for (const FreezeState& freeze : saved_.freezes) {
    if (freeze.service.empty() || freeze.service == text_option(task.input, "service"))
      return not_now(self_ + " is frozen until " + to_string(freeze.wall_until));
  }
  return std::nullopt;
}

std::vector<Watch> OwnRepair::watches(std::vector<Watch> assigned) const {
  if (!engine_) return assigned;
  const State& state = engine_->state();
  for (Watch& own : engine_->watches(self_)) {
    const auto known = std::ranges::find(assigned, own.node, &Watch::node);
    if (known == assigned.end()) {
      own.hints.paused = kept_out_by_person(state.nodes.at(own.node));
      assigned.push_back(std::move(own));
      continue;
    }
    own.hints.paused = known->hints.paused;
    if (own.hints.kind == RequestKind::Unknown) own.hints.kind = known->hints.kind;
    if (own.revision != known->revision) {
      own.version = known->version;
      *known = std::move(own);
    } else if (spec_of(state, own.node)->host == self_) {
      known->hints = own.hints;
      known->turn = own.turn;
      known->hangs.start = own.hangs.start;
    }
  }
  return assigned;
}

MemberReport OwnRepair::report() const {
  MemberReport own{.own_restarts = saved_.journal.report(self_)};
  for (const FreezeState& freeze : saved_.freezes) {
    own.problems[{HostProblem::Kind::Freeze, freeze.service}] =
        self_ + " was frozen while it had no leader, and refuses automatic restarts until " +
        to_string(freeze.wall_until) + ". To end that, run there: fettle unfreeze" +
        (freeze.service.empty() ? "" : " --service " + freeze.service);
  }
  return own;
}

}  // namespace fettle::core
