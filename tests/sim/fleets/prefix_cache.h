// PrefixCache: the prompts that an engine has read, and need not read again.
//
// vLLM keeps them in the KV memory that running requests leave free, and the agents' shared
// instructions only once. llama.cpp and Ollama keep the last prompt of each slot.
#pragma once

#include <cstdint>
#include <deque>

#include "tests/sim/fleets/scenario.h"

namespace fettle::sim::fleets {

class PrefixCache {
 public:
  PrefixCache(const Scenario& scenario, const Machine& machine);

  /// The request begins to run, and takes a slot. Returns the tokens that it need not read.
  std::uint32_t acquire(const Request& request);
  /// A running request has come so far, which others may use at vLLM.
  void has_read(const Request& request, std::uint32_t tokens);
  /// It leaves the engine, with so many tokens in memory.
  void release(const Request& request, std::uint32_t tokens);
  /// Evicts for the running requests, which hold so many tokens beside the shared ones.
  void make_room(std::uint32_t held);
  /// No request may be running.
  void clear();

 private:
  struct Prefix {
    std::uint32_t origin = Request::kOfCanary;  // Request::origin()
    std::uint32_t shared = 0;                   // of `tokens`
    std::uint32_t tokens = 0;

    [[nodiscard]] std::uint32_t common_with(const Request& request) const;
  };

  std::uint32_t take_stored(const Request& request);
  std::uint32_t take_slot(const Request& request);
  void store(const Prefix& prefix);

  const Scenario& scenario_;
  const Machine& machine_;
  // In both, the least recently used is first.
  std::deque<Prefix> idle_slots_;
  std::deque<Prefix> stored_;  // in vLLM's KV memory, or in the RAM of llama.cpp's host
  std::uint32_t shared_ = 0;   // at vLLM; each agent's turn uses them, so they are never evicted
};

}  // namespace fettle::sim::fleets
