// Transcript: what an answer has said so far, as typed blocks. It can return to one saved point.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/formats/event.h"

namespace fettle::gateway {

/// How the events of an API name a block, in JSON. Engines leave out either.
struct BlockName {
  [[nodiscard]] bool is_in(const EventParts& parts) const {
    return index.empty() || parts.block_index.empty() ? id == parts.block_id
                                                      : index == parts.block_index;
  }
  std::string index;
  std::string id;
};

struct Block {
  BlockKind kind = BlockKind::Text;
  std::string text;  // that of a call is not kept
  bool is_open = true;
  bool is_summary = false;

  // Only at an API with blocks, in JSON.
  BlockName name;
  std::string start;  // the block as it started
  std::string part;
  std::string part_index;
  std::string end;  // as it ended

  std::size_t saved_size = 0;
  bool saved_open = true;
};

/// What a peer is given of an answer.
struct Written {
  std::string text;
  std::string reasoning;
  std::string_view reasoning_key;  // a constant
  bool hides_reasoning = false;    // the model has reasoned more than this
};

struct Usage {
  std::optional<std::int64_t> prompt;
  std::int64_t output = 0;
};

class Transcript {
 public:
  /// Of more, nothing is kept, and so nothing is continued.
  static constexpr std::size_t kTextBytesMax = std::size_t{2} << 20U;
  static constexpr std::size_t kBlocksMax = 1024;

  struct Counts {
    std::int64_t tokens = 0;             // the engine's count, or a lower bound
    std::int64_t blank_tokens = 0;       // those at the end of the text that are only white space
    std::int64_t unfinished_tokens = 0;  // parts of a character that has not been sent
    std::int64_t least_thirds = 0;       // of tokens, judged by the text alone
    std::optional<std::int64_t> prompt_tokens;
    std::optional<std::int64_t> sequence;  // of the newest event
    std::int64_t finishes = 0;
    std::uint64_t roles = 0;  // a bit for each choice that has its role
    std::size_t text_bytes = 0;
    bool after_blank = true;
    bool is_open = false;  // an event has named the response
    bool has_tokens = false;
    bool has_usage = false;
    bool between_blocks = false;  // a block has started or begun to end since the newest token
    bool opaque = false;          // it has a call, or other output that no request can continue
    bool overflowed = false;
    bool ended = false;
  };

  /// It allocates only when a block starts, ends or outgrows its memory.
  void note(const EventParts& parts);
  void note_usage(const Usage& usage);
  void save();
  /// Forgets all since save().
  void restore();
  /// The next attempt begins anew, or else goes on from here.
  void next_attempt(bool begins_anew);

  [[nodiscard]] const Counts& saved() const { return saved_; }
  [[nodiscard]] Written written() const;
  [[nodiscard]] bool has_role(std::uint8_t index) const {
    return ((counts.roles >> (index % 64U)) & 1U) != 0;
  }
  [[nodiscard]] std::size_t kept_bytes() const;

  Counts counts;
  std::vector<Block> blocks;
  // Of the response, in JSON.
  std::string id;
  std::string created;
  std::string model;
  std::string opening;  // the object in its first event, at an API with blocks

 private:
  void note_identity(const EventParts& parts);
  void note_frame(const EventParts& parts);
  void note_token(const EventParts& parts);
  std::string_view append(BlockKind kind, std::string_view value, const EventParts& parts);
  Block* add_block(BlockKind kind);
  Block* named_block(const EventParts& parts);

  Counts saved_;
  std::size_t saved_blocks_ = 0;
  std::size_t abandoned_ = 0;  // the reasoning of the first so many blocks was begun anew
  std::string_view reasoning_key_;
};

}  // namespace fettle::gateway
