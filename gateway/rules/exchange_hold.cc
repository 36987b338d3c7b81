// The part of Exchange that decides how long events are held, and gets a second opinion on a run of
// equal tokens. formats/commit_buffer.h decides which events are held.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "gateway/formats/adapter.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/exchange.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {

Holds Exchange::holds() const {
  const bool may_move = is_repeatable() && adapter_of(request_.route.api).is_continuable();
  const bool may_hold = may_move && service_.config()->hold_back;
  return {.opening = may_move,
          .calls = may_hold && !FETTLE_MUTANT(gateway_call_is_not_held),
          .runs = may_hold && service_.pool.servers.size() > 1};
}

/// After an event of the present attempt that is held. `is_first`: no older one is.
void Exchange::note_hold(Attempt& attempt, bool is_first) {
  if (answer_->hold() == Hold::Doubt && !doubt_) begin_doubt(attempt);
  if (!is_first) return;
  hold_began_ = attempt.moved_at;
  hold_has_use_ = false;
  service_.watch(*this);
}

/// The client would have got an event now, were it not for the gateway. Those that open a response
/// at once show no more life than its head.
void Exchange::owe_sign_of_life(const Attempt& attempt) {
  if (owes_sign_of_life_ || !answer_) return;
  if (service_.outside().now() - attempt.began < kOpensWithin && !attempt.has_moved()) return;
  owes_sign_of_life_ = true;
  service_.watch(*this);
}

void Exchange::review_hold(Time now) {
  if (doubt_) {
    review_doubt(now);
  } else if (must_release(now)) {
    release();
  }
  const bool is_due = (owes_sign_of_life_ || doubt_) && now - wrote_at_ >= kSignOfLifeEvery;
  if (!is_due || !answer_ || is_done() || state_ == State::Closing) return;
  std::string& out = service_.scratch();
  answer_->show_life(out);
  if (present_ != nullptr) note_stored_id(*present_, out);
  send(out);
  owes_sign_of_life_ = false;
}

bool Exchange::must_release(Time now) {
  // A second attempt goes on from what the client has now.
  if (!holds_tokens() || present_ == nullptr || !present_->is_live() || attempts_.size() > 1) {
    return false;
  }
  const Duration silence = now - present_->moved_at;
  if (answer_->hold() == Hold::Symbol) {
    // Engines often pause after a first token, and a run that begins there has most to lose.
    if (silence + (answer_->sent().has_tokens ? kTick : Duration{0}) < kSymbolHeldFor) return false;
    return silence >= kRunGapMax || !may_write_nonsense(*present_->server);
  }
  if (answer_->hold() == Hold::Run && silence >= kRunGapMax) return true;
  // Only while events come: half a call of a server that hangs is of no use to the client.
  if (present_->moved_at - hold_began_ >= kHeldAtMost) return true;
  hold_has_use_ =
      hold_has_use_ || (runs() < kAttemptsMax &&
                        answer_->may_have_rest(request_.body, service_.config()->continuation));
  return !hold_has_use_;
}

void Exchange::release() {
  std::string& out = service_.scratch();
  answer_->release(out);
  forget_rest();
  if (answer_->is_whole()) state_ = State::Closing;
  send(out);
}

/// fettled suspects it, or several of its oldest requests have a run at once.
bool Exchange::may_write_nonsense(const Server& server) {
  std::size_t seen = 0;
  std::size_t runs = 0;
  for (const auto& [id, attempt] : server.running) {
    if (++seen > kSearchedForRuns) break;
    const auto& doubt = attempt->exchange().doubt_;
    if (doubt && doubt->first == attempt) ++runs;
  }
  return runs >= kSuspiciousRuns || server.judged().failing;
}

void Exchange::begin_doubt(Attempt& attempt) {
  doubt_ = std::make_unique<Doubt>(
      Doubt{.first = &attempt, .since = attempt.moved_at, .was_rescued = rescue_.has_value()});
  service_.watch(*this);
}

void Exchange::review_doubt(Time now) {
  const Duration waited = now - doubt_->since;
  doubt_->is_strong = doubt_->is_strong || may_write_nonsense(*doubt_->first->server);
  const bool may_give_up = !doubt_->is_strong || waited >= kHeldAtMost;
  if (doubt_->asked) {
    // A peer that begins anew needs as long as the first server did.
    const Duration again =
        attempts_.back()->continues ? Duration{0} : doubt_->since - doubt_->first->began;
    const Duration limit = answer_ ? std::min(kPausedAtMost + again, kHeldAtMost)
                                   : kPausedAtMost + (kPeerMayBeSlower * again);
    if (attempts_.size() == 1 || (waited >= limit && may_give_up)) pass_run();
    return;
  }
  if (why_not_move()) return pass_run();
  const Choice choice = choose();
  if (!choice.server) {
    if (!choice.paced || (waited >= kOpinionStartsWithin && may_give_up)) pass_run();
    return;
  }
  doubt_->asked = true;
  doubt_->tokens_due = kOpinionTokens + (may_rest_anew_ == true ? answer_->sent().tokens : 0);
  start(choice);
}

/// An event of the peer. True: its answer has no such run, and goes on in the place of the first.
bool Exchange::refutes_run(Attempt& peer, std::string_view event) {
  std::string joined;
  const EventParts parts = adapter_of(request_.route.api).read(*peer.framing, event, joined);
  if (parts.has_token()) doubt_->run.add(parts);
  if (parts.has_token() || parts.has_call) --doubt_->tokens_due;
  const std::size_t length = parts.has_call ? 0 : doubt_->run.length();
  const std::size_t same_run = parts.ends_answer() ? 2 : TokenRun::kDoubtedAt;
  if (length >= same_run || peer.waiting.size() + event.size() > CommitBuffer::kBytesMax) {
    pass_run();
    return false;
  }
  if (parts.ends_answer() || (doubt_->tokens_due <= 0 && length < 2)) {
    reject_run(peer);
    return true;
  }
  peer.waiting += event;
  if (parts.is != EventIs::Idle) peer.progressed(event.size());
  return false;
}

/// For the first bytes of a response that is no stream. True: the client does not get them now.
bool Exchange::doubts_body(Attempt& attempt, std::string_view bytes) {
  const bool has_run = attempt.status() == status::kOk && attempt.response.length == bytes.size() &&
                       holds().runs && has_text_that_ends_in_run(bytes);
  if (doubt_) {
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
  const auto doubt = std::exchange(doubt_, nullptr);
  close_rivals(*doubt->first);
  if (doubt->was_rescued || !doubt->first->is_live()) return;
  rescue_.reset();
  trace_->set_rescuing(false);
  in_trouble_ = false;
}

void Exchange::pass_run() {
  Attempt& first = *doubt_->first;
  const bool has_ended = doubt_->first_has_ended;
  end_doubt();
  if (answer_) {
    release();
  } else {
    send_head(first);
    plain_body(first, std::exchange(first.waiting, {}));
  }
  if (has_ended) ended(first);
}

/// fettled weighs this like an error, so it counts only if it recurs there and not at the peers.
void Exchange::reject_run(const Attempt& peer) {
  Attempt& first = *doubt_->first;
  trace_->given_up(first, "nonsense");
  note_failure(first);
  ++ran_;
  retire(first, AttemptEnd::Cut);
  note_reader(*peer.server);
}

}  // namespace fettle::gateway
