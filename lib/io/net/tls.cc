#include "io/net/tls.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <array>
#include <ctime>

#include "io/loop/secrets.h"
#include "io/net/certificates.h"
#include "io/net/system_ca.h"

namespace fettle::io {

namespace {

/// A chain is parsed on the loop before anybody knows whose it is. Three certificates with RSA
/// keys of 4096 bits fit. A stranger may not choose a costly key exchange either.
void limit_handshakes(SSL_CTX* context) {
  constexpr long kChainBytesMax = 8L * 1024;
  SSL_CTX_ctrl(context, SSL_CTRL_SET_MAX_CERT_LIST, kChainBytesMax, nullptr);
  std::string groups = "X25519:P-256";
  SSL_CTX_ctrl(context, SSL_CTRL_SET_GROUPS_LIST, 0, groups.data());
}

/// The first name of the client's list: 2 bytes length of all, then 1 byte length and the name.
std::string_view first_protocol(SSL* ssl) {
  const unsigned char* bytes = nullptr;
  std::size_t size = 0;
  constexpr std::size_t kNameAt = 3;
  const int there = SSL_client_hello_get0_ext(
      ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &bytes, &size);
  if (there != 1 || size < kNameAt || size - kNameAt < bytes[2]) return "";
  return {reinterpret_cast<const char*>(bytes) + kNameAt, bytes[2]};
}

int ask_owner(SSL* ssl, int*, void*) {
  auto* seen = static_cast<ClientHelloSeen*>(SSL_get_app_data(ssl));
  const bool goes_on = seen == nullptr || (*seen)(first_protocol(ssl));
  return goes_on ? SSL_CLIENT_HELLO_SUCCESS : SSL_CLIENT_HELLO_RETRY;
}

/// Empty if it holds a zero byte: what it names would end there for some and not for others.
std::string text_of(const ASN1_IA5STRING* string) {
  const auto* text = reinterpret_cast<const char*>(ASN1_STRING_get0_data(string));
  const std::string whole(text, static_cast<std::size_t>(ASN1_STRING_length(string)));
  return whole.find('\0') == std::string::npos ? whole : "";
}

std::string ip_in(const ASN1_OCTET_STRING* bytes) {
  const int size = ASN1_STRING_length(bytes);
  if (size != sizeof(in_addr) && size != sizeof(in6_addr)) return "";
  std::array<char, INET6_ADDRSTRLEN> text{};
  inet_ntop(size == sizeof(in_addr) ? AF_INET : AF_INET6, ASN1_STRING_get0_data(bytes), text.data(),
            INET6_ADDRSTRLEN);
  return text.data();
}

/// Of the certificates that the server sent, only a CA with the pinned key is trusted.
int verify_voter(X509_STORE_CTX* check, void* pin) {
  STACK_OF(X509)* sent = X509_STORE_CTX_get0_untrusted(check);
  STACK_OF(X509)* trusted = sk_X509_new_null();
  for (int i = 0; i < sk_X509_num(sent); ++i) {
    X509* one = sk_X509_value(sent, i);
    if (names_of(one).key == *static_cast<std::string*>(pin)) sk_X509_push(trusted, one);
  }
  X509_STORE_CTX_set0_trusted_stack(check, trusted);
  X509_STORE_CTX_set_flags(check, X509_V_FLAG_CHECK_SS_SIGNATURE);
  const bool signed_by_ca = X509_verify_cert(check) == 1;
  sk_X509_free(trusted);
  if (!signed_by_ca) return 0;
  const auto holder = holder_of(names_of(X509_STORE_CTX_get0_cert(check)));
  if (holder && holder->role == core::MemberRole::Voter) return 1;
  X509_STORE_CTX_set_error(check, X509_V_ERR_INVALID_PURPOSE);
  return 0;
}

}  // namespace

std::string tls_error() {
  const unsigned long code = ERR_get_error();
  ERR_clear_error();
  if (code == 0) return "TLS error";
  switch (ERR_GET_REASON(code)) {
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
      return "the other side refuses this host's certificate: both must be from the same CA";
    default:
      break;
  }
  std::array<char, 256> text{};
  ERR_error_string_n(code, text.data(), text.size());
  return text.data();
}

bool is_about_certificates() {
  switch (ERR_GET_REASON(ERR_peek_error())) {
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
    case SSL_R_TLSV1_ALERT_ACCESS_DENIED:
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
      return true;
    default:
      return false;
  }
}

Result<std::shared_ptr<TlsContext>> TlsContext::load(const std::string& ca, const std::string& cert,
                                                     const std::string& key) {
  FETTLE_TRY(auto made, load({ca, cert, key}, TLS1_3_VERSION));
  SSL_CTX* context = made->context_.get();
  limit_handshakes(context);
  X509* own = SSL_CTX_get0_certificate(context);
  if (own == nullptr) return fail(Code::Invalid, "tls.cert names no file");
  made->own_ = names_of(own);
  SSL_CTX_ctrl(context, SSL_CTRL_BUILD_CERT_CHAIN,
               SSL_BUILD_CHAIN_FLAG_UNTRUSTED | SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR |
                   SSL_BUILD_CHAIN_FLAG_CLEAR_ERROR,
               nullptr);
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_ctrl(context, SSL_CTRL_GET_CHAIN_CERTS, 0, &chain);
  if (sk_X509_num(chain) > 0) made->ca_ = names_of(sk_X509_value(chain, sk_X509_num(chain) - 1));
  return made;
}

Result<std::shared_ptr<TlsContext>> TlsContext::load_client(const ClientFiles& files) {
  return load(files, TLS1_2_VERSION);
}

Result<std::shared_ptr<TlsContext>> TlsContext::load(const ClientFiles& files, int version_min) {
  const auto& [ca, cert, key] = files;
  ERR_clear_error();
  auto made = std::make_shared<TlsContext>();
  made->context_.reset(SSL_CTX_new(TLS_method()), SslFree());
  SSL_CTX* context = made->context_.get();
  if (context == nullptr) return fail(Code::Io, tls_error());
  SSL_CTX_set_min_proto_version(context, version_min);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_client_hello_cb(context, ask_owner, nullptr);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  if (!ca.empty() &&
      SSL_CTX_load_verify_locations(context, local_ca_path(ca).c_str(), nullptr) != 1) {
    return fail(Code::Invalid, "tls.ca " + ca + ": " + tls_error());
  }
  if (cert.empty()) return made;
  if (SSL_CTX_use_certificate_chain_file(context, cert.c_str()) != 1) {
    return fail(Code::Invalid, "tls.cert " + cert + ": " + tls_error());
  }
  if (SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context) != 1) {
    return fail(Code::Invalid, "tls.key " + key + ": " + tls_error());
  }
  return made;
}

Result<std::shared_ptr<TlsContext>> TlsContext::towards(const std::string& server) const {
  const X509* own = SSL_CTX_get0_certificate(context_.get());
  if (own != nullptr && X509_cmp_current_time(X509_get0_notAfter(own)) <= 0) {
    return fail(Code::Invalid, "this host's certificate for it is out of date");
  }
  auto made = std::make_shared<TlsContext>(*this);
  made->server_ = server;
  return made;
}

SslPtr TlsContext::server_connection(ClientHelloSeen* seen) const {
  SslPtr ssl(SSL_new(context_.get()));
  if (ssl == nullptr) return ssl;
  SSL_set_app_data(ssl.get(), seen);
  SSL_set_accept_state(ssl.get());
  return ssl;
}

SslPtr TlsContext::client_connection(const std::string& protocol) const {
  SslPtr ssl(SSL_new(context_.get()));
  if (ssl == nullptr) return ssl;
  if (!protocol.empty()) {
    const std::string list = static_cast<char>(protocol.size()) + protocol;
    const auto* bytes = reinterpret_cast<const unsigned char*>(list.data());
    if (SSL_set_alpn_protos(ssl.get(), bytes, static_cast<unsigned>(list.size())) != 0) return {};
  }
  SSL_set_connect_state(ssl.get());
  if (server_.empty()) return ssl;
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl.get()), server_.c_str()) == 1) return ssl;
  SSL_set_hostflags(ssl.get(), X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  std::string name = server_;  // SSL_set_tlsext_host_name() is a macro with a cast of C's
  const bool named = SSL_set1_host(ssl.get(), name.c_str()) == 1 &&
                     SSL_ctrl(ssl.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                              name.data()) == 1;
  if (!named) return {};
  return ssl;
}

PeerNames names_of(X509* cert) {
  auto* names =
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(cert, NID_subject_alt_name, nullptr, nullptr));
  PeerNames found;
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names, i);
    if (name->type == GEN_IPADD && found.ip.empty()) found.ip = ip_in(name->d.ip);
    if (name->type != GEN_DNS && name->type != GEN_URI) continue;
    std::string& text = name->type == GEN_DNS ? found.dns : found.uri;
    if (text.empty()) text = text_of(name->d.ia5);
  }
  GENERAL_NAMES_free(names);
  unsigned char* der = nullptr;
  const int size = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(cert), &der);
  if (size > 0)
    found.key = sha256_hex({reinterpret_cast<char*>(der), static_cast<std::size_t>(size)});
  OPENSSL_free(der);
  const std::unique_ptr<BIO, decltype(&BIO_free)> pem(BIO_new(BIO_s_mem()), BIO_free);
  if (PEM_write_bio_X509_PUBKEY(pem.get(), X509_get_X509_PUBKEY(cert)) == 1) {
    found.public_pem.resize(BIO_ctrl_pending(pem.get()));
    BIO_read(pem.get(), found.public_pem.data(), static_cast<int>(found.public_pem.size()));
  }
  std::tm end{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end) == 1) found.until.ms = timegm(&end) * 1000;
  return found;
}

PeerNames peer_names(SSL* ssl) {
  X509* cert = SSL_get0_peer_certificate(ssl);
  return cert != nullptr && SSL_get_verify_result(ssl) == X509_V_OK ? names_of(cert) : PeerNames{};
}

Result<std::shared_ptr<TlsContext>> TlsContext::towards_voter(const std::string& pin,
                                                              const ClientFiles& own) {
  FETTLE_TRY(auto made, load(own, TLS1_3_VERSION));
  made->pin_ = pin;
  SSL_CTX_set_cert_verify_callback(made->context_.get(), verify_voter, &made->pin_);
  return made;
}

void TlsContext::lend(SSL_CTX* server, const std::shared_ptr<TlsContext>* current) {
  SSL_CTX_set_min_proto_version(server, TLS1_3_VERSION);
  SSL_CTX_set_num_tickets(server, 0);
  SSL_CTX_set_session_cache_mode(server, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(server, SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_verify(server, SSL_VERIFY_PEER, nullptr);
  limit_handshakes(server);
  const auto show = [](SSL* ssl, void* lent) {
    SSL_CTX* own = (*static_cast<std::shared_ptr<TlsContext>*>(lent))->context_.get();
    X509* cert = SSL_CTX_get0_certificate(own);
    STACK_OF(X509)* chain = nullptr;
    SSL_CTX_ctrl(own, SSL_CTRL_GET_CHAIN_CERTS, 0, &chain);
    // A browser then asks its user for a certificate only if the user has one of this CA.
    SSL_add_client_CA(ssl, sk_X509_num(chain) > 0 ? sk_X509_value(chain, 0) : cert);
    SSL_ctrl(ssl, SSL_CTRL_SET_VERIFY_CERT_STORE, 1, SSL_CTX_get_cert_store(own));
    return SSL_use_cert_and_key(ssl, cert, SSL_CTX_get0_privatekey(own), chain, 1);
  };
  SSL_CTX_set_cert_cb(server, show, const_cast<std::shared_ptr<TlsContext>*>(current));
}

}  // namespace fettle::io
