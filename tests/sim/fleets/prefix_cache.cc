#include "tests/sim/fleets/prefix_cache.h"

#include <algorithm>

#include "base/check.h"

namespace fettle::sim::fleets {

std::uint32_t PrefixCache::Prefix::common_with(const Request& request) const {
  if (!request.is_of_user()) return 0;  // each canary has a new prompt
  if (origin == request.origin()) return std::min(tokens, request.prompt);
  return std::min(shared, request.shared);
}

PrefixCache::PrefixCache(const Scenario& scenario, const Machine& machine)
    : scenario_(scenario), machine_(machine) {
  clear();
}

void PrefixCache::clear() {
  idle_slots_.assign(scenario_.is_vllm() ? 0 : machine_.slots, {});
  stored_.clear();
  shared_ = 0;
}

/// The last token is always read, since it yields the first one of the output.
std::uint32_t PrefixCache::acquire(const Request& request) {
  const std::uint32_t stored = take_stored(request);
  const std::uint32_t in_place =
      scenario_.is_vllm() ? std::min(shared_, request.shared) : take_slot(request);
  return std::min(std::max(stored, in_place), request.prompt - 1);
}

std::uint32_t PrefixCache::take_stored(const Request& request) {
  std::uint32_t most = 0;
  for (const Prefix& prefix : stored_) most = std::max(most, prefix.common_with(request));
  std::erase_if(stored_, [&](const Prefix& prefix) { return prefix.origin == request.origin(); });
  return most;
}

/// Both engines overwrite the slot that has most in common with the prompt. If that is under a
/// tenth of it, llama.cpp takes the least recently used one (`--slot-prompt-similarity`).
std::uint32_t PrefixCache::take_slot(const Request& request) {
  FETTLE_ASSERT(!idle_slots_.empty());
  auto slot = idle_slots_.begin();
  for (auto other = slot; other != idle_slots_.end(); ++other) {
    if (other->common_with(request) >= slot->common_with(request)) slot = other;
  }
  if (scenario_.runs_llama_server && slot->common_with(request) <= request.prompt / 10) {
    slot = idle_slots_.begin();
  }
  const Prefix before = *slot;
  idle_slots_.erase(slot);
  if (before.origin != request.origin()) store(before);
  std::uint32_t size = 0;
  for (const Prefix& prefix : stored_) size += prefix.tokens;
  for (; size > machine_.host_cache; stored_.pop_front()) size -= stored_.front().tokens;
  return before.common_with(request);
}

void PrefixCache::store(const Prefix& prefix) {
  std::erase_if(stored_, [&](const Prefix& older) {
    return older.origin == prefix.origin && older.tokens <= prefix.tokens;
  });
  stored_.push_back(prefix);
}

void PrefixCache::has_read(const Request& request, std::uint32_t tokens) {
  shared_ = std::max(shared_, std::min(tokens, request.shared));
}

/// The output is not kept: the next turn's template renders it anew, without the reasoning.
void PrefixCache::release(const Request& request, std::uint32_t tokens) {
  const Prefix prefix{.origin = request.origin(),
                      .shared = std::min(tokens, request.shared),
                      .tokens = std::min(tokens, request.prompt)};
  scenario_.is_vllm() ? store(prefix) : idle_slots_.push_back(prefix);
}

/// vLLM evicts a prompt from its end.
void PrefixCache::make_room(std::uint32_t held) {
  if (!scenario_.is_vllm()) return;
  std::uint32_t size = held + shared_;
  for (const Prefix& prefix : stored_) size += prefix.tokens - prefix.shared;
  while (size > machine_.memory && !stored_.empty()) {
    Prefix& oldest = stored_.front();
    const std::uint32_t evicted = std::min(size - machine_.memory, oldest.tokens - oldest.shared);
    size -= evicted;
    oldest.tokens -= evicted;
    if (oldest.tokens == oldest.shared) stored_.pop_front();
  }
}

}  // namespace fettle::sim::fleets
