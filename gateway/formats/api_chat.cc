// OpenAI's chat and completions, whose events differ only in the place of the text.
#include "gateway/formats/asked_for.h"
#include "gateway/formats/chat_message.h"

namespace fettle::gateway {
namespace {

constexpr std::string_view kChatUsage = R"(,"stream_options":{"include_usage":true})";

constexpr Dialect kChatDialect{
    .key = "chat",
    .title = "chat",
    .path = "/v1/chat/completions",
    .tools = kChatTools,
    .schema =
        R"(,"response_format":{"type":"json_schema","json_schema":{"name":"days","schema":$}})",
    .logprobs = R"(,"logprobs":true)",
    .usage = kChatUsage};

constexpr Dialect kCompletionsDialect{.key = "completions",
                                      .title = "completions",
                                      .path = "/v1/completions",
                                      .takes_flags = false,
                                      .question = R"("prompt":$)",
                                      .logprobs = R"(,"logprobs":1)",
                                      .usage = kChatUsage};

void read_choice(spans::Scanner& scan, EventParts& parts, CommonMembers& common) {
  const char* const begin = scan.position();
  parts.opaque |= !parts.item.empty();
  scan.members([&](std::string_view key) {
    if (key == "delta") {
      read_chat_delta(scan, parts);
    } else if (key == "text") {
      read_chat_text(scan, parts);
    } else if (key == "index") {
      const std::string_view index = scan.value();
      if (index == "0") return;
      parts.index = static_cast<std::uint8_t>(spans::integer_of(index).value_or(0));
    } else if (key == "finish_reason") {
      const std::string_view reason = scan.value();
      if (reason.size() <= 2 || reason.front() != '"') return;
      common.failed |= is_failure_reason(reason);
      parts.used_budget |= reason == R"("length")";
      ++parts.finishes;
    }
  });
  parts.item = {begin, scan.position()};
}

class ChatSplice final : public Splice {
 public:
  ChatSplice(const Adapter& adapter, const Joint& joint) : adapter_(adapter), joint_(joint) {}

  std::optional<std::string> rewrite(const EventParts& parts) override {
    const Transcript& sent = joint_.transcript;
    std::string data = with_new_choice(parts);
    if (data.empty()) return "";
    if (!sent.id.empty() && !parts.id.empty()) data = spans::with_member(data, "id", sent.id);
    if (!sent.created.empty() && !parts.created.empty()) {
      data = spans::with_member(data, "created", sent.created);
    }
    if (!parts.usage.empty()) {
      data = spans::with_member(data, "usage", adapter_.corrected_usage(parts.usage, joint_.spent));
    }
    return framed(joint_.framing, data);
  }

 private:
  /// With the text that is new, and a role only if the client has none. Empty: nothing is left.
  std::string with_new_choice(const EventParts& parts) {
    const bool is_chat = adapter_.api == Api::Chat;
    const std::string_view old = is_chat ? parts.delta : parts.item;
    if (old.empty()) return std::string(parts.data);
    std::string fresh(old);
    const bool has_output = keep_new_text(fresh, is_chat ? "content" : "text", parts, joint_.seam);
    const bool needs_role = parts.has_role && !joint_.transcript.has_role(parts.index);
    if (parts.has_role && !needs_role) fresh = spans::without_member(fresh, "role");
    const bool says_more = needs_role || parts.ends_answer() || parts.opaque || parts.has_call;
    if ((parts.has_token() || parts.has_role) && !has_output && !says_more) return "";
    return spans::spliced(parts.data, old, fresh);
  }

  const Adapter& adapter_;
  Joint joint_;
};

class ChatAdapter final : public Adapter {
 public:
  using Adapter::Adapter;

  std::string_view format_in(const AskedFor& asked) const override {
    return asked["response_format"];
  }

  std::optional<Edits> with_answer(const AskedFor& asked, const Written& written,
                                   const method::Words& words) const override {
    if (api == Api::Chat) return with_unfinished_message(asked, written, words);
    std::string_view prompt = asked["prompt"];
    if (prompt.starts_with('[')) prompt = spans::last_item(prompt);
    if (!prompt.starts_with('"')) return std::nullopt;
    return Edits(asked.body)
        .replace(prompt.substr(prompt.size() - 1), spans::quote(written.text).substr(1));
  }

  std::unique_ptr<Splice> splice(const Joint& joint) const override {
    return std::make_unique<ChatSplice>(*this, joint);
  }

  std::string closing(Framing framing, const Transcript& transcript,
                      const Ending& ending) const override {
    std::string events;
    if (ending.why != Ending::Why::Finished) {
      events =
          own_event(framing, transcript,
                    empty_choice(ending.why == Ending::Why::Stop ? R"("stop")" : R"("length")"));
    }
    if (ending.wants_usage && !transcript.counts.has_usage) {
      const std::int64_t tokens = transcript.counts.tokens;
      events += own_event(
          framing, transcript,
          spans::filled(
              R"("choices":[],"usage":{"prompt_tokens":$,"completion_tokens":$,"total_tokens":$})",
              ending.prompt_tokens, tokens, ending.prompt_tokens + tokens));
    }
    return events + framed(framing, "[DONE]");
  }

  std::string sign_of_life(Framing framing, const Transcript& transcript) const override {
    return own_event(framing, transcript, empty_choice("null"));
  }

 private:
  EventIs decode(spans::Scanner& scan, EventParts& parts) const override {
    CommonMembers common;
    bool has_choices = false;
    scan.members([&](std::string_view key) {
      if (key == "id") {
        parts.id = scan.value();
      } else if (key == "created") {
        parts.created = scan.value();
      } else if (key == "model") {
        parts.model = scan.value();
      } else if (key == "choices") {
        has_choices = true;
        scan.items([&] { read_choice(scan, parts, common); });
      } else if (key == "usage") {
        if (const auto usage = scan.value(); usage.starts_with('{')) parts.usage = usage;
      } else {
        common.read(key, scan);
      }
    });
    if (common.failed || !has_choices) return common.other_event(parts);
    if (parts.has_token() || parts.has_call || parts.opaque || parts.finishes > 0) {
      return EventIs::Tokens;
    }
    if (parts.item.empty()) return parts.usage.empty() ? EventIs::Idle : EventIs::Tokens;
    // An empty text is a token that is only part of a character.
    return parts.has_role || parts.text.empty() ? EventIs::Idle : EventIs::Tokens;
  }

  [[nodiscard]] std::string empty_choice(std::string_view finish_reason) const {
    return spans::filled(R"("choices":[{"index":0,$,"logprobs":null,"finish_reason":$}])",
                         api == Api::Chat ? R"("delta":{})" : R"("text":"")", finish_reason);
  }

  [[nodiscard]] std::string own_event(Framing framing, const Transcript& sent,
                                      std::string_view members) const {
    return framed(
        framing,
        spans::filled(R"({"id":$,"object":"$","created":$,"model":$,$})", or_else(sent.id, R"("")"),
                      api == Api::Chat ? "chat.completion.chunk" : "text_completion",
                      or_else(sent.created, "0"), or_else(sent.model, R"("")"), members));
  }
};

}  // namespace

const Adapter& chat_adapter() {
  static const ChatAdapter adapter(Api::Chat, kChatDialect);
  return adapter;
}

const Adapter& completions_adapter() {
  static const ChatAdapter adapter(Api::Completions, kCompletionsDialect);
  return adapter;
}

}  // namespace fettle::gateway
