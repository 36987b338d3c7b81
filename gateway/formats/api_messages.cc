// Anthropic's Messages.
#include "gateway/formats/asked_for.h"
#include "gateway/formats/block_splice.h"

namespace fettle::gateway {
namespace {

constexpr Dialect kMessagesDialect{
    .key = "messages",
    .title = "messages",
    .path = "/v1/messages",
    .stop = "stop_sequences",
    .prompt_tokens = "input_tokens",
    .output_tokens = "output_tokens",
    .tools = R"(,"tools":[{$,"input_schema":$}])",
    .schema = R"(,"output_config":{"format":{"type":"json_schema","schema":$}})"};

/// Reads a block, or the delta of a block or of the message. Returns its type.
std::string_view read_message_part(spans::Scanner& scan, EventParts& parts, CommonMembers& common) {
  std::string_view type;
  const char* const begin = scan.position();
  scan.members([&](std::string_view key) {
    const std::string_view value = scan.value();
    if (value.size() <= 2 || value.front() != '"') return;
    if (key == "type") {
      type = value;
    } else if (key == "text") {
      parts.text = value;
    } else if (key == "thinking") {
      parts.reasoning = value;
    } else if (key == "stop_reason") {
      parts.finishes = 1;
      parts.used_budget = value == R"("max_tokens")";
      common.failed |= is_failure_reason(value);
    }
  });
  parts.item = {begin, scan.position()};
  return type;
}

BlockKind message_block_kind(std::string_view type) {
  if (type == R"("text")") return BlockKind::Text;
  if (type == R"("thinking")" || type == R"("redacted_thinking")") return BlockKind::Reasoning;
  return type == R"("tool_use")" ? BlockKind::Call : BlockKind::Other;
}

void end_message_block(const Block& block, NamedEvents& events) {
  const std::string_view index = or_else(block.name.index, "0");
  // Clients send the block back in their next request, where it needs this member.
  if (block.kind == BlockKind::Reasoning && spans::member(block.start, "signature").empty()) {
    events.add(spans::filled(R"({"type":"content_block_delta","index":$,)"
                             R"("delta":{"type":"signature_delta","signature":""}})",
                             index));
  }
  events.add(spans::filled(R"({"type":"content_block_stop","index":$})", index));
}

class MessagesSplice final : public BlockSplice {
 public:
  using BlockSplice::BlockSplice;

 private:
  std::string moved_to(const Block& block, std::string data,
                       const EventParts& parts) const override {
    // The text must not end before the reasoning, which llama.cpp leaves open.
    if (parts.step == BlockStep::End && block.kind == BlockKind::Text) return "";
    return spans::with_member(data, "index", or_else(block.name.index, "0"));
  }

  void end_block(const Block& block, NamedEvents& events) const override {
    end_message_block(block, events);
  }

  std::string ending(const EventParts& parts) const override {
    if (parts.usage.empty()) return std::string(parts.data);
    return spans::spliced(parts.data, parts.usage,
                          messages_adapter().corrected_usage(parts.usage, joint.spent));
  }
};

class MessagesAdapter final : public Adapter {
 public:
  MessagesAdapter() : Adapter(Api::Messages, kMessagesDialect) {}

  bool is_aborted(std::string_view response) const override {
    const std::string_view reason = spans::member(response, "stop_reason");
    return spans::member(response, "type") == R"("message")" &&
           (!spans::is_set(reason) || reason == R"("abort")");
  }

  std::string_view format_in(const AskedFor& asked) const override {
    return asked.has("output_format") ? asked["output_format"]
                                      : spans::member(asked["output_config"], "format");
  }

  std::optional<Edits> with_answer(const AskedFor& asked, const Written& written,
                                   const method::Words& /*words*/) const override {
    const AskedFor::LastItem& last = asked.last_item("messages");
    if (!last.whole.starts_with('{') || last.role == R"("assistant")") return std::nullopt;
    std::string content = spans::quote(written.text);
    if (!written.reasoning.empty()) {
      content = spans::filled(
          R"([{"type":"thinking","thinking":$,"signature":""}$])", spans::quote(written.reasoning),
          written.text.empty() ? "" : spans::filled(R"(,{"type":"text","text":$})", content));
    }
    return Edits(asked.body)
        .insert_after(last.whole, spans::filled(R"(,{"role":"assistant","content":$})", content));
  }

  std::unique_ptr<Splice> splice(const Joint& joint) const override {
    return std::make_unique<MessagesSplice>(joint);
  }

  std::string closing(Framing framing, const Transcript& transcript,
                      const Ending& ending) const override {
    NamedEvents events(framing, transcript);
    if (ending.why != Ending::Why::Finished) {
      for (const Block& block : transcript.blocks) {
        if (block.is_open) end_message_block(block, events);
      }
      const bool stops = ending.why == Ending::Why::Stop;
      events.add(
          spans::filled(R"({"type":"message_delta","delta":{"stop_reason":"$","stop_sequence":$},)"
                        R"("usage":{"output_tokens":$}})",
                        stops ? "stop_sequence" : "max_tokens",
                        stops ? spans::quote(ending.stop) : "null", transcript.counts.tokens));
    }
    events.add(R"({"type":"message_stop"})");
    return events.bytes;
  }

  std::string sign_of_life(Framing framing, const Transcript& transcript) const override {
    NamedEvents events(framing, transcript);
    events.add(R"({"type":"ping"})");
    return events.bytes;
  }

  std::string error_event(Framing framing, const Transcript& transcript, std::string_view code,
                          std::string_view message) const override {
    NamedEvents events(framing, transcript);
    events.add(error_body(api, 502, code, message));
    return events.bytes;
  }

 private:
  EventIs decode(spans::Scanner& scan, EventParts& parts) const override {
    CommonMembers common;
    std::string_view inner;  // the type of the block or the delta
    scan.members([&](std::string_view key) {
      if (key == "index") {
        parts.block_index = scan.value();
      } else if (key == "delta" || key == "content_block") {
        inner = read_message_part(scan, parts, common);
      } else if (key == "usage") {
        parts.usage = scan.value();
      } else if (key == "message") {
        scan.members([&](std::string_view name) {
          if (name == "model") parts.model = scan.value();
          if (name == "usage") parts.usage = scan.value();
        });
      } else {
        common.read(key, scan);
      }
    });
    if (common.failed) return EventIs::Error;
    if (common.type == R"("content_block_delta")") {
      const bool signs = inner == R"("signature_delta")";
      parts.step = signs ? BlockStep::PartEnd : BlockStep::Delta;
      parts.has_call = inner == R"("input_json_delta")";
      parts.opaque =
          inner != R"("text_delta")" && inner != R"("thinking_delta")" && !signs && !parts.has_call;
    } else if (common.type == R"("content_block_start")") {
      parts.step = BlockStep::Start;
      parts.kind = message_block_kind(inner);
      parts.has_call = parts.kind == BlockKind::Call;
      parts.opaque = parts.kind == BlockKind::Other || parts.has_token();
    } else if (common.type == R"("content_block_stop")") {
      parts.step = BlockStep::End;
    } else if (common.type == R"("message_start")") {
      parts.step = BlockStep::Opening;
      return EventIs::Idle;
    } else if (common.type == R"("message_stop")") {
      return EventIs::Last;
    } else if (common.type == R"("message_delta")") {
      parts.breaks_off = parts.finishes == 0;
    } else {
      return common.other_event(parts);
    }
    return EventIs::Tokens;
  }
};

}  // namespace

const Adapter& messages_adapter() {
  static const MessagesAdapter adapter;
  return adapter;
}

}  // namespace fettle::gateway
