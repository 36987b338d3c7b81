// NewerLink: the connection of an older process to the one that an upgrade has started. Through it
// the older one still gets fettled's orders, and sends its reports.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "gateway/protocol/json_lines.h"
#include "gateway/rules/ports.h"
#include "io/net/stream.h"

namespace fettle::gateway {

class NewerLink final : public Pinned {
 public:
  NewerLink(io::Loop& loop, std::function<void(const Order&)> ordered)
      : loop_(loop), ordered_(std::move(ordered)) {}

  /// Connects, unless it is connected.
  void keep_open(const std::string& socket) {
    if (stream_) return;
    unread_.clear();
    stream_ = std::make_unique<io::Stream>(loop_);
    stream_->set_backlog_max(8 * kMiB);
    stream_->connect_unix(socket,
                          {.on_data = [this](std::string_view bytes) { received(bytes); },
                           .on_end = [this](io::End, const std::string&) { stream_.reset(); }});
    stream_->write(to_line(Follow{.older = true}));
  }

  /// It is lost while there is no connection.
  void report(const Report& report) {
    if (stream_) stream_->write(to_line(report));
  }

 private:
  void received(std::string_view bytes) {
    unread_ += bytes;
    std::string_view left = unread_;
    for (std::size_t end = left.find('\n'); end != std::string_view::npos; end = left.find('\n')) {
      if (const Result<Order> order = parse_order(left.substr(0, end))) ordered_(*order);
      left.remove_prefix(end + 1);
    }
    unread_ = std::string(left);
  }

  io::Loop& loop_;
  std::function<void(const Order&)> ordered_;
  std::unique_ptr<io::Stream> stream_;
  std::string unread_;
};

}  // namespace fettle::gateway
