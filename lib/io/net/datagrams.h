// Datagrams: a unix socket at a path of ours, to which another program writes and never waits. What
// does not fit into it is lost, which is what that program wants.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "io/loop/descriptor.h"

namespace fettle::io {

class Datagrams {
 public:
  static constexpr std::size_t kBytesMax = 4096;  // of one; the rest is cut off
  // Then others have their turn:
  static constexpr int kAtOnce = 256;
  static constexpr std::chrono::milliseconds kLongest{5};
  using Take = std::function<void(std::string_view)>;

  /// Makes the socket; only root and `writer` may write to it. An old one that nobody reads is
  /// replaced, everything else at the path stays. Blocks as long as a disk may take.
  static Result<Descriptor> make(const std::string& path, uid_t writer);

  /// Gives each datagram to `take`, which must not destroy this.
  Datagrams(Loop& loop, Descriptor socket, Take take);

 private:
  void read();

  Take take_;
  Watched socket_;
};

}  // namespace fettle::io
