// The verbs for tokens, certificates, joining and the audit.
#include <memory>

#include "cli/setup/join_host.h"
#include "cli/setup/membership/move.h"
#include "cli/setup/membership/takeover.h"
#include "cli/verbs/verbs.h"

namespace fettle::cli {
namespace {

CLI::App* add_verb(CLI::App* to, Chosen& chosen, const char* name, const char* help,
                   std::function<int()> act) {
  return to->add_subcommand(name, help)->callback([&chosen, act] { chosen.act = act; });
}

void add_tokens(CLI::App& app, Chosen& chosen) {
  auto* token =
      app.add_subcommand("token", "manage tokens for the API and web UI")->require_subcommand(1);
  auto* create = add_verb(token, chosen, "create", "print a new token; it is shown only this once",
                          [&] { return token_create(chosen.common, chosen.token); });
  create->add_option("name", chosen.token.name, "the user or program that gets it")->required();
  create
      ->add_option("--role", chosen.token.role,
                   "viewer: read only; operator: also actions; admin: all")
      ->transform(one_of({"viewer", "operator", "admin"}))
      ->required();
  create->add_option("--for", chosen.token.length, "lifetime: 8h, 90d; default: until revoked");
  add_verb(token, chosen, "list", "list tokens and open invitations",
           [&] { return show(chosen.common, "/v1/tokens", print_tokens); });
  add_verb(token, chosen, "revoke", "revoke a token or invitation",
           [&] { return token_revoke(chosen.common, chosen.token); })
      ->add_option("name", chosen.token.name, "its name")
      ->required();
}

void add_certificates(CLI::App& app, Chosen& chosen) {
  auto* cert = app.add_subcommand("cert", "manage member certificates")->require_subcommand(1);
  add_verb(cert, chosen, "list", "list expiry dates and revocations",
           [&] { return show(chosen.common, "/v1/certificates", print_certificates); });
  auto* renew =
      add_verb(cert, chosen, "renew", "give this host a new certificate, without a restart",
               [&] { return cert_renew(chosen.common, chosen.cert); });
  renew
      ->add_option("host", chosen.cert.host,
                   "the voter that has the CA's key; default: each voter in turn")
      ->transform(address_or_url(spec::Scheme::Either));
  renew->add_option("--config", chosen.cert.config, "host configuration")->capture_default_str();
  auto* revoke = add_verb(cert, chosen, "revoke", "revoke a member's keys permanently",
                          [&] { return cert_revoke(chosen.common, chosen.cert); });
  revoke->add_option("name", chosen.cert.member, "the member")->required();
  auto* except =
      revoke->add_option("--except", chosen.cert.except, "all but the key of this certificate");
  revoke->add_option("--file", chosen.cert.file, "only the key of this certificate")
      ->excludes(except);
  revoke->add_option("--reason", chosen.cert.reason, "for the audit log");
}

void add_joining(CLI::App& app, Chosen& chosen) {
  auto* invite = add_verb(app.get_subcommand("member"), chosen, "invite",
                          "print the join command for one new host",
                          [&] { return member_invite(chosen.common, chosen.token); });
  invite->add_option("name", chosen.token.name, "the new member's name")->required();
  invite
      ->add_option("--role", chosen.token.role,
                   "a cluster has 1, 3, 5 or 7 voters; all other hosts are agents")
      ->transform(one_of({"voter", "agent"}))
      ->required();
  invite->add_option("--for", chosen.token.length, "the invitation's lifetime; default 1h");

  const auto own = std::make_shared<setup::HostOptions>();  // shared by the parser and the act
  auto* join =
      add_verb(&app, chosen, "join", "join a cluster, and add this host's servers to its spec",
               [&chosen, own] { return setup::join_host(chosen.common, chosen.join, *own); });
  join->add_option("host", chosen.join.host, "the voter that invited this host: HOST or HOST:PORT")
      ->transform(address_or_url(spec::Scheme::Either))
      ->required();
  join->add_option("url", own->urls, "only these servers of this host; default: all that it finds");
  join->add_flag("-y,--yes", own->yes, "add the servers without asking");
  join->add_flag("--dry-run", own->dry_run, "show the proposal and change nothing");
  join->add_option("--receiver", own->receiver,
                   "the URL for alerts, as the first host has it; default: $FETTLE_RECEIVER")
      ->type_name("URL")
      ->transform(spec::with_lower_case_scheme);
  join->add_flag("--no-gateway", own->no_gateway, "run no gateway on this host");
  join->add_option("--listen", own->listen,
                   "the gateway's address for a new service, or for one in an engine's place")
      ->type_name("ADDR")
      ->excludes("--no-gateway");
  join->add_option("--service", own->service,
                   "the service for a server that fits several, or whose model is unknown")
      ->type_name("NAME");
  join->add_option("--new-service", own->new_service,
                   "with URLs: make these servers a service of their own, with this name")
      ->type_name("NAME")
      ->needs("url")
      ->excludes("--service");
  join->add_option("--part-of", own->part_of,
                   "the node for which this host's workers compute, if that is not found")
      ->type_name("NODE");
  join->add_flag("--with-ray", own->with_ray, "restart Ray with the engine that computes in it");
  join->add_option("--container-socket", own->container_socket, "the socket of Docker or Podman")
      ->type_name("PATH");
  join->add_option("--token", chosen.common.token,
                   "from `fettle member invite`; or use --token-file");
  join->add_option(
          "--address", chosen.join.address,
          "this host's IP, or a voter's IP:PORT; default: the IP that HOST sees, port 7701")
      ->transform(address_or_url(spec::Scheme::Either));
  join->add_option("--zone", chosen.join.zone, "its failure domain");
  join->add_option("--allow-unit", chosen.join.units, "Fettle may restart this unit here");
  join->add_option("--allow-container", chosen.join.containers,
                   "Fettle may restart this container here");
  join->add_option("--allow-haproxy", chosen.join.sockets,
                   "Fettle may control HAProxy via this socket");
  join->add_option("--config", chosen.join.config, "host configuration to write")
      ->capture_default_str();
  join->add_flag("--no-start", chosen.join.no_start, "only write the files");
  join->add_flag("--replace", chosen.join.replace,
                 "on a member: take the invitation's cluster and role, and add no servers")
      ->excludes("url", "--dry-run", "--receiver", "--service", "--no-gateway", "--part-of",
                 "--with-ray", "--container-socket", "--zone", "--allow-unit", "--allow-container",
                 "--allow-haproxy");
}

void add_change_options(CLI::App& verb, setup::ChangeOptions& options) {
  verb.add_flag("-y,--yes", options.yes, "do not ask");
  verb.add_flag("--dry-run", options.dry_run, "show the proposal and change nothing");
  verb.add_option("--config", options.config, "host configuration; another one implies --no-start")
      ->capture_default_str();
  verb.add_flag("--no-start", options.no_start, "you stop and start fettled yourself");
}

void add_host_changes(CLI::App& app, Chosen& chosen) {
  const auto survivor = std::make_shared<setup::TakeoverOptions>();  // as in add_joining()
  auto* takeover = add_verb(
      &app, chosen, "takeover", "make this host the only voter, if the others are lost for good",
      [&chosen, survivor] { return setup::take_over(chosen.common, *survivor); });
  takeover
      ->add_option("--address", survivor->address,
                   "where other hosts reach this one; default: that of its nodes")
      ->type_name("IP");
  add_change_options(*takeover, *survivor);

  const auto moved = std::make_shared<setup::MoveOptions>();
  auto* move = add_verb(app.get_subcommand("member"), chosen, "move",
                        "give a member and its nodes a new IP address",
                        [&chosen, moved] { return setup::move_member(chosen.common, *moved); });
  move->add_option("name", moved->name, "the member")->required();
  move->add_option("--address", moved->address, "its new address")->type_name("IP")->required();
  move->add_option("--from", moved->from, "its old address; default: from the configuration")
      ->type_name("IP");
  add_change_options(*move, *moved);
}

}  // namespace

void add_access(CLI::App& app, Chosen& chosen) {
  add_joining(app, chosen);
  add_host_changes(app, chosen);
  add_certificates(app, chosen);
  add_tokens(app, chosen);
  add_verb(&app, chosen, "audit", "show the audit log, newest last",
           [&] { return show(chosen.common, "/v1/audit", print_audit); });
}

}  // namespace fettle::cli
