// AccessAdvice: the `auth` and `tls` lines that a service needs, and the steps that are left to the
// operator. The spec's comments and the notes use the same words. Pure.
#pragma once

#include "cli/setup/engines.h"
#include "spec/edit/new_service.h"

namespace fettle::cli::setup {

/// `auth: {type: bearer, secret: chat_key}`
std::string auth_line(const std::string& service);

/// Why the servers need a key, and the file for it.
std::string key_advice(const std::string& service, const Identity& identity);

/// The CA that signed the servers' certificates, or the file in which the operator must put it.
std::string ca_file(const std::string& service, const Tls& tls);

/// `tls: {ca: FILE}`. If no known CA signed the certificate, the operator must supply the file.
/// Until then the probes cannot probe, which changes no verdict. Plain HTTP would make nodes down.
std::string tls_line(const std::string& service, const Tls& tls);
spec::edit::NewTls describe_tls(const std::string& service, const Tls& tls);

/// That the servers speak TLS, and what the operator must still do.
std::string tls_advice(const std::string& service, const Tls& tls);

}  // namespace fettle::cli::setup
