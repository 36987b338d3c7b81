// Who gets in: the rules alone, and over real sockets.
#include <gtest/gtest.h>

#include "api/server/arrivals.h"
#include "base/rng.h"
#include "io/loop/secrets.h"
#include "tests/api/example_state.h"
#include "tests/api/fake_backend.h"
#include "tests/api/raw_client.h"

namespace fettle::api {
namespace gate_test {

using enum core::ApiRole;
using Way = Credentials::Way;

/// The secret of each token is its name.
core::Rights some_rights() {
  core::Rights rights{.guarded = true};
  for (const core::ApiToken& one :
       std::vector<core::ApiToken>{{"vera", Viewer},
                                   {"otto", Operator},
                                   {"ada", Admin},
                                   {"gpu9", None, core::MemberRole::Agent},
                                   {.name = "old", .role = Admin, .until = core::WallTime{1000}}}) {
    rights.tokens[io::sha256_hex(one.name)] = one;
  }
  rights.revoked["stolen"] = "gpu8";
  return rights;
}

int status_for(const Credentials& shown, const char* method, const char* path) {
  const auto denial = deny(shown, identify(some_rights(), shown, {1000}), method, path);
  return denial ? denial->status : 200;
}

std::string who_may(const char* method, const char* path) {
  std::string names = status_for({}, method, path) == 200 ? "anybody " : "";
  for (const std::string name : {"old", "gpu9", "vera", "otto", "ada"}) {
    if (status_for({.token = io::sha256_hex(name)}, method, path) == 200) names += name + " ";
  }
  return names;
}

TEST(Gate, EachRoleMayWhatTheDocumentationSays) {
  for (const char* path : {"/", "/metrics", "/healthz", "/readyz"})
    EXPECT_TRUE(who_may("GET", path).starts_with("anybody")) << path;
  for (const char* path : {"/v1/status", "/v1/events", "/v1/nodes/a/why"})
    EXPECT_EQ(who_may("GET", path), "vera otto ada ") << path;
  for (const char* path :
       {"/v1/spec", "/v1/spec/3", "/v1/kv", "/v1/kv/a", "/v1/leases", "/v1/audit"})
    EXPECT_EQ(who_may("HEAD", path), "otto ada ") << path;
  for (const char* path :
       {"/v1/nodes/a/isolate", "/v1/freeze", "/v1/runs/1/approve", "/v1/playbooks/p/run"})
    EXPECT_EQ(who_may("POST", path), "otto ada ") << path;
  for (const char* path :
       {"/v1/spec", "/v1/spec/rollback", "/v1/members", "/v1/transfer", "/v1/tokens",
        "/v1/invitations", "/v1/certificates/revoke", "//v1/freeze"})
    EXPECT_EQ(who_may("POST", path), "ada ") << path;
  for (const char* path : {"/v1/snapshot", "/v1/tokens", "/v1/of-a-later-version"})
    EXPECT_EQ(who_may("GET", path), "ada ") << path;
  EXPECT_EQ(who_may("POST", "/v1/join"), "gpu9 ada ");
  EXPECT_EQ(who_may("POST", "/v1/join/nodes"), "gpu9 ada ");
}

TEST(Gate, TheGroupOfTheSocketOperatesAndOnlyRootAppliesASpec) {
  Credentials shown{.way = Way::Socket, .user = "uid 1000"};
  EXPECT_EQ(status_for(shown, "POST", "/v1/freeze"), 200);
  EXPECT_EQ(status_for(shown, "POST", "/v1/spec"), 403);
  shown.owner = true;
  EXPECT_EQ(status_for(shown, "POST", "/v1/spec"), 200);
}

TEST(Gate, OnLoopbackOnlyItsOwnUsersReadWithoutAToken) {
  const auto passes = [](bool is_own_user, const char* path) {
    const Credentials shown{.way = Way::Loopback, .is_own_user = is_own_user};
    return !deny(shown, identify({}, shown, {1000}), "GET", path);
  };
  for (const char* path : {"/v1/status", "/v1/requests", "/v1/events"}) {
    EXPECT_TRUE(passes(true, path)) << path;
    EXPECT_FALSE(passes(false, path)) << path;
  }
  for (const char* path : {"/", "/metrics", "/healthz", "/readyz"})
    EXPECT_TRUE(passes(false, path)) << path;
}

TEST(Gate, AMembersCertificateLooksAndRenewsItselfUntilItIsRevoked) {
  Credentials shown{
      .certificate = {.dns = "gpu8", .uri = "fettle://c/agent/gpu8", .until = {2000}}};
  EXPECT_EQ(status_for(shown, "GET", "/v1/status"), 200);
  EXPECT_EQ(status_for(shown, "POST", "/v1/certificates/renew"), 200);
  EXPECT_EQ(status_for(shown, "POST", "/v1/freeze"), 403);
  EXPECT_EQ(status_for(shown, "GET", "/v1/events"), 403);
  shown.certificate.key = "stolen";
  EXPECT_EQ(status_for(shown, "GET", "/v1/status"), 401);
  EXPECT_EQ(status_for(shown, "POST", "/v1/certificates/renew"), 401);
}

TEST(Gate, OneAddressCannotTakeAllHandshakes) {
  Arrivals arrivals;
  int taken = 0;
  for (int i = 0; i < 1000; ++i) taken += arrivals.take("10.0.0.66", {}) ? 1 : 0;
  EXPECT_EQ(taken, Arrivals::kPerAddressAndSecond + 1);
  EXPECT_TRUE(arrivals.take("10.0.0.7", {}));
}

TEST(Gate, ADamagedPublicKeyIsRefusedOrIsStillTheSameKey) {
  const std::string good = *io::public_half(*io::make_key());
  const std::string hash = io::hash_of_public_key(good).value();
  Rng rng(1);
  for (int i = 0; i < 300; ++i) {
    std::string text = good;
    text[rng.between(0, text.size() - 1)] = static_cast<char>(rng.next());
    EXPECT_EQ(io::hash_of_public_key(text).value_or(hash), hash) << text;
  }
}

class Entrance : public testing::Test {
 protected:
  void use(const core::Rights& rights) {
    server.on_loop([&](FakeBackend&, Server& api) { api.use(rights); });
  }
  RawClient tcp() const { return RawClient::tcp(server.port); }
  static std::string as(const std::string& name) {
    return "Authorization: Bearer " + name + "\r\n";
  }
  ApiServer server;
};

TEST_F(Entrance, AWriteCarriesItsCallerAndTheNextRequestIsJudgedAnew) {
  use(some_rights());
  RawClient client = tcp();
  EXPECT_EQ(client.post("/v1/freeze", "{}", as("otto")).status, 200);
  EXPECT_EQ(client.post("/v1/freeze", "{}").status, 401);
  EXPECT_EQ(client.post("/v1/freeze", R"({"reason":"a\u001b[2K"})", as("otto")).status, 400);
  server.on_loop([](FakeBackend& backend, Server&) {
    EXPECT_EQ(backend.callers,
              (std::vector<core::Caller>{{"otto", "127.0.0.1", io::sha256_hex("otto")}}));
  });
}

TEST_F(Entrance, AStreamEndsWithTheRightToIt) {
  RawClient anybody = tcp();
  EXPECT_EQ(anybody.get("/v1/events").status, 200);
  use(some_rights());
  EXPECT_TRUE(anybody.ends());
  RawClient vera = tcp();
  EXPECT_EQ(vera.get("/v1/events", as("vera")).status, 200);
  use({.guarded = true});
  EXPECT_TRUE(vera.ends());
}

TEST_F(Entrance, AViewerDoesNotLearnWhoWroteWhat) {
  use(some_rights());
  server.publish({{.index = Index{1}, .kind = "audit.write", .reason = "kv put plans"}});
  EXPECT_TRUE(tcp().get("/v1/events?since=0", as("otto")).body.contains("plans"));
  EXPECT_FALSE(tcp().get("/v1/events?since=0", as("vera")).body.contains("plans"));
}

TEST_F(Entrance, AViewerGetsNoEvidence) {
  use(some_rights());
  server.on_loop([](FakeBackend& backend, Server&) {
    auto state = std::make_shared<core::State>(example_state());
    state->incidents.at(IncidentId{17}).evidence["log"] = "a user's prompt";
    backend.snapshot = example_snapshot();
    backend.snapshot.state = state;
  });
  EXPECT_TRUE(tcp().get("/v1/incidents/17", as("otto")).body.contains("a user's prompt"));
  const RawAnswer shown = tcp().get("/v1/incidents/17", as("vera"));
  EXPECT_EQ(shown.status, 200);
  EXPECT_FALSE(shown.body.contains("a user's prompt"));
}

TEST_F(Entrance, AfterAStartNoTokenOfTheSnapshotCountsUntilTheLogIsApplied) {
  use(some_rights());
  server.on_loop([](FakeBackend& backend, Server&) { backend.has_leader = false; });
  EXPECT_EQ(tcp().get("/v1/whoami", as("ada")).status, 200);
  server.on_loop([](FakeBackend& backend, Server&) { backend.has_caught_up = false; });
  EXPECT_EQ(tcp().get("/v1/whoami", as("ada")).status, 503);
}

}  // namespace gate_test
}  // namespace fettle::api
