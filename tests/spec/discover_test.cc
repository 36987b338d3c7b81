// `port` at a node, and `discover` at a service.
#include <gtest/gtest.h>

#include "tests/spec/spec_files.h"

namespace fettle::spec::discover_test {

constexpr const char* kNginx = "traffic: {kind: nginx, file: /etc/nginx/a.conf}";

Parsed service_with(const std::string& keys) {
  return parse_text("version: 1\nservices:\n  - {name: chat, " + keys + "}\n");
}

core::ServiceSpec service_of(const std::string& keys) {
  const Parsed parsed = service_with(keys);
  EXPECT_EQ(told(parsed.diagnostics), "");
  return parsed.spec ? parsed.spec->services.front() : core::ServiceSpec{};
}

TEST(Port, NamesTheServerAsOtherContainersDo) {
  const core::ServiceSpec chat = service_of(
      std::string(kNginx) +
      ", nodes: [{name: a, host: h, container: llm/a, port: 80}, {name: b, host: h, container: "
      "vllm, port: 81}, {name: c, host: h, container: llm/c/2, port: 82}]");
  ASSERT_EQ(chat.nodes.size(), 3U);
  EXPECT_TRUE(chat.nodes[0].follows_container);
  EXPECT_EQ(to_string(chat.nodes[0].address), "llm-a:80");
  EXPECT_EQ(chat.nodes[0].server, "a:80");
  EXPECT_EQ(chat.nodes[1].server, "vllm:81");
  EXPECT_EQ(chat.nodes[2].server, "llm-c-2:82");
}

TEST(Discover, TakesComposeOrTheLoadBalancer) {
  const core::DiscoverSpec compose =
      service_of("discover: {compose: llm/a, port: 80, host: h}").discover;
  EXPECT_EQ(compose.from, core::NodeSource::Compose);
  EXPECT_EQ(compose.compose, std::vector<std::string>{"llm/a"});
  EXPECT_EQ(service_of(std::string(kNginx) + ", discover: {from: load_balancer}").discover.from,
            core::NodeSource::LoadBalancer);
}

TEST(Discover, MistakesAreNamed) {
  const std::string compose = "discover: {compose: llm/a, port: 80, host: h}";
  const std::vector<std::pair<std::string, std::string>> mistakes{
      {"nodes: [{name: a, port: 80}]", "'a' has no `container`"},
      {"nodes: [{name: a, host: h, container: a, port: 80, address: a:80}]", "an `address` too"},
      {"nodes: [{name: a, host: h, container: a}]", "'address' is missing"},
      {"nodes: [{name: a, container: a, port: 80}]", "has no host"},
      {"nodes: [{name: a, host: h, container: a, port: 70000}]", "65535"},
      {"discover: {compose: llm/a, host: h}", "'port' is missing"},
      {"discover: {compose: a, port: 80, host: h}", "'a' is no Compose service"},
      {"discover: {compose: [], port: 80, host: h}", "names no Compose service"},
      {"discover: llm/a", "discover"},
      {"discover: {from: load_balancer}", "has no load balancer"},
      {std::string(kNginx) + ", discover: {from: load_balancer, port: 80}", "only for Compose"},
      {compose + ", nodes: [{name: a, address: a:80}]", "`nodes` too"},
      {compose + ", traffic: {kind: haproxy, socket: /a, backend: b}", "cannot add servers"}};
  for (const auto& [keys, message] : mistakes) {
    const Parsed parsed = service_with(keys);
    EXPECT_FALSE(parsed.spec) << keys;
    EXPECT_TRUE(told(parsed.diagnostics).contains(message)) << told(parsed.diagnostics);
  }
}

}  // namespace fettle::spec::discover_test
