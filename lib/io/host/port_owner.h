// PortOwner: the process that listens at a node's address, reported as if it were a unit's main
// process. Fettle knows nothing else of a node with a `restart_command`. So it sees no start before
// the port opens, and cannot tell an operator's stop from a crash.
#pragma once

#include <memory>

#include "io/host/unit_link.h"
#include "io/loop/blocking_call.h"
#include "io/loop/timer.h"

namespace fettle::io {

class PortOwner final : public UnitLink {
 public:
  static constexpr core::Duration kReadEvery = std::chrono::seconds(1);

  /// It reports after each reading.
  PortOwner(Loop& loop, const core::Address& address, Heard heard);

  void read_again() override;

 private:
  class Search;

  Heard heard_;
  std::shared_ptr<Search> search_;  // only the thread of `reading_` uses it
  BlockingCall reading_;
  Timer next_;
};

}  // namespace fettle::io
