#include "cli/commands/access.h"

#include <cstdio>

#include "core/model/ip_range.h"
#include "core/model/model.h"
#include "io/loop/files.h"
#include "io/net/certificates.h"
#include "spec/addresses.h"

namespace fettle::cli {
namespace {

Result<ordered_json> ask_for_token(const Common& common, const char* path,
                                   const TokenOptions& options) {
  return Client(common).post(
      path, {{"name", options.name}, {"role", options.role}, {"for", options.length}});
}

/// A new member would probe its own host there, and its votes would take a healthy node out.
Status check_others_reach_nodes(const Common& common, const std::string& invited) {
  FETTLE_TRY(const ordered_json answer, Client(common).get("/v1/nodes"));
  std::vector<std::string> hidden;
  for (const ordered_json& node : answer.at("nodes")) {
    const auto at = core::parse_address(cell(node.at("address")));
    if (at && (core::is_loopback(at->host) || spec::is_wildcard(at->host)))
      hidden.push_back(cell(node.at("name")));
  }
  if (hidden.empty()) return {};
  return fail(Code::Conflict, "another host cannot reach the loopback address of " + few(hidden) +
                                  ", and would vote that they are down. First change the addresses "
                                  "in the spec and in the load balancer. Without a load balancer "
                                  "or with the gateway, this does it: fettle setup --invite " +
                                  printable(invited));
}

Result<ordered_json> ask_to_revoke(const Common& common, const CertOptions& options) {
  ordered_json body{
      {"member", options.member}, {"former", !options.except.empty()}, {"reason", options.reason}};
  const std::string& file = options.except.empty() ? options.file : options.except;
  if (!file.empty()) {
    FETTLE_TRY(const std::string pem, io::read_file(file, io::kPemBytesMax));
    FETTLE_TRY(const io::PeerNames names, io::names_in(pem));
    if (names.dns != options.member)
      return fail(Code::Invalid, file + " is not a certificate of " + options.member);
    body["key"] = names.key;
  }
  return Client(common).post("/v1/certificates/revoke", body);
}

}  // namespace

std::string with_port(const std::string& host, std::uint16_t port) {
  return core::parse_address(host) ? host : to_string(core::Address{host, port});
}

/// Only the token goes to stdout, so that `> FILE` makes a token file.
int token_create(const Common& common, const TokenOptions& options) {
  const auto answer = ask_for_token(common, "/v1/tokens", options);
  if (!answer || common.format != Format::Table) return tell(common, answer);
  std::fprintf(stderr, "%s. It is shown only this once.\n", cell(answer->at("message")).c_str());
  std::printf("%s\n", cell(answer->at("token")).c_str());
  return 0;
}

int token_revoke(const Common& common, const TokenOptions& options) {
  return tell(common, Client(common).write("DELETE", "/v1/tokens/" + url_part(options.name),
                                           ordered_json()));
}

std::string join_command(const ordered_json& invitation) {
  return "fettle join " + cell(invitation.at("server")) + " --token " +
         cell(invitation.at("token"));
}

Result<std::string> invite_agent_as_voter(Client& client, const std::string& agent) {
  const auto invitation = client.post("/v1/invitations", {{"name", agent}, {"role", "voter"}});
  if (!invitation) return std::unexpected(invitation.error());
  return join_command(*invitation) + " --replace";
}

std::optional<ordered_json> needless_invitation(const ordered_json& members,
                                                const std::string& name, const std::string& role) {
  for (const ordered_json& one : members.at("members")) {
    const bool fits = role.empty() || (role == "agent") == (one.at("role") == "agent");
    if (one.at("name") != name || !fits) continue;
    return ordered_json{{"name", name},
                        {"member", true},
                        {"message", name +
                                        " is a member already, and needs no invitation. To "
                                        "replace its host, first run: fettle member remove " +
                                        name}};
  }
  return std::nullopt;
}

int member_invite(const Common& common, const TokenOptions& options) {
  const auto members = Client(common).get("/v1/members");
  if (!members) return say(members.error());
  if (const auto needless = needless_invitation(*members, options.name, options.role)) {
    if (common.format != Format::Table) return tell(common, *needless);
    std::fprintf(stderr, "%s\n", cell(needless->at("message")).c_str());
    std::puts(kNothingToRun);
    return 0;
  }
  if (const Status good = check_others_reach_nodes(common, options.name); !good)
    return say(good.error());
  const auto answer = ask_for_token(common, "/v1/invitations", options);
  if (!answer || common.format != Format::Table) return tell(common, answer);
  std::fprintf(stderr,
               "%s. Fettle sends no secrets: first copy /etc/fettle/secrets there, or that host "
               "cannot alert. Then run this there, as root:\n",
               cell(answer->at("message")).c_str());
  std::puts(join_command(*answer).c_str());
  return 0;
}

int cert_revoke(const Common& common, const CertOptions& options) {
  return tell(common, ask_to_revoke(common, options));
}

void print_tokens(const ordered_json& answer) {
  Table table({"NAME", "ID", "ROLE", "MADE BY", "MADE AT", "UNTIL"});
  for (const ordered_json& one : answer.at("tokens")) {
    table.row({cell(one.at("name")), cell(one.at("id")), cell(one.at("role")), cell(one.at("by")),
               time_cell(one.at("created_at")), time_cell(one.at("until"))});
  }
  table.print();
}

void print_certificates(const ordered_json& answer) {
  Table table({"MEMBER", "STATE", "UNTIL", "KEY"});
  for (const ordered_json& one : answer.at("certificates")) {
    table.row({cell(one.at("member")), cell(one.at("state")), time_cell(one.at("until")),
               cell(one.at("key"))});
  }
  table.print();
}

void print_audit(const ordered_json& answer) {
  Table table({"AT", "WHO", "FROM", "MEMBER", "TOKEN", "WHAT", "WHY", "REFUSED"});
  for (const ordered_json& one : answer.at("audit")) {
    const std::string more =
        one.at("more") == 0 ? "" : " (and " + cell(one.at("more")) + " more writes)";
    table.row({time_cell(one.at("at")), cell(one.at("who")), cell(one.at("from")),
               cell(one.at("member")), cell(one.at("token")), cell(one.at("what")) + more,
               cell(one.at("why")), cell(one.at("refused"))});
  }
  table.print();
}

}  // namespace fettle::cli
