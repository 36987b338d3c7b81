// Answer: one streamed response as its client sees it, over all attempts. It reads each event,
// keeps the text, writes the request that continues it, and hides the seam. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/formats/continuation.h"
#include "gateway/formats/request.h"

namespace fettle::gateway {

enum class Framing : std::uint8_t { ServerSentEvents, JsonLines };
/// Nothing: a body of this type is no stream of events.
std::optional<Framing> framing_of(std::string_view content_type);
/// The length of the first whole event in `bytes`, with what ends it. 0: it is not whole yet.
/// `searched`: so many bytes were here at the last call that returned 0.
std::size_t event_length(Framing framing, std::string_view bytes, std::size_t searched = 0);

enum class EventIs : std::uint8_t {
  Idle,    // a comment, a ping, an opening event: no sign that the engine works
  Tokens,  // text, reasoning, a tool call, a finish reason, or data of an unknown form
  Last,    // the event that ends the stream, such as `[DONE]`
  Error    // an error event, or the finish reason `abort` or `error`
};

/// llama.cpp's own API takes a list of prompts, and ends the answer to each alike.
constexpr bool has_one_last_event(Api api) { return api != Api::LlamaCompletion; }

/// Why no request can ask for the rest.
enum class NoRest : std::uint8_t { NotContinuable, Unproven };

class Answer {
 public:
  /// A longer text is not kept, and so not continued.
  static constexpr std::size_t kTextBytesMax = std::size_t{2} << 20U;

  Answer(Api api, Framing framing);
  ~Answer();
  Answer(const Answer&) = delete;
  Answer& operator=(const Answer&) = delete;
  Answer(Answer&&) = delete;
  Answer& operator=(Answer&&) = delete;

  /// For an event of an attempt that is not the present one. Nothing changes.
  [[nodiscard]] EventIs classify(std::string_view event) const;

  /// An event of the present attempt. Appends to `out` what the client gets: until switch_to(),
  /// exactly `event`. For Error it appends nothing, and nothing changes. This is the hot path.
  /// Of a stream that is not whole, an unterminated rest is terminated or, if it is torn, dropped.
  EventIs take(std::string_view event, std::string& out);

  /// The client has got text, reasoning or a tool call.
  [[nodiscard]] bool has_tokens() const;
  /// The stream may end here: its last event has come, or its API has none.
  [[nodiscard]] bool is_whole() const;
  /// If only closing events are missing, because the finish reason has come or the budget of
  /// tokens is used up: those events. Usage is estimated. `body`: of the client's request.
  [[nodiscard]] std::optional<std::string> closing_events(std::string_view body) const;

  struct Rest {
    /// The request for the next attempt. Nothing: the client's own, so the answer begins anew.
    std::optional<std::string> body;
  };
  /// What asks for the rest of the answer. It is valid until take() next returns Tokens.
  [[nodiscard]] std::expected<Rest, NoRest> rest(std::string_view body,
                                                 const Continuation& continuation) const;
  /// The events from now on are those of an attempt that was made by rest(), with the same
  /// arguments. take() needs all of them, also the Idle ones until now and those after Last.
  void switch_to(std::string_view body, const Continuation& continuation);

  /// Ends the stream so that the SDKs raise an error. No closing event follows it.
  [[nodiscard]] std::string error_event(std::string_view code, std::string_view message) const;
  /// What it keeps of the answer, for the gateway's bound on memory.
  [[nodiscard]] std::size_t kept_bytes() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace fettle::gateway
