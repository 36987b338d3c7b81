// A call from the work loop to the group loop, whose mailbox may be full.
#pragma once

#include <functional>

#include "base/result.h"
#include "io/loop/loop.h"

namespace fettle::daemon {

/// Runs `task` on `group`. If that has no room, `done` gets an error on `work`.
template <typename Done>
void post_or_refuse(io::Loop& group, io::Loop& work, std::function<void()> task, Done done) {
  if (group.post(std::move(task))) return;
  work.post([done = std::move(done)] { done(fail(Code::Busy, "this member is overloaded")); });
}

}  // namespace fettle::daemon
