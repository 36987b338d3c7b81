#include "io/net/line_client.h"

#include <utility>

namespace fettle::io {

LineClient::LineClient(Loop& loop, std::string socket, std::size_t line_bytes_max, OnLine on_line)
    : loop_(loop),
      socket_(std::move(socket)),
      line_bytes_max_(line_bytes_max),
      on_line_(std::move(on_line)) {}

void LineClient::open(std::string_view request) {
  if (stream_ != nullptr) return;
  unread_.clear();
  stream_ = std::make_unique<Stream>(loop_);
  stream_->set_backlog_max(kUnsentBytesMax);
  stream_->connect_unix(socket_, {.on_open = [this] { established_ = true; },
                                  .on_data = [this](std::string_view bytes) { take(bytes); },
                                  .on_end = [this](End, const std::string&) { close(); }});
  stream_->write(request);
}

void LineClient::write(std::string_view bytes) {
  if (stream_ != nullptr) stream_->write(bytes);
}

void LineClient::take(std::string_view bytes) {
  unread_ += bytes;
  std::size_t start = 0;
  for (std::size_t end = unread_.find('\n'); end != std::string::npos;) {
    if (!on_line_(std::string_view(unread_).substr(start, end - start))) return close();
    start = end + 1;
    end = unread_.find('\n', start);
  }
  unread_.erase(0, start);
  if (unread_.size() > line_bytes_max_) close();
}

void LineClient::close() {
  stream_.reset();
  if (std::exchange(established_, false) && on_closed_) on_closed_();
}

}  // namespace fettle::io
