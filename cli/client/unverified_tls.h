// TLS that accepts any certificate, for requests that carry no secret and whose responses are
// trusted no more than those of plain HTTP.
#pragma once

#include <memory>
#include <string>

#include "io/net/tls.h"

namespace fettle::cli {

Result<std::shared_ptr<io::TlsContext>> unverified_tls(const std::string& server);

}  // namespace fettle::cli
