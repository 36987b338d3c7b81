#include "gateway/formats/block_splice.h"

#include <algorithm>
#include <utility>

#include "gateway/formats/seam.h"

namespace fettle::gateway {

void NamedEvents::add(std::string_view data) {
  const std::string_view type = spans::member(data, "type");
  if (framing_ == Framing::ServerSentEvents && type.size() > 2) {
    bytes.append("event: ").append(type.substr(1, type.size() - 2)).append("\n");
  }
  if (sequence_) {
    bytes +=
        framed(framing_, spans::with_member(data, "sequence_number", std::to_string(++*sequence_)));
  } else {
    bytes += framed(framing_, data);
  }
}

BlockSplice::BlockSplice(const Joint& its_joint)
    : joint(its_joint), inherited(joint.transcript.blocks.size()), may_continue_(joint.continues) {}

std::optional<std::string> BlockSplice::rewrite(const EventParts& parts) {
  if (joint.transcript.counts.overflowed || blocks_.size() > Transcript::kBlocksMax) {
    return std::nullopt;
  }
  NamedEvents events(joint.framing, joint.transcript);
  if (parts.step == BlockStep::Opening) return "";
  if (parts.step == BlockStep::Start) start_block(parts, events);
  if (parts.ends_answer()) {
    end_inherited(events);
    events.add(ending(parts));
  } else if (parts.step == BlockStep::None) {
    events.add(parts.data);
  } else if (!add_to_block(parts, events)) {
    return std::nullopt;
  }
  return std::move(events.bytes);
}

bool BlockSplice::is_continued(std::string_view id) const {
  return !id.empty() && std::ranges::any_of(blocks_, [&](const PeerBlock& block) {
    return block.is == PeerBlock::Is::Continued && block.name.id == id;
  });
}

void BlockSplice::start_block(const EventParts& parts, NamedEvents& events) {
  PeerBlock block{.name = {std::string(parts.block_index), std::string(parts.block_id)},
                  .index = joint.transcript.blocks.size()};
  if (may_continue_ && parts.kind == joint.transcript.blocks[inherited - 1].kind) {
    block.is = PeerBlock::Is::Continued;
  } else if (may_continue_ && parts.kind == BlockKind::Reasoning) {
    block.is = PeerBlock::Is::Repeated;
  } else {
    end_inherited(events);
  }
  may_continue_ = block.is == PeerBlock::Is::Repeated;
  blocks_.push_back(std::move(block));
}

/// False: the event has output for which there is no place.
bool BlockSplice::add_to_block(const EventParts& parts, NamedEvents& events) {
  const auto block = std::find_if(blocks_.rbegin(), blocks_.rend(),
                                  [&](const PeerBlock& one) { return one.name.is_in(parts); });
  // llama.cpp also ends the blocks that it was given, although it has not started them.
  if (block == blocks_.rend()) return !parts.has_token() && !parts.has_call && !parts.opaque;
  if (block->is == PeerBlock::Is::Continued) return add_to_inherited(parts, events);
  if (block->is == PeerBlock::Is::Repeated) {
    const std::string fresh = joint.seam.pass_reasoning(spans::text_of(parts.reasoning));
    return without_trailing_blanks(fresh).empty() && !parts.has_text();
  }
  events.add(parts.block_index.empty()
                 ? std::string(parts.data)
                 : spans::spliced(parts.data, parts.block_index, std::to_string(block->index)));
  return true;
}

bool BlockSplice::add_to_inherited(const EventParts& parts, NamedEvents& events) {
  const Block& block = joint.transcript.blocks[inherited - 1];
  if (parts.opaque) return false;
  std::string data(parts.data);
  if (parts.has_token()) {
    const std::string_view value = parts.has_text() ? parts.text : parts.reasoning;
    const std::string fresh = parts.has_text() ? joint.seam.pass_text(spans::text_of(value))
                                               : joint.seam.pass_reasoning(spans::text_of(value));
    if (fresh.empty() || !block.is_open) return without_trailing_blanks(fresh).empty();
    data = spans::spliced(parts.data, value, spans::quote(fresh));
  } else if (parts.step == BlockStep::Start || !block.is_open) {
    return true;
  }
  data = moved_to(block, std::move(data), parts);
  if (!data.empty()) events.add(data);
  return true;
}

void BlockSplice::end_inherited(NamedEvents& events) {
  if (std::exchange(has_ended_inherited_, true)) return;
  for (std::size_t i = 0; i < inherited; ++i) {
    if (joint.transcript.blocks[i].is_open) end_block(joint.transcript.blocks[i], events);
  }
}

}  // namespace fettle::gateway
