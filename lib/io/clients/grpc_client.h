// GrpcConnection: one gRPC call with one answer at a time, over HTTP/2 on a connection that is kept
// between calls. Framing is nghttp2's. Owns its stream. It has no time limit: its owner gives up. A
// call on a kept connection that ends before its answer begins is tried once more on a new one.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "io/clients/http_client.h"

struct nghttp2_session;

namespace fettle::io {

struct GrpcCall {
  std::string method;  // /package.Service/Method
  std::string host;
  std::map<std::string, std::string> headers;  // their names in lower case
  std::string message;                         // protobuf
};

struct GrpcAnswer {
  int http_status = 0;
  std::optional<int> status;  // grpc-status, in the headers or behind the message
  std::string text;           // grpc-message
  std::string message;        // protobuf, behind the five bytes that frame it
};

class GrpcConnection {
 public:
  /// Of one answer with all that frames it, and of what may come between two.
  static constexpr std::size_t kAnswerBytesMax = 64U * 1024;

  using Target = HttpConnection::Target;
  using Done = std::function<void(const std::variant<GrpcAnswer, HttpFailure>&)>;

  explicit GrpcConnection(Loop& loop) : loop_(loop) {}
  GrpcConnection(const GrpcConnection&) = delete;
  GrpcConnection& operator=(const GrpcConnection&) = delete;

  /// Called when a kept idle connection is closed by the other side.
  void set_on_idle_closed(std::function<void()> fn) { on_idle_closed_ = std::move(fn); }
  /// `done` is called exactly once, not from within, unless this is destroyed or gives up.
  void call(const Target& target, GrpcCall call, Done done);
  /// Ends the call under way silently, and its connection with it; a kept idle one stays.
  void give_up();

 private:
  struct SessionFree {
    void operator()(nghttp2_session* session) const;
  };

  bool busy() const { return done_ != nullptr; }
  void connect();
  void opened();
  void send();
  void flush();
  void received(std::string_view bytes);
  void take_header(std::string_view name, std::string_view value);
  void answered();
  void ended(End end, const std::string& text);
  void hang_up();
  void finish(const std::variant<GrpcAnswer, HttpFailure>& result);

  Loop& loop_;
  std::unique_ptr<Stream> stream_;
  std::unique_ptr<nghttp2_session, SessionFree> session_;
  Target target_;
  GrpcCall call_;
  GrpcAnswer answer_;
  Done done_;
  std::function<void()> on_idle_closed_;
  std::int32_t id_ = 0;                  // of the call's stream
  std::size_t sent_ = 0;                 // bytes of its message
  std::size_t heard_ = 0;                // bytes since it began
  std::optional<std::uint32_t> closed_;  // its stream is, with this code of HTTP/2
  bool reused_ = false;
};

}  // namespace fettle::io
