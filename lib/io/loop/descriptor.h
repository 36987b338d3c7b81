// Descriptor: the one owner of a file descriptor. Watched: one, and what to do while it is
// readable. system_error(): a failed system call as an Error.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/result.h"
#include "io/loop/handle.h"
#include "io/loop/loop.h"

namespace fettle::io {

constexpr ErrorCause cause_of_errno(int code) {
  if (code == EROFS) return ErrorCause::ReadOnly;
  return code == EACCES ? ErrorCause::Denied : ErrorCause::Unspecified;
}

/// By errno, which the caller has not touched since.
inline std::unexpected<Error> system_error(const std::string& what) {
  const int code = errno;
  return fail(code == ENOENT ? Code::NotFound : Code::Io, what + ": " + std::strerror(code),
              cause_of_errno(code));
}

class Descriptor {
 public:
  explicit Descriptor(int fd = -1) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~Descriptor() { reset(); }
  int get() const { return fd_; }
  /// Another owner has taken it over.
  void release() { fd_ = -1; }
  void reset() {
    if (fd_ >= 0) close(fd_);
    fd_ = -1;
  }

 private:
  int fd_;
};

/// Stays where it is: the loop knows its address.
class Watched {
 public:
  Watched(Loop& loop, Descriptor fd, std::function<void()> readable)
      : fd_(std::move(fd)), readable_(std::move(readable)) {
    auto raw = std::make_unique<uv_poll_t>();
    FETTLE_ASSERT(uv_poll_init(loop.raw(), raw.get(), fd_.get()) == 0);
    raw->data = this;
    handle_ = Handle<uv_poll_t>(std::move(raw));
    uv_poll_start(handle_.get(), UV_READABLE, [](uv_poll_t* poll, int, int) {
      if (poll->data == nullptr) return;
      const auto call = static_cast<Watched*>(poll->data)->readable_;  // it may destroy this
      call();
    });
  }
  Watched(const Watched&) = delete;
  Watched& operator=(const Watched&) = delete;
  int fd() const { return fd_.get(); }

 private:
  Descriptor fd_;  // closed after its handle
  std::function<void()> readable_;
  Handle<uv_poll_t> handle_;
};

}  // namespace fettle::io
