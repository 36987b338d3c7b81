// From one host to two: the first host's addresses, and what a joining host adds to the spec files.
#include <gtest/gtest.h>

#include "base/text.h"
#include "cli/setup/cluster.h"
#include "cli/setup/membership/config_edits.h"
#include "cli/setup/membership/model_match.h"
#include "spec/edit/joining_host.h"

namespace fettle::cli::setup::second_host_test {

using spec::edit::admit_host;
using spec::edit::Files;
using spec::edit::HostOffer;

std::string appended(const std::string& text) {
  Files files{{"a.yaml", text}};
  const Status done = spec::edit::append(files, {"a"}, "list", "new");
  return done ? files[0].text : done.error().what;
}

TEST(YamlEdit, AppendsInTheStyleOfTheFileAndKeepsAllOtherBytes) {
  const std::map<std::string, std::string> cases{
      {"a: {list: []}", "a: {list: [new]}"},
      {"a: {list: [x, 'it''s ]', \"\\\"]\" ]} # ]",
       "a: {list: [x, 'it''s ]', \"\\\"]\", new ]} # ]"},
      {"a: {list: [\n  x, # ]\n]}", "a: {list: [\n  x, new # ]\n]}"},
      {"a: {list: \"x y\"}", "a: {list: [\"x y\", new]}"},
      {"\xEF\xBB\xBF{a: {\"\xC3\xA4\": 1, list: [x]}}",
       "\xEF\xBB\xBF{a: {\"\xC3\xA4\": 1, list: [x, new]}}"},
      {"a:\n  list:  # none\n", "a:\n  list: [new]  # none\n"},
      {"a:\n  b:\n  - 1\n\n# c\nc: 2\n", "a:\n  b:\n  - 1\n  list: [new]\n\n# c\nc: 2\n"},
      {"a:\n  list:\n  - x: 1\n    y: 2\n  b: 3",
       "a:\n  list:\n  - x: 1\n    y: 2\n  - new\n  b: 3"},
      {"a:\r\n  list:\r\n    - x", "a:\r\n  list:\r\n    - x\r\n    - new\r\n"},
      {"b: 1\n---\na:\n  list:\n  - x\n---\nc: 1\n",
       "b: 1\n---\na:\n  list:\n  - x\n  - new\n---\nc: 1\n"}};
  for (const auto& [before, after] : cases) EXPECT_EQ(appended(before), after);
}

TEST(YamlEdit, RefusesAPlaceThatAnAnchorShares) {
  for (const char* text : {"b: &l [x]\na: {list: *l}", "a: &m {list: [x]}\nb: *m",
                           "b: &m {list: [x]}\na: {<<: *m}", "a: {list: ~}"}) {
    EXPECT_TRUE(appended(text).contains("cannot edit `list`")) << text;
  }
}

constexpr const char* kSpec = R"(version: 1
services:
  - name: chat   # ours
    engine: vllm
    model: {id: qwen}
    nodes:
      - {name: a, address: "10.0.0.1:8000", host: gpu1}
      - name: far
        address: 10.0.0.2:9000
    traffic: {kind: gateway, listen: "0.0.0.0:8080"}
)";

std::string spec_with(const std::string& old, const std::string& wanted) {
  std::string text = kSpec;
  return text.replace(text.find(old), old.size(), wanted);
}

HostOffer offer_of(std::uint16_t port, const std::string& model = "qwen") {
  return {.member = "gpu2",
          .servers = {{{"10.0.0.2", port}, {"vllm", model}, "vllm.service"}},
          .gateway = true};
}

spec::edit::Admission admitted(const HostOffer& offer, const std::string& text = kSpec) {
  return admit_host({{"s.yaml", text}}, offer, {"gpu1"}).value();
}

TEST(JoiningHost, AddsItsNodeAndGatewayOnce) {
  const auto first = admitted(offer_of(8000));
  EXPECT_TRUE(first.files[0].text.ends_with(
      "        address: 10.0.0.2:9000\n"
      "      - {name: gpu2-8000, address: \"10.0.0.2:8000\", host: gpu2, unit: vllm.service}\n"
      "    traffic: {kind: gateway, listen: \"0.0.0.0:8080\", hosts: [gpu1, gpu2]}\n"))
      << first.files[0].text;
  const auto second = admitted(offer_of(8000), first.files[0].text);
  EXPECT_EQ(second.files[0].text, first.files[0].text);
  EXPECT_EQ(second.nodes.size(), 1U);
  EXPECT_EQ(second.listeners, std::set<std::string>{"0.0.0.0:8080"});
}

TEST(JoiningHost, CompletesARemoteNodeButTakesNoneOfAnotherHost) {
  const auto nodes = admitted(offer_of(9000)).spec.services.at(0).nodes;
  ASSERT_EQ(nodes.size(), 2U);
  EXPECT_EQ(nodes[1].host + " " + nodes[1].unit, "gpu2 vllm.service");
  const auto other = admitted({.member = "gpu2", .servers = {{{"10.0.0.1", 8000}}}});
  EXPECT_EQ(other.files[0].text, kSpec);
  EXPECT_TRUE(other.notes.at(0).contains("on another host"));
}

TEST(JoiningHost, AnotherModelIsANewServiceAtAFreePort) {
  HostOffer offer = offer_of(8081, "org/Code\"}, x: {");
  offer.ports_in_use = {8081};
  offer.servers.push_back(offer.servers[0]);
  offer.servers[1].address.port = 8001;
  offer.servers[1].unit = "other.service";
  const core::ServiceSpec added = admitted(offer).spec.services.at(1);
  EXPECT_EQ(added.model.id, offer.servers[0].traits.model);
  EXPECT_EQ(added.nodes.size(), 2U);
  EXPECT_EQ(added.traffic.place, "127.0.0.1:8082");
  EXPECT_EQ(added.traffic.hosts, Words{"gpu2"});
  offer.listen = {"0.0.0.0", 9090};
  EXPECT_EQ(admitted(offer).spec.services.at(1).traffic.place, "0.0.0.0:9090");
}

TEST(JoiningHost, ListensAtTheOpenAddressOfAnotherHostsEngineOnlyIfItIsToldTo) {
  const std::string in_place = spec_with("kind: gateway", "kind: gateway, transparent: true");
  HostOffer offer = offer_of(8000);
  const auto closed = admitted(offer, in_place);
  EXPECT_TRUE(closed.listeners.empty());
  EXPECT_TRUE(joined(closed.notes).contains("pass --listen 0.0.0.0:8080"));
  offer.listen = {"0.0.0.0", 8080};
  EXPECT_EQ(admitted(offer, in_place).listeners, std::set<std::string>{"0.0.0.0:8080"});
}

TEST(JoiningHost, AsksWhichServiceIfSeveralFit) {
  const std::string two =
      std::string(kSpec) + "  - {name: code, engine: vllm, nodes: [{name: c, address: \"c:1\"}]}\n";
  HostOffer offer = offer_of(8000, "");
  EXPECT_TRUE(admitted(offer, two).notes.at(0).contains("--service"));
  offer.service = "code";
  EXPECT_EQ(admitted(offer, two).nodes.at(0).service, "code");
  EXPECT_EQ(admitted(offer_of(8000), two).nodes.at(0).service, "chat");
}

TEST(JoiningHost, LeavesOutAServerWhoseModelWasNotCompared) {
  const std::string any_model = spec_with("    model: {id: qwen}\n", "");
  for (auto [offer, text] :
       {std::pair(offer_of(8000, ""), std::string(kSpec)), std::pair(offer_of(8000), any_model)}) {
    EXPECT_TRUE(admitted(offer, text).nodes.empty());
    EXPECT_TRUE(
        admitted(offer, text).notes.at(0).contains("could not be compared with that of chat"));
    offer.servers[0].same_model["chat"] = true;
    EXPECT_EQ(admitted(offer, text).nodes.at(0).service, "chat");
    offer.servers[0].same_model["chat"] = false;
    EXPECT_NE(admitted(offer, text).nodes.at(0).service, "chat");
  }
  HostOffer ollama = offer_of(11434, "");
  ollama.servers[0].traits.engine = "ollama";
  EXPECT_EQ(
      admitted(ollama, spec_with("vllm\n    model: {id: qwen}", "ollama")).nodes.at(0).service,
      "chat");
}

TEST(JoiningHost, AServerWithItsOwnApiIsNoReplicaOfAChatEngine) {
  HostOffer offer = offer_of(5000);
  offer.servers[0].traits = {.health_path = "/ping", .has_own_api = true, .judges_work = true};
  offer.listen = {"0.0.0.0", 8081};
  const auto admission = admitted(offer);
  EXPECT_EQ(admission.nodes.at(0).service, "app");
  EXPECT_TRUE(joined(admission.notes).contains("`traffic.paths`"));
}

TEST(JoiningHost, MakesTheNamedServiceOnceAndTakesNoNameThatIsInUse) {
  HostOffer offer = offer_of(8000);
  offer.new_service = "trial";
  offer.servers.push_back(offer_of(8001).servers[0]);
  offer.servers[1].unit = "other.service";
  const auto first = admitted(offer);
  EXPECT_EQ(first.spec.services.at(1).name, "trial");
  EXPECT_EQ(first.spec.services.at(1).nodes.size(), 2U);
  EXPECT_EQ(admitted(offer, first.files[0].text).files[0].text, first.files[0].text);
  for (const char* name : {"chat", "a b", "fettle"}) {
    offer.new_service = name;
    EXPECT_FALSE(admit_host({{"s.yaml", kSpec}}, offer, {"gpu1"})) << name;
  }
}

TEST(JoiningHost, ANewServiceWithTlsNamesTheFileForItsCa) {
  HostOffer offer = offer_of(8443, "embedder");
  offer.servers[0].tls = true;
  const auto admission = admitted(offer);
  EXPECT_EQ(admission.spec.services.at(1).access.tls.ca, "/etc/fettle/embedder-ca.pem");
  EXPECT_TRUE(joined(admission.notes).contains("/etc/fettle/embedder-ca.pem"));
}

TEST(JoiningHost, ANewServiceGetsOnlyAnotherServicesKey) {
  const std::string text = spec_with("vllm", "vllm\n    auth: {type: bearer, secret: key}");
  HostOffer offer = offer_of(8001, "embedder");
  offer.servers[0].secret = "key";
  EXPECT_EQ(admitted(offer, text).spec.services.at(1).access.auth.secret, "key");
  offer.servers[0].secret = "oncall_url";
  EXPECT_EQ(admitted(offer, text).spec.services.at(1).access.auth.secret, "");
}

TEST(JoiningHost, ComparesWithANodeWhereTheSpecNamesNoModel) {
  const auto lists = [](const std::string& id) {
    return Identity{.listed_model = id, .listed_ids = {id}};
  };
  EXPECT_EQ(serves_same_model(lists("qwen"), lists("qwen")), true);
  EXPECT_EQ(serves_same_model(lists("bge"), lists("qwen")), false);
  EXPECT_EQ(serves_same_model(lists("/a/q.gguf"), lists("/b/q.gguf")), std::nullopt);
  EXPECT_EQ(serves_same_model(lists("/a/q.gguf"), lists("qwen")), std::nullopt);
  EXPECT_EQ(serves_same_model(lists("qwen"), {}), std::nullopt);
  Identity chat = lists("chat"), code = lists("code");
  chat.listed_ids.insert("default");
  code.listed_ids.insert("default");
  EXPECT_EQ(serves_same_model(chat, code), false);
}

TEST(YamlEdit, RemovesAKeyWithItsValue) {
  const std::map<std::string, std::string> cases{
      {"a: {k: [1, {x: '}'}], b: 2}", "a: {b: 2}"},
      {"a: {b: 2, k: [1]} # c", "a: {b: 2, } # c"},
      {"a:\n  k:\n  - 1\n  - x: 1\n    y: 2\n  # c\n  b: 2\n", "a:\n  # c\n  b: 2\n"},
      {"a:\n  b: 2\n  k: 1  # c\nc: 3\n", "a:\n  b: 2\nc: 3\n"},
      {"a: {b: 2}", "a: {b: 2}"},
      {"a: {k: &x 1, b: *x}", "refused"}};
  for (const auto& [before, after] : cases) {
    Files files{{"a.yaml", before}};
    EXPECT_EQ(spec::edit::remove_key(files, {"a"}, "k") ? files[0].text : "refused", after);
  }
}

TEST(MovedHost, OnlyWholeAddressesAreReplaced) {
  EXPECT_EQ(with_ip_replaced("10.0.0.1:80 10.0.0.12 110.0.0.1 http://10.0.0.1/ 10.0.0.1",
                             "10.0.0.1", "10.0.0.11"),
            "10.0.0.11:80 10.0.0.12 110.0.0.1 http://10.0.0.11/ 10.0.0.11");
  EXPECT_EQ(with_ip_replaced("[fd00::1]:80 fd00::1:2 fd00::1a", "fd00::1", "fd00::2"),
            "[fd00::2]:80 fd00::1:2 fd00::1a");
}

TEST(JoiningHost, SaysWhyItGetsNoGatewayOrNoNode) {
  const auto note = [](const HostOffer& offer, const std::string& text) {
    const auto result = admitted(offer, text);
    EXPECT_TRUE(result.listeners.empty());
    return joined(result.notes);
  };
  HostOffer busy = offer_of(8080);
  busy.ports_in_use = {8080};
  EXPECT_TRUE(note(busy, kSpec).contains("port 8080 is in use"));
  const HostOffer offer = offer_of(8000);
  EXPECT_TRUE(note(offer, spec_with("0.0.0.0", "10.0.0.1")).contains("only one host"));
  EXPECT_TRUE(note(offer, spec_with("address: \"10.0.0.1:8000\"", "container: a, port: 80"))
                  .contains("could not reach"));
  EXPECT_TRUE(note(offer, spec_with("gateway, listen: \"0.0.0.0:8080\"",
                                    "haproxy, socket: /run/h.sock, backend: be"))
                  .contains("pass through HAProxy"));
}

TEST(JoiningHost, RefusesWhatIsNoServerOfAnotherHost) {
  for (const char* host : {"127.0.0.1", "localhost", "0.0.0.0", "fe80::1"}) {
    HostOffer offer = offer_of(8000);
    offer.servers[0].address.host = host;
    EXPECT_FALSE(admit_host({{"s.yaml", kSpec}}, offer, {"gpu1"})) << host;
  }
  HostOffer offer = offer_of(8000);
  offer.servers[0].unit = "a.service, role: standby";
  EXPECT_FALSE(admit_host({{"s.yaml", kSpec}}, offer, {"gpu1"}));
}

TEST(FirstHost, ChoosesItsAddressByTheDefaultRoute) {
  std::vector<Interface> interfaces{
      {"lo", "127.0.0.1"}, {"docker0", "172.17.0.1"}, {"ib0", "10.1.0.1"}};
  EXPECT_EQ(choose_own_address(interfaces, "").value(), "10.1.0.1");
  interfaces.push_back({"eth0", "10.0.0.1"});
  EXPECT_TRUE(choose_own_address(interfaces, "").error().what.contains("10.1.0.1, 10.0.0.1"));
  const std::string routes =
      "ib0\t0000010A\t00000000\t0001\t0\t0\t0\t00FFFFFF\n"
      "eth0\t00000000\tFE00000A\t0003\t0\t0\t0\t00000000\n";
  EXPECT_EQ(choose_own_address(interfaces, routes).value(), "10.0.0.1");
}

/// Two servers at 127.0.0.1. The second listens on `second`, the first on all addresses.
Found host_with(const std::string& second) {
  Found found{.host_name = "gpu1"};
  found.listeners = {{{"0.0.0.0", 8001}, {"1"}}, {{second, 8002}, {"2"}}};
  for (const Listener& listener : found.listeners) {
    found.loose.push_back({"127.0.0.1", listener.address.port});
    found.servers[found.loose.back()] = {{true, "vllm", "it says so", "qwen"}, true};
  }
  return found;
}

Options inviting() { return {.cluster = "prod", .address = "10.0.0.1", .invite = "gpu2"}; }

TEST(FirstHost, OpensTheAddressesOfItsProposalAndOfItsFiles) {
  Found found = host_with("::");
  const Plan fresh = make_plan(found, inviting()).value();
  EXPECT_EQ(fresh.obstacle, "");
  EXPECT_EQ(fresh.spec->services.at(0).nodes.at(1).address.host, "10.0.0.1");
  EXPECT_EQ(fresh.gateway_changes.at(0).text,
            "Send the clients of qwen to http://127.0.0.1:8080/v1");
  EXPECT_TRUE(joined(fresh.notes).contains("pass --listen 0.0.0.0:8080"));
  Options open = inviting();
  open.gateway = ":8080";
  EXPECT_EQ(make_plan(found, open)->gateway_changes.at(0).text,
            "Send the clients of qwen to http://10.0.0.1:8080/v1");

  const Plan alone = make_plan(found, {}).value();
  for (const File& file : alone.files) found.files[file.path] = file.text;
  const Plan later = make_plan(found, inviting()).value();
  EXPECT_EQ(later.obstacle, "");
  EXPECT_TRUE(later.files.at(0).text.contains("address: \"10.0.0.1:8002\", host: gpu1}"));
}

TEST(FirstHost, DoesNotInviteWhileAServerListensOnlyOnLoopback) {
  const std::string obstacle = make_plan(host_with("127.0.0.1"), inviting())->obstacle;
  EXPECT_TRUE(obstacle.contains("address of qwen-8002. The server at port 8002 listens only on"))
      << obstacle;
}

}  // namespace fettle::cli::setup::second_host_test
