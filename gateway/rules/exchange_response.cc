// The part of Exchange that takes responses to the client, and ends the request.
#include <algorithm>
#include <cstring>
#include <ranges>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"
#include "gateway/formats/adapter.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/exchange.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {
namespace {

AttemptEnd end_by_status(std::uint16_t code) {
  const Failure failure = failure_of(code);
  if (failure == Failure::None) return AttemptEnd::Whole;
  return failure == Failure::Server ? AttemptEnd::Failed : AttemptEnd::Refused;
}

bool is_servers_error(std::uint16_t code) {
  return failure_of(code) != Failure::None && failure_of(code) != Failure::Request;
}

}  // namespace

void Exchange::responded(Attempt& attempt) {
  const std::uint16_t code = attempt.status();
  if (code == status::kSwitching) return become_tunnel(attempt);
  if (code == status::kNotFound && race_.next_for_state(attempt))
    return give_up(attempt, Cause::NoState);
  if (code == status::kNotFound && race_.peer_may_have_model(attempt)) {
    return give_up(attempt, Cause::NoModel);
  }
  if (is_servers_error(code) && request_.route.is == Route::Is::Inference) {
    return hold_error(attempt, "");
  }
  const bool cannot_follow =
      stream_.has_head() && (!attempt.framing || attempt.framing != stream_.framing());
  if (cannot_follow || (code >= status::kBadRequest && race_.attempts().size() > 1)) {
    // The peer refuses what the first server took, such as a text that has grown too long.
    if (code >= status::kBadRequest) attempt.close(end_by_status(code));
    return give_up(attempt, Cause::Unfit);
  }
  const bool streams = attempt.framing || (attempt.is_opaque && !attempt.response.length);
  if (!streams || stream_.has_head() || race_.attempts().front().get() != &attempt) return;
  race_.make_present(attempt);
}

/// The request ends with its handshake.
void Exchange::become_tunnel(Attempt& attempt) {
  take_over(attempt);
  trace_->tunnel(std::move(attempt.port));
  finish(std::nullopt, AttemptEnd::Whole);
}

/// An attempt that is not the present one has moved first. False: it comes too late, because the
/// present one has sent an event since that cannot be sent twice.
bool Exchange::take_over(Attempt& attempt) {
  const bool has_rival = race_.has_lost_work() || race_.attempts().size() > 1;
  if (stream_.has_events() && has_rival &&
      !stream_.answer()->plan(request_.body, attempt.config->continuation)) {
    give_up(attempt, Cause::Unfit);
    return false;
  }
  race_.make_present(attempt);
  close_rivals(attempt);
  if (attempt.continues && rescue_) rescue_->result = Saved::Continued;
  const std::string waiting = std::exchange(attempt.waiting, {});
  for (std::string_view left = waiting; !left.empty() && attempt.is_live();) {
    event(attempt, next_event(*stream_.framing(), left));
  }
  return attempt.is_live();
}

void Exchange::close_rivals(Attempt& winner) {
  state_ = State::Running;
  while (race_.attempts().front().get() != &winner) {
    Attempt& loser = *race_.attempts().front();
    note_failure(loser);
    race_.overtake(loser);
  }
  while (race_.attempts().size() > 1) race_.retire(*race_.attempts().back(), AttemptEnd::Dropped);
}

void Exchange::progressed(Attempt& attempt, std::size_t bytes) {
  if (attempt.is_copy()) race_.note_reader(*attempt.server);
  attempt.progressed(bytes);
  trace_->progressed(attempt, stream_.answer());
  if (state_ != State::Running || race_.attempts().size() > 1) close_rivals(attempt);
  race_.blame.clear(attempt);
  kept_alive_at_.reset();
  const Duration pause = stream_.progressed(attempt.moved_at);
  if (std::exchange(in_trouble_, false)) rescue_->pause = std::max(rescue_->pause, pause);
}

void Exchange::plain_body(Attempt& attempt, std::string_view bytes) {
  // A stream has begun meanwhile.
  if (race_.present() != &attempt && stream_.has_head()) return give_up(attempt, Cause::Unfit);
  const bool is_whole = race_.present() != &attempt && attempt.response.length == bytes.size() &&
                        request_.route.is == Route::Is::Inference;
  if (is_whole && attempt.status() == status::kOk &&
      adapter_of(request_.route.api).is_aborted(bytes))
    return broke(attempt, {});
  if (is_whole && attempt.status() == status::kBadRequest &&
      failure_of(attempt.status(), bytes) == Failure::Died)
    return hold_error(attempt, bytes);
  if (race_.present() != &attempt && request_.route.api != Api::Other) attempt.inspect(bytes);
  if (race_.present() != &attempt && doubts_body(attempt, bytes)) return;
  if (race_.present() != &attempt) take_over(attempt);
  progressed(attempt, bytes.size());
  stream_.note_stored_id(attempt, bytes);
  send(bytes);
}

/// For an attempt that is not the present one. True: now it is, and its event is still to be taken.
bool Exchange::wins_with(Attempt& attempt, std::string_view event) {
  const EventIs is = stream_.has_events()
                         ? stream_.answer()->classify(event)
                         : Answer(request_.route.api, *attempt.framing).classify(event);
  if (is == EventIs::Error) {
    hold_error(attempt, event);
  } else if (is == EventIs::Aborted) {
    broke(attempt, {});
  } else if (is == EventIs::Idle && event.starts_with(':') && !event.contains("\ndata:")) {
    send(stream_.has_head() ? event : "");
  } else if (opinion_.is_open()) {
    using enum SecondOpinion::Says;
    const auto says = opinion_.read(request_.route.api, attempt, event);
    if (says == Confirms) pass_run();
    if (says == Refutes) reject_run(attempt);
    return says == Refutes && take_over(attempt);
  } else if (is == EventIs::Idle && attempt.waiting.size() + event.size() <= kHeldBytesMax) {
    attempt.waiting += event;
    owe_sign_of_life(attempt);
  } else {
    return take_over(attempt);
  }
  return false;
}

void Exchange::event(Attempt& attempt, std::string_view event) {
  if (race_.present() != &attempt && !wins_with(attempt, event)) return;
  std::string& out = service_.scratch();
  const bool held_before = stream_.holds_tokens();
  const EventIs is = stream_.take(event, out);
  if (state_ == State::Closing && (is != EventIs::Tokens || stream_.answer()->is_whole())) {
    attempt.moved_at = service_.outside().now();
    return send(is == EventIs::Error ? event : out);
  }
  if (is == EventIs::Error) return hold_error(attempt, event);
  if (is == EventIs::Aborted) return broke(attempt, {});
  if (is == EventIs::Unfit) return give_up(attempt, Cause::Unfit);
  attempt.inspect(*stream_.answer(), is);
  if (opinion_.is_open() && stream_.hold() == Hold::Doubt) {
    if (is != EventIs::Idle) attempt.progressed(event.size());
    return;
  }
  if (opinion_.is_open()) end_doubt();
  // Any event may be the one that overfills the buffer.
  if (is != EventIs::Idle || (held_before && !out.empty())) {
    stream_.forget_rest();
    progressed(attempt, event.size());
  }
  if (stream_.holds_tokens()) {
    note_hold(attempt, !held_before || !out.empty());
  } else if (is == EventIs::Last) {
    state_ = State::Closing;
    service_.watch(*this);
  }
  if (out.empty()) return owe_sign_of_life(attempt);
  stream_.note_stored_id(attempt, out);
  send(out);
}

void Exchange::send(std::string_view bytes) {
  if (bytes.empty()) return;
  stream_.send(bytes);
  if (race_.present() != nullptr && race_.present()->port && stream_.falls_behind())
    race_.update_reading();
}

void Exchange::client_caught_up() {
  if (!stream_.catch_up() || race_.present() == nullptr || !race_.present()->port) return;
  race_.present()->moved_at = service_.outside().now();
  race_.present()->port->hold_response(race_.present()->paused);
}

/// After an event of the present attempt that is held. `is_first`: no older one is.
void Exchange::note_hold(Attempt& attempt, bool is_first) {
  if (stream_.hold() == Hold::Doubt && !opinion_.is_open()) begin_doubt(attempt);
  if (!is_first) return;
  stream_.begin_hold(attempt.moved_at);
  service_.watch(*this);
}

void Exchange::owe_sign_of_life(const Attempt& attempt) {
  if (stream_.owe_sign_of_life(attempt)) service_.watch(*this);
}

void Exchange::review_hold(Time now) {
  if (opinion_.is_open()) {
    review_doubt(now);
  } else if (must_release(now)) {
    release();
  }
  const bool is_due = (stream_.owes_sign_of_life() || opinion_.is_open()) &&
                      now - stream_.wrote_at() >= kSignOfLifeEvery;
  if (!is_due || !stream_.has_events() || is_done() || state_ == State::Closing) return;
  const std::string_view out = stream_.sign_of_life();
  if (race_.present() != nullptr) stream_.note_stored_id(*race_.present(), out);
  send(out);
}

bool Exchange::must_release(Time now) {
  const Attempt* present = race_.present();
  // A second attempt goes on from what the client has now.
  if (!stream_.holds_tokens() || present == nullptr || !present->is_live() ||
      race_.attempts().size() > 1)
    return false;
  return stream_.must_release(
      *present, now, race_.runs() < kAttemptsMax,
      stream_.hold() == Hold::Symbol &&
          (may_write_nonsense(*present->server) || most_hold_symbols(*present->server)));
}

void Exchange::release() {
  const std::string_view out = stream_.release();
  if (stream_.answer()->is_whole()) state_ = State::Closing;
  send(out);
}

/// fettled suspects it, or several of its oldest requests have a run at once.
bool Exchange::may_write_nonsense(const Server& server) {
  std::size_t seen = 0;
  std::size_t runs = 0;
  for (const auto& [id, attempt] : server.running) {
    if (++seen > kSearchedForRuns) break;
    if (attempt->exchange().opinion_.doubts(*attempt)) ++runs;
  }
  return runs >= kSuspiciousRuns || server.judged().failing;
}

/// NaN hits a whole batch in one step. If the next step reads a long prompt, each stream's first
/// symbol would be released before its second shows the run.
bool Exchange::most_hold_symbols(const Server& server) {
  std::size_t writing = 0;
  std::size_t holding = 0;
  for (const auto& [id, attempt] : server.running | std::views::take(kSearchedForRuns)) {
    if (!attempt->framing || !attempt->has_moved()) continue;
    ++writing;
    const Hold hold = attempt->exchange().stream_.hold();
    if (hold == Hold::Symbol || hold == Hold::Run || hold == Hold::Doubt) ++holding;
  }
  return holding >= 2 && 2 * holding > writing;
}

void Exchange::begin_doubt(Attempt& attempt) {
  opinion_.open(attempt, rescue_.has_value());
  service_.watch(*this);
}

void Exchange::review_doubt(Time now) {
  if (!opinion_.is_urgent() && may_write_nonsense(*opinion_.doubted().server))
    opinion_.make_urgent();
  if (opinion_.is_asked()) {
    if (race_.attempts().size() == 1 || opinion_.is_overdue(race_.attempts().back().get(), now))
      pass_run();
    return;
  }
  if (race_.why_not_move()) return pass_run();
  const Choice choice = race_.choose();
  if (!choice.server) {
    if (!choice.paced || opinion_.is_overdue(nullptr, now)) pass_run();
    return;
  }
  opinion_.ask(stream_.would_begin_anew() ? stream_.answer()->sent().tokens : 0);
  start(choice);
}

/// For the first bytes of a response that is no stream. True: the client does not get them now.
bool Exchange::doubts_body(Attempt& attempt, std::string_view bytes) {
  const bool has_run = attempt.status() == status::kOk && attempt.response.length == bytes.size() &&
                       stream_.holds().runs && has_text_that_ends_in_run(bytes);
  if (opinion_.is_open()) {
    has_run ? pass_run() : reject_run(attempt);
    return has_run;
  }
  if (!has_run) return false;
  attempt.progressed(bytes.size());
  close_rivals(attempt);
  attempt.waiting = bytes;
  begin_doubt(attempt);
  return true;
}

/// The first attempt goes on, and nobody is accused.
void Exchange::end_doubt() {
  Attempt& first = opinion_.doubted();
  const bool was_rescued = opinion_.was_rescued();
  opinion_.close();
  close_rivals(first);
  if (was_rescued || !first.is_live()) return;
  rescue_.reset();
  trace_->set_rescuing(false);
  in_trouble_ = false;
}

void Exchange::pass_run() {
  Attempt& first = opinion_.doubted();
  const bool has_ended = opinion_.has_doubted_ended();
  end_doubt();
  if (stream_.has_events()) {
    release();
  } else {
    race_.make_present(first);
    plain_body(first, std::exchange(first.waiting, {}));
  }
  if (has_ended) ended(first);
}

void Exchange::reject_run(const Attempt& peer) {
  give_up(opinion_.doubted(), Cause::Nonsense);
  race_.note_reader(*peer.server);
}

void Exchange::ended(Attempt& attempt) {
  if (opinion_.doubts(attempt)) return opinion_.note_end();
  if (!attempt.framing) {
    if (race_.present() != &attempt) plain_body(attempt, "");
    if (race_.present() == &attempt) complete(attempt);
    return;
  }
  if (race_.present() != &attempt || request_.route.is != Route::Is::Inference) {
    const bool is_whole = request_.route.api == Api::Other || race_.present() == &attempt;
    if (!is_whole) return broke(attempt, {});
    if (race_.present() == &attempt || take_over(attempt)) complete(attempt);
    return;
  }
  if (stream_.answer()->is_whole()) return complete(attempt);
  // Some servers never send `[DONE]`.
  const auto closing = stream_.answer()->closing_events(request_.body);
  if (!closing) return broke(attempt, {});
  send(*closing);
  complete(attempt);
}

/// Ends a stream whose server has failed when only closing events were missing.
bool Exchange::close_stream() {
  const auto closing = stream_.missing_end();
  if (!closing) return false;
  if (!race_.attempts().empty()) note_failure(*race_.attempts().front());
  if (rescue_) rescue_->result = Saved::Continued;
  stream_.send(*closing);
  stream_.end();
  finish(std::nullopt, AttemptEnd::Overtaken);
  return true;
}

void Exchange::complete(Attempt& attempt) {
  const bool failed = is_servers_error(attempt.status());
  if (failed) note_failure(attempt);
  if (failed && rescue_) rescue_->status = attempt.status();
  race_.retire(attempt, end_by_status(attempt.status()));
  stream_.end();
  finish(failed ? std::optional(Lost::ServerError) : std::nullopt);
}

/// The server lives and is not suspected, so the error is its answer to this request.
void Exchange::pass_error(Attempt& attempt) {
  if (!stream_.can_end_with_error(attempt)) return fail(Lost::ServerError);
  stream_.end_with_error(attempt, race_.has_lost_work());
  finish(Lost::ServerError);
}

void Exchange::fail(Lost why) { fail(why, service_.refusal(why)); }

void Exchange::fail(Lost why, const Refusal& refusal) {
  if (is_done()) return;
  if (state_ == State::Closing) return complete(*race_.present());
  stream_.fail(refusal);
  finish(why);
}

void Exchange::client_left() {
  if (is_done()) return;
  if (state_ == State::Closing) return finish(std::nullopt, AttemptEnd::Whole);
  const bool stands = !race_.attempts().empty() && race_.attempts().front()->server->is_stalled();
  const bool in_vain =
      in_trouble_ || is_queued() || stands || (race_.attempts().size() > 1 && !opinion_.is_open());
  if (in_vain && !race_.attempts().empty()) note_failure(*race_.attempts().front());
  for (const auto& attempt : race_.attempts()) race_.blame.count_silence(*attempt);
  // A request that hangs two servers may stay open at both until its client gives up.
  const bool is_fatal = race_.blame.is_banned();
  const bool is_unserved = request_.route.is == Route::Is::Inference && !stream_.has_tokens() &&
                           !uploading_ && service_.outside().now() - began_ >= core::kUnservedAfter;
  const Lost why = is_fatal ? Lost::Fatal : is_unserved ? Lost::Unserved : Lost::ClientLeft;
  finish(in_vain || is_unserved ? std::optional(why) : std::nullopt, AttemptEnd::Left);
}

/// A node's error message, up to where it repeats a piece of the request's body. That of a body
/// which cannot be searched quickly is left out.
static std::string without_echo(std::string message, const Request& request) {
  constexpr std::size_t kPieceBytes = 12;
  constexpr std::size_t kStep = 4;
  constexpr std::size_t kSearchedBytesMax = std::size_t{256} * 1024;
  const std::string_view body = request.body;
  if (!request.whole || body.empty() || body.size() > kSearchedBytesMax) return "";
  const std::size_t last = message.size() - std::min(message.size(), kPieceBytes);
  for (std::size_t at = 0; at < last + kStep; at += kStep) {
    const std::string_view piece =
        std::string_view(message).substr(std::min(at, last), kPieceBytes);
    if (memmem(body.data(), body.size(), piece.data(), piece.size()) != nullptr)
      return beginning(std::move(message), at - std::min(at, kStep));
  }
  return message;
}

void Exchange::describe_loss(RescueReport& report) {
  report.remote = race_.is_remote() && std::get<Lost>(report.result) != Lost::NoServer;
  report.inference = request_.route.is == Route::Is::Inference && !report.remote;
  report.model = stable_hash(request_.facts.model);
  report.took = service_.outside().now() - began_;
  // A hash takes time, and no node has seen a request that was never sent.
  if (request_.whole && race_.was_sent())
    report.identity = stable_hash(origin_.path + race_.blame.key().second);
}

void Exchange::record_harm(const std::string& server) {
  const Time now = service_.outside().now();
  const auto& result = rescue_.value().result;
  const auto is = [&](auto one) { return result == decltype(rescue_->result)(one); };
  // No fault of a node has ended these.
  if (is(Lost::Ended) || is(Lost::Shutdown) || is(Lost::Refused)) return;
  core::Harm harm{.saved = {.moved = is(Saved::Moved) ? 1U : 0U,
                            .continued = is(Saved::Continued) ? 1U : 0U,
                            .waited = is(Saved::Waited) ? 1U : 0U}};
  if (std::holds_alternative<Lost>(result)) {
    harm.lost = core::Losses::one(stream_.has_tokens() ? core::Loss::Cut : core::Loss::Failed);
  } else {
    harm.longest_wait_ms = std::uint64_t(rescue_->pause / std::chrono::milliseconds(1));
  }
  service_.harm.add(server, troubled_at_, std::min(retaken_at_, now), harm, now);
}

void Exchange::finish(std::optional<Lost> lost, AttemptEnd open_attempts) {
  FETTLE_ASSERT(!is_done());
  const std::string last =
      lost && !race_.attempts().empty() ? race_.attempts().front()->server->config.name : "";
  if (!rescue_ && lost) troubled_at_ = race_.waits_since().value_or(service_.outside().now());
  while (!race_.attempts().empty()) race_.retire(*race_.attempts().back(), open_attempts);
  if (lost == Lost::Fatal) service_.replay.banned_at = service_.outside().now();
  if (lost && !rescue_) rescue_ = RescueReport{.had_begun = stream_.has_tokens()};
  if (lost) rescue_->result = *lost;
  if (rescue_) rescue_->origin = origin_;
  if (rescue_) record_harm(rescue_->server.empty() ? last : rescue_->server);
  if (lost) describe_loss(*rescue_);
  if (rescue_) rescue_->error = lost ? without_echo(std::move(rescue_->error), request_) : "";
  trace_->finish(stream_.answer(), rescue_, open_attempts == AttemptEnd::Left, origin_.bytes);
  state_ = State::Done;
  request_.kept.set(0);
  service_.finished(*this, std::move(rescue_));
}

}  // namespace fettle::gateway
