// BlockSplice: the Splice of an API whose answers consist of numbered blocks.
//
// A peer that continues writes into the client's last block. The blocks that the client had at the
// rescue are ended by the gateway, which alone has their whole text. Further blocks get the next
// numbers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/formats/adapter.h"

namespace fettle::gateway {

/// Writes events that are named by their `type`, and numbers them if the stream does.
class NamedEvents {
 public:
  NamedEvents(Framing framing, const Transcript& after)
      : framing_(framing), sequence_(after.counts.sequence) {}

  void add(std::string_view data);

  std::string bytes;

 private:
  Framing framing_;
  std::optional<std::int64_t> sequence_;
};

class BlockSplice : public Splice {
 public:
  explicit BlockSplice(const Joint& its_joint);

  std::optional<std::string> rewrite(const EventParts& parts) final;

 protected:
  /// `data` as an event of `block`, which the client had. Empty: it says nothing of that block.
  [[nodiscard]] virtual std::string moved_to(const Block& block, std::string data,
                                             const EventParts& parts) const = 0;
  virtual void end_block(const Block& block, NamedEvents& events) const = 0;
  /// The data of an event that ends the answer.
  [[nodiscard]] virtual std::string ending(const EventParts& parts) const = 0;
  /// True if the peer has continued the client's last block under this ID, which is JSON.
  [[nodiscard]] bool is_continued(std::string_view id) const;

  const Joint joint;
  const std::size_t inherited;  // so many blocks the client had

 private:
  struct PeerBlock {
    enum class Is : std::uint8_t {
      Repeated,  // the reasoning that it was given
      Continued,
      New
    };
    BlockName name;
    Is is = Is::New;
    std::size_t index = 0;  // at the client
  };

  void start_block(const EventParts& parts, NamedEvents& events);
  bool add_to_block(const EventParts& parts, NamedEvents& events);
  bool add_to_inherited(const EventParts& parts, NamedEvents& events);
  void end_inherited(NamedEvents& events);

  std::vector<PeerBlock> blocks_;
  bool may_continue_;  // its next block may still be one that the client has
  bool has_ended_inherited_ = false;
};

}  // namespace fettle::gateway
