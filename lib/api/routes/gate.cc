#include "api/routes/gate.h"

#include <map>

#include "api/routes/answers.h"
#include "core/cluster/tokens.h"

namespace fettle::api {

Visitor identify(const core::Rights& rights, const Credentials& shown, core::WallTime now) {
  using enum core::ApiRole;
  if (!shown.token.empty()) {
    const core::ApiToken* token = core::valid_token(rights, shown.token, now);
    return token == nullptr ? Visitor{} : Visitor{token->name, token->role, token->joins};
  }
  if (shown.way == Credentials::Way::Socket) return {shown.user, shown.owner ? Admin : Operator};
  if (shown.way == Credentials::Way::Loopback)
    return {"", shown.is_own_user && !rights.guarded ? Viewer : None};
  const io::PeerNames& certificate = shown.certificate;
  const bool valid = now < certificate.until && !rights.revoked.contains(certificate.key);
  return valid && io::holder_of(certificate) ? Visitor{certificate.dns, Viewer} : Visitor{};
}

core::ApiRole role_needed(const std::string& method, const std::string& path) {
  using enum core::ApiRole;
  struct Needs {
    core::ApiRole to_read, to_write;
  };
  // By the word after /v1/.
  static const std::map<std::string, Needs> kNeeds{
      {"audit", {Operator, Admin}},        {"certificates", {Viewer, Admin}},
      {"discovery", {Viewer, Admin}},      {"doctor", {Viewer, Admin}},
      {"drills", {Viewer, Operator}},      {"events", {Viewer, Admin}},
      {"freeze", {Viewer, Operator}},      {"incidents", {Viewer, Operator}},
      {"kv", {Operator, Operator}},        {"leases", {Operator, Operator}},
      {"maintenance", {Viewer, Admin}},    {"members", {Viewer, Admin}},
      {"nodes", {Viewer, Operator}},       {"overview", {Viewer, Admin}},
      {"playbooks", {Operator, Operator}}, {"receivers", {Operator, Operator}},
      {"restart", {Viewer, Operator}},     {"rollouts", {Viewer, Operator}},
      {"runs", {Viewer, Operator}},        {"services", {Viewer, Admin}},
      {"silences", {Viewer, Operator}},    {"slo", {Viewer, Admin}},
      {"spec", {Operator, Admin}},         {"status", {Viewer, Admin}},
      {"trends", {Viewer, Admin}},         {"unfreeze", {Viewer, Operator}},
      {"whoami", {Viewer, Admin}},         {"accept", {Viewer, Operator}},
      {"traffic", {Viewer, Admin}},        {"requests", {Viewer, Operator}},
      {"stop", {Viewer, Operator}},        {"start", {Viewer, Operator}},
      {"hosts", {Viewer, Operator}},       {"report", {Viewer, Admin}}};
  const bool reads = method == "GET" || method == "HEAD";
  const std::vector<std::string> parts = parts_of(path);
  if (parts.empty() || parts[0] != "v1") return reads ? None : Admin;  // page, health, metrics
  const auto needs = kNeeds.find(parts.size() > 1 ? parts[1] : "");
  if (needs == kNeeds.end()) return Admin;
  return reads ? needs->second.to_read : needs->second.to_write;
}

std::optional<Denial> deny(const Credentials& shown, const Visitor& visitor,
                           const std::string& method, const std::string& path) {
  const core::ApiRole needed = role_needed(method, path);
  const bool is_member =
      shown.token.empty() && shown.way == Credentials::Way::Tls && !visitor.name.empty();
  // One stolen agent could hold every stream.
  if (is_member && path == "/v1/events") return Denial{403, "forbidden", "events need a token"};
  if (visitor.role >= needed) return std::nullopt;
  const bool joins = path == "/v1/join" || path == "/v1/join/nodes";
  if (method == "POST" && joins && visitor.invited_as) return std::nullopt;
  if (method == "POST" && path == "/v1/certificates/renew" && is_member) return std::nullopt;
  if (joins) {
    const std::string text =
        "the token is not a valid invitation, or has expired. Run `fettle member invite` again";
    const char* member =
        ". A host that has joined passes a token from: fettle token create NAME "
        "--role admin --for 10m";
    return Denial{401, "unauthorized", path == "/v1/join" ? text : text + member};
  }
  if (shown.token.empty() && !shown.certificate.key.empty() && !is_member) {
    return Denial{401, "unauthorized", "this certificate is revoked, or is not a member's"};
  }
  const std::string role(to_string(needed));
  if (!visitor.name.empty()) {
    const bool local = shown.way == Credentials::Way::Socket && shown.token.empty();
    return Denial{403, "forbidden",
                  "this needs the role " + role + ", and " + visitor.name + " has the role " +
                      std::string(to_string(visitor.role)) + (local ? ". Use sudo" : "")};
  }
  const std::string how = "fettle token create NAME --role " + role;
  if (visitor.role == core::ApiRole::Viewer) {
    return Denial{
        403, "read_only",
        "without a token this listener only shows the state. Use the local socket, or run: " + how};
  }
  if (shown.way == Credentials::Way::Loopback && shown.token.empty() && !shown.is_own_user) {
    return Denial{
        401, "unauthorized",
        "any user but root and Fettle's own user or group needs a token. To make one: " + how};
  }
  return Denial{401, "unauthorized",
                shown.token.empty()
                    ? "this needs a token, and only voters take tokens. To make one: " + how
                    : "the token is unknown, revoked or expired. Only voters take tokens"};
}

}  // namespace fettle::api
