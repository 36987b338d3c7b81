// CommitBuffer: the events that a client has not got yet, and the rules for when it gets them. A
// rescue drops them, and goes on from the last commit. So commits follow a token, where a peer can
// go on, or the end of the answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "gateway/formats/token_run.h"
#include "gateway/formats/transcript.h"

namespace fettle::gateway {

/// Why events are held.
enum class Hold : std::uint8_t {
  None,
  Opening,  // they name the server's own id, and come while the request is still in its queue
  Frame,    // a block starts or ends
  Call,     // until all calls of the turn are whole
  Stop,     // the text may complete a stop sequence that began before a rescue
  Symbol,   // a token that may begin a run
  Run,
  Doubt  // the run is long, and also the end of the answer waits for a second opinion
};

/// What may be held.
struct Holds {
  bool opening = false;
  bool calls = false;  // and frames
  bool runs = false;
};

class CommitBuffer {
 public:
  /// More is committed.
  static constexpr std::size_t kBytesMax = std::size_t{4} << 20U;

  explicit CommitBuffer(Holds holds) : holds_(holds) {}

  /// Call it before `transcript` notes the event: it saves that when a hold begins. Appends to
  /// `out` what is committed. `may_stop`: as Hold::Stop.
  void add(std::string_view event, const EventParts& parts, bool may_stop, Transcript& transcript,
           std::string& out);
  void commit(std::string& out);
  /// Forgets the held events, also in `transcript`.
  void drop(Transcript& transcript);
  /// No further run is held.
  void trust_runs() { holds_.runs = false; }

  [[nodiscard]] Hold hold() const { return hold_; }
  [[nodiscard]] std::size_t kept_bytes() const { return bytes_.capacity(); }

 private:
  Hold hold_for(const EventParts& parts, bool may_stop);
  Hold hold_for_token(const EventParts& parts);

  Holds holds_;
  Hold hold_ = Hold::None;
  TokenRun run_;
  std::string bytes_;
};

}  // namespace fettle::gateway
