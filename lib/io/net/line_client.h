// LineClient: a connection to a unix socket whose peer sends lines. After its end, the next open()
// connects again. Loop thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "io/net/stream.h"

namespace fettle::io {

class LineClient {
 public:
  /// Bytes that may wait for the peer to read them.
  static constexpr std::size_t kUnsentBytesMax = std::size_t{8} << 20U;

  /// Gets each line without its line break. False closes the connection.
  using OnLine = std::function<bool(std::string_view line)>;

  /// A line that grows beyond `line_bytes_max` closes the connection.
  LineClient(Loop& loop, std::string socket, std::size_t line_bytes_max, OnLine on_line);
  ~LineClient() = default;
  LineClient(const LineClient&) = delete;
  LineClient& operator=(const LineClient&) = delete;
  LineClient(LineClient&&) = delete;
  LineClient& operator=(LineClient&&) = delete;

  /// Connects and sends `request`. Does nothing while there is a connection.
  void open(std::string_view request);
  /// `on_closed` is called when a connection that was established has ended.
  void set_on_closed(std::function<void()> on_closed) { on_closed_ = std::move(on_closed); }
  /// The bytes are lost while there is no connection.
  void write(std::string_view bytes);

 private:
  void take(std::string_view bytes);
  void close();

  Loop& loop_;
  std::string socket_;
  std::size_t line_bytes_max_;
  OnLine on_line_;
  std::function<void()> on_closed_;
  std::unique_ptr<Stream> stream_;
  bool established_ = false;
  std::string unread_;
};

}  // namespace fettle::io
