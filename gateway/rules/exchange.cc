// The part of Exchange that starts attempts, and gives them up.
#include "gateway/rules/exchange.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {

Exchange::Exchange(Service& service, std::uint64_t arrival, Request request,
                   std::shared_ptr<Trace> client)
    : number(arrival),
      service_(service),
      trace_(std::move(client)),
      request_(std::move(request)),
      origin_(trace_->origin()),
      began_(service.outside().now()),
      uploading_(!request_.whole),
      stream_(service, request_, *trace_),
      race_(service, request_, stream_, opinion_) {
  origin_.bytes = request_.head.length.value_or(request_.body.size());
  trace_->begin(service, request_.route);
}

void Exchange::begin() {
  if (request_.route.is == Route::Is::Inference) {
    race_.blame.inherit();
    if (race_.blame.is_fatal()) return fail(Lost::Refused);
    race_.recognise_conversation();
  }
  if (uploading_) trace_->hold_upload(true);
  try_to_start();
  if (is_queued()) service_.queue(*this);
}

/// Its distance from the onset of a crash, if that puts it into the Replay's line.
std::optional<Duration> Exchange::short_lead() const {
  const auto lead = race_.blame.lead();
  if (!lead || stream_.has_tokens() || std::chrono::abs(*lead) > Replay::kLeadInLineMax)
    return std::nullopt;
  return std::chrono::abs(*lead);
}

Exchange::Place Exchange::place_in_queue() const {
  const Need::Is is = race_.blame.must_run_alone() ? Need::Is::New : race_.need_is();
  return {-short_lead().value_or(Duration::max()), is,
          is == Need::Is::New ? 0 : request_.body.size() + stream_.kept_bytes(), number};
}

void Exchange::try_to_start(bool is_among_last) {
  if (!is_queued()) return;
  const bool is_first = state_ == State::Waiting;
  FETTLE_ASSERT(is_first == race_.attempts().empty());
  if (const auto why = race_.why_not_move()) {
    if (is_first) return fail(*why);
    state_ = State::Running;
    return;
  }
  if (!is_first && service_.pool.most_stall()) return;
  const auto lead = is_among_last ? short_lead() : std::nullopt;
  const Choice choice = race_.choose_in_queue(lead.has_value());
  if (choice.server) {
    start(choice);
    if (lead && race_.has_live()) service_.replay.begin_turn(*race_.attempts().back(), *lead);
    return;
  }
  if (!is_first) return;
  trace_->waits();
  if (service_.outside().now() >= race_.wait(choice)) fail(Lost::NoServer);
}

void Exchange::start(const Choice& choice) {
  auto rest = stream_.ask_for_rest();
  if (!rest) return;  // the proof has changed, which the next try finds
  const Time now = service_.outside().now();
  if (!rescue_ && now - race_.waits_since().value_or(now) >= kTick) {
    rescue_ = RescueReport{.result = Saved::Waited};
    in_trouble_ = true;
    troubled_at_ = *race_.waits_since();
  }
  if (rescue_) retaken_at_ = std::min(retaken_at_, now);
  service_.note_work(request_.body.size());
  const bool is_copy = race_.has_live();
  state_ = State::Running;
  if (!is_copy) make_room(*choice.server);
  Attempt& attempt = race_.open(*this, choice, origin_, std::move(rest->body));
  if (attempt.reused) connected(attempt);
  if (is_copy) race_.update_reading();
}

/// The second attempts there leave if this request would have to wait for them.
void Exchange::make_room(const Server& server) {
  if (server.copies == 0 || server.has_free_slot()) return;
  std::vector<Attempt*> copies;
  for (const auto& [id, attempt] : server.running) {
    if (attempt->is_copy()) copies.push_back(attempt);
  }
  for (Attempt* copy : copies) {
    const Attempt& first = *copy->exchange().race_.attempts().front();
    if (&first != copy && !first.server->is_ending())
      copy->exchange().give_up(*copy, Cause::Yields);
  }
}

void Exchange::connected(Attempt& attempt) {
  race_.note_sent(attempt);
  if (request_.whole) {
    attempt.port->send_whole(attempt.rest ? *attempt.rest : request_.body);
    return attempt.forget_sent_rest();
  }
  attempt.port->send(request_.body, !uploading_);
  request_.body = std::string();
  request_.body.shrink_to_fit();
  request_.kept.set(0);
  trace_->hold_upload(uploading_ && attempt.port->is_behind());
}

void Exchange::upload(std::string_view bytes, bool last) {
  if (is_done()) return;
  uploading_ = !last;
  if (!request_.head.length) origin_.bytes += bytes.size();
  if (!race_.was_sent()) {
    request_.body += bytes;  // what was already read when the upload was held
    return;
  }
  if (!race_.has_live()) return;
  Attempt& attempt = *race_.attempts().front();
  attempt.port->send(bytes, last);
  attempt.moved_at = service_.outside().now();
  trace_->hold_upload(!last && attempt.port->is_behind());
}

void Exchange::server_caught_up() {
  if (uploading_) trace_->hold_upload(false);
}

void Exchange::wake_service() { service_.wake(); }

void Exchange::queue(State as) {
  if (std::exchange(state_, as) != as) service_.queue(*this);
}

/// The only way in which an attempt ends before its request does, except by losing a race.
void Exchange::give_up(Attempt& attempt, Cause cause) {
  const bool server_failed = cause >= Cause::Unreached;
  const auto next = cause == Cause::NoState ? race_.next_for_state(attempt) : attempt.server;
  trace_->given_up(attempt, Race::word_for(cause));
  if (server_failed) note_failure(attempt);
  if (rescue_ && !attempt.held.empty()) rescue_->error = message_of_error(attempt.held);
  if (rescue_ && attempt.status() >= status::kBadRequest) rescue_->status = attempt.status();
  if (cause == Cause::Error && race_.attempts().size() == 1) return pass_error(attempt);
  const auto replaced = cause == Cause::ClosedIdle ? std::optional(attempt.began) : std::nullopt;
  race_.give_up(attempt, cause);
  state_ = State::Running;
  if (cause == Cause::ClosedIdle || cause == Cause::NoState) {
    start({.server = next});
    if (!race_.attempts().empty()) race_.attempts().back()->replaces_since = replaced;
    return;
  }
  if (!race_.attempts().empty() || close_stream()) return;
  if (const auto why = race_.why_not_move()) return fail(*why);
  queue(State::Waiting);
}

void Exchange::broke(Attempt& attempt, const Break& why) {
  if (state_ == State::Closing) return complete(attempt);
  trace_->broke(attempt, why);
  const bool is_ours = why.cause == Break::Cause::Shortage && !attempt.sent;
  if (is_ours) {
    return give_up(attempt, Cause::Shortage);
  }
  // The server may also have died, which a new connection shows.
  if (attempt.reused && attempt.status() == 0 && race_.attempts().size() == 1 &&
      service_.outside().now() - attempt.began < kClosedIdleWithin) {
    return give_up(attempt, Cause::ClosedIdle);
  }
  service_.wake();
  if (!attempt.sent) attempt.server->cannot_connect(why);
  if (!attempt.sent && !(attempt.replaces_since && request_.is_repeatable())) {
    return give_up(attempt, Cause::Unreached);
  }
  note_failure(attempt);
  attempt.close(attempt.status() == 0 ? AttemptEnd::Failed : AttemptEnd::Cut);
  attempt.hold("", attempt.server->doubt());
  attempt.is_broken = true;
  review_held();
}

void Exchange::hold_error(Attempt& attempt, std::string_view first_bytes) {
  Server& server = *attempt.server;
  note_failure(attempt);
  attempt.hold(first_bytes, attempt.status() == status::kTooMany ? 0 : server.want_check());
  if (attempt.failure() == Failure::Full) {
    server.full_until = service_.outside().now() + kFullFor;
    attempt.count_end(AttemptEnd::Refused);
  } else {
    attempt.count_end(attempt.framing ? AttemptEnd::Cut : AttemptEnd::Failed);
  }
  service_.wake();
  review_held();
}

void Exchange::end_attempts_at(const Server& server, const std::shared_ptr<const Fault>& death) {
  const auto found = std::ranges::find_if(race_.attempts(), [&](const auto& one) {
    return one->is_live() && one->server.get() == &server;
  });
  if (found == race_.attempts().end()) return;
  Attempt& attempt = **found;
  if (state_ == State::Closing) return complete(attempt);
  if (attempt.sent) race_.blame.count(attempt, death);
  attempt.close(AttemptEnd::Dropped);
  give_up(attempt, attempt.sent ? Cause::Broken : Cause::Unreached);
}

void Exchange::review_held() {
  const Time now = service_.outside().now();
  for (std::size_t i = 0; i < race_.attempts().size();) {
    Attempt& attempt = *race_.attempts()[i];
    if (attempt.held_since && service_.yields()) return;
    const auto cause = attempt.held_since ? race_.cause_of_held(attempt, now) : std::nullopt;
    if (cause) give_up(attempt, *cause);
    if (!cause) ++i;
  }
}

void Exchange::note_failure(const Attempt& attempt) {
  in_trouble_ = true;
  trace_->set_rescuing(true);
  service_.watch(*this);
  // A full queue only prolongs the wait of a held request.
  if (rescue_ && (!rescue_->server.empty() || attempt.failure() == Failure::Full)) return;
  troubled_at_ = service_.outside().now();
  retaken_at_ = core::kNever;
  rescue_ = RescueReport{.server = attempt.server->config.name,
                         .result = Saved::Moved,
                         .had_begun = stream_.has_tokens()};
}

/// It closes nothing at a stalled or slow server, which may still answer first.
void Exchange::watch_silence(Time now) {
  Attempt& first = *race_.attempts().front();
  const bool may_pause = stream_.is_behind() || uploading_;
  const Race::Pace pace = may_pause ? Race::Pace::Normal : race_.pace(now);
  if (pace == Race::Pace::Dropped) return give_up(first, Cause::Dropped);
  if (pace == Race::Pace::Normal || pace == Race::Pace::Queued) {
    state_ = State::Running;
    const Choice choice = pace == Race::Pace::Queued ? race_.shorter_queue(now) : Choice{};
    if (choice.server) give_up(first, Cause::Queued);
    if (state_ == State::Waiting) start(choice);
    return;
  }
  const bool is_slow = pace == Race::Pace::Slow;
  for (const auto& attempt : race_.attempts())
    race_.blame.count(*attempt, attempt->server->fault());
  if (state_ == State::Running && !is_slow && close_stream()) return;
  const auto why = race_.why_not_move();
  if (!is_slow && (why || race_.only_unlike_peers()) && race_.waits_in_vain(now)) {
    note_failure(first);
    first.close(AttemptEnd::Overtaken);
    return fail(why.value_or(Lost::NotContinuable));
  }
  const bool may_copy = !why && !service_.pool.most_stall() && !race_.would_harm(now);
  if (may_copy) return queue(State::Stranded);
  state_ = State::Running;
}

void Exchange::tick(Time now) {
  if (is_done()) return;
  if (now - began_ >= kRequestWithin) return fail(Lost::Shutdown, refusal_for_overlong_request());
  if (state_ == State::Closing) {
    const bool is_over = has_one_last_event(request_.route.api) && !stream_.is_behind() &&
                         now - race_.present()->moved_at >= kErrorHeldFor;
    if (is_over) complete(*race_.present());
    return;
  }
  for (const auto& attempt : race_.attempts()) {
    const bool holds_error = attempt->held_since && !attempt->is_broken;
    if (holds_error && attempt->status() != status::kTooMany) attempt->server->want_check();
  }
  review_held();
  race_.update_reading();
  if (race_.present() != nullptr && race_.present()->paused && !race_.present()->server->vacates &&
      now - race_.attempts().back()->began >= kPausedAtMost) {
    give_up(*race_.attempts().back(), Cause::Yields);
  }
  if (!is_done()) review_hold(now);
  if (!race_.attempts().empty() && !opinion_.is_open() && state_ != State::Closing)
    watch_silence(now);
  if (!is_done()) count_kept();
  if (!is_done()) keep_alive(now);
}

/// A long queue at a healthy node does not count, so that request keeps its status.
bool Exchange::awaits_repair() const {
  return in_trouble_ || kept_alive_at_ ||
         std::ranges::all_of(race_.attempts(), [](const auto& one) {
           return one->server->is_stalled() || one->server->judged().starts;
         });
}

void Exchange::keep_alive(Time now) {
  const Duration silence = now - std::max(stream_.wrote_at(), kept_alive_at_.value_or(began_));
  if (silence < kCommentEvery) return;
  const bool is_due = service_.config()->keep_alive && awaits_repair() && !uploading_ &&
                      (kept_alive_at_ || silence >= kKeptAliveAfter);
  if (stream_.framing() == Framing::ServerSentEvents) {
    if (is_due) kept_alive_at_ = now;
    if (is_due || (in_trouble_ && race_.present() == nullptr)) send(KeepAlive::kComment);
  } else if (is_due && !stream_.has_head() && may_open_early(request_)) {
    kept_alive_at_ = now;
    trace_->keep_alive(request_.route.api);
    std::erase_if(request_.head.headers,
                  [](const Header& one) { return is_word(one.name, "accept-encoding"); });
  }
}

bool Exchange::is_calm() const {
  return state_ == State::Running && !in_trouble_ && !kept_alive_at_ &&
         race_.attempts().size() == 1 && !stream_.holds_tokens() && !stream_.owes_sign_of_life() &&
         !opinion_.is_open() && race_.attempts().front()->is_live();
}

void Exchange::count_kept() {
  std::size_t bytes = request_.body.size() + stream_.kept_bytes();
  for (const auto& attempt : race_.attempts()) bytes += attempt->kept_bytes();
  request_.kept.set(bytes);
  if (request_.kept.must_end()) fail(Lost::Shutdown, refusal_for_evicted_request());
}

void Exchange::list_attempts(std::vector<RunningAttempt>& into, Time now) const {
  for (const auto& attempt : race_.attempts()) {
    if (!attempt->is_live()) continue;
    into.push_back(attempt->running(now));
    const bool upload_is_slow = uploading_ && attempt->sent && !attempt->port->is_behind();
    const bool has_ended = opinion_.doubts(*attempt) && opinion_.has_doubted_ended();
    // Such a stream may be silent for ever.
    const bool is_event_stream = request_.route.is_own_api && attempt->has_events;
    into.back().client_paced =
        has_ended || stream_.is_behind() || attempt->paused || upload_is_slow || is_event_stream;
    into.back().stateful = request_.facts.stateful;
    if (request_.route.api == Api::Other)
      into.back().target = stable_hash(origin_.method + " " + origin_.path);
    if (now - began_ < core::kUnservedAfter) continue;
    into.back().request = trace_->id();
    into.back().client = origin_.client;
  }
}

}  // namespace fettle::gateway
