// Continuation: how a service's engine continues a cut stream, as far as that has been proven.
// fettled makes the proof, and the gateway keeps the result with its list.
#pragma once

#include <map>
#include <set>
#include <string>

namespace fettle::gateway {

struct Continuation {
  /// By model, then by API (`chat`, `completions`, `ollama_chat`): words that say what is proven
  /// and by which method. Only this folder knows the words. No entry: nothing is proven.
  std::map<std::string, std::map<std::string, std::set<std::string>>> proven;
  friend bool operator==(const Continuation&, const Continuation&) = default;
};

}  // namespace fettle::gateway
