// A host with several servers is lost, and perhaps the leader with it.
#include <set>

#include "gateway/rules/bounds.h"
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::lost_host_test {

using rig::chat;
using rig::Rig;

/// The servers that get some new requests, each of which is answered.
std::set<std::string> serving(Rig& gateway) {
  std::set<std::string> servers;
  for (int i = 0; i < 8; ++i) {
    const std::size_t before = gateway.calls.size();
    rig::Client& client = gateway.ask(chat("q" + std::to_string(before)));
    if (gateway.calls.size() == before) {
      client.intake.reset();
      continue;
    }
    servers.insert(gateway.calls.back().server);
    rig::finish(gateway.calls.back());
    gateway.settle();
  }
  return servers;
}

using Names = std::set<std::string>;

TEST(LostHost, CostsARequestOneTimeoutAndNotOneForEachOfItsServers) {
  Rig gateway({"a", "b", "c", "d"});
  for (int i = 0; i < 3; ++i) {
    ServerConfig& server = gateway.config.servers.at(static_cast<std::size_t>(i));
    server.host = "gpu1";
    gateway.health[server.name] = Rig::Health::Gone;
  }
  gateway.order(Configure{gateway.config});
  gateway.ask_at("a", chat("q"));
  gateway.calls.back().events->broken({Break::Cause::Unreachable, "no connection in time"});
  gateway.settle();
  EXPECT_EQ(gateway.calls.back().server, "d");
}

TEST(LostHost, IsNotAssumedOfAServerWhoseNeighbourAloneIsUnreachable) {
  Rig gateway;
  for (ServerConfig& server : gateway.config.servers) server.host = "gpu1";
  gateway.config.servers.back().host = "gpu2";
  gateway.order(Configure{gateway.config});
  gateway.health["a"] = Rig::Health::Gone;
  gateway.ask_at("a", chat("q"));
  gateway.calls.back().events->broken({Break::Cause::Unreachable, "no connection in time"});
  gateway.settle();
  rig::finish(gateway.calls.back());
  EXPECT_EQ(serving(gateway), (Names{"b", "c"}));
}

TEST(WithoutALeader, ASpareServesOnlyWhileNoOtherCanAndTheOrderLasts) {
  Rig gateway({"a", "b"});
  gateway.set("b", Admin::Maint);
  gateway.order(Suspicions{.service = "s", .spare = {"b"}});
  EXPECT_EQ(serving(gateway), Names{"a"});
  gateway.order(Suspicions{.service = "s", .stalled = {"a"}, .spare = {"b"}});
  EXPECT_EQ(serving(gateway), Names{"b"});
  gateway.order(Suspicions{.service = "s", .avoided = {"a"}, .spare = {"b"}});
  EXPECT_EQ(serving(gateway), Names{"b"});
  EXPECT_EQ(gateway.survey().servers.at(1).admin, Admin::Maint);
  gateway.set("a", Admin::Maint);
  gateway.pass(Suspicions::kValidFor + kTick);
  EXPECT_EQ(serving(gateway), Names{});
}

TEST(WithoutALeader, AnAvoidedServerIsStillBetterThanNone) {
  Rig gateway({"a", "b"});
  gateway.order(Suspicions{.service = "s", .avoided = {"a"}});
  EXPECT_EQ(serving(gateway), Names{"b"});
  gateway.kill("b");
  rig::Client& client = gateway.ask(chat("q"));
  ASSERT_EQ(gateway.open_at("a").size(), 1U);
  rig::finish(*gateway.open_at("a").front());
  EXPECT_TRUE(client.is_whole());
}

}  // namespace fettle::gateway::lost_host_test
