#include "gateway/rules/client_stream.h"

#include "base/check.h"
#include "gateway/formats/adapter.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/refusal.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {

ClientStream::ClientStream(Service& service, const Request& request, ClientPort& client)
    : service_(service),
      request_(request),
      client_(client),
      token_at_(service.outside().now()),
      wrote_at_(token_at_) {}

void ClientStream::begin(Attempt& attempt) {
  FETTLE_ASSERT(!head_sent_);
  head_sent_ = true;
  version_ = attempt.version;
  framing_ = attempt.framing;
  if (framing_) {
    answer_.emplace(request_.route.api, *framing_, holds(), request_.body);
    attempt.response.length.reset();  // a rescue changes it
  }
  client_.head(attempt.response);
  attempt.response.headers = {};
}

void ClientStream::switch_to(const Attempt& attempt) {
  answer_->switch_to(request_.body, attempt.config->continuation);
  version_ = attempt.version;
}

void ClientStream::send(std::string_view bytes) {
  client_.body(bytes);
  wrote_at_ = service_.outside().now();
  owes_sign_of_life_ = false;
}

Duration ClientStream::progressed(Time at) {
  progressed_ = true;
  return at - std::exchange(token_at_, at);
}

bool ClientStream::falls_behind() {
  if (!client_.is_behind()) return false;
  is_behind_ = true;
  return true;
}

void ClientStream::note_stored_id(const Attempt& attempt, std::string_view bytes) {
  if (id_noted_ || request_.route.api != Api::Responses) return;
  constexpr std::size_t kIdBytesMax = 200;
  const std::string id = stored_id_in(bytes);
  id_noted_ = progressed_ || !id.empty();
  if (!id.empty() && id.size() <= kIdBytesMax) service_.stored.put(id, attempt.server->config.name);
}

Holds ClientStream::holds() const {
  const bool may_move = request_.is_repeatable() && adapter_of(request_.route.api).is_continuable();
  const bool may_hold = may_move && service_.config()->hold_back;
  return {
      .opening = may_move, .calls = may_hold, .runs = may_hold && service_.pool.servers.size() > 1};
}

void ClientStream::begin_hold(Time at) {
  hold_began_ = at;
  hold_has_use_ = false;
}

bool ClientStream::must_release(const Attempt& present, Time now, bool may_run_again,
                                bool is_suspect) {
  const Duration silence = now - present.moved_at;
  if (answer_->hold() == Hold::Symbol) {
    // Engines often pause after a first token, and a run that begins there has most to lose.
    if (silence + (answer_->sent().has_tokens ? kTick : Duration{0}) < kSymbolHeldFor) return false;
    return silence >= kRunGapMax || !is_suspect;
  }
  if (answer_->hold() == Hold::Run && silence >= kRunGapMax) return true;
  // Only while events come: half a call of a server that hangs is of no use to the client.
  if (present.moved_at - hold_began_ >= kHeldAtMost) return true;
  hold_has_use_ = hold_has_use_ ||
                  (may_run_again && answer_->plan(request_.body, service_.config()->continuation));
  return !hold_has_use_;
}

std::string_view ClientStream::release() {
  std::string& out = service_.scratch();
  answer_->release(out);
  forget_rest();
  return out;
}

/// Events that open a response at once show no more life than its head.
bool ClientStream::owe_sign_of_life(const Attempt& attempt) {
  if (owes_sign_of_life_ || !answer_) return false;
  owes_sign_of_life_ =
      service_.outside().now() - attempt.began >= kOpensWithin || attempt.has_moved();
  return owes_sign_of_life_;
}

std::string_view ClientStream::sign_of_life() {
  std::string& out = service_.scratch();
  answer_->show_life(out);
  owes_sign_of_life_ = false;
  return out;
}

std::optional<Lost> ClientStream::why_no_rest() {
  if (answer_ && !may_rest_anew_ && !no_rest_) {
    service_.note_work(request_.body.size());
    const auto rest = answer_->plan(request_.body, service_.config()->continuation);
    if (rest) may_rest_anew_ = !rest->edits;
    if (!rest) no_rest_ = rest.error() == NoRest::Unproven ? Lost::Unproven : Lost::NotContinuable;
  }
  if (may_rest_anew_ == false && !service_.pool.has_version(version_)) return Lost::NotContinuable;
  return no_rest_;
}

std::expected<Answer::Rest, NoRest> ClientStream::ask_for_rest() {
  if (!answer_) return {};
  may_rest_anew_.reset();
  return answer_->rest(request_.body, service_.config()->continuation);
}

void ClientStream::forget_rest() {
  may_rest_anew_.reset();
  no_rest_.reset();
  closing_asked_ = false;
}

std::optional<std::string> ClientStream::missing_end() {
  if (!answer_ || std::exchange(closing_asked_, true)) return std::nullopt;
  service_.note_work(request_.body.size());
  return answer_->closing_events(request_.body);
}

void ClientStream::abandon_held() {
  std::string out;
  if (answer_) answer_->abandon(out);
  if (!out.empty()) client_.body(out);
}

bool ClientStream::can_end_with_error(const Attempt& attempt) const {
  // The SDKs take the finish reason `abort` for a clean end.
  const bool raises = !attempt.framing || attempt.held.contains("\"error\":");
  const bool fits = attempt.framing ? !head_sent_ || framing_ : !head_sent_ && attempt.held_whole;
  return raises && fits;
}

void ClientStream::end_with_error(Attempt& attempt, bool had_others) {
  if (!head_sent_) begin(attempt);
  // What follows the error fits only if the client has all that this server wrote before it.
  const bool drops_tokens =
      answer_ && (answer_->hold() == Hold::Call || answer_->hold() == Hold::Doubt);
  const bool is_spliced = answer_ && answer_->has_tokens() && had_others;
  abandon_held();
  if (answer_ && !answer_->sent().is_open && !attempt.waiting.empty())
    client_.body(attempt.waiting);
  // Of a stream that has not ended, the error is the last event that the client gets.
  const std::string_view held = attempt.held;
  const bool is_as_sent = attempt.held_whole && !drops_tokens && !is_spliced;
  const std::size_t length = is_as_sent ? 0 : event_length(*attempt.framing, held);
  client_.body(length == 0 ? held : held.substr(0, length));
  is_as_sent ? client_.end() : client_.cut();
}

void ClientStream::fail(const Refusal& refusal) {
  if (!head_sent_) {
    refuse(client_, request_.route.api, refusal);
  } else if (answer_ && request_.route.api != Api::Other) {
    abandon_held();
    client_.body(answer_->error_event(refusal.code, refusal.message));
    // After a clean end, some SDKs go on with what they have.
    client_.cut();
  } else {
    client_.abort();
  }
}

}  // namespace fettle::gateway
