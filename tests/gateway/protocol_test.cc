// The lines between fettled and the gateway. The two may be of different releases, so the spelling
// here must stay.
#include <gtest/gtest.h>

#include "gateway/protocol/json_lines.h"

namespace fettle::gateway::protocol_test {

TEST(GatewayProtocol, AConfigurationComesBackAsItWas) {
  const ServiceConfig config{
      .name = "ch\"at\n",
      .listen = "[::1]:80",
      .models = {"模型"},
      .wait = std::chrono::milliseconds(1500),
      .last_node = false,
      .continuation = {.proven = {{"m", {{"chat", {"plain"}}}}}},
      .servers = {{.name = "a", .host = "h", .port = 65535, .tls = TlsConfig{.ca = "/ca"}},
                  {.name = "b", .starts_as = Admin::Maint}}};
  const std::string line = to_line(Configure{config});
  EXPECT_EQ(line.find('\n'), line.size() - 1);
  EXPECT_EQ(std::get<Configure>(parse_order(line).value()).service, config);
}

TEST(GatewayProtocol, AListWithoutACheckOfHostKeepsThatOfOllama) {
  const auto check_in = [](const char* line) {
    return std::get<Configure>(parse_order(line).value()).service.host_check;
  };
  EXPECT_EQ(check_in(R"({"configure":{"engine":"ollama"}})"), HostCheck::Listener);
  EXPECT_EQ(check_in(R"({"configure":{"engine":"ollama","host_check":"none"}})"), HostCheck::None);
}

TEST(GatewayProtocol, TheSpellingStays) {
  EXPECT_EQ(to_line(SetServer{.service = "s", .server = "a", .admin = Admin::Drain}),
            R"({"set":{"service":"s","server":"a","admin":"drain","vacate":false}})"
            "\n");
  EXPECT_TRUE(std::holds_alternative<Follow>(parse_order(R"({"follow":{}})").value()));
  EXPECT_TRUE(to_line(RescueReport{.result = Lost::TwoDeaths})
                  .contains(R"("result":{"lost":"two_deaths"})"));
}

TEST(GatewayProtocol, AReplyThatIsWrittenInPartsIsTheSame) {
  Reply reply{.error = R"("running":[])", .status = ServiceStatus{.servers = {{.name = "a"}}}};
  RunningLines lines(reply);
  const std::vector<RunningAttempt> attempts{{.id = 1}, {.id = 2}};
  std::string line;
  for (const RunningAttempt& attempt : attempts) {
    lines.add(attempt);
    line += lines.take(attempt.id == 2);
  }
  reply.status->running = attempts;
  EXPECT_EQ(line, to_line(reply));
}

TEST(GatewayProtocol, AnUnknownFieldIsIgnoredAndAWrongOneIsNamed) {
  EXPECT_TRUE(parse_order(R"({"survey":{"service":"s","newer":1}})"));
  EXPECT_EQ(parse_order(R"({"configure":{"servers":[{"port":65536}]}})").error().what,
            "`configure.servers.port` has a wrong type or value");
  EXPECT_EQ(parse_order(R"({"newer":{}})").error().what, "the kind of message is not known");
  EXPECT_EQ(parse_order("[1").error().what, "the message is no JSON object");
}

}  // namespace fettle::gateway::protocol_test
