// TlsClient: the TLS contexts with which setup asks servers. Blocks while it reads a CA's file.
#pragma once

#include <map>

#include "cli/setup/engines.h"
#include "io/net/tls.h"

namespace fettle::cli::setup {

inline constexpr const char* kSystemCa = "/etc/ssl/certs/ca-certificates.crt";

class TlsClient {
 public:
  using Context = Result<std::shared_ptr<io::TlsContext>>;

  /// Verifies the certificate of `server` against the file `ca`, as the daemon's probes do.
  Context verifying(const std::string& ca, const std::string& server);

 private:
  std::map<std::string, Context> by_ca_;
};

}  // namespace fettle::cli::setup
