// The part of Race that judges attempts which have failed or stall.
#include <algorithm>
#include <utility>

#include "gateway/protocol/model_name.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/race.h"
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

std::string_view Race::word_for(Cause cause) {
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
    case Cause::Dropped:
      return "ignored";
    case Cause::Death:
      return "died";
    case Cause::Nonsense:
      return "nonsense";
    case Cause::Retried:
    case Cause::Error:
      break;
  }
  return "error";
}

void Race::give_up(Attempt& attempt, Cause cause) {
  const bool has_run = cause >= Cause::Broken || cause == Cause::Unfit || attempt.has_moved();
  const std::shared_ptr<Server> server = attempt.server;
  // fettled weighs nonsense like an error, so it counts only if it recurs there and not at the
  // peers.
  if (cause == Cause::Nonsense) attempt.close(AttemptEnd::Cut);
  if (cause == Cause::Death)
    blame.count(attempt, server->died_in_attempt(precedes_exit(attempt.held)));
  if (cause == Cause::Broken) blame.count(attempt, server->fault());
  if (cause == Cause::Full) note_refusal(*server);
  if (cause == Cause::Shortage) starts_after_ = service_.outside().now() + kTick;
  if (cause == Cause::Unfit) stream_.rule_out_rest();
  if (cause == Cause::NoModel) without_model_.push_back(server);
  if (cause == Cause::Yields) ++yields_;
  if (cause == Cause::Dropped) was_dropped_ = true;
  if (cause == Cause::Yields || cause == Cause::Queued) blame.count_silence(attempt);
  if (has_run) ++ran_;
  if (has_run) waits_since_ = paced_since_ = std::nullopt;
  // An attempt that was held has reported its end already.
  retire(attempt, cause == Cause::Unreached ? AttemptEnd::NotConnected : AttemptEnd::Dropped);
}

/// Slowness is judged by time, and is no failure.
void Race::overtake(Attempt& loser) {
  ++ran_;
  retire(loser, loser.server->is_stalled() ? AttemptEnd::Overtaken : AttemptEnd::Dropped);
}

/// Nothing: it is not known yet.
std::optional<Race::Cause> Race::cause_of_held(const Attempt& attempt, Time now) {
  const Server& server = *attempt.server;
  const bool has_waited = now - *attempt.held_since >= kErrorHeldFor;
  const Failure failure = attempt.is_broken ? Failure::Server : attempt.failure();
  if (failure == Failure::Full) {
    return cause_of_full(attempt, now);
  }
  const bool says_died = failure == Failure::Died;
  if (says_died || !server.is_reachable()) return Cause::Death;
  if (attempt.is_broken) {
    const bool is_known =
        has_waited || server.is_stalled() || server.has_checked(attempt.awaits_check);
    return is_known ? std::optional(Cause::Broken) : std::nullopt;
  }
  const bool is_suspected = server.judged().failing || server.is_stalled();
  if (is_suspected && peer_has_room(now)) return Cause::Broken;
  if (!has_waited) return std::nullopt;
  return may_retry_error(now) ? Cause::Retried : Cause::Error;
}

/// The error may hide a crash that this request has caused, so `last_node` applies.
bool Race::may_retry_error(Time now) {
  const bool has_nothing = !stream_.has_events() || !stream_.answer()->sent().has_tokens;
  const bool spares_one = std::ranges::count_if(service_.pool.servers, &Server::is_usable) > 2;
  return has_nothing && runs() == 1 && unrefuted_in(blame.faults()) == 0 &&
         (spares_one || service_.config()->last_node) && peer_has_room(now);
}

bool Race::is_rescued() const { return ran_ > 0 || stream_.has_tokens() || attempts_.size() > 1; }

bool Race::is_in_backlog() const {
  return (found_no_server_ || is_rescued()) && refusals_ < kRefusalsMax;
}

void Race::note_refusal(Server& server) {
  const Time now = service_.outside().now();
  if (!waits_since_ && !is_rescued() && !server.room.has_backlog(now)) return;
  if (std::exchange(completed_at_refusal_, server.completed()) != server.completed()) ++refusals_;
  server.room.turned_down(server.running.size(), now);
}

/// A new request tries one peer. Servers are often full after a fault, so one that was held, or
/// meets such a backlog, waits on.
std::optional<Race::Cause> Race::cause_of_full(const Attempt& attempt, Time now) {
  const bool waits_on = (waits_since_ || attempt.server->room.has_backlog(now)) &&
                        request_.is_repeatable() && refusals_ < kRefusalsMax;
  if (is_rescued() || waits_on || !attempt.server->is_reachable()) return Cause::Full;
  if (!tried_for_room_ && peer_has_room(now)) {
    tried_for_room_ = true;
    return Cause::Full;
  }
  // A 503 may also come from a server that is ending.
  const bool is_final = attempt.status() == status::kTooMany && !attempt.port;
  if (is_final || now - *attempt.held_since >= kErrorHeldFor) return Cause::Error;
  return std::nullopt;
}

bool Race::peer_has_room(Time now) {
  return !why_not_move() && service_.pool.has_room(need(), now);
}

/// After its own restart the gateway does not know which server has a stored response. Null: no
/// server is left to ask.
std::shared_ptr<Server> Race::next_for_state(const Attempt& attempt) const {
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
bool Race::peer_may_have_model(const Attempt& attempt) const {
  if (model().empty() || without_model_.size() + 1 >= kAskedForModelMax) return false;
  if (!request_.may_be_sent_twice()) return false;
  return std::ranges::any_of(service_.pool.servers, [&](const auto& server) {
    return server != attempt.server && std::ranges::count(without_model_, server) == 0 &&
           ((server->is_usable() && !server->is_stalled()) ||
            (attempt.server->lacks(model()) && lists_model(server->config.models, model())));
  });
}

bool Race::runs_alone() const {
  return attempts_.size() == 1 && attempts_.front()->sent && attempts_.front()->is_live();
}

/// A request is sent again after only one drop, which leaves it an attempt for a restart.
Race::Pace Race::pace(Time now) {
  const auto is_stalled = [now](const auto& attempt) {
    return attempt->sent && attempt->is_live() && attempt->server->is_stalled() &&
           now - attempt->moved_at >= kSilentFor;
  };
  const Attempt& oldest = *attempts_.front();
  const Server& first = *oldest.server;
  const bool has_nothing = runs_alone() && !oldest.has_moved();
  const bool is_dropped =
      has_nothing && oldest.is_dropped && now - oldest.began >= core::kDroppedAfter;
  if (is_dropped && !was_dropped_ && !is_remote_ && !why_not_move()) return Pace::Dropped;
  const bool is_slow = runs_alone() && first.sheds_requests() &&
                       (first.vacates || service_.pool.has_room(need(), now));
  if (is_slow) return Pace::Slow;
  if (std::ranges::all_of(attempts_, is_stalled)) return Pace::Stalled;
  if (!has_nothing || !only_queues(oldest, now)) return Pace::Normal;
  return !tried_.empty() || why_not_move() ? Pace::Normal : Pace::Queued;
}

/// Any other request than a stream without tools may have a slot that nobody has seen yet.
bool Race::only_queues(const Attempt& attempt, Time now) const {
  const Server& server = *attempt.server;
  return request_.facts.due != TokensDue::Never && now - attempt.began >= kSilentAfter &&
         server.is_silent(now) && server.keeps_waiting(attempt) &&
         (server.has_shown_all_slots() || !attempt.may_be_in_prefill(now));
}

/// It needs a continuation, and each peer has another version. After why_not_move().
bool Race::only_unlike_peers() const {
  const Servers& servers = service_.pool.servers;
  return stream_.needs_continuation() && servers.size() > 1 &&
         std::ranges::none_of(servers, [this](const auto& server) {
           return server != attempts_.front()->server &&
                  is_same_version(server->config.version, stream_.version());
         });
}

/// For a request that cannot move, and whose attempts all stall: its client does better to repeat
/// it. But a server that compiles or loads will go on.
bool Race::waits_in_vain(Time now) const {
  const auto is_dead = [](const auto& attempt) { return attempt->server->judged().dead; };
  if (std::ranges::all_of(attempts_, is_dead)) return true;
  const auto is_up = [this](const auto& server) {
    return server->is_usable() && !server->is_stalled() && !server->lacks(model());
  };
  const auto has_waited = [now](const auto& attempt) {
    const auto fault = attempt->server->fault();
    return fault && !attempt->server->judged().prepares &&
           now - std::max(fault->found, attempt->moved_at) >= kStalledAtMost;
  };
  return stream_.has_events() && stream_.has_tokens() && !request_.facts.stateful &&
         std::ranges::all_of(attempts_, has_waited) &&
         std::ranges::any_of(service_.pool.servers, is_up);
}

/// Its server may be healthy, and a second attempt would block a peer, or repeat work or reasoning.
/// After why_not_move().
bool Race::would_harm(Time now) const {
  const bool repeats = stream_.would_begin_anew() && stream_.answer()->sent().has_tokens;
  return std::ranges::any_of(attempts_, [&](const auto& attempt) {
    const Server& server = *attempt->server;
    // A long prompt makes a healthy server look slow or leave traffic, and would do so at a peer.
    if (!server.is_stalled() && attempt->may_be_in_prefill(now)) return true;
    if (server.vacates) return false;
    // A server that buffers a call is silent about it while it works.
    const Duration silence = now - std::max(attempt->moved_at, server.worked_at());
    const bool may_live = server.is_reachable() && !server.judged().dead;
    const bool may_go_on = !server.is_stalled() || (may_live && silence < long_step_at(server));
    const bool doubles = (!stream_.has_tokens() || repeats) && server.may_prepare_beside(*attempt);
    if (repeats && may_live && server.judged().prepares) return true;
    // A peer prepares a picture or a video anew, which may block its web server.
    const bool has_tried_peer = attempt->needs_preparing && !tried_.empty();
    if (has_tried_peer && may_live && silence < kPreparingMayTake) return true;
    const bool is_costly = repeats || (attempt->needs_preparing && server.is_stalled());
    return server.may_be_blocked_by(*attempt) || doubles || (is_costly && may_go_on);
  });
}

Choice Race::shorter_queue(Time now) {
  const Attempt& attempt = *attempts_.front();
  const double cache_saves =
      Estimate(service_.pool.servers, demand_, now).saved_at(*attempt.server);
  if (seconds_of(now - attempt.began) < cache_saves) return {};
  Need elsewhere = need();
  elsewhere.is = Need::Is::New;
  elsewhere.harmless = elsewhere.free_slot = true;
  return service_.pool.choose(elsewhere, true, now);
}

}  // namespace fettle::gateway
