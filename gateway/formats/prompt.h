// Prompt: hashes of the beginnings of a request's prompt, by which a later turn of the same
// conversation is known. They hold no text. Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace fettle::gateway {

struct Prefix {
  enum class Of : std::uint8_t {
    Instructions,  // all of them, with the model's name and the tools
    Opening,       // what precedes the model's first reply
    Dialogue
  };
  std::uint64_t hash = 0;
  std::uint64_t bytes = 0;
  Of of = Of::Instructions;
};

struct Prompt {
  std::vector<Prefix> prefixes;  // the shortest first. Empty: it is of no kind that engines cache
  std::uint64_t bytes = 0;       // of its text, or of a text that takes as long to read
};

/// Where a prefix ends depends only on what precedes it. The gaps grow with the prompt, so one of
/// 128 MiB has under 2,000 prefixes.
class PromptHasher {
 public:
  /// What engines put first, wherever it stands in the request. Any order gives the same result.
  void add_instructions(std::string_view text);
  /// The texts that follow belong to this part, or to a later one that has begun already.
  void enter(Prefix::Of part);
  void add_text(std::string_view text);
  /// A picture's size says little of the time to read it.
  void add_media(std::string_view data);
  [[nodiscard]] Prompt finish(std::string_view model) &&;

 private:
  void add(std::string_view data, std::uint64_t bytes);

  Prefix instructions_;
  Prefix so_far_;  // after the instructions
  std::uint64_t part_began_ = 0;
  std::vector<Prefix> prefixes_{Prefix()};
};

}  // namespace fettle::gateway
