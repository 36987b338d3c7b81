// OwnUsers: the local users who may read the state on loopback without a token. They are root, the
// user of this process and, if that is root, the members of the group `fettle`.
#pragma once

#include <sys/types.h>

#include <set>

#include "io/loop/blocking_call.h"
#include "io/loop/loop.h"

namespace fettle::api {

class OwnUsers {
 public:
  /// Another user's request has the group read again, at most so often.
  static constexpr core::Duration kReadEvery = std::chrono::seconds(5);

  /// It reads the group, so call it before the loop runs.
  explicit OwnUsers(io::Loop& loop);

  /// By the group as it was read last, so a change of it counts from a later request on.
  bool include(uid_t user);

 private:
  std::set<uid_t> group_;
  core::Time read_at_;
  io::BlockingCall reading_;
};

}  // namespace fettle::api
