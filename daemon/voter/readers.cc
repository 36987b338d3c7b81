// Happy path: the state becomes as new as was asked for → the read waits for its turn → it is
// rendered, here or by the renderer → finish(). Failures: too many reads are open, there is no
// leader, the turn comes too late, the question is not valid. These end in finish() too.
#include "daemon/voter/readers.h"

#include <utility>

#include "api/questions.h"
#include "api/routes/kv_routes.h"
#include "core/health/users_text.h"
#include "core/state/codec.h"
#include "core/state/snapshot_file.h"
#include "daemon/common/overload.h"
#include "group/takeover_copy.h"

namespace fettle::daemon {
namespace {

using Part = wire::ReadState::Part;

auto too_many() { return fail(Code::Busy, "too many reads wait"); }

template <typename T>
T take_first(std::deque<T>& queue) {
  T first = std::move(queue.front());
  queue.pop_front();
  return first;
}

wire::StateRead frame_of(std::uint64_t id, Result<api::Rendered> answer) {
  constexpr std::size_t kAroundBytes = 1024U * 1024;
  if (answer && answer->bytes.size() > wire::kFrameBytesMax - kAroundBytes) {
    answer = fail(Code::Refused, "the response is too large for an agent's link: ask a voter");
  }
  if (!answer) return {.id = id, .code = answer.error().code, .text = answer.error().what};
  return {.id = id, .ok = true, .bytes = std::move(answer->bytes), .stale_ms = answer->stale_ms};
}

}  // namespace

Readers::Readers(io::Loop& loop, io::Loop& work, const core::Engine& engine, std::string self,
                 Asks asks)
    : loop_(loop),
      work_(work),
      engine_(engine),
      self_(std::move(self)),
      asks_(std::move(asks)),
      next_turn_(loop) {}

void Readers::read(const api::Question& question, bool linearizable, api::ReadDone done) {
  post({.asked = {.linearizable = linearizable, .question = api::to_bytes(question)},
        .done = std::move(done),
        .urgent = question.wants == api::Question::Wants::Needs});
}

void Readers::read_kv(const api::KvQuery& query, bool linearizable,
                      std::function<void(Result<api::KvRead>)> done) {
  post({.asked = {.linearizable = linearizable, .part = Part::Kv, .question = api::to_bytes(query)},
        .done = [done = std::move(done)](const auto& answer) { done(api::kv_in(answer)); }});
}

void Readers::snapshot_file(std::function<void(Result<std::string>)> done) {
  post({.asked = {.part = Part::File},
        .done = [done = std::move(done)](auto file) { done(api::bytes_in(std::move(file))); }});
}

void Readers::catch_up(std::function<void(bool)> done) {
  post({.asked = {.part = Part::Nothing},
        .done = [done = std::move(done)](const auto& answer) { done(answer.has_value()); },
        .urgent = true});
}

void Readers::agent_reads(const std::string& agent, const wire::ReadState& frame) {
  begin({.asked = frame, .agent = agent});
}

void Readers::post(Read read) {
  post_or_refuse(loop_, work_, [this, read]() mutable { begin(std::move(read)); }, read.done);
}

void Readers::begin(Read read) {
  const std::size_t most = read.agent.empty() ? kOwnOpenMax : kAgentOpenMax;
  if (++open_[read.agent] > most) return finish(read, too_many());
  read.deadline = io::Loop::now() + kWaitMax;
  const bool linearizable = read.asked.linearizable;
  asks_.do_read(linearizable, [this, read = std::move(read)](const Status& ready) mutable {
    if (!ready) return finish(read, std::unexpected(ready.error()));
    read.applied = engine_.state().applied;
    if (read.urgent) return serve(std::move(read));
    waiting_.push_back(std::move(read));
    take_turns();
  });
}

void Readers::take_turns() {
  while (true) {
    const bool can_render = !rendering_ && !long_.empty();
    if (!can_render && waiting_.empty()) return;
    const core::Time began = io::Loop::now();
    if (const core::Duration wait = time_.wait(began); wait > core::Duration{0}) {
      return next_turn_.start(wait, [this] { take_turns(); });
    }
    if (can_render && (short_before_long_ == 0 || waiting_.empty())) {
      render_aside(take_first(long_));
    } else {
      if (short_before_long_ > 0) --short_before_long_;
      serve(take_first(waiting_));
    }
    time_.spent(began, io::Loop::now());
  }
}

void Readers::serve(Read read) {
  if (io::Loop::now() > read.deadline) return finish(read, too_many());
  if (read.asked.part != Part::View) return finish(read, stored(read));
  auto question = api::question_in(std::exchange(read.asked.question, {}));
  if (!question) return finish(read, std::unexpected(question.error()));
  if (const auto parts = api::parts_for(*question)) {
    return long_.push_back({std::move(read), std::move(*question), *parts});
  }
  // This pointer owns nothing: the engine does not change during the call.
  const std::shared_ptr<const core::State> state(std::shared_ptr<void>(), &engine_.state());
  const api::GroupStatus group{.self = read.agent.empty() ? self_ : read.agent};
  const api::Reading reading{{state, group, asks_.stale_ms()}, sees_secrets(read), asks_.term_at};
  finish(read, api::render(*question, reading));
}

/// One at a time, so that old copies cannot pile up.
void Readers::render_aside(LongRead one) {
  if (io::Loop::now() > one.read.deadline) return finish(one.read, too_many());
  api::Reading reading{
      {copy_for(one), status_for(one), asks_.stale_ms()}, sees_secrets(one.read), nullptr};
  auto answer = std::make_shared<Result<api::Rendered>>();  // from the renderer to this loop
  rendering_ = renderer_.submit(
      loop_,
      [answer, question = std::move(one.question), reading = std::move(reading)] {
        *answer = api::render(question, reading);
      },
      [this, answer, read = one.read] {
        const core::Time began = io::Loop::now();
        rendering_ = false;
        short_before_long_ = waiting_.size();
        finish(read, std::move(*answer));
        time_.spent(began, io::Loop::now());
        take_turns();
      });
  if (!rendering_) finish(one.read, too_many());
}

/// A copy serves every read that was waiting when it was taken, and later ones until the next
/// entry.
std::shared_ptr<const core::State> Readers::copy_for(const LongRead& one) {
  auto& kept = copies_[one.parts];
  if (kept != nullptr && kept->applied >= one.read.applied) return kept;
  // Freeing thousands of nodes takes time too, so the renderer does it.
  renderer_.submit(loop_, [old = std::exchange(kept, nullptr)]() mutable { old.reset(); }, [] {});
  auto copy = std::make_shared<core::State>(api::copy_of(engine_.state(), one.parts));
  // The engine knows no terms, so that no replica's state hangs on one; readers are told them.
  for (auto& [id, run] : copy->runs.to_change()) run.fence.term = asks_.term_at(run.fence.index);
  copy->runs.take_back();
  kept = std::move(copy);
  return kept;
}

/// An agent's client sees the agent's name and round trips, and not this voter's timing.
api::GroupStatus Readers::status_for(const LongRead& one) const {
  api::GroupStatus status = asks_.status();
  if (one.read.agent.empty()) return status;
  status.self = one.read.agent;
  status.quorum_rtt_ms.reset();
  status.election_timeout = status.heartbeat = core::Duration{0};
  status.timing_set = false;
  const auto& measured = one.question.rtt_ms;
  for (api::MemberStatus& member : status.members) {
    const auto found = measured.find(member.name);
    member.rtt_ms = found == measured.end() ? std::nullopt : std::optional(found->second);
  }
  return status;
}

bool Readers::sees_secrets(const Read& read) const {
  return read.agent.empty() || asks_.may_write(read.agent);
}

/// The answers that are not views.
Result<api::Rendered> Readers::stored(const Read& read) const {
  const wire::ReadState& asked = read.asked;
  const core::State& state = engine_.state();
  api::Rendered answer{.stale_ms = asks_.stale_ms()};
  if (asked.part == Part::Kv) {
    FETTLE_TRY(const api::KvQuery query, api::kv_query_in(asked.question));
    answer.bytes = api::to_bytes(api::look_up(state.kv, query));
  } else if (asked.part == Part::File) {
    core::State kept = state;
    if (!core::quotes_logs(state.spec)) core::remove_users_text(kept);
    answer.bytes = core::write_snapshot_file({.cluster = state.cluster,
                                              .generation = state.generation,
                                              .level = state.level,
                                              .index = state.applied,
                                              .taken = io::Loop::wall_now(),
                                              .state = encode(kept)});
  } else if (asked.part == Part::TakeoverCopy) {
    if (!group::gets_takeover_copy(state, read.agent, sees_secrets(read))) {
      return fail(Code::NotFound, "this agent gets no copy");
    }
    const core::WallTime now = io::Loop::wall_now();
    const std::string version = group::takeover_copy_version(state, now);
    if (version != asked.question)
      answer.bytes = version + "\n" + group::make_takeover_copy(state, now);
  }
  return answer;
}

void Readers::finish(const Read& read, Result<api::Rendered> answer) {
  if (--open_[read.agent] == 0) open_.erase(read.agent);
  if (!read.agent.empty())
    return asks_.send(read.agent, frame_of(read.asked.id, std::move(answer)));
  work_.post_always(
      [done = read.done, answer = std::move(answer)]() mutable { done(std::move(answer)); });
}

}  // namespace fettle::daemon
