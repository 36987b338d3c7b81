// ClientStream: what the client of one request has got, and what is held back from it. Pure.
//
// At first the client has nothing, and any server may respond. begin() sends the head, once. If
// that announces a stream of events, an Answer follows the stream, and switch_to() can pass it to
// another attempt. Any other body cannot change its server. Exactly one of end(), end_with_error()
// and fail() ends the response, unless the client leaves first.
//
// formats/commit_buffer.h decides which events are held, and this class decides for how long.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "gateway/rules/attempt.h"
#include "gateway/rules/refusal.h"
#include "gateway/rules/request.h"

namespace fettle::gateway {

class Service;

class ClientStream {
 public:
  /// All three outlive it.
  ClientStream(Service& service, const Request& request, ClientPort& client);

  [[nodiscard]] bool has_head() const { return head_sent_; }
  [[nodiscard]] bool has_events() const { return answer_.has_value(); }
  /// Null unless has_events().
  [[nodiscard]] const Answer* answer() const { return answer_ ? &*answer_ : nullptr; }
  [[nodiscard]] std::optional<Framing> framing() const { return framing_; }
  /// The version of the server that wrote what the client has.
  [[nodiscard]] const std::string& version() const { return version_; }
  [[nodiscard]] bool has_progressed() const { return progressed_; }
  [[nodiscard]] bool has_tokens() const { return answer_ ? answer_->has_tokens() : progressed_; }
  [[nodiscard]] bool is_behind() const { return is_behind_; }
  [[nodiscard]] Time wrote_at() const { return wrote_at_; }
  [[nodiscard]] std::size_t kept_bytes() const { return answer_ ? answer_->kept_bytes() : 0; }

  // Writing. A view that is returned lies in Service::scratch().
  void begin(Attempt& attempt);
  void switch_to(const Attempt& attempt);
  EventIs take(std::string_view event, std::string& out) { return answer_->take(event, out); }
  void send(std::string_view bytes);
  /// Notes a token, and returns the time since the one before.
  Duration progressed(Time at);
  void note_stored_id(const Attempt& attempt, std::string_view bytes);
  /// True: the client reads too slowly, and is_behind() until catch_up().
  bool falls_behind();
  bool catch_up() { return std::exchange(is_behind_, false); }

  // Holding back.
  [[nodiscard]] Holds holds() const;
  [[nodiscard]] Hold hold() const { return answer_ ? answer_->hold() : Hold::None; }
  [[nodiscard]] bool holds_tokens() const { return hold() > Hold::Opening; }
  void begin_hold(Time at);
  /// `may_run_again`: the request has an attempt left. `is_suspect`: the server may write nonsense.
  [[nodiscard]] bool must_release(const Attempt& present, Time now, bool may_run_again,
                                  bool is_suspect);
  std::string_view release();
  [[nodiscard]] bool owes_sign_of_life() const { return owes_sign_of_life_; }
  /// The client would have got an event now, were it not for the gateway. True: that debt is new.
  bool owe_sign_of_life(const Attempt& attempt);
  std::string_view sign_of_life();

  // Asking another server for the rest.
  /// Finding out costs a pass over the request, so the result is kept until forget_rest().
  [[nodiscard]] std::optional<Lost> why_no_rest();
  /// These two are known after why_no_rest().
  [[nodiscard]] bool needs_continuation() const { return may_rest_anew_ == false; }
  [[nodiscard]] bool would_begin_anew() const { return may_rest_anew_ == true; }
  std::expected<Answer::Rest, NoRest> ask_for_rest();
  void rule_out_rest() { no_rest_ = Lost::NotContinuable; }
  void forget_rest();
  /// The closing events, if only those are missing. It looks once until forget_rest().
  std::optional<std::string> missing_end();

  // Ending.
  void end() { client_.end(); }
  [[nodiscard]] bool can_end_with_error(const Attempt& attempt) const;
  /// Passes on the error that the attempt holds. `had_others`: an earlier attempt may have written.
  void end_with_error(Attempt& attempt, bool had_others);
  void fail(const Refusal& refusal);

 private:
  void abandon_held();

  Service& service_;
  const Request& request_;
  ClientPort& client_;

  bool head_sent_ = false;
  std::optional<Answer> answer_;
  std::optional<Framing> framing_;
  std::string version_;
  bool progressed_ = false;
  bool is_behind_ = false;
  bool id_noted_ = false;
  Time token_at_;  // or the start
  Time wrote_at_;

  Time hold_began_;
  bool hold_has_use_ = false;  // a rescue is known to be possible
  bool owes_sign_of_life_ = false;

  std::optional<bool> may_rest_anew_;
  std::optional<Lost> no_rest_;
  bool closing_asked_ = false;
};

}  // namespace fettle::gateway
