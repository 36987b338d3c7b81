// Stream: one TCP or unix-socket connection, plain or TLS 1.3. Owns its handle, its TLS state and
// what waits to be written; knows nothing of what the bytes mean. Callbacks come on the loop's
// thread, never from inside the call that started them; after on_end nothing more comes. It may be
// destroyed inside any of its callbacks; destroying it cancels and is silent.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "core/model/time.h"
#include "io/loop/descriptor.h"
#include "io/loop/handle.h"
#include "io/loop/loop.h"
#include "io/loop/timer.h"
#include "io/net/address.h"
#include "io/net/tls.h"

namespace fettle::io {

/// How a connection ended, or why there was none; a probe tells these apart.
enum class End : std::uint8_t {
  Eof,          // the peer closed in an orderly way
  Refused,      // nobody listens (or no such unix socket)
  Full,         // too many wait already to be taken by who listens at the unix socket
  Reset,        // RST, broken pipe, or TLS cut without a close
  Timeout,      // no connection or handshake in time
  Unreachable,  // the network says the host cannot be reached
  Local,        // our own trouble: routes, permission
  Tls,          // the handshake or a record was refused
  Untrusted,    // a certificate was: the peer's here, or ours there
  Overflow,     // the peer did not read: the bound on unwritten bytes was passed
  Shortage,     // this host lacks descriptors, ports or memory
};
std::string_view to_string(End end);
/// By libuv's status, which is a negative errno.
End end_of(int status);
/// The same for a connect that fails at once.
End end_of_connect(int status, const SockAddress& to);

/// Why this side refused the peer's certificate.
enum class PeerCertificate : std::uint8_t { NotRefused, OtherName, Expired, Untrusted };

template <typename Attempt>
class AddressRace;

struct StreamEvents {
  std::function<void()> on_open;  // connected, and the handshake is done
  std::function<void(std::string_view)> on_data;
  std::function<void(End, const std::string&)> on_end;  // with the system's text
  /// Of a server with TLS: a client's first message is here (ClientHelloSeen), asked once. False:
  /// the handshake waits, and nothing is read, until go_on(). Must not destroy the stream.
  ClientHelloSeen on_client_hello;
  /// Bytes that had to wait have left, so backlog() is smaller.
  std::function<void()> on_written;
};

class Stream {
 public:
  /// Bytes that may wait for a slow reader before the stream is given up.
  static constexpr std::size_t kBacklogBytesMax = 64U * 1024 * 1024;
  /// Bytes of TLS that may come without a byte of data among them: handshakes, session tickets.
  static constexpr std::size_t kHiddenBytesMax = 512U * 1024;
  static constexpr core::Duration kOpenTimeout = std::chrono::seconds(5);
  /// A handshake that is made to wait ends after this.
  static constexpr core::Duration kHeldMax = std::chrono::seconds(15);

  explicit Stream(Loop& loop);
  ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  /// Sets the bound on unwritten bytes (default kBacklogBytesMax).
  void set_backlog_max(std::size_t bytes) { backlog_bytes_max_ = bytes; }

  /// A failed write does not end the stream: what the peer sent before it closed is still read.
  void read_despite_failed_writes() { outlives_writes_ = true; }

  /// Connects; with `tls` as a client that accepts only a server named `server_name`, and names
  /// `protocol` to it unless that is empty. It tries each address of a name (address_race.h).
  void connect_tcp(const SockAddress& to, StreamEvents events,
                   core::Duration timeout = kOpenTimeout, std::shared_ptr<TlsContext> tls = nullptr,
                   const std::string& server_name = "", const std::string& protocol = "");
  /// connect_tcp() to a numeric address uses this socket, which may be of another network
  /// namespace.
  void use_socket(Descriptor socket) { socket_ = std::move(socket); }
  /// connect_tcp() binds to the address that this returns for each destination. Nothing: the kernel
  /// chooses. A failure to bind is End::Shortage.
  using SourceFor = std::function<std::optional<SockAddress>(const SockAddress& to)>;
  void choose_source(SourceFor source_for) { source_for_ = std::move(source_for); }
  void connect_unix(const std::string& path, StreamEvents events,
                    core::Duration timeout = kOpenTimeout);
  /// Takes over an accepted connection; with `tls` as the server of a mutual handshake.
  void accept(uv_stream_t* listener, bool unix_socket, StreamEvents events,
              std::shared_ptr<TlsContext> tls = nullptr);

  /// An open connection without TLS goes on with it, as a client: on_open comes once more when the
  /// handshake is done. For protocols that agree on TLS in plain text, as SMTP does.
  void start_tls(std::shared_ptr<TlsContext> tls, core::Duration timeout = kOpenTimeout);

  /// Goes on with a handshake that on_client_hello held.
  void go_on();

  /// Reads nothing for this long, and calls `then`: what comes meanwhile waits in the kernel, and
  /// at the peer.
  void rest(core::Duration time, std::function<void()> then);

  /// Reads nothing while it is held, and so does not notice the peer's close either.
  void hold_reading(bool held);
  /// Asks the kernel, so it also works while reading is held. A half-close counts.
  bool peer_has_closed() const;
  /// Without TLS: the peer reads the end of the stream after what was written. Reading goes on.
  void shut_writing();

  /// Queues bytes; they leave as soon as the socket takes them, with TLS at the end of the loop's
  /// turn: what is written in one turn goes in as few records as it fits. Nothing after on_end.
  void write(std::string_view bytes);
  /// Closes once everything written has left (or at once if the peer does not read).
  void finish();
  /// Drops the connection with RST: leaves no TIME_WAIT behind. Silent.
  void reset();

  bool open() const { return open_; }
  std::size_t backlog() const { return backlog_bytes_ + plain_.size(); }
  /// Numeric, without the port. Empty: it is no TCP connection, or has ended.
  std::string peer_ip() const;
  /// The same of this side.
  std::string local_ip() const;
  /// The first DNS name in the verified peer certificate; empty without TLS.
  const std::string& peer_name() const { return peer_.dns; }
  /// Likewise the first URI.
  const std::string& peer_uri() const { return peer_.uri; }
  const std::string& peer_key() const { return peer_.key; }
  /// Also after the end of the stream.
  PeerCertificate peer_certificate() const;

 private:
  struct Write;

  uv_stream_t* raw() const;
  void make_handle(bool unix_socket);
  void race(const SockAddress& to);
  void limit_opening(core::Duration timeout);
  void connected(int status) noexcept;
  void begin_reading();
  void attach_tls();
  void read();
  bool take_client_hello(std::string_view protocol);
  void received(ssize_t count, std::string_view bytes) noexcept;
  void pump();
  bool handshake();
  void read_plain();
  void flush_plain();
  void flush_tls();
  void write_raw(std::string_view bytes);
  void written(std::size_t bytes, int status) noexcept;
  void opened();
  void end(End end, std::string text);
  void end_later(End end, std::string text);

  Loop& loop_;
  Descriptor socket_;
  SourceFor source_for_;
  Handle<uv_tcp_t> tcp_;
  Handle<uv_pipe_t> pipe_;
  std::unique_ptr<AddressRace<Stream>> race_;
  std::optional<Timer> timer_;
  StreamEvents events_;
  std::shared_ptr<TlsContext> tls_;
  SslPtr ssl_;
  BIO* ssl_in_ = nullptr;   // owned by ssl_
  BIO* ssl_out_ = nullptr;  // owned by ssl_
  ClientHelloSeen client_hello_;
  bool asked_ = false;  // on_client_hello, once
  bool held_ = false;   // by its answer
  std::string expected_peer_;
  std::string protocol_;
  PeerNames peer_;
  std::string early_;             // written before the handshake was done
  std::string plain_;             // written in this turn, not yet encrypted
  std::size_t hidden_bytes_ = 0;  // of TLS, since the last byte of data
  std::size_t backlog_bytes_ = 0;
  std::size_t backlog_bytes_max_ = kBacklogBytesMax;
  bool open_ = false;
  bool ended_ = false;
  bool finishing_ = false;
  bool outlives_writes_ = false;
  bool reading_held_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::io
