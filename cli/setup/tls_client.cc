#include "cli/setup/tls_client.h"

namespace fettle::cli::setup {

TlsClient::Context TlsClient::verifying(const std::string& ca, const std::string& server) {
  if (!by_ca_.contains(ca)) by_ca_.emplace(ca, io::TlsContext::load_client({.ca = ca}));
  const Context& loaded = by_ca_.at(ca);
  return loaded ? (*loaded)->towards(server) : loaded;
}

TlsClient::Context TlsClient::unverified(const std::string& server) {
  FETTLE_TRY(const auto context, io::TlsContext::load_client({}));
  const io::SslPtr connection = context->client_connection("");
  if (connection == nullptr) return fail(Code::Io, io::tls_error());
  // TlsContext has no switch for this, so that the daemon cannot use it.
  const auto accept = [](X509_STORE_CTX* /*chain*/, void* /*unused*/) { return 1; };
  SSL_CTX_set_cert_verify_callback(SSL_get_SSL_CTX(connection.get()), accept, nullptr);
  return context->towards(server);
}

}  // namespace fettle::cli::setup
