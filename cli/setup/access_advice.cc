#include "cli/setup/access_advice.h"

#include "cli/setup/words.h"

namespace fettle::cli::setup {

std::string ca_file(const std::string& service, const Tls& tls) {
  return tls.ca.empty() ? "/etc/fettle/" + service + "-ca.pem" : tls.ca;
}

std::string auth_line(const std::string& service) {
  return "auth: " + spec::edit::build_auth(service + "_key");
}

std::string key_advice(const std::string& service, const Identity& identity) {
  const std::string why = identity.refusal.empty() ? "" : " (" + identity.refusal + ")";
  const std::string source =
      identity.key_source.empty() ? "" : " It is the value of " + identity.key_source + ".";
  return "The servers ask for an API key" + why + "." + source + " Put it in /etc/fettle/secrets/" +
         service + "_key (mode 600).";
}

spec::edit::NewTls describe_tls(const std::string& service, const Tls& tls) {
  return {ca_file(service, tls), tls.server_name, tls_advice(service, tls)};
}

std::string tls_line(const std::string& service, const Tls& tls) {
  return "tls: " + spec::edit::build_tls(describe_tls(service, tls));
}

std::string tls_advice(const std::string& service, const Tls& tls) {
  std::string text = "The servers speak TLS.";
  if (!tls.problem.empty()) text += " Setup could not verify them (" + ascii(tls.problem) + ").";
  if (tls.ca.empty()) {
    text += " Copy the certificate of their CA, or their self-signed certificates, to " +
            ca_file(service, tls) + ".";
  }
  if (!tls.problem.empty()) {
    text += " If their certificates name another host than their address, set `tls.server_name`.";
  }
  if (tls.needs_client_cert) {
    text += " They ask for a client certificate: set `tls.client_cert` and `tls.client_key`.";
  }
  return text;
}

}  // namespace fettle::cli::setup
