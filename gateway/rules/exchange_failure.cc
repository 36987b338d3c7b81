// The part of Exchange that decides when an attempt is given up, or gets a second one beside it.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "gateway/protocol/model_name.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/exchange.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {
namespace {

/// The time of one step of a healthy engine: a batch of 2,048 tokens, at its measured speed.
Duration long_step_at(const Server& server) {
  constexpr double kBatchBytes = 8192;
  const std::chrono::duration<double> batch(kBatchBytes * server.work.reading.with(0, 1));
  return std::clamp(std::chrono::duration_cast<Duration>(batch), kLongStepMayTake,
                    kPreparingMayTake);
}

}  // namespace

/// For the record of a request. docs/reference/api.md lists them.
std::string_view Exchange::word_for(Cause cause) {
  switch (cause) {
    case Cause::Shortage:
      return "gateway_shortage";
    case Cause::ClosedIdle:
      return "closed_idle";
    case Cause::NoState:
      return "no_stored_response";
    case Cause::NoModel:
      return "no_model";
    case Cause::Queued:
      return "queued";
    case Cause::Yields:
      return "yielded";
    case Cause::Unfit:
      return "cannot_continue";
    case Cause::Unreached:
      return "unreachable";
    case Cause::Full:
      return "full";
    case Cause::Broken:
      return "broken";
    case Cause::Death:
      return "died";
    case Cause::Error:
      break;
  }
  return "error";
}

/// The only way in which an attempt ends before its request does, except by losing a race.
void Exchange::give_up(Attempt& attempt, Cause cause) {
  const bool server_failed = cause >= Cause::Unreached;
  const bool has_run = cause == Cause::Broken || cause == Cause::Death || cause == Cause::Error ||
                       cause == Cause::Unfit || attempt.has_moved();
  const std::shared_ptr<Server> server = attempt.server;
  const auto next = cause == Cause::NoState ? next_for_state(attempt) : server;
  trace_->given_up(attempt, word_for(cause));
  if (server_failed) note_failure(attempt);
  if (cause == Cause::Error && attempts_.size() == 1) return pass_error(attempt);
  if (cause == Cause::Death) count_fault(attempt, server->died_in_attempt());
  if (cause == Cause::Broken) count_fault(attempt, server->fault());
  if (cause == Cause::Shortage) starts_after_ = service_.outside().now() + kTick;
  if (cause == Cause::Unfit) no_rest_ = Lost::NotContinuable;
  if (cause == Cause::NoModel) without_model_.push_back(server);
  if (cause == Cause::Yields) ++yields_;
  if (cause == Cause::Yields || cause == Cause::Queued) count_silence(attempt);
  if (has_run) ++ran_;
  if (has_run) waits_since_ = paced_since_ = std::nullopt;
  // An attempt that was held has reported its end already.
  retire(attempt, cause == Cause::Unreached ? AttemptEnd::NotConnected : AttemptEnd::Dropped);

  state_ = State::Running;
  if (cause == Cause::ClosedIdle || cause == Cause::NoState) {
    start({.server = next});
    if (!attempts_.empty()) attempts_.back()->reconnects = cause == Cause::ClosedIdle;
    return;
  }
  if (!attempts_.empty() || close_stream()) return;
  if (const auto why = why_not_move()) return fail(*why);
  queue(State::Waiting);
}

void Exchange::broke(Attempt& attempt, const Break& why) {
  if (state_ == State::Closing) return complete(attempt);
  trace_->broke(attempt, why);
  const bool is_ours = why.cause == Break::Cause::Shortage && !attempt.sent;
  if (is_ours && !FETTLE_MUTANT(gateway_shortage_is_blamed)) {
    return give_up(attempt, Cause::Shortage);
  }
  // The server may also have died, which a new connection shows.
  if (attempt.reused && attempt.status() == 0 && attempts_.size() == 1 &&
      service_.outside().now() - attempt.began < kClosedIdleWithin) {
    return give_up(attempt, Cause::ClosedIdle);
  }
  service_.wake();
  if (!attempt.sent) attempt.server->cannot_connect(why);
  if (!attempt.sent && !(attempt.reconnects && is_repeatable())) {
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
  const auto found = std::ranges::find_if(
      attempts_, [&](const auto& one) { return one->is_live() && one->server.get() == &server; });
  if (found == attempts_.end()) return;
  Attempt& attempt = **found;
  if (state_ == State::Closing) return complete(attempt);
  if (attempt.sent) count_fault(attempt, death);
  attempt.close(AttemptEnd::Dropped);
  give_up(attempt, attempt.sent ? Cause::Broken : Cause::Unreached);
}

void Exchange::review_held() {
  const Time now = service_.outside().now();
  for (std::size_t i = 0; i < attempts_.size();) {
    Attempt& attempt = *attempts_[i];
    const auto cause = attempt.held_since ? cause_of_held(attempt, now) : std::nullopt;
    if (cause) give_up(attempt, *cause);
    if (!cause) ++i;
  }
}

/// Nothing: it is not known yet.
std::optional<Exchange::Cause> Exchange::cause_of_held(const Attempt& attempt, Time now) {
  const Server& server = *attempt.server;
  const bool has_waited = now - *attempt.held_since >= kErrorHeldFor;
  const Failure failure = attempt.is_broken ? Failure::Server : attempt.failure();
  if (failure == Failure::Full && !FETTLE_MUTANT(gateway_full_is_failure)) {
    return cause_of_full(attempt, now);
  }
  const bool says_died = failure == Failure::Died && !FETTLE_MUTANT(gateway_runner_death_is_error);
  if (says_died || !server.is_reachable()) return Cause::Death;
  if (attempt.is_broken) {
    if (FETTLE_MUTANT(gateway_break_is_death)) return Cause::Death;
    const bool is_known =
        has_waited || server.is_stalled() || server.has_checked(attempt.awaits_check);
    return is_known ? std::optional(Cause::Broken) : std::nullopt;
  }
  const bool is_suspected =
      server.judged().failing || server.is_stalled() || FETTLE_MUTANT(gateway_error_always_moves);
  if (is_suspected && peer_has_room(now)) return Cause::Broken;
  return has_waited ? std::optional(Cause::Error) : std::nullopt;
}

/// A new request tries one peer. The peers are often full after a death, so a rescued one waits.
std::optional<Exchange::Cause> Exchange::cause_of_full(const Attempt& attempt, Time now) {
  const bool is_rescued = ran_ > 0 || has_tokens() || attempts_.size() > 1;
  if (is_rescued || !attempt.server->is_reachable()) return Cause::Full;
  if (!tried_for_room_ && peer_has_room(now)) {
    tried_for_room_ = true;
    return Cause::Full;
  }
  // A 503 may also come from a server that is ending.
  const bool is_final = attempt.status() == status::kTooMany && !attempt.port;
  if (is_final || now - *attempt.held_since >= kErrorHeldFor) return Cause::Error;
  return std::nullopt;
}

bool Exchange::peer_has_room(Time now) {
  return !why_not_move() && service_.pool.has_room(need(), now);
}

/// After its own restart the gateway does not know which server has a stored response. Null: no
/// server is left to ask.
std::shared_ptr<Server> Exchange::next_for_state(const Attempt& attempt) const {
  const std::string& id = request_.stored_id();
  if (id.empty() || !request_.whole || service_.stored.find(id) != nullptr) return nullptr;
  const auto is_left = [&](const auto& server) {
    return server->is_reachable() && server->admin != Admin::Maint && server != attempt.server &&
           std::ranges::find(tried_, server) == tried_.end();
  };
  const auto next = std::ranges::find_if(service_.pool.servers, is_left);
  return next == service_.pool.servers.end() ? nullptr : *next;
}

/// After a 404. Lists of models may be old or unknown, and only a server that lists it is waited
/// for.
bool Exchange::peer_may_have_model(const Attempt& attempt) const {
  if (model().empty() || without_model_.size() + 1 >= kAskedForModelMax) return false;
  if (!may_be_sent_twice()) return false;
  return std::ranges::any_of(service_.pool.servers, [&](const auto& server) {
    return server != attempt.server && std::ranges::count(without_model_, server) == 0 &&
           ((server->is_usable() && !server->is_stalled()) ||
            (attempt.server->lacks(model()) && lists_model(server->config.models, model())));
  });
}

void Exchange::note_failure(const Attempt& attempt) {
  in_trouble_ = true;
  trace_->set_rescuing(true);
  service_.watch(*this);
  if (rescue_ && !rescue_->server.empty()) return;
  rescue_ = RescueReport{
      .server = attempt.server->config.name, .result = Saved::Moved, .had_begun = has_tokens()};
}

/// `fault`: of the attempt's server; null if that has none.
void Exchange::count_fault(Attempt& attempt, std::shared_ptr<const Fault> fault) {
  if (!fault || fault == attempt.fault || request_.route.is != Route::Is::Inference) return;
  if (attempt.began > fault->found && !FETTLE_MUTANT(gateway_latecomer_is_blamed)) return;
  if (attempt.fault) std::erase(faults_, attempt.fault);
  attempt.fault = std::move(fault);
  if (std::ranges::count(faults_, attempt.fault) == 0) faults_.push_back(attempt.fault);
  if (!has_tokens()) service_.suspects.note(key(), faults_, service_.outside().now());
}

/// Before it is closed. A hang that it has caused may not show before the request goes elsewhere.
void Exchange::count_silence(Attempt& attempt) {
  if (!attempt.sent || !attempt.is_live() || attempt.fault || has_tokens()) return;
  if (FETTLE_MUTANT(gateway_silence_is_forgotten)) return;
  // Others still get tokens until the engine reaches this request. Only a suspect is given that
  // time, or clients that leave at once would keep a busy server's silence open for ever.
  const Duration to_show = has_stall_or_death(faults_) ? kBlocksWithin : Duration::zero();
  count_fault(attempt, attempt.server->left_in_silence(attempt.began + to_show));
}

/// The attempt's server has worked on the request. So that did not stop it, and is no suspect.
void Exchange::clear_faults(Attempt& attempt) {
  const auto earlier = std::min(std::exchange(earlier_faults_, 0), faults_.size());
  faults_.erase(faults_.begin(), faults_.begin() + static_cast<std::ptrdiff_t>(earlier));
  std::erase(faults_, std::exchange(attempt.fault, nullptr));
  if (key_ && !progressed_) service_.suspects.clear(*key_);
}

/// It closes nothing at a stalled or slow server, which may still answer first.
void Exchange::watch_silence(Time now) {
  const auto is_stalled = [now](const auto& attempt) {
    return attempt->sent && attempt->is_live() && attempt->server->is_stalled() &&
           now - attempt->moved_at >= kSilentFor;
  };
  Attempt& first = *attempts_.front();
  const bool is_alone = attempts_.size() == 1 && first.sent && first.is_live();
  const bool is_slow = is_alone && first.server->sheds_requests() &&
                       (first.server->vacates || service_.pool.has_room(need(), now)) &&
                       !FETTLE_MUTANT(gateway_slow_keeps_requests);
  const bool may_pause = client_behind_ || uploading_;
  if (may_pause || !(is_slow || std::ranges::all_of(attempts_, is_stalled))) {
    state_ = State::Running;
    if (is_alone && !may_pause) leave_queue_at(first, now);
    return;
  }
  for (const auto& attempt : attempts_) count_fault(*attempt, attempt->server->fault());
  if (state_ == State::Running && !is_slow && close_stream()) return;
  const auto why = why_not_move();
  if (!is_slow && (why || only_unlike_peers()) && waits_in_vain(now)) {
    note_failure(first);
    first.close(AttemptEnd::Overtaken);
    return fail(why.value_or(Lost::NotContinuable));
  }
  const bool may_copy = !why && !service_.pool.most_stall() && !would_harm(now);
  if (may_copy) return queue(State::Stranded);
  state_ = State::Running;
}

/// It needs a continuation, and each peer has another version. After why_not_move().
bool Exchange::only_unlike_peers() const {
  const Servers& servers = service_.pool.servers;
  return may_rest_anew_ == false && servers.size() > 1 &&
         std::ranges::none_of(servers, [this](const auto& server) {
           return server != attempts_.front()->server &&
                  is_same_version(server->config.version, version_);
         });
}

/// For a request that cannot move, and whose attempts all stall: its client does better to repeat
/// it. A server that compiles or loads is not stalled.
bool Exchange::waits_in_vain(Time now) const {
  const auto is_dead = [](const auto& attempt) { return attempt->server->judged().dead; };
  if (FETTLE_MUTANT(gateway_stall_holds_client)) return false;
  if (std::ranges::all_of(attempts_, is_dead)) return true;
  const auto is_up = [this](const auto& server) {
    return server->is_usable() && !server->is_stalled() && !server->lacks(model());
  };
  const auto has_waited = [now](const auto& attempt) {
    const auto fault = attempt->server->fault();
    return fault && now - std::max(fault->found, attempt->moved_at) >= kStalledAtMost;
  };
  return answer_ && has_tokens() && !request_.facts.stateful &&
         std::ranges::all_of(attempts_, has_waited) &&
         std::ranges::any_of(service_.pool.servers, is_up);
}

/// Its server may be healthy, and a second attempt would block a peer, or repeat work or reasoning.
/// After why_not_move().
bool Exchange::would_harm(Time now) const {
  const bool repeats = may_rest_anew_ == true && answer_->sent().has_tokens &&
                       !FETTLE_MUTANT(gateway_reasoning_repeats);
  return std::ranges::any_of(attempts_, [&](const auto& attempt) {
    const Server& server = *attempt->server;
    // A long prompt makes a healthy server look slow or leave traffic, and would do so at a peer.
    if (!server.is_stalled() && attempt->may_be_in_prefill(now)) return true;
    if (server.vacates) return false;
    // A server that buffers a call is silent about it while it works.
    const Duration silence = now - std::max(attempt->moved_at, server.worked_at());
    const bool may_live = server.is_reachable() && !server.judged().dead;
    const bool may_go_on = !server.is_stalled() || (may_live && silence < long_step_at(server));
    const bool doubles = (!has_tokens() || repeats) && server.may_prepare_beside(*attempt);
    // A peer prepares a picture or a video anew, which may block its web server.
    const bool has_tried_peer = attempt->needs_preparing && !tried_.empty();
    if (has_tried_peer && may_live && silence < kPreparingMayTake) return true;
    const bool is_costly = repeats || (attempt->needs_preparing && server.is_stalled());
    return server.may_be_blocked_by(*attempt) || doubles || (is_costly && may_go_on);
  });
}

/// Any other request than a stream without tools may have a slot that nobody has seen yet.
void Exchange::leave_queue_at(Attempt& attempt, Time now) {
  const Server& server = *attempt.server;
  const bool only_queues = request_.facts.due != TokensDue::Never && !attempt.has_moved() &&
                           now - attempt.began >= kSilentAfter && server.is_silent(now) &&
                           (server.keeps_waiting(attempt) || FETTLE_MUTANT(gateway_silent_moves));
  if (!only_queues || !tried_.empty() || why_not_move() || FETTLE_MUTANT(gateway_queued_stays)) {
    return;
  }
  const double cache_saves = Estimate(service_.pool.servers, demand_, now).saved_at(server);
  if (seconds_of(now - attempt.began) < cache_saves) return;
  if (!server.has_shown_all_slots() && attempt.may_be_in_prefill(now)) return;
  Need elsewhere = need();
  elsewhere.is = Need::Is::New;
  elsewhere.harmless = elsewhere.free_slot = true;
  const Choice choice = service_.pool.choose(elsewhere, true, now);
  if (!choice.server) return;
  give_up(attempt, Cause::Queued);
  if (state_ == State::Waiting) start(choice);
}

}  // namespace fettle::gateway
