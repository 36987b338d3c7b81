// The commands for tokens, certificates, joining and the audit. Exit codes are as in commands.h.
#pragma once

#include "cli/commands/commands.h"
#include "core/model/ports.h"

namespace fettle::cli {

struct TokenOptions {
  std::string name;
  std::string role;
  std::string length;
};
struct CertOptions {
  std::string member;
  std::string except;  // a certificate whose key stays
  std::string file;
  std::string reason;
  std::string host;
  std::string config = "/etc/fettle/fettled.yaml";
};
struct JoinOptions {
  std::string host;
  std::string address;
  std::string zone;
  std::vector<std::string> units;
  std::vector<std::string> containers;
  std::vector<std::string> sockets;
  std::string config = "/etc/fettle/fettled.yaml";
  bool no_start = false;
};

int token_create(const Common& common, const TokenOptions& options);
int token_revoke(const Common& common, const TokenOptions& options);
int member_invite(const Common& common, const TokenOptions& options);
int join_group(const Common& common, const JoinOptions& options);
int cert_renew(const Common& common, const CertOptions& options);
int cert_revoke(const Common& common, const CertOptions& options);

/// Finds what can be found before the invitation is used up.
Status check_can_join(const Common& common, const JoinOptions& options);
/// Gets a certificate, and writes it and the host configuration. Returns the voter's response.
Result<ordered_json> enroll(const Common& common, const JoinOptions& options);

void print_tokens(const ordered_json& answer);
void print_certificates(const ordered_json& answer);
void print_audit(const ordered_json& answer);

/// `host:port`; the port is added if the text has none.
std::string with_port(const std::string& host, std::uint16_t port);

}  // namespace fettle::cli
