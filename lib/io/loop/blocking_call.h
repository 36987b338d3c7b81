// BlockingCall: runs work that may never return, such as statvfs on a dead NFS mount, on a thread
// that nobody waits for. At most one thread runs for a key, also after its owner was destroyed and
// made anew, so calls that hang do not pile up.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

namespace fettle::io {

class Loop;

class BlockingCall {
 public:
  /// In the whole process.
  static constexpr std::size_t kThreadsMax = 256;

  /// For a caller whose calls need not wait for those of an earlier object.
  static std::string unique_key();

  BlockingCall(Loop& loop, std::string key);
  /// Does not wait. `done` is not called any more.
  ~BlockingCall();
  BlockingCall(const BlockingCall&) = delete;
  BlockingCall& operator=(const BlockingCall&) = delete;

  /// `work` must own all that it touches. `done` follows on the loop. False: nothing happens,
  /// because an earlier call with this key has not returned, or too many of any key.
  bool start(std::function<void()> work, std::function<void()> done);

 private:
  struct Owner;
  std::string key_;
  std::shared_ptr<Owner> owner_;
};

}  // namespace fettle::io
