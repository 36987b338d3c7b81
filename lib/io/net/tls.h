// TlsContext: what a member needs for mutual TLS 1.3: the CA it trusts, its certificate and its
// key. Immutable once loaded; a reload makes a new one and only new handshakes use it. Likewise for
// a client of servers that are not ours, by the ordinary rules of TLS.
#pragma once

#include <openssl/ssl.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "core/model/time.h"

namespace fettle::io {

struct SslFree {
  void operator()(SSL* ssl) const { SSL_free(ssl); }
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
};
using SslPtr = std::unique_ptr<SSL, SslFree>;

/// What a server is asked when a client's first message is here, before anything costly is done
/// for it: with the application protocol that the client names first (ALPN, RFC 7301; empty: it
/// names none). False: the handshake waits, and each further try asks again.
using ClientHelloSeen = std::function<bool(std::string_view protocol)>;

/// PEM files of a client; `cert` and `key` are empty if it shows none.
struct ClientFiles {
  std::string ca;
  std::string cert;
  std::string key;
  friend auto operator<=>(const ClientFiles&, const ClientFiles&) = default;
};

/// A certificate's first name of each kind, its key and its end.
struct PeerNames {
  std::string dns;
  std::string uri;
  std::string ip;
  std::string key;  // SHA-256 of the public key
  std::string public_pem;
  core::WallTime until;
};
PeerNames names_of(X509* cert);

class TlsContext {
 public:
  /// Reads and checks the three PEM files; key and certificate must belong together.
  static Result<std::shared_ptr<TlsContext>> load(const std::string& ca, const std::string& cert,
                                                  const std::string& key);
  /// For a client of servers that are not ours, with TLS 1.2 or 1.3.
  static Result<std::shared_ptr<TlsContext>> load_client(const ClientFiles& files);
  /// The same for one of them, whose certificate must be for this name or IP address. Fails once
  /// our own certificate is out of date: what a server says to that tells nothing about the server.
  Result<std::shared_ptr<TlsContext>> towards(const std::string& server) const;
  /// For a client of Fettle's API. The server must be a voter, of the CA whose key has this hash.
  /// `own`: a certificate to show, or empty.
  static Result<std::shared_ptr<TlsContext>> towards_voter(const std::string& pin,
                                                           const ClientFiles& own = {});
  /// Lets a server that another library runs show the certificate of `*current`, and check those of
  /// clients that show one. `*current` may change at any time, and outlives `server`.
  static void lend(SSL_CTX* server, const std::shared_ptr<TlsContext>* current);

  /// Of a member: its certificate, and the CA that signed it (empty if `ca` does not hold that).
  const PeerNames& own() const { return own_; }
  const PeerNames& ca() const { return ca_; }

  /// A new connection's state. Both sides present a certificate. `seen` may be null, and outlives
  /// the handshake.
  SslPtr server_connection(ClientHelloSeen* seen) const;
  /// `protocol`: named to the server, unless it is empty.
  SslPtr client_connection(const std::string& protocol) const;

 private:
  static Result<std::shared_ptr<TlsContext>> load(const ClientFiles& files, int version_min);

  std::shared_ptr<SSL_CTX> context_;
  std::string server_;  // of towards()
  std::string pin_;     // of towards_voter()
  PeerNames own_;
  PeerNames ca_;
};

/// Whether OpenSSL's newest error is about a certificate: the other side's, or ours there.
bool is_about_certificates();
/// The text of OpenSSL's newest error, and clears its queue.
std::string tls_error();
/// Of the peer's verified certificate; empty if there is none.
PeerNames peer_names(SSL* ssl);

}  // namespace fettle::io
