// The commands for tokens, certificates, joining and the audit. Exit codes are as in commands.h.
#pragma once

#include "cli/commands/commands.h"
#include "core/model/ports.h"
#include "spec/member_file.h"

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
  bool replace = false;
};

int token_create(const Common& common, const TokenOptions& options);
int token_revoke(const Common& common, const TokenOptions& options);
int member_invite(const Common& common, const TokenOptions& options);
int join_group(const Common& common, const JoinOptions& options);
int cert_renew(const Common& common, const CertOptions& options);
int cert_revoke(const Common& common, const CertOptions& options);

/// Finds what can be found before the invitation is used up.
Status check_can_join(const Common& common, const JoinOptions& options);
/// The part of that which also holds for a host that is set up.
Status check_join_options(const Common& common, const JoinOptions& options);
Daemon inviting_voter(const Common& common, const JoinOptions& options);
/// Has the voter certify the private `key`, of which only the public half is sent.
Result<ordered_json> accept_invitation(const Common& common, const JoinOptions& options,
                                       const std::string& key);
/// A sentence with a leading blank, if that response makes two voters.
std::string two_voters_warning(const ordered_json& welcome);
/// Gets a certificate, and writes it and the host configuration. Returns the voter's response.
Result<ordered_json> enroll(const Common& common, const JoinOptions& options);

/// A script runs this on a host that has joined, in the place of `fettle join …`.
inline constexpr const char* kNothingToRun = "true";
/// The response to an invitation of `name`, if that is a member in this role already; an empty
/// `role` is any. `members`: /v1/members.
std::optional<ordered_json> needless_invitation(const ordered_json& members,
                                                const std::string& name, const std::string& role);
/// `fettle join …`, for a response of /v1/invitations.
std::string join_command(const ordered_json& invitation);
/// The command that makes this agent a voter, on its host.
Result<std::string> invite_agent_as_voter(Client& client, const std::string& agent);
/// Waits up to a minute until a new member has caught up, and votes.
Status await_vote(Client& client, const std::string& name);

/// For requests to a voter's API with this member's certificate.
Result<std::shared_ptr<io::TlsContext>> tls_of_member(const spec::MemberFile& file);
Result<ordered_json> renew_own_certificate(const CertOptions& options);

void print_tokens(const ordered_json& answer);
void print_certificates(const ordered_json& answer);
void print_audit(const ordered_json& answer);

/// `host:port`; the port is added if the text has none.
std::string with_port(const std::string& host, std::uint16_t port);

}  // namespace fettle::cli
