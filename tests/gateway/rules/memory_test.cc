// What the gateway does with a body when its memory is short, and how it counts its refusals.
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::memory_test {

using rig::Client;

/// Two services share the listener, and `m` is served by the server `a`.
class GatewayMemory : public testing::Test {
 protected:
  static constexpr std::size_t kBudget = 16 * kMiB;

  GatewayMemory() {
    gateway.services->memory().size = kBudget;
    gateway.config.models = {"m"};
    gateway.order(Configure{gateway.config});
    gateway.order(Configure{{.name = "t", .listen = gateway.config.listen, .models = {"n"}}});
  }

  /// Sends as much of `body` as the gateway reads.
  Client& begin(bool chunked = false) {
    Client& client = gateway.clients.emplace_back();
    const RequestHead head{.method = "POST",
                           .target = "/v1/chat/completions",
                           .length = chunked ? std::nullopt : std::optional(body.size())};
    client.intake =
        std::make_unique<Intake>(*gateway.services, gateway.config.listen, head, client);
    unsent = body;
    go_on(client);
    return client;
  }
  void go_on(const Client& client) {
    while (!unsent.empty() && !client.upload_held) {
      client.intake->body(unsent.substr(0, kBacklogBytes));
      unsent.remove_prefix(std::min(unsent.size(), kBacklogBytes));
      if (unsent.empty()) client.intake->complete();
      gateway.settle();
    }
  }

  rig::Rig gateway{{"a"}};
  Kept others = gateway.services->kept();
  std::string body =
      R"({"messages":[{"content":")" + std::string(kMiB, 'x') + R"("}],"model":"m"})";
  std::string_view unsent;
};

TEST_F(GatewayMemory, AKeptBodyCountsWithItsSize) {
  begin(true);
  EXPECT_EQ(gateway.calls.at(0).body, body);
  EXPECT_EQ(others.total(), body.size());
}

TEST_F(GatewayMemory, ABodyThatNamesItsModelLastPassesUnprotectedWhenNoMoreAreKept) {
  others.set(kBudget / 4);
  for (const bool chunked : {false, true}) {
    const Client& client = begin(chunked);
    EXPECT_EQ(gateway.calls.back().body, body);
    EXPECT_EQ(others.total(), kBudget / 4);
    gateway.calls.back().respond(200, "{}");
    EXPECT_EQ(client.status, 200);
    gateway.settle();
  }
}

TEST_F(GatewayMemory, AnUploadWaitsUntilThereIsRoomToReadIt) {
  others.set(kBudget / 2);
  const Client& client = begin();
  gateway.pass(Intake::kMemoryWithin / 2);
  EXPECT_TRUE(client.upload_held && client.status == 0 && gateway.calls.empty());
  others.set(0);
  gateway.pass(kTick);
  go_on(client);
  EXPECT_EQ(gateway.calls.at(0).body, body);
  EXPECT_TRUE(gateway.survey().refused.empty());
}

TEST_F(GatewayMemory, AnUploadThatWaitsInVainIsALostRequest) {
  others.set(kBudget / 2);
  const Client& client = begin();
  gateway.pass(Intake::kMemoryWithin);
  EXPECT_EQ(client.error(), "no_memory");
  const ServiceStatus status = gateway.survey();
  EXPECT_EQ(status.refused, (RefusalCounts::Counts{{"no_memory", 1}}));
  EXPECT_EQ(status.lost, status.refused);
  EXPECT_EQ(status.requests, 1U);
  EXPECT_EQ(others.total(), kBudget / 2);
}

TEST_F(GatewayMemory, AClientsOwnFaultIsCountedOnceAndIsNoLostRequest) {
  gateway.ask("{}", "/sleep");
  gateway.ask(R"({"model":"other"})");
  const ServiceStatus status = gateway.survey();
  EXPECT_EQ(status.refused,
            (RefusalCounts::Counts{{"model_not_found", 1}, {"path_not_allowed", 1}}));
  EXPECT_TRUE(status.lost.empty());
  EXPECT_TRUE(gateway.order(Survey{.service = "t"}).status->refused.empty());
}

}  // namespace fettle::gateway::memory_test
