// Answer: one streamed response as its client sees it, over all attempts. Start reading here. Pure.
//
//   event -> Adapter (reads it) -> Splice (only after a rescue) -> CommitBuffer -> client
//                                                               -> Transcript -> plan_rest()
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/formats/commit_buffer.h"
#include "gateway/formats/continuation.h"
#include "gateway/formats/reported_tokens.h"
#include "gateway/formats/request.h"
#include "gateway/formats/rest.h"
#include "gateway/formats/text_shape.h"

namespace fettle::gateway {

/// llama.cpp's own API takes a list of prompts, and ends the answer to each alike.
constexpr bool has_one_last_event(Api api) { return api != Api::LlamaCompletion; }

class Answer {
 public:
  /// A longer text is not kept, and so not continued.
  static constexpr std::size_t kTextBytesMax = Transcript::kTextBytesMax;

  /// `body`: of the client's request, which outlives it.
  Answer(Api api, Framing framing, Holds holds = {}, std::string_view body = {});
  ~Answer();
  Answer(const Answer&) = delete;
  Answer& operator=(const Answer&) = delete;
  Answer(Answer&&) = delete;
  Answer& operator=(Answer&&) = delete;

  /// For an event of an attempt that is not the present one. Nothing changes.
  [[nodiscard]] EventIs classify(std::string_view event) const;

  /// An event of the present attempt. Appends to `out` what the client gets now: until switch_to(),
  /// the events byte for byte. For Error and Aborted it appends nothing. This is the hot path.
  /// Of a stream that is not whole, an unterminated rest is terminated or, if it is torn, dropped.
  EventIs take(std::string_view event, std::string& out);

  [[nodiscard]] Hold hold() const { return buffer_.hold(); }
  /// The client gets the held events.
  void release(std::string& out) { buffer_.commit(out); }
  /// The same before an error, except for a part of a call and for a doubted run.
  void abandon(std::string& out);
  /// In the place of held events. It does not change rest().
  void show_life(std::string& out);

  /// A server has written text, reasoning or a tool call.
  [[nodiscard]] bool has_tokens() const { return has_tokens_; }
  /// The engine's count, or a lower bound. It falls when held events are dropped.
  [[nodiscard]] std::uint64_t tokens() const {
    return static_cast<std::uint64_t>(transcript_.counts.tokens);
  }
  /// Its text ends in a loop, or it has ended without any.
  [[nodiscard]] bool looks_wrong() const;
  /// Of its newest block.
  [[nodiscard]] core::TextKind text_kind() const;
  /// By the engine of the present attempt.
  [[nodiscard]] const ReportedTokens& reported() const { return reported_; }
  [[nodiscard]] bool has_switched() const { return switched_ != nullptr; }
  /// Of what the client has got.
  [[nodiscard]] const Transcript::Counts& sent() const {
    return hold() == Hold::None ? transcript_.counts : transcript_.saved();
  }
  /// The stream may end here: its last event has come, or its API has none.
  [[nodiscard]] bool is_whole() const;
  /// If only closing events are missing, because the finish reason has come or the budget of
  /// tokens is used up: those events. Usage is estimated. `body`: of the client's request.
  [[nodiscard]] std::optional<std::string> closing_events(std::string_view body) const;

  struct Rest {
    /// The request for the next attempt. Nothing: the client's own, so the answer begins anew.
    std::optional<std::string> body;
  };
  /// What asks for the rest of the answer. It is valid until the client gets more tokens.
  [[nodiscard]] std::expected<Rest, NoRest> rest(std::string_view body,
                                                 const Continuation& continuation) const;
  /// The same without a copy of the request.
  [[nodiscard]] std::expected<RestPlan, NoRest> plan(std::string_view body,
                                                     const Continuation& continuation) const;
  /// Drops the held events.
  /// The events from now on are those of an attempt that was made by rest(), with the same
  /// arguments. take() needs all of them, also the Idle ones until now and those after Last.
  void switch_to(std::string_view body, const Continuation& continuation);

  /// Ends the stream so that the SDKs raise an error. No closing event follows it.
  [[nodiscard]] std::string error_event(std::string_view code, std::string_view message) const;
  /// What it keeps of the answer, for the gateway's bound on memory.
  [[nodiscard]] std::size_t kept_bytes() const;

 private:
  struct Switched;

  [[nodiscard]] bool ends_too_early(const EventParts& last) const;
  void accept(std::string_view event, const EventParts& parts, std::string& out);
  EventIs take_after_switch(std::string_view event, const EventParts& parts, std::string& out);
  [[nodiscard]] Transcript committed() const;
  /// The constructor's `body` is read only once.
  [[nodiscard]] const AskedFor& read(std::string_view body) const;

  const Adapter& adapter_;
  Framing framing_;
  std::string_view body_;
  mutable std::unique_ptr<AskedFor> asked_;  // the result of read()
  bool has_tokens_ = false;
  bool broke_off_ = false;    // the newest call, or the message
  bool call_is_due_ = false;  // a call followed the client's text, and was dropped
  std::unique_ptr<Switched> switched_;
  CommitBuffer buffer_;
  std::string joined_;
  ReportedTokens reported_;
  Transcript transcript_;  // with the held events
};

}  // namespace fettle::gateway
