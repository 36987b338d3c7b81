// A certificate is signed only after the group has committed that its holder may have one.
#include "api/routes/access_routes.h"

#include <nlohmann/json.hpp>

#include "core/model/ip_range.h"
#include "core/model/ports.h"
#include "io/loop/secrets.h"

namespace fettle::api {

using nlohmann::json;
using nlohmann::ordered_json;

namespace {

constexpr std::string_view kOneToken = "/v1/tokens/";
constexpr core::Duration kInvitationLasts = std::chrono::hours(1);

Result<core::command::CreateToken> wanted_token(const Request& request, const Backend& backend) {
  FETTLE_TRY(const json body, body_of(request, {"name", "role", "for"}));
  core::command::CreateToken token{.by = request.visitor.name};
  FETTLE_TRY(token.name, text_in(body, "name"));
  FETTLE_TRY(token.length, length_in(body));
  FETTLE_TRY(const std::string role, text_in(body, "role"));
  if (request.path == "/v1/tokens") {
    using enum core::ApiRole;
    for (const core::ApiRole one : {Viewer, Operator, Admin}) {
      token.role = one;
      if (role == to_string(one)) return token;
    }
    return fail(Code::Invalid, "'" + role + "' is not a valid role. Use viewer, operator or admin");
  }
  if (role != "agent" && role != "voter")
    return fail(Code::Invalid, "'" + role + "' is not a valid role. Use agent or voter");
  FETTLE_CHECK(backend.authority());
  token.joins = role == "agent" ? core::MemberRole::Agent : core::MemberRole::Voter;
  if (token.length.count() == 0) token.length = kInvitationLasts;
  return token;
}

/// The secret is in this one answer and nowhere else, so no kept answer can stand for it.
Status give_token(const Request& request, Backend& backend, const Done& done) {
  FETTLE_TRY(auto command, wanted_token(request, backend));
  const std::string token = io::make_token(backend.ca_pin());
  command.hash = io::sha256_hex(token);
  ordered_json body{{"message", ""}, {"name", command.name}, {"token", token}};
  if (command.joins) body["server"] = backend.api_address();
  Request once = request;
  once.idempotency_key.clear();
  write(once, backend, std::move(command), done, [body](const core::ClientAnswer& answer) mutable {
    body["message"] = answer.text;
    return ok(body);
  });
  return {};
}

struct Joining {
  io::KeyAndCertificate ca;
  io::Holder holder;
  std::string public_pem;
  std::string address;  // of a voter
};

Result<Joining> joining_in(const Request& request, const Backend& backend) {
  const auto role = request.visitor.invited_as;
  if (!role)
    return fail(Code::Refused, "the token is not an invitation. See: fettle member invite");
  FETTLE_TRY(const json body, body_of(request, {"public_key", "address"}));
  const auto key = body.find("public_key");
  if (key == body.end() || !key->is_string())
    return fail(Code::Invalid, "public_key is a text (PEM)");
  Joining joining{.holder = {.member = request.visitor.name, .role = *role},
                  .public_pem = key->get<std::string>()};
  FETTLE_TRY(joining.ca, backend.authority());
  FETTLE_TRY(joining.holder.cluster, io::cluster_of_ca(joining.ca.cert_pem));
  // An agent gets no address into its certificate: it could name that of a voter.
  if (*role == core::MemberRole::Agent) return joining;
  FETTLE_TRY(joining.address, text_in(body, "address"));
  if (joining.address.empty())
    joining.address = to_string(core::Address{request.shown.from, core::kClusterPort});
  const auto address = core::parse_address(joining.address);
  if (!address)
    return fail(Code::Invalid, "'" + joining.address + "' is not a valid address. Use IP:PORT");
  joining.holder.ip = address->host;
  return joining;
}

Result<ordered_json> welcome(const Joining& joining, const Result<Rendered>& members) {
  if (!members) return std::unexpected(members.error());
  const io::Holder& holder = joining.holder;
  FETTLE_TRY(const std::string cert, io::certify(joining.ca, holder, joining.public_pem));
  ordered_json group = ordered_json::parse(members->bytes, nullptr, false);
  ordered_json voters = ordered_json::array();
  bool has_log = false;  // then a repeated join must keep its data
  for (ordered_json& one : group["members"]) {
    if (one["name"] == holder.member) {
      const bool heard = one["version"].is_string() && one["version"] != "";
      has_log = one["role"] == "voter" || (one["role"] == "learner" && heard);
    }
    if (one["role"] != "voter" || one["name"] == holder.member) continue;
    voters.push_back({{"name", one["name"]}, {"address", one["address"]}});
  }
  return ordered_json{
      {"cluster", holder.cluster},  {"name", holder.member}, {"role", to_string(holder.role)},
      {"address", joining.address}, {"voters", voters},      {"ca", joining.ca.cert_pem},
      {"certificate", cert},        {"has_log", has_log}};
}

Status let_join(const Request& request, Backend& backend, const Done& done) {
  FETTLE_TRY(const Joining joining, joining_in(request, backend));
  FETTLE_TRY(const std::string key, io::hash_of_public_key(joining.public_pem));
  const auto answer = [=, &backend](const Result<std::string>& added) {
    if (!added) return done(write_error(added.error(), request));
    backend.read({.path = "/v1/members"}, true, [=](const Result<Rendered>& members) {
      const auto body = welcome(joining, members);
      done(body ? ok(*body) : error(body.error(), request.path));
    });
  };
  write_then(request, backend, core::command::Join{request.shown.token, key}, done, [=, &backend] {
    if (joining.holder.role == core::MemberRole::Agent) return answer("");
    backend.change_members({.name = joining.holder.member, .address = joining.address}, answer);
  });
  return {};
}

/// An invitation may look at the proposal. To change the spec, its holder also shows the
/// certificate that it got for this invitation. An admin's token takes the place of one that has
/// expired.
Status add_joining_nodes(const Request& request, Backend& backend, const Done& done) {
  FETTLE_TRY(const json body,
             body_of(request, {"servers", "service", "new_service", "gateway", "listen",
                               "ports_in_use", "workers", "part_of", "dry_run"}));
  FETTLE_TRY(const bool dry_run, flag_in(body, "dry_run"));
  const bool invited = request.visitor.invited_as.has_value();
  const auto holder = io::holder_of(request.shown.certificate);
  const std::string member = invited || !holder ? request.visitor.name : holder->member;
  if (!(invited && dry_run) && (!holder || holder->member != member)) {
    return fail(Code::Refused, "this needs the certificate of the member whose nodes are added");
  }
  const HostRequest asked{member, body.dump(), dry_run, caller_of(request),
                          request.visitor.invited_as};
  const auto add = [asked, &backend, done, request] {
    backend.add_host(asked, [done, request](Result<std::string> reply) {
      done(reply ? Response{.body = *std::move(reply)} : write_error(reply.error(), request));
    });
  };
  if (invited && !dry_run) {
    write_then(request, backend,
               core::command::Join{request.shown.token, request.shown.certificate.key}, done, add);
  } else {
    add();
  }
  return {};
}

/// A voter's certificate names the address that the cluster has recorded for it.
io::Holder at_recorded_address(io::Holder holder, const std::string& members_view) {
  ordered_json group = ordered_json::parse(members_view, nullptr, false);
  if (holder.role == core::MemberRole::Agent || !group.is_object()) return holder;
  for (ordered_json& one : group["members"]) {
    if (one["name"] != holder.member || !one["address"].is_string()) continue;
    const auto address = core::parse_address(one["address"].get<std::string>());
    if (address && core::is_ip_range(address->host)) holder.ip = address->host;
  }
  return holder;
}

Status renew_certificate(const Request& request, Backend& backend, const Done& done) {
  const io::PeerNames shown = request.shown.certificate;
  const auto holder = io::holder_of(shown);
  if (!holder)
    return fail(Code::Refused,
                "this needs a member's certificate. Run `fettle cert renew` on its host");
  FETTLE_TRY(const io::KeyAndCertificate ca, backend.authority());
  const auto sign = [=, path = request.path](const Result<Rendered>& members) {
    if (!members) return done(error(members.error(), path));
    const auto cert =
        io::certify(ca, at_recorded_address(*holder, members->bytes), shown.public_pem);
    done(cert ? ok({{"certificate", *cert}}) : error(cert.error(), path));
  };
  write_then(request, backend, core::command::RenewCertificate{holder->member, shown.key}, done,
             [sign, &backend] { backend.read({.path = "/v1/members"}, true, sign); });
  return {};
}

Status revoke_certificates(const Request& request, Backend& backend, const Done& done) {
  FETTLE_TRY(const json body, body_of(request, {"member", "former", "key", "reason"}));
  core::command::RevokeKeys command;
  FETTLE_TRY(command.member, text_in(body, "member"));
  FETTLE_TRY(command.former, flag_in(body, "former"));
  FETTLE_TRY(command.key, text_in(body, "key"));
  FETTLE_TRY(command.reason, text_in(body, "reason"));
  constexpr std::size_t kHashDigits = 64;
  const bool is_hash = command.key.size() == kHashDigits &&
                       command.key.find_first_not_of("0123456789abcdef") == std::string::npos;
  if ((command.former || !command.key.empty()) && !is_hash)
    return fail(Code::Invalid, "key is a hash as `fettle cert list` shows it");
  write(request, backend, std::move(command), done, message_view);
  return {};
}

/// On an error `done` is not called.
Status begin_access(const Request& request, Backend& backend, const Done& done) {
  const std::string asked = request.method + " " + request.path;
  if (asked == "POST /v1/tokens" || asked == "POST /v1/invitations")
    return give_token(request, backend, done);
  if (asked == "POST /v1/join") return let_join(request, backend, done);
  if (asked == "POST /v1/join/nodes") return add_joining_nodes(request, backend, done);
  if (asked == "POST /v1/certificates/renew") return renew_certificate(request, backend, done);
  if (asked == "POST /v1/certificates/revoke") return revoke_certificates(request, backend, done);
  if (request.method != "DELETE" || !request.path.starts_with(kOneToken))
    return fail(Code::NotFound, "no such path");
  write(request, backend, core::command::RevokeToken{request.path.substr(kOneToken.size())}, done,
        message_view);
  return {};
}

}  // namespace

bool is_access(std::string_view path) {
  return path.starts_with("/v1/tokens") || path.starts_with("/v1/certificates/") ||
         path == "/v1/invitations" || path == "/v1/join" || path == "/v1/join/nodes";
}

void write_access(const Request& request, Backend& backend, Done done) {
  const Status begun = begin_access(request, backend, done);
  if (!begun) done(error(begun.error(), request.path));
}

}  // namespace fettle::api
