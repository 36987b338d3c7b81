#include "gateway/formats/prompt.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"

namespace fettle::gateway {
namespace {

/// A prefix is longer than the one before it by at least one part in so many.
constexpr std::uint64_t kPrefixResolution = 64;
/// The shortest piece into which a text is cut.
constexpr std::uint64_t kPromptBlockBytes = 256;
/// About 1,000 tokens.
constexpr std::uint64_t kMediaBytes = 4096;

}  // namespace

void PromptHasher::add_instructions(std::string_view text) {
  // Anthropic's agent changes this block with each request, and vLLM drops it.
  if (text.starts_with(R"("x-anthropic-billing-header)")) return;
  instructions_.hash += stable_hash_of_much(text);
  instructions_.bytes += text.size();
}

void PromptHasher::enter(Prefix::Of part) {
  if (part <= so_far_.of) return;
  so_far_.of = part;
  part_began_ = so_far_.bytes;
}

void PromptHasher::add_text(std::string_view text) {
  if (so_far_.of == Prefix::Of::Instructions) return add_instructions(text);
  while (!text.empty()) {
    const std::uint64_t gap = (so_far_.bytes - part_began_) / kPrefixResolution;
    const std::string_view block = text.substr(0, std::max(gap, kPromptBlockBytes));
    add(block, block.size());
    text.remove_prefix(block.size());
  }
}

void PromptHasher::add_media(std::string_view data) {
  enter(Prefix::Of::Opening);
  add(data, kMediaBytes);
}

void PromptHasher::add(std::string_view data, std::uint64_t bytes) {
  const std::uint64_t gap = (so_far_.bytes - part_began_) / kPrefixResolution;
  so_far_.hash = (so_far_.hash * 0x100000001b3U) + stable_hash_of_much(data);
  so_far_.bytes += bytes;
  if (so_far_.bytes - prefixes_.back().bytes >= gap) prefixes_.push_back(so_far_);
}

Prompt PromptHasher::finish(std::string_view model) && {
  const std::uint64_t first = instructions_.hash + stable_hash(model);
  for (Prefix& prefix : prefixes_) {
    prefix.hash ^= first;
    prefix.bytes += instructions_.bytes;
  }
  return {std::move(prefixes_), instructions_.bytes + so_far_.bytes};
}

}  // namespace fettle::gateway
