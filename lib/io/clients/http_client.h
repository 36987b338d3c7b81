// HttpConnection: our HTTP/1.1 client path for probes and the CLI: one connection to one target,
// kept open between requests, one request at a time. Framing is llhttp's. Owns its stream and
// timer. A reused connection that dies before its first byte of answer is tried once more on a new
// one (the peer may have closed it as the request left). Never follows redirects, never retries
// otherwise.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "core/model/time.h"
#include "io/loop/loop.h"
#include "io/loop/timer.h"
#include "io/net/address.h"
#include "io/net/stream.h"

namespace fettle::io {

struct HttpRequest {
  std::string method = "GET";
  std::string path = "/";
  std::string host;  // the Host header
  std::map<std::string, std::string> headers;
  std::string body;
};

struct HttpAnswer {
  int status = 0;
  std::map<std::string, std::string> headers;  // names in lower case
  std::string body;
};

/// Why there is no answer. `garbage`: what came is not HTTP, or passed a bound.
struct HttpFailure {
  std::optional<End> end;
  bool garbage = false;
  bool timeout = false;
  std::string text;
  bool not_http = false;  // the garbage is of another protocol
  PeerCertificate certificate = PeerCertificate::NotRefused;
};

using HttpResult = std::variant<HttpAnswer, HttpFailure>;

class HttpConnection {
 public:
  static constexpr std::size_t kHeaderBytesMax = 64U * 1024;
  static constexpr std::size_t kInterimMax = 16;
  /// Of an answer's bytes that are neither header nor body: blanks, sizes of chunks.
  static constexpr std::size_t kFramingBytesMax = 16U * 1024 * 1024;

  struct Target {
    std::optional<SockAddress> tcp;
    std::string unix_path;            // used if `tcp` is absent
    std::shared_ptr<TlsContext> tls;  // null: in the clear
  };
  using Done = std::function<void(HttpResult)>;

  explicit HttpConnection(Loop& loop);
  ~HttpConnection();
  HttpConnection(const HttpConnection&) = delete;
  HttpConnection& operator=(const HttpConnection&) = delete;

  void set_body_max(std::size_t bytes) { body_bytes_max_ = bytes; }
  /// Called when a kept idle connection gets FIN or RST.
  void set_on_idle_closed(std::function<void()> fn) { on_idle_closed_ = std::move(fn); }
  /// Takes parts of the body as they come, instead of keeping them (event streams). False: it is
  /// too large, and the request fails.
  void set_on_body(std::function<bool(std::string_view)> fn) { on_body_ = std::move(fn); }
  /// Close the connection after each answer instead of keeping it.
  void set_keep(bool keep) { keep_ = keep; }
  /// For the next connection, as Stream::use_socket().
  void use_socket(Descriptor socket) { socket_ = std::move(socket); }

  /// Sends one request; `done` is called exactly once, not from within, unless this is destroyed.
  void request(const Target& target, HttpRequest request, core::Duration timeout, Done done);
  bool busy() const { return done_ != nullptr; }
  /// The peer has accepted the connection, and any handshake is over.
  bool connected() const { return stream_ != nullptr && stream_->open(); }
  /// Ends the request under way silently, and its connection with it; a kept idle one stays.
  void give_up();

 private:
  struct Parser;

  void connect();
  void send();
  void received(std::string_view bytes);
  void ended(End end, const std::string& text);
  void expired();
  void answered();
  void fail_with(HttpFailure failure);
  void finish(HttpResult result);

  Loop& loop_;
  Timer timer_;
  Descriptor socket_;
  std::unique_ptr<Stream> stream_;
  std::unique_ptr<Parser> parser_;
  Target target_;
  HttpRequest request_;
  Done done_;
  std::function<void()> on_idle_closed_;
  std::function<bool(std::string_view)> on_body_;
  std::size_t body_bytes_max_ = 64U * 1024;
  bool keep_ = true;
  bool reused_ = false;     // this request went out on a kept connection
  bool got_bytes_ = false;  // of this request's answer
};

}  // namespace fettle::io
