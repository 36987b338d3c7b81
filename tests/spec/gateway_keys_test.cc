// `traffic: {kind: gateway}`, and the gateway's keys in the host configuration.
#include <gtest/gtest.h>

#include "core/model/allow.h"
#include "spec/member_file.h"
#include "tests/spec/spec_files.h"

namespace fettle::spec::gateway_keys_test {

using Words = std::vector<std::string>;

std::string service(const std::string& name, const std::string& traffic,
                    const std::string& more = "") {
  return "  - {name: " + name + ", nodes: [{name: " + name + "-a, address: a:80}], " + more +
         "traffic: {kind: gateway, " + traffic + "}}\n";
}

Parsed parsed(const std::string& services) {
  return parse_text("version: 1\nservices:\n" + services);
}

core::TrafficSpec traffic_of(const std::string& keys) {
  const Parsed result = parsed(service("chat", keys));
  EXPECT_EQ(told(result.diagnostics), "");
  return result.spec ? result.spec->services.front().traffic : core::TrafficSpec{};
}

TEST(GatewayKeys, ListenIsNumericAndABarePortIsOnLoopback) {
  EXPECT_EQ(traffic_of("listen: 8080").place, "127.0.0.1:8080");
  EXPECT_EQ(traffic_of("listen: localhost:8080").place, "127.0.0.1:8080");
  EXPECT_EQ(traffic_of("listen: 0.0.0.0:80").place, "0.0.0.0:80");
  EXPECT_EQ(traffic_of("listen: '[::1]:80'").place, "[::1]:80");
}

TEST(GatewayKeys, TheServiceGivesItsNameAndHostIsShortForHosts) {
  const core::TrafficSpec traffic = traffic_of("listen: 8080, host: gpu1");
  EXPECT_EQ(traffic.hosts, Words{"gpu1"});
  EXPECT_EQ(traffic.within, "chat");
  EXPECT_EQ(traffic.options, traffic_of("listen: 8080, hosts: [gpu1], last_node: true").options);
  EXPECT_FALSE(traffic.options.contains("wait")) << "a written one is never extended";
}

TEST(GatewayKeys, ServicesShareAListenerByTheirModelsOrOnOtherHosts) {
  for (const std::string& services :
       {service("a", "listen: 80", "model: x, ") + service("b", "listen: 80", "model: y, "),
        service("a", "listen: 80", "model: x, ") + service("b", "listen: 80"),
        service("a", "listen: 80, host: g") + service("b", "listen: 80, host: h")}) {
    EXPECT_EQ(told(parsed(services).diagnostics), "") << services;
  }
}

TEST(GatewayKeys, MistakesAreNamed) {
  const std::string other = service("other", "listen: 80");
  const std::vector<std::pair<std::string, std::string>> mistakes{
      {service("a", "wait: 1m"), "'listen' is missing"},
      {service("a", "listen: gpu1:80"), "its host is no IP address"},
      {service("a", "listen: 70000"), "is no address to listen on"},
      {service("a", "listen: 80, also_listen: [81]"), "the service is not transparent"},
      {service("a", "listen: 80, transparent: true, also_listen: [':80']"), "overlaps another"},
      {other + service("a", "listen: 81, transparent: true, also_listen: [80]"), "shares none"},
      {service("a", "listen: 0"), "is no address to listen on"},
      {service("a", "listen: [80]"), "is no address to listen on"},
      {service("a", "listen: 80, paths: [metrics]"), "a path that begins with /"},
      {service("a", "listen: 80, paths: ['/v1/*/x']"), "'/v1/*/x' has a * before its end"},
      {service("a", "listen: 80, paths: ['/a?b']"), "'/a?b' has a query"},
      {service("a", "listen: 80, host: g, hosts: [h]"), "either `host` or `hosts`"},
      {service("a", "listen: 80, requests: /a"), "requests"},
      {other + service("a", "listen: 127.0.0.1:80"), "neither names a model"},
      {other + service("a", "listen: 0.0.0.0:80"), "'other' listens on 127.0.0.1:80"},
      {other + service("a", "listen: 81, service_name: other"), "at the gateway too"},
      {service("a", "listen: 80", "model: x, ") + service("b", "listen: 80", "model: x, "),
       "both have the model 'x'"},
      {"  - {name: a, discover: {from: load_balancer}, traffic: {kind: gateway, listen: 80}}\n",
       "Fettle itself writes the list"}};
  for (const auto& [services, message] : mistakes) {
    const Parsed result = parsed(services);
    EXPECT_FALSE(result.spec) << services;
    EXPECT_TRUE(told(result.diagnostics).contains(message)) << told(result.diagnostics);
  }
}

TEST(GatewayKeys, ComposeMayGiveTheNodes) {
  const Parsed result = parsed(
      "  - {name: a, discover: {compose: llm/a, port: 80, host: h}, "
      "traffic: {kind: gateway, listen: 80}}\n");
  EXPECT_EQ(told(result.diagnostics), "");
}

TEST(GatewayKeys, TheHostAllowsListenersAsTheSpecSpellsThem) {
  const ParsedMember good = parse_member(
      {"f", "allow: {gateway: [8080, '0.0.0.0:*']}\ngateway_socket: /run/g.sock\n"}, "gpu1");
  const MemberFile member = good.member.value_or(MemberFile{});
  EXPECT_EQ(member.gateway_socket, "/run/g.sock");
  EXPECT_EQ(member.allow, (core::AllowList{{"gateway", {"127.0.0.1:8080", "0.0.0.0:*"}}}));
  for (const char* text : {"gateway_socket: g.sock\n", "allow: {gateway: [/run/g.sock]}\n",
                           "allow: {gateway: [gpu1:80]}\n"}) {
    EXPECT_FALSE(parse_member({"f", text}, "gpu1").member) << text;
  }
}

}  // namespace fettle::spec::gateway_keys_test
