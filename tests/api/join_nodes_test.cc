// Who may add a host's nodes to the spec.
#include <gtest/gtest.h>

#include <future>

#include "api/routes/routes.h"
#include "tests/api/fake_backend.h"
#include "tests/api/raw_client.h"

namespace fettle::api::join_nodes_test {

struct Outcome {
  std::string added_for;  // empty: nothing reached the spec
  std::vector<core::Command> commands;
};

const Visitor kInvited{"gpu2", core::ApiRole::None, core::MemberRole::Agent};
const Visitor kAdmin{"ada", core::ApiRole::Admin};

/// `holder`: of the client's certificate; empty: it shows none. `key_fits`: it joined with that.
Outcome post(const Visitor& visitor, const std::string& holder, const std::string& body,
             bool key_fits = true) {
  Request request{.method = "POST", .path = "/v1/join/nodes", .idempotency_key = "k", .body = body};
  request.visitor = visitor;
  request.shown.token = "hash";
  if (!holder.empty()) {
    request.shown.certificate = {.dns = holder, .uri = "fettle://c/agent/" + holder, .key = "key"};
  }
  ApiServer server;
  std::promise<Outcome> outcome;
  server.on_loop([&](FakeBackend& backend, Server&) {
    backend.answer.ok = key_fits;
    route(request, backend, [&](const Response&) {
      const auto& added = backend.added_hosts;
      outcome.set_value({added.empty() ? "" : added.front().member, backend.commands});
    });
  });
  return outcome.get_future().get();
}

TEST(JoinNodes, AnInvitationAloneOnlySeesTheProposal) {
  const Outcome looked = post(kInvited, "", R"({"dry_run": true})");
  EXPECT_EQ(looked.added_for, "gpu2");
  EXPECT_TRUE(looked.commands.empty());
  EXPECT_EQ(post(kInvited, "", "{}").added_for, "");
  EXPECT_EQ(post(kInvited, "gpu3", "{}").added_for, "");
}

TEST(JoinNodes, TheCertificateMustHaveTheKeyThatJoined) {
  const Outcome added = post(kInvited, "gpu2", "{}");
  EXPECT_EQ(added.added_for, "gpu2");
  EXPECT_EQ(std::get<core::command::Join>(added.commands.at(0)).key, "key");
  EXPECT_EQ(post(kInvited, "gpu2", "{}", false).added_for, "");
}

TEST(JoinNodes, AnAdminAddsThemForTheHolderOfTheCertificate) {
  EXPECT_EQ(post(kAdmin, "gpu3", "{}").added_for, "gpu3");
  EXPECT_EQ(post(kAdmin, "", "{}").added_for, "");
}

}  // namespace fettle::api::join_nodes_test
