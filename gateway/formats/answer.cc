#include "gateway/formats/answer.h"

#include <algorithm>
#include <utility>

#include "gateway/formats/event.h"
#include "gateway/formats/json_spans.h"
#include "gateway/formats/rest.h"
#include "gateway/formats/seam.h"

namespace fettle::gateway {
namespace {

constexpr std::size_t kEventNameBytesMax = 1024;  // of an id or a model
constexpr std::size_t kBytesPerPromptToken = 4;   // for an estimate

/// A lower bound of the tokens in a text, for events that hold several: tokenizers split before
/// each word, and a token has fewer than three Chinese characters on average.
class LeastTokens {
 public:
  void add(std::string_view text) {
    for (const char c : text) {
      const auto byte = static_cast<unsigned char>(c);
      if ((byte & 0xF0U) == 0xE0) {
        thirds_ += 1;
      } else if (after_blank_ && byte > ' ') {
        thirds_ += 3;
      }
      after_blank_ = byte <= ' ';
    }
  }
  [[nodiscard]] std::int64_t count() const { return thirds_ / 3; }

 private:
  std::int64_t thirds_ = 0;
  bool after_blank_ = true;
};

bool is_terminated(Framing framing, std::string_view event) {
  if (!event.ends_with('\n')) return framing != Framing::JsonLines && event.ends_with("\r\r");
  return framing == Framing::JsonLines || event.ends_with("\n\n") || event.ends_with("\n\r\n") ||
         event.size() <= 2;
}

/// Adds `more` to a count in `object`, if it is there.
std::string with_count_moved(std::string_view object, std::string_view key, std::int64_t more) {
  const std::string_view value = spans::member(object, key);
  const auto count = spans::integer_of(value);
  if (!count) return std::string(object);
  return spans::spliced(object, value, std::to_string(std::max<std::int64_t>(*count + more, 0)));
}

/// The engine has counted `spent` tokens of the answer as prompt.
std::string corrected_usage(std::string_view usage, std::int64_t spent) {
  std::string corrected = with_count_moved(usage, "prompt_tokens", -spent);
  corrected = with_count_moved(corrected, "completion_tokens", spent);
  const auto prompt = spans::integer_of(spans::member(corrected, "prompt_tokens"));
  const std::string_view cached =
      spans::member(spans::member(corrected, "prompt_tokens_details"), "cached_tokens");
  if (!prompt || spans::integer_of(cached).value_or(0) <= std::max<std::int64_t>(*prompt, 0)) {
    return corrected;
  }
  return spans::spliced(corrected, cached, std::to_string(*prompt));
}

}  // namespace

struct Answer::State {
  State(Api its_api, Framing its_framing) : api(its_api), framing(its_framing) {}

  void note(const EventParts& parts);
  void note_output(const EventParts& parts);
  EventIs take_after_switch(const EventParts& parts, std::string_view event, std::string& out);
  [[nodiscard]] std::string with_new_choice(const EventParts& parts, bool& says_nothing);
  [[nodiscard]] std::string as_first_attempt(std::string data, const EventParts& parts) const;
  [[nodiscard]] std::string own_event(std::string_view members) const;
  [[nodiscard]] std::string closing(std::string_view finish_reason, bool with_usage,
                                    std::size_t body_bytes) const;
  [[nodiscard]] std::expected<RestPlan, NoRest> plan(std::string_view body,
                                                     const Continuation& continuation) const;
  [[nodiscard]] bool has_role(std::uint8_t index) const {
    return ((roles >> (index % 64U)) & 1U) != 0;
  }

  Api api;
  Framing framing;
  bool has_tokens = false;
  bool opaque = false;  // the client has got what is not in `written`
  bool has_usage = false;
  bool ended = false;
  std::uint64_t roles = 0;  // a bit for each choice whose role the client has got
  std::int64_t finishes = 0;
  std::int64_t unfinished_tokens = 0;  // parts of a character that has not been sent
  std::optional<std::int64_t> prompt_tokens;
  Written written;
  LeastTokens least_tokens;
  std::string id;  // in JSON, as is `created`
  std::string created;
  std::string joined;

  /// Of an attempt after the first.
  struct Switched {
    Seam seam;
    std::int64_t spent = 0;
    bool wants_usage = false;
    std::size_t body_bytes = 0;
  };
  std::unique_ptr<Switched> switched;
};

/// The client has got this event.
void Answer::State::note(const EventParts& parts) {
  if (parts.is == EventIs::Tokens && !has_one_last_event(api)) ended = false;
  ended |= parts.is == EventIs::Last;
  opaque |= parts.opaque || parts.opens;
  has_tokens |= parts.opaque;
  if (!is_continuable(api)) return;
  if (id.empty() && parts.id.size() <= kEventNameBytesMax && parts.id.size() > 2) id = parts.id;
  if (created.empty() && parts.created.size() <= kEventNameBytesMax) created = parts.created;
  if (written.model.empty() && parts.model.size() <= kEventNameBytesMax) {
    written.model = parts.model;
  }
  if (parts.has_role) roles |= std::uint64_t{1} << (parts.index % 64U);
  finishes += parts.finishes;
  if (parts.is != EventIs::Idle) note_output(parts);
  if (parts.usage.empty()) return;
  has_usage |= parts.choice.empty() || parts.finishes > 0;
  spans::Scanner scan(parts.usage);
  scan.members([&](std::string_view key) {
    if (key == "prompt_tokens") prompt_tokens = spans::integer_of(scan.value());
    if (key != "completion_tokens") return;
    const std::int64_t counted = spans::integer_of(scan.value()).value_or(0);
    if (counted > unfinished_tokens) written.tokens = counted - unfinished_tokens;
  });
}

void Answer::State::note_output(const EventParts& parts) {
  if (parts.text.size() <= 2 && parts.reasoning.empty()) {
    if (parts.opaque) ++written.tokens;
    if (!parts.text.empty() && parts.finishes == 0) ++unfinished_tokens;
    return;
  }
  has_tokens = true;
  written.tokens += std::exchange(unfinished_tokens, 0);
  const std::size_t size = written.text.size() + written.reasoning.size();
  opaque |= parts.index != 0 || size + parts.text.size() + parts.reasoning.size() > kTextBytesMax;
  if (opaque) {
    ++written.tokens;
    std::string().swap(written.text);
    std::string().swap(written.reasoning);
    return;
  }
  const auto keep = [this](std::string_view value, std::string& kept) {
    const std::size_t before = kept.size();
    spans::append_text(value, kept);
    const std::string_view fresh = std::string_view(kept).substr(before);
    least_tokens.add(fresh);
    return fresh;
  };
  if (!parts.reasoning.empty()) {
    keep(parts.reasoning, written.reasoning);
    written.reasoning_key = parts.reasoning_key;
  }
  if (parts.text.size() > 2) {
    const bool is_blank = std::ranges::all_of(keep(parts.text, written.text), [](char c) {
      return static_cast<unsigned char>(c) <= ' ';
    });
    written.blank_tokens = is_blank ? written.blank_tokens + 1 : 0;
  }
  written.tokens = std::max(written.tokens + 1, least_tokens.count());
}

/// The event's data, with the text that is new and with a role only if the client has none.
std::string Answer::State::with_new_choice(const EventParts& parts, bool& says_nothing) {
  const bool is_completion = api == Api::Completions;
  const std::string_view old = is_completion ? parts.choice : parts.delta;
  if (old.empty()) return std::string(parts.data);
  const bool is_last = parts.finishes > 0 || parts.is == EventIs::Last;
  std::string fresh(old);
  bool has_output = parts.text.size() > 2 || !parts.reasoning.empty();
  bool has_lost = false;
  if (Seam& seam = switched->seam; seam.is_open() && parts.index == 0) {
    const std::string reasoning = seam.pass_reasoning(spans::text_of(parts.reasoning));
    const std::string its_text = spans::text_of(parts.text);
    const std::string text = seam.pass_text(its_text, is_last || parts.opaque);
    if (text != its_text) {
      fresh = spans::with_member(fresh, is_completion ? "text" : "content", spans::quote(text));
    }
    if (!parts.reasoning.empty()) {
      fresh = spans::with_member(fresh, parts.reasoning_key, spans::quote(reasoning));
    }
    has_lost = has_output;
    has_output = !text.empty() || !reasoning.empty();
  }
  const bool needs_role = api == Api::Chat && parts.has_role && !has_role(parts.index);
  // Ollama has the role in each event.
  if (api == Api::Chat && !needs_role && parts.has_role) {
    fresh = spans::without_member(fresh, "role");
    has_lost = true;
  }
  says_nothing = has_lost && !has_output && !needs_role && !is_last && !parts.opaque;
  return spans::spliced(parts.data, old, fresh);
}

std::string Answer::State::as_first_attempt(std::string data, const EventParts& parts) const {
  const std::int64_t spent = switched->spent;
  if (api == Api::OllamaChat) {
    if (parts.is != EventIs::Last) return data;
    return with_count_moved(with_count_moved(data, "prompt_eval_count", -spent), "eval_count",
                            spent);
  }
  if (!id.empty() && !parts.id.empty()) data = spans::with_member(data, "id", id);
  if (!created.empty() && !parts.created.empty()) {
    data = spans::with_member(data, "created", created);
  }
  if (parts.usage.empty()) return data;
  return spans::with_member(data, "usage", corrected_usage(parts.usage, spent));
}

EventIs Answer::State::take_after_switch(const EventParts& parts, std::string_view event,
                                         std::string& out) {
  if (ended) return EventIs::Idle;
  if (!parts.data.starts_with('{') ||
      (parts.opaque && parts.choice.empty() && parts.delta.empty())) {
    out += event;
    note(parts);
    return parts.is;
  }
  bool says_nothing = false;
  const std::string data = as_first_attempt(with_new_choice(parts, says_nothing), parts);
  if (switched->seam.has_stopped()) {
    out += closing("stop", switched->wants_usage, switched->body_bytes);
    ended = true;
    return EventIs::Last;
  }
  if (says_nothing) return parts.is;
  const std::string changed = framed(framing, data);
  out += changed;
  std::string unused;
  note(read_event(api, framing, changed, unused));
  return parts.is;
}

std::string Answer::State::own_event(std::string_view members) const {
  const auto or_else = [](const std::string& value, std::string_view other) {
    return value.empty() ? other : std::string_view(value);
  };
  const std::string_view model = or_else(written.model, R"("")");
  if (api == Api::OllamaChat) {
    return framed(framing, spans::filled(R"({"model":$,"created_at":$,$})", model,
                                         or_else(created, "null"), members));
  }
  return framed(
      framing,
      spans::filled(R"({"id":$,"object":"$","created":$,"model":$,$})", or_else(id, R"("")"),
                    api == Api::Chat ? "chat.completion.chunk" : "text_completion",
                    or_else(created, "0"), model, members));
}

/// `finish_reason`: empty if the client has one.
std::string Answer::State::closing(std::string_view finish_reason, bool with_usage,
                                   std::size_t body_bytes) const {
  const std::int64_t prompt =
      prompt_tokens.value_or(static_cast<std::int64_t>(body_bytes / kBytesPerPromptToken));
  if (api == Api::OllamaChat) {
    return own_event(spans::filled(R"("message":{"role":"assistant","content":""},"done":true,)"
                                   R"("done_reason":"$","prompt_eval_count":$,"eval_count":$)",
                                   finish_reason, prompt, written.tokens));
  }
  std::string events;
  if (!finish_reason.empty()) {
    events = own_event(
        spans::filled(R"("choices":[{"index":0,$,"logprobs":null,"finish_reason":"$"}])",
                      api == Api::Chat ? R"("delta":{})" : R"("text":"")", finish_reason));
  }
  if (with_usage && !has_usage) {
    events += own_event(spans::filled(
        R"("choices":[],"usage":{"prompt_tokens":$,"completion_tokens":$,"total_tokens":$})",
        prompt, written.tokens, prompt + written.tokens));
  }
  return events + framed(framing, "[DONE]");
}

std::expected<RestPlan, NoRest> Answer::State::plan(std::string_view body,
                                                    const Continuation& continuation) const {
  if (opaque || ended || finishes > 0) return std::unexpected(NoRest::NotContinuable);
  return plan_rest(api, body, written, continuation);
}

Answer::Answer(Api api, Framing framing) : state_(std::make_unique<State>(api, framing)) {}
Answer::~Answer() = default;

EventIs Answer::classify(std::string_view event) const {
  std::string joined;
  return read_event(state_->api, state_->framing, event, joined).is;
}

EventIs Answer::take(std::string_view event, std::string& out) {
  State& state = *state_;
  const EventParts parts = read_event(state.api, state.framing, event, state.joined);
  if (parts.is == EventIs::Error) return EventIs::Error;
  // The body has ended within this event. Whatever follows it must not be glued to it.
  const bool is_torn =
      !is_terminated(state.framing, event) && parts.is != EventIs::Last && !is_whole();
  if (is_torn && (parts.is == EventIs::Idle || parts.malformed)) return EventIs::Idle;
  if (state.switched) return state.take_after_switch(parts, event, out);
  out += event;
  if (is_torn) out += state.framing == Framing::JsonLines ? "\n" : "\n\n";
  state.note(parts);
  return parts.is;
}

bool Answer::has_tokens() const { return state_->has_tokens; }

bool Answer::is_whole() const { return state_->ended || state_->api == Api::Other; }

std::optional<std::string> Answer::closing_events(std::string_view body) const {
  const State& state = *state_;
  if (state.ended) return "";
  if (!is_continuable(state.api)) return std::nullopt;
  const Wishes wishes = wishes_of(state.api, body);
  if (state.finishes >= wishes.choices) return state.closing("", wishes.usage, body.size());
  if (state.opaque || wishes.choices > 1 || !wishes.budget ||
      state.written.tokens < *wishes.budget) {
    return std::nullopt;
  }
  return state.closing("length", wishes.usage, body.size());
}

std::expected<Answer::Rest, NoRest> Answer::rest(std::string_view body,
                                                 const Continuation& continuation) const {
  auto plan = state_->plan(body, continuation);
  if (!plan) return std::unexpected(plan.error());
  return Rest{std::move(plan->body)};
}

void Answer::switch_to(std::string_view body, const Continuation& continuation) {
  State& state = *state_;
  auto plan = state.plan(body, continuation);
  const bool has_got_nothing = !state.has_tokens && state.id.empty() && state.roles == 0;
  if (!plan || has_got_nothing) return;
  state.unfinished_tokens = 0;
  if (!plan->body) {
    state.written.reasoning.clear();
    state.written.tokens = 0;
    state.least_tokens = {};
    state.written.blank_tokens = 0;
  }
  const std::int64_t spent = plan->spent;
  state.switched =
      std::make_unique<State::Switched>(Seam(std::move(*plan), state.written.text), spent,
                                        wishes_of(state.api, body).usage, body.size());
}

std::string Answer::error_event(std::string_view code, std::string_view message) const {
  const Api api = state_->api;
  std::string data = error_body(api, 502, code, message);
  if (api == Api::Responses) {  // its own form, and `error` for the SDKs, which raise only that
    data = spans::filled(R"({"type":"error","code":$,"message":$,"param":null,$)",
                         spans::quote(code), spans::quote(message), data.substr(1));
  }
  const bool is_named = state_->framing == Framing::ServerSentEvents &&
                        (api == Api::Responses || api == Api::Messages);
  return (is_named ? "event: error\n" : "") + framed(state_->framing, data);
}

std::size_t Answer::kept_bytes() const {
  const State& state = *state_;
  return state.written.text.capacity() + state.written.reasoning.capacity() +
         state.joined.capacity() + (state.switched ? state.switched->seam.kept_bytes() : 0);
}

}  // namespace fettle::gateway
