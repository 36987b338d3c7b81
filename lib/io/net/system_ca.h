// Where this host keeps the public CAs. Our defaults and the manual name Debian's file, and one
// spec serves hosts of every system.
#pragma once

#include <unistd.h>

#include <string>

namespace fettle::io {

/// In an engine's container: its host's bundle, since the image may have none.
inline constexpr const char* kCopiedCas = "/.fettle/ca.pem";

/// `path` itself, unless it is Debian's bundle and this host has a copied one, or only RHEL's.
inline std::string local_ca_path(const std::string& path) {
  constexpr const char* kDebian = "/etc/ssl/certs/ca-certificates.crt";
  constexpr const char* kRhel = "/etc/pki/tls/certs/ca-bundle.crt";
  if (path == kDebian && access(kCopiedCas, F_OK) == 0) return kCopiedCas;
  return path == kDebian && access(kDebian, F_OK) != 0 && access(kRhel, F_OK) == 0 ? kRhel : path;
}

}  // namespace fettle::io
