#include "cli/setup/tls_client.h"

namespace fettle::cli::setup {

TlsClient::Context TlsClient::verifying(const std::string& ca, const std::string& server) {
  if (!by_ca_.contains(ca)) by_ca_.emplace(ca, io::TlsContext::load_client({.ca = ca}));
  const Context& loaded = by_ca_.at(ca);
  return loaded ? (*loaded)->towards(server) : loaded;
}

}  // namespace fettle::cli::setup
