// Output: gathers what one read makes the gateway write to one client, so that it takes one system
// call. All connections share its buffer, and no byte stays there while the loop waits.
#pragma once

#include <string>

#include "gateway/rules/bounds.h"
#include "io/net/stream.h"

namespace fettle::gateway {

class Output {
 public:
  /// `write` appends to a string.
  void write(io::Stream& stream, const auto& write) {
    if (to_ != &stream) flush();
    to_ = &stream;
    write(bytes_);
    if (!gathering_ || bytes_.size() > kBacklogBytes) flush();
  }

  /// What `work` writes leaves at its end.
  void gather(const auto& work) {
    gathering_ = true;
    work();
    gathering_ = false;
    flush();
  }

  void flush() {
    if (to_ != nullptr) to_->write(bytes_);
    to_ = nullptr;
    bytes_.clear();
  }

 private:
  io::Stream* to_ = nullptr;
  std::string bytes_;
  bool gathering_ = false;
};

}  // namespace fettle::gateway
