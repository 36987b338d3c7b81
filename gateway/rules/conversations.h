// Conversations: which server has read which prefixes of prompts, and so likely has them in its
// cache. It keeps at most kPrefixesMax hashes, and forgets the least recently used. Pure.
#pragma once

#include <cstdint>
#include <memory>

#include "gateway/formats/prompt.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/recent.h"
#include "gateway/rules/server.h"

namespace fettle::gateway {

/// The cache of one process. It expires with that: see Server::cache.
using CacheRef = std::weak_ptr<const Server::Cache>;

/// What servers would have to read of one prompt, in bytes.
struct Reading {
  CacheRef home;  // of its conversation
  std::uint64_t at_home = 0;
  std::uint64_t elsewhere = 0;
  bool has_reply = false;  // of the model, so more turns are likely

  [[nodiscard]] bool is_home(const Server& server) const { return home.lock() == server.cache; }
  [[nodiscard]] std::uint64_t at(const Server& server) const {
    return is_home(server) ? at_home : elsewhere;
  }
};

class Conversations {
 public:
  /// Once for each request, since it counts those that branch off at a prefix.
  Reading recognise(const Prompt& prompt, Time now);
  void note(const Prompt& prompt, const Server& reader, Time now);

 private:
  struct Entry {
    CacheRef cache;  // of its newest reader
    Time used;
    std::uint64_t longest = 0;  // of the prompts that began with it
    std::uint32_t branches = 0;
  };
  Entry* find(const Prefix& prefix, Time now);

  Recent<std::uint64_t, Entry> entries_{kPrefixesMax};
};

}  // namespace fettle::gateway
