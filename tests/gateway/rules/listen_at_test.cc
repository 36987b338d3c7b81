// The owner's unit decides where a service in the engine's place listens.
#include "gateway/protocol/json_lines.h"
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::listen_at_test {

using namespace rig;
using Addresses = std::vector<std::string>;
using Listeners = std::set<std::string>;

constexpr std::uint16_t kEnginePort = 80;

TEST(ListenAt, ItOutlastsFettledsOrdersAndARestartUntilTheSpecHasANewAddress) {
  Rig gateway{{"a"}};
  const Reply reply = gateway.order(ListenAt{kEnginePort, Addresses{"127.0.0.1:81"}});
  EXPECT_EQ(reply.status.value_or(ServiceStatus{}).config, gateway.config);
  gateway.order(Configure{gateway.config});
  EXPECT_EQ(gateway.services->listeners(), Listeners{"127.0.0.1:81"});

  Rig next{{"a"}};
  for (const Order& saved : gateway.services->saved())
    next.order(parse_order(to_line(saved)).value());
  EXPECT_EQ(next.services->listeners(), Listeners{"127.0.0.1:81"});
  next.config.listen = "127.0.0.1:82";
  next.order(Configure{next.config});
  EXPECT_EQ(next.services->listeners(), Listeners{"127.0.0.1:82"});
}

TEST(ListenAt, AnEngineWithoutFettleGetsItsAddressAndNoRequestStaysBehind) {
  Rig gateway{{"a"}};
  gateway.set("a", Admin::Maint);
  const Client& waiting = gateway.ask(chat("hi"));
  EXPECT_FALSE(waiting.ended);
  gateway.order(parse_order(to_line(Order{ListenAt{kEnginePort, Addresses{}}})).value());
  EXPECT_EQ(gateway.services->listeners(), Listeners{});
  EXPECT_TRUE(waiting.ended);
  gateway.order(ListenAt{.engine_port = kEnginePort});
  EXPECT_EQ(gateway.services->listeners(), Listeners{gateway.config.listen});
  EXPECT_TRUE(gateway.order(ListenAt{.engine_port = 9}).not_found);
}

}  // namespace fettle::gateway::listen_at_test
