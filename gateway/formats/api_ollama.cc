// Ollama's own chat.
#include "gateway/formats/asked_for.h"
#include "gateway/formats/chat_message.h"

namespace fettle::gateway {
namespace {

constexpr Dialect kOllamaDialect{.key = "ollama_chat",
                                 .title = "Ollama's chat",
                                 .path = "/api/chat",
                                 .options = "options",
                                 .prompt_tokens = "prompt_eval_count",
                                 .output_tokens = "eval_count",
                                 .takes_flags = false,
                                 .sampling = R"("options":{"num_predict":$,"temperature":0})",
                                 .thinks = R"(,"think":true)",
                                 .does_not_think = R"(,"think":false)",
                                 .tools = kChatTools,
                                 .schema = R"(,"format":$)",
                                 .logprobs = R"(,"logprobs":true)"};

class OllamaSplice final : public Splice {
 public:
  explicit OllamaSplice(const Joint& joint) : joint_(joint) {}

  std::optional<std::string> rewrite(const EventParts& parts) override {
    std::string data(parts.data);
    if (!parts.delta.empty()) {
      std::string fresh(parts.delta);
      const bool is_repeat =
          !keep_new_text(fresh, "content", parts, joint_.seam) && parts.has_token();
      if (is_repeat && !parts.ends_answer() && !parts.opaque && !parts.has_call) return "";
      data = spans::spliced(parts.data, parts.delta, fresh);
    }
    if (parts.is == EventIs::Last) data = ollama_chat_adapter().corrected_usage(data, joint_.spent);
    return framed(joint_.framing, data);
  }

 private:
  Joint joint_;
};

class OllamaAdapter final : public Adapter {
 public:
  OllamaAdapter() : Adapter(Api::OllamaChat, kOllamaDialect) {}

  std::string_view format_in(const AskedFor& asked) const override { return asked["format"]; }

  /// Ollama would drop messages until the rest fits its context, and keep only the begun answer.
  std::optional<Edits> with_answer(const AskedFor& asked, const Written& written,
                                   const method::Words& words) const override {
    auto edits = with_unfinished_message(asked, written, words);
    if (edits) asked.set(*edits, "truncate", "false");
    return edits;
  }

  std::unique_ptr<Splice> splice(const Joint& joint) const override {
    return std::make_unique<OllamaSplice>(joint);
  }

  std::string closing(Framing framing, const Transcript& transcript,
                      const Ending& ending) const override {
    return own_event(
        framing, transcript,
        spans::filled(R"("done":true,"done_reason":"$","prompt_eval_count":$,"eval_count":$)",
                      ending.why == Ending::Why::Budget ? "length" : "stop", ending.prompt_tokens,
                      transcript.counts.tokens));
  }

  std::string sign_of_life(Framing framing, const Transcript& transcript) const override {
    return own_event(framing, transcript, R"("done":false)");
  }

 private:
  EventIs decode(spans::Scanner& scan, EventParts& parts) const override {
    CommonMembers common;
    bool is_done = false;
    scan.members([&](std::string_view key) {
      if (key == "model") {
        parts.model = scan.value();
      } else if (key == "created_at") {
        parts.created = scan.value();
      } else if (key == "message") {
        read_chat_delta(scan, parts);
      } else if (key == "done") {
        is_done = scan.value() == "true";
      } else if (key == "done_reason") {
        parts.used_budget = scan.value() == R"("length")";
      } else {
        common.read(key, scan);
      }
    });
    if (common.failed || (!is_done && parts.delta.empty())) return common.other_event(parts);
    if (is_done) parts.usage = parts.data;
    return is_done ? EventIs::Last : EventIs::Tokens;
  }

  static std::string own_event(Framing framing, const Transcript& sent, std::string_view members) {
    return framed(
        framing,
        spans::filled(R"({"model":$,"created_at":$,"message":{"role":"assistant","content":""},$})",
                      or_else(sent.model, R"("")"), or_else(sent.created, "null"), members));
  }
};

}  // namespace

const Adapter& ollama_chat_adapter() {
  static const OllamaAdapter adapter;
  return adapter;
}

}  // namespace fettle::gateway
