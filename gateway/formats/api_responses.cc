// OpenAI's Responses. Its blocks are called items.
#include <algorithm>
#include <span>

#include "gateway/formats/asked_for.h"
#include "gateway/formats/block_splice.h"

namespace fettle::gateway {
namespace {

constexpr Dialect kResponsesDialect{
    .key = "responses",
    .title = "responses",
    .path = "/v1/responses",
    .stop = "",
    .prompt_tokens = "input_tokens",
    .output_tokens = "output_tokens",
    .sampling = R"("max_output_tokens":$,"temperature":0,"store":false)",
    .question = R"("input":[{"role":"user","content":$}])",
    .tools = R"(,"tools":[{"type":"function",$,"parameters":$}])",
    .schema = R"(,"text":{"format":{"type":"json_schema","name":"days","schema":$}})"};

struct ResponseEventType {
  std::string_view type;
  BlockStep step;
  BlockKind kind = BlockKind::Other;
  bool is_summary = false;
};
/// The frequent ones come first.
constexpr ResponseEventType kResponseEventTypes[] = {
    {R"("response.output_text.delta")", BlockStep::Delta, BlockKind::Text},
    {R"("response.reasoning_text.delta")", BlockStep::Delta, BlockKind::Reasoning},
    {R"("response.function_call_arguments.delta")", BlockStep::Delta, BlockKind::Call},
    {R"("response.reasoning_summary_text.delta")", BlockStep::Delta, BlockKind::Reasoning, true},
    {R"("response.custom_tool_call_input.delta")", BlockStep::Delta, BlockKind::Call},
    {R"("response.created")", BlockStep::Opening},
    {R"("response.queued")", BlockStep::Opening},
    {R"("response.in_progress")", BlockStep::Opening},
    {R"("response.output_item.added")", BlockStep::Start},
    {R"("response.content_part.added")", BlockStep::PartStart},
    {R"("response.reasoning_part.added")", BlockStep::PartStart},
    {R"("response.reasoning_summary_part.added")", BlockStep::PartStart},
    {R"("response.output_text.done")", BlockStep::PartEnd},
    {R"("response.reasoning_text.done")", BlockStep::PartEnd},
    {R"("response.reasoning_summary_text.done")", BlockStep::PartEnd},
    {R"("response.function_call_arguments.done")", BlockStep::PartEnd, BlockKind::Call},
    {R"("response.custom_tool_call_input.done")", BlockStep::PartEnd, BlockKind::Call},
    {R"("response.content_part.done")", BlockStep::PartEnd},
    {R"("response.reasoning_part.done")", BlockStep::PartEnd},
    {R"("response.reasoning_summary_part.done")", BlockStep::PartEnd},
    {R"("response.output_item.done")", BlockStep::End}};

BlockKind item_kind(std::string_view type) {
  if (type == R"("message")") return BlockKind::Text;
  if (type == R"("reasoning")") return BlockKind::Reasoning;
  const bool is_call = type == R"("function_call")" || type == R"("custom_tool_call")";
  return is_call ? BlockKind::Call : BlockKind::Other;
}

/// `arguments` is a JSON string that holds JSON.
bool breaks_off(std::string_view arguments) {
  const std::string text = spans::text_of(arguments);
  return text.starts_with('{') && spans::Scanner(text).value().empty();
}

void read_item(spans::Scanner& scan, EventParts& parts) {
  const char* const begin = scan.position();
  scan.members([&](std::string_view key) {
    if (key == "type") parts.kind = item_kind(scan.value());
    if (key == "arguments") parts.breaks_off = breaks_off(scan.value());
    // llama.cpp gives a call no id of its own.
    if (key == "id" || (key == "call_id" && parts.block_id.empty())) parts.block_id = scan.value();
  });
  parts.item = {begin, scan.position()};
}

void read_response(spans::Scanner& scan, EventParts& parts) {
  const char* const begin = scan.position();
  scan.members([&](std::string_view key) {
    if (key == "id") parts.id = scan.value();
    if (key == "created_at") parts.created = scan.value();
    if (key == "model") parts.model = scan.value();
    if (key == "usage") parts.usage = scan.value();
    if (key == "status") parts.used_budget = scan.value() == R"("incomplete")";
  });
  parts.item = {begin, scan.position()};
}

/// The members of an event that name the text of `block`.
std::string with_place_of(const Block& block, std::string data) {
  const auto set = [&](std::string_view key, std::string_view value) {
    if (!value.empty()) data = spans::with_member(data, key, value);
  };
  set("item_id", block.name.id);
  set("output_index", block.name.index);
  set(block.is_summary ? "summary_index" : "content_index", block.part_index);
  return data;
}

std::string whole_part(const Block& block) {
  std::string_view part =
      block.is_summary ? R"({"type":"summary_text"})" : R"({"type":"reasoning_text"})";
  if (block.kind == BlockKind::Text) {
    const bool is_complete = !spans::member(block.part, "annotations").empty();
    part = is_complete ? std::string_view(block.part)
                       : R"({"type":"output_text","annotations":[],"logprobs":[]})";
  }
  return spans::with_member(part, "text", spans::quote(block.text));
}

std::string whole_item(const Block& block) {
  if (!block.is_open && !block.end.empty()) return block.end;
  std::string item = spans::with_member(block.start, block.is_summary ? "summary" : "content",
                                        spans::filled("[$]", whole_part(block)));
  if (!spans::is_set(spans::member(item, "status"))) return item;
  return spans::with_member(item, "status", R"("completed")");
}

/// With commas between them.
std::string whole_items(std::span<const Block> blocks) {
  std::string items;
  for (const Block& block : blocks)
    items.append(items.empty() ? "" : ",").append(whole_item(block));
  return items;
}

/// `step`: `delta` or `done`.
std::string text_event(const Block& block, std::string_view step, std::string_view member) {
  const bool is_text = block.kind == BlockKind::Text;
  const char* const reasoning = block.is_summary ? "reasoning_summary" : "reasoning";
  return with_place_of(
      block, spans::filled(R"({"type":"response.$_text.$",$$})", is_text ? "output" : reasoning,
                           step, member, is_text ? R"(,"logprobs":[])" : ""));
}

void end_item(const Block& block, NamedEvents& events) {
  events.add(text_event(block, "done", R"("text":)" + spans::quote(block.text)));
  if (!block.part.empty()) {
    events.add(with_place_of(
        block,
        spans::filled(R"({"type":"response.$_part.done","part":$})",
                      block.is_summary ? "reasoning_summary" : "content", whole_part(block))));
  }
  const std::string done =
      spans::filled(R"({"type":"response.output_item.done","item":$})", whole_item(block));
  events.add(block.name.index.empty() ? done
                                      : spans::with_member(done, "output_index", block.name.index));
}

class ResponsesSplice final : public BlockSplice {
 public:
  using BlockSplice::BlockSplice;

 private:
  std::string moved_to(const Block& block, std::string data,
                       const EventParts& parts) const override {
    return parts.has_token() ? with_place_of(block, std::move(data)) : "";
  }

  void end_block(const Block& block, NamedEvents& events) const override {
    end_item(block, events);
  }

  std::string ending(const EventParts& parts) const override {
    if (parts.item.empty()) return std::string(parts.data);
    const Transcript& sent = joint.transcript;
    std::string response = with_count_moved(parts.item, "max_output_tokens", joint.spent);
    const auto set = [&](std::string_view key, std::string_view value) {
      if (!value.empty()) response = spans::with_member(response, key, value);
    };
    set("id", sent.id);
    set("created_at", sent.created);
    set("usage", responses_adapter().corrected_usage(parts.usage, joint.spent));
    set("output", output_with(spans::member(parts.item, "output")));
    return spans::spliced(parts.data, parts.item, spans::without_member(response, "output_text"));
  }

  /// The client's items, and those of the peer that follow the one that it has continued.
  [[nodiscard]] std::string output_with(std::string_view of_peer) const {
    const auto own = std::span(joint.transcript.blocks).first(inherited);
    std::string items = whole_items(own);
    bool may_be_own = joint.continues;
    spans::Scanner scan(of_peer);
    scan.items([&] {
      const std::string_view item = scan.value();
      const BlockKind kind = item_kind(spans::member(item, "type"));
      const bool is_own = may_be_own && (kind == own.back().kind || kind == BlockKind::Reasoning);
      may_be_own = is_own && kind != own.back().kind;
      // Ollama 0.33 lists its message after the calls that followed it.
      if (is_own || is_continued(spans::member(item, "id"))) return;
      items.append(items.empty() ? "" : ",").append(item);
    });
    return spans::filled("[$]", items);
  }
};

class ResponsesAdapter final : public Adapter {
 public:
  ResponsesAdapter() : Adapter(Api::Responses, kResponsesDialect) {}

  std::string_view format_in(const AskedFor& asked) const override {
    return spans::member(asked["text"], "format");
  }

  bool is_aborted(std::string_view response) const override {
    return spans::member(response, "status") == R"("cancelled")";
  }

  /// vLLM continues a last item by its status.
  std::optional<Edits> with_answer(const AskedFor& asked, const Written& written,
                                   const method::Words& words) const override {
    std::string items;
    if (!written.reasoning.empty()) {
      items = spans::filled(R"(,{"type":"reasoning","id":"rs_0","summary":[],$)"
                            R"("content":[{"type":"reasoning_text","text":$}]})",
                            written.text.empty() ? R"("status":"incomplete",)" : "",
                            spans::quote(written.reasoning));
    }
    if (!items.empty() && words.contains(method::kSealed)) {
      items.insert(items.size() - 1, R"(,"encrypted_content":)" + spans::quote(written.reasoning));
    }
    if (!written.text.empty()) {
      items += spans::filled(
          R"(,{"type":"message","id":"msg_0","role":"assistant","status":"incomplete",)"
          R"("content":[{"type":"output_text","text":$,"annotations":[]}]})",
          spans::quote(written.text));
    }
    const std::string_view input = asked["input"];
    if (input.starts_with('"')) {
      return Edits(asked.body)
          .replace(input.substr(0, 0), R"([{"role":"user","content":)")
          .insert_after(input, "}" + items + "]");
    }
    const AskedFor::LastItem& last = asked.last_item("input");
    const BlockKind kind = item_kind(last.type);
    const bool is_the_models =
        last.role == R"("assistant")" || kind == BlockKind::Reasoning || kind == BlockKind::Call;
    if (!last.whole.starts_with('{') || is_the_models) return std::nullopt;
    return Edits(asked.body).insert_after(last.whole, items);
  }

  std::unique_ptr<Splice> splice(const Joint& joint) const override {
    return std::make_unique<ResponsesSplice>(joint);
  }

  /// Only the budget ends it early: its finish is its last event, and it has no stop sequences.
  std::string closing(Framing framing, const Transcript& transcript,
                      const Ending& ending) const override {
    NamedEvents events(framing, transcript);
    for (const Block& block : transcript.blocks) {
      if (block.is_open) end_item(block, events);
    }
    std::string response(or_else(transcript.opening, "{}"));
    const auto set = [&](std::string_view key, std::string_view value) {
      response = spans::with_member(response, key, value);
    };
    const std::int64_t tokens = transcript.counts.tokens;
    set("status", R"("incomplete")");
    set("incomplete_details", R"({"reason":"max_output_tokens"})");
    set("output", spans::filled("[$]", whole_items(transcript.blocks)));
    set("usage", spans::filled(R"({"input_tokens":$,"output_tokens":$,"total_tokens":$})",
                               ending.prompt_tokens, tokens, ending.prompt_tokens + tokens));
    events.add(spans::filled(R"({"type":"response.incomplete","response":$})", response));
    return events.bytes;
  }

  /// Typed SDKs fail at an event that they do not know, or that lacks its sequence number. The held
  /// events have the next numbers, so it repeats the last one.
  std::string sign_of_life(Framing framing, const Transcript& transcript) const override {
    std::string data = spans::filled(R"({"type":"response.in_progress","response":$})",
                                     or_else(transcript.opening, "{}"));
    if (!transcript.blocks.empty()) {
      const Block& block = transcript.blocks.back();
      if (transcript.counts.opaque || transcript.counts.between_blocks) return "";
      data = text_event(block, "delta", R"("delta":"")");
    }
    if (const auto sequence = transcript.counts.sequence) {
      data = spans::with_member(data, "sequence_number", std::to_string(*sequence));
    }
    NamedEvents events(framing, {});
    events.add(data);
    return events.bytes;
  }

  /// In its own form, and with `error` for the SDKs, which raise only that.
  std::string error_event(Framing framing, const Transcript& transcript, std::string_view code,
                          std::string_view message) const override {
    NamedEvents events(framing, transcript);
    events.add(spans::filled(R"({"type":"error","code":$,"message":$,"param":null,$)",
                             spans::quote(code), spans::quote(message),
                             error_body(api, 502, code, message).substr(1)));
    return events.bytes;
  }

 private:
  EventIs decode(spans::Scanner& scan, EventParts& parts) const override {
    CommonMembers common;
    scan.members([&](std::string_view key) {
      if (key == "delta") {
        parts.delta = scan.value();
      } else if (key == "item_id") {
        parts.block_id = scan.value();
      } else if (key == "output_index") {
        parts.block_index = scan.value();
      } else if (key == "content_index" || key == "summary_index") {
        parts.part_index = scan.value();
      } else if (key == "sequence_number") {
        parts.sequence = scan.value();
      } else if (key == "arguments") {
        parts.breaks_off = breaks_off(scan.value());
      } else if (key == "item") {
        read_item(scan, parts);
      } else if (key == "part") {
        parts.item = scan.value();
      } else if (key == "response") {
        read_response(scan, parts);
      } else {
        common.read(key, scan);
      }
    });
    const std::string_view type = common.type;
    if (common.failed || type == R"("response.failed")") return EventIs::Error;
    const auto* const known =
        std::ranges::find(kResponseEventTypes, type, &ResponseEventType::type);
    if (known != std::end(kResponseEventTypes)) return decode_as(*known, parts);
    if (type == R"("response.completed")" || type == R"("response.incomplete")")
      return is_aborted(parts.item) ? EventIs::Aborted : EventIs::Last;
    if (!parts.block_index.empty() || !parts.block_id.empty()) parts.step = BlockStep::Delta;
    return common.other_event(parts);
  }

  static EventIs decode_as(const ResponseEventType& known, EventParts& parts) {
    parts.step = known.step;
    if (known.step == BlockStep::Opening) return EventIs::Idle;
    parts.is_summary = known.is_summary;
    parts.breaks_off = parts.breaks_off && known.step > BlockStep::Delta;
    parts.has_call = known.kind == BlockKind::Call || parts.kind == BlockKind::Call;
    parts.opaque = known.step == BlockStep::Start && parts.kind == BlockKind::Other;
    if (parts.delta.size() > 2 && parts.delta.front() == '"') {
      if (known.kind == BlockKind::Text) parts.text = parts.delta;
      if (known.kind == BlockKind::Reasoning) parts.reasoning = parts.delta;
    }
    return EventIs::Tokens;
  }
};

}  // namespace

const Adapter& responses_adapter() {
  static const ResponsesAdapter adapter;
  return adapter;
}

}  // namespace fettle::gateway
