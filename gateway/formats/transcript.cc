#include "gateway/formats/transcript.h"

#include <algorithm>
#include <utility>

#include "gateway/formats/json_spans.h"

namespace fettle::gateway {
namespace {

constexpr std::size_t kEventNameBytesMax = 1024;  // of an id or a model

/// A lower bound of the tokens in a text, for events that hold several: tokenizers split before
/// each word, and a token has fewer than three Chinese characters on average.
void count_least_tokens(std::string_view text, Transcript::Counts& counts) {
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xF0U) == 0xE0) {
      counts.least_thirds += 1;
    } else if (counts.after_blank && byte > ' ') {
      counts.least_thirds += 3;
    }
    counts.after_blank = byte <= ' ';
  }
}

}  // namespace

void Transcript::note(const EventParts& parts) {
  note_identity(parts);
  counts.ended |= parts.is == EventIs::Last;
  counts.finishes += parts.finishes;
  if (!parts.sequence.empty()) counts.sequence = spans::integer_of(parts.sequence);
  if (!parts.usage.empty()) counts.has_usage |= parts.item.empty() || parts.finishes > 0;
  if (parts.is == EventIs::Idle) return;
  if (parts.opaque || parts.has_call) counts.opaque = counts.has_tokens = true;
  if (parts.step != BlockStep::None && parts.step != BlockStep::Delta) note_frame(parts);
  if (parts.has_token()) return note_token(parts);
  if (parts.opaque || parts.has_call) ++counts.tokens;
  if (!parts.text.empty() && parts.finishes == 0) ++counts.unfinished_tokens;
}

void Transcript::note_identity(const EventParts& parts) {
  if (id.empty() && parts.id.size() <= kEventNameBytesMax && parts.id.size() > 2) id = parts.id;
  const auto keep_first = [](std::string& kept, std::string_view value) {
    if (kept.empty() && !value.empty() && value.size() <= kEventNameBytesMax) kept = value;
  };
  keep_first(created, parts.created);
  keep_first(model, parts.model);
  if (parts.step == BlockStep::Opening && opening.empty()) opening = parts.item;
  if (parts.has_role) counts.roles |= std::uint64_t{1} << (parts.index % 64U);
  counts.is_open |= !id.empty() || parts.has_role || parts.step == BlockStep::Opening;
}

void Transcript::note_usage(const Usage& usage) {
  if (usage.prompt) counts.prompt_tokens = usage.prompt;
  if (usage.output > counts.unfinished_tokens) {
    counts.tokens = usage.output - counts.unfinished_tokens;
  }
}

void Transcript::note_frame(const EventParts& parts) {
  counts.between_blocks = true;
  Block* const block = parts.step == BlockStep::Start ? add_block(parts.kind) : named_block(parts);
  if (block == nullptr || block->kind == BlockKind::Call) return;
  if (parts.step == BlockStep::Start) {
    block->name = {std::string(parts.block_index), std::string(parts.block_id)};
    block->start = parts.item;
  } else if (parts.step == BlockStep::PartStart && !block->text.empty()) {
    counts.opaque = true;
  } else if (parts.step == BlockStep::PartStart) {
    block->part = parts.item;
  } else if (parts.step == BlockStep::End) {
    block->is_open = false;
    block->end = parts.item;
  }
}

void Transcript::note_token(const EventParts& parts) {
  counts.has_tokens = true;
  counts.between_blocks = false;
  counts.tokens += std::exchange(counts.unfinished_tokens, 0) + 1;
  counts.overflowed |=
      counts.text_bytes + parts.text.size() + parts.reasoning.size() > kTextBytesMax;
  counts.opaque |= parts.index != 0 || counts.overflowed;
  if (parts.index != 0 || counts.overflowed) return;
  if (!parts.reasoning.empty()) {
    append(BlockKind::Reasoning, parts.reasoning, parts);
    reasoning_key_ = parts.reasoning_key;
  }
  if (parts.has_text()) {
    const bool is_blank =
        std::ranges::all_of(append(BlockKind::Text, parts.text, parts),
                            [](char c) { return static_cast<unsigned char>(c) <= ' '; });
    counts.blank_tokens = is_blank ? counts.blank_tokens + 1 : 0;
  }
  counts.tokens = std::max(counts.tokens, counts.least_thirds / 3);
}

std::string_view Transcript::append(BlockKind kind, std::string_view value,
                                    const EventParts& parts) {
  Block* block = nullptr;
  if (parts.step != BlockStep::None) {
    block = named_block(parts);
  } else {
    const bool goes_on = blocks.size() > abandoned_ && blocks.back().kind == kind;
    block = goes_on ? &blocks.back() : add_block(kind);
  }
  if (block == nullptr || block->kind != kind || !block->is_open) {
    counts.opaque = true;
    return {};
  }
  const std::size_t before = block->text.size();
  if (before == 0) {
    block->part_index = parts.part_index;
    block->is_summary = parts.is_summary;
  }
  spans::append_text(value, block->text);
  const std::string_view fresh = std::string_view(block->text).substr(before);
  counts.text_bytes += fresh.size();
  count_least_tokens(fresh, counts);
  return fresh;
}

Block* Transcript::add_block(BlockKind kind) {
  if (blocks.size() < kBlocksMax) return &blocks.emplace_back(Block{.kind = kind});
  counts.opaque = counts.overflowed = true;
  return nullptr;
}

Block* Transcript::named_block(const EventParts& parts) {
  const auto found = std::find_if(blocks.rbegin(), blocks.rend(),
                                  [&](const Block& block) { return block.name.is_in(parts); });
  return found == blocks.rend() ? nullptr : &*found;
}

void Transcript::save() {
  saved_ = counts;
  saved_blocks_ = blocks.size();
  for (Block& block : blocks) {
    block.saved_size = block.text.size();
    block.saved_open = block.is_open;
  }
}

void Transcript::restore() {
  if (!saved_.is_open && !saved_.has_tokens && saved_blocks_ == 0 && !saved_.opaque) {
    *this = {};
    return;
  }
  counts = saved_;
  blocks.resize(saved_blocks_);
  for (Block& block : blocks) {
    block.text.resize(block.saved_size);
    block.is_open = block.saved_open;
  }
}

void Transcript::next_attempt(bool begins_anew) {
  counts.unfinished_tokens = 0;
  if (!begins_anew) return;
  abandoned_ = blocks.size();
  counts.tokens = counts.blank_tokens = counts.least_thirds = 0;
  counts.after_blank = true;
}

Written Transcript::written() const {
  Written written{.reasoning_key = reasoning_key_};
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    const Block& block = blocks[i];
    if (block.kind == BlockKind::Text) written.text += block.text;
    if (block.kind != BlockKind::Reasoning || i < abandoned_) continue;
    written.reasoning += block.text;
    // Ollama calls the whole reasoning a summary, and repeats it unencrypted in this member.
    const bool is_whole = !block.is_summary || spans::text_of(spans::member(
                                                   block.end, "encrypted_content")) == block.text;
    written.hides_reasoning |= !is_whole || block.text.empty();
  }
  return written;
}

std::size_t Transcript::kept_bytes() const {
  std::size_t bytes = opening.size();
  for (const Block& block : blocks) {
    bytes += sizeof(Block) + block.text.capacity() + block.start.size() + block.part.size() +
             block.end.size() + block.name.id.size() + block.name.index.size() +
             block.part_index.size();
  }
  return bytes;
}

}  // namespace fettle::gateway
