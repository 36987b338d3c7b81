#include "cli/client/unverified_tls.h"

namespace fettle::cli {

Result<std::shared_ptr<io::TlsContext>> unverified_tls(const std::string& server) {
  FETTLE_TRY(const auto context, io::TlsContext::load_client({}));
  const io::SslPtr connection = context->client_connection("");
  if (connection == nullptr) return fail(Code::Io, io::tls_error());
  // TlsContext has no switch for this, so that the daemon cannot use it.
  const auto accept = [](X509_STORE_CTX* /*chain*/, void* /*unused*/) { return 1; };
  SSL_CTX_set_cert_verify_callback(SSL_get_SSL_CTX(connection.get()), accept, nullptr);
  return context->towards(server);
}

}  // namespace fettle::cli
