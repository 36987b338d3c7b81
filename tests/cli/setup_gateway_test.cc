// What `fettle setup` proposes with --gateway, and what it offers without.
#include <gtest/gtest.h>

#include "base/text.h"
#include "cli/setup/gateway.h"
#include "cli/setup/listeners.h"
#include "site.h"
#include "spec/addresses.h"

namespace fettle::cli::setup::setup_gateway_test {

/// Two local servers for each model, and no load balancer. Port 8080 is in use.
Found host_with(const Words& models) {
  Found found{.host_name = "gpu1", .ports = {8080}};
  std::uint16_t port = 8000;
  for (const std::string& model : models) {
    for (int i = 0; i < 2; ++i) {
      const core::Address at{"10.0.0.1", ++port};
      found.loose.push_back(at);
      found.servers[at] = {
          {true, "vllm", "it says so", model}, true, "vllm@" + std::to_string(port) + ".service"};
    }
  }
  return found;
}

TEST(SetupGateway, IsOnlyOfferedBesideALoadBalancerOrAfterNoGateway) {
  const Plan alone = make_plan(host_with({"chat"}), {.yes = true, .no_gateway = true}).value();
  EXPECT_TRUE(alone.gateway_offer.contains("needs no other load balancer"));
  EXPECT_EQ(alone.gateway_addresses(), Words{});
  const Plan behind = make_plan(site(), {.yes = true}).value();
  EXPECT_TRUE(behind.gateway_offer.contains("the one upstream"));
  EXPECT_EQ(behind.spec->services.at(0).traffic.kind, "haproxy");
}

TEST(SetupGateway, IsProposedWhereNoLoadBalancerIsFound) {
  const Plan plan = make_plan(host_with({"chat"}), {.yes = true}).value();
  EXPECT_EQ(plan.gateway_addresses(), Words{"127.0.0.1:8081"});
  EXPECT_EQ(plan.files.size(), 2U);
  EXPECT_EQ(make_plan(site(), {})->gateway_addresses(), Words{});
  EXPECT_FALSE(make_plan(host_with({"chat"}), {.no_gateway = true})->services.at(0).listen);
}

TEST(SetupGateway, ListenIsSharedAndClientsGetAnAddressThatWorks) {
  const Plan plan =
      make_plan(host_with({"chat", "code"}), {.gateway = ":9000", .one_listener = true}).value();
  ASSERT_EQ(plan.obstacle, "");
  EXPECT_EQ(plan.gateway_addresses(), Words{"0.0.0.0:9000"});
  EXPECT_EQ(plan.gateway_changes.at(1).text, "Send the clients of code to http://gpu1:9000/v1");
}

TEST(SetupGateway, JoinsOnlyServersThatListTheSameModel) {
  const auto plan_for = [](const Identity& one, const Identity& other) {
    Found found = host_with({"any"});
    found.servers.at(found.loose[0]).identity = one;
    found.servers.at(found.loose[1]).identity = other;
    return make_plan(found, {.gateway = "", .only_nodes = true}).value();
  };
  const auto lists = [](const std::string& id, const std::string& owner) {
    return identify({{"/v1/models",
                      {200, R"({"object":"list","data":[{"id":")" + id + R"(","owned_by":")" +
                                owner + "\"}]}"}}});
  };
  const Identity file = lists("/a/m.gguf", "llamacpp");
  EXPECT_EQ(plan_for(file, file).services.size(), 1U);
  const Plan apart = plan_for(file, lists("/b/m.gguf", "llamacpp"));
  EXPECT_EQ(apart.services.size(), 2U);
  EXPECT_TRUE(joined(apart.notes).contains("--alias"));
  EXPECT_EQ(plan_for(lists("chat", "me"), lists("code", "me")).services.size(), 2U);
  const Identity hidden{.answers = true, .engine = "sglang", .needs_key = true};
  EXPECT_TRUE(joined(plan_for(hidden, hidden).notes).contains("an API key hides a model"));
}

TEST(SetupGateway, SaysThatItDropsWeightsAndLimits) {
  const auto is_noted = [](const std::string& options) {
    const std::string backend = "backend be\n mode http\n default-server weight 100\n";
    const Found found = site(backend + " server a 10.0.0.1:1\n server b 10.0.0.1:2 " + options);
    return joined(make_plan(found, {.gateway = ""})->notes).contains("in be are dropped");
  };
  EXPECT_FALSE(is_noted("check"));
  EXPECT_TRUE(is_noted("weight 10"));
  EXPECT_TRUE(is_noted("maxconn 4"));
}

TEST(SetupGateway, GivesEachServiceAFreePortAndADrill) {
  const Plan plan = make_plan(host_with({"chat", "code"}), {.gateway = ""}).value();
  ASSERT_EQ(plan.obstacle, "");
  const Words addresses{"127.0.0.1:8081", "127.0.0.1:8082"};
  EXPECT_EQ(plan.gateway_addresses(), addresses);
  EXPECT_EQ(plan.member.allow.at("gateway"), addresses);
  EXPECT_EQ(plan.spec->services.at(1).traffic.kind, "gateway");
  EXPECT_EQ(plan.spec->drills.size(), 4U);
  EXPECT_EQ(plan.files.size(), 2U);
  EXPECT_EQ(plan.gateway_offer, "");
  EXPECT_FALSE(joined(plan.notes).contains("cannot take"));
}

TEST(SetupGateway, BehindHaproxyItPrintsTheOneServerLine) {
  const Plan plan = make_plan(site(), {.gateway = "0.0.0.0:9000"}).value();
  ASSERT_EQ(plan.obstacle, "");
  EXPECT_TRUE(plan.gateway_changes.at(0).text.contains("backend be_chat"));
  EXPECT_EQ(plan.gateway_changes.at(0).lines, Words{"server fettle 127.0.0.1:9000"});
  EXPECT_FALSE(plan.member.allow.contains("haproxy"));
}

TEST(SetupGateway, SaysNothingOfAHaproxyThatHasNoneOfItsServers) {
  const std::string note = "HAProxy's socket /run/a.sock cannot be used now";
  Found unused = host_with({"chat"});
  Found used = site();
  unused.socket_notes = used.socket_notes = {note};
  EXPECT_FALSE(has(make_plan(unused, {.gateway = ""}).value().notes, note));
  EXPECT_TRUE(has(make_plan(unused, {.no_gateway = true}).value().notes, note));
  EXPECT_TRUE(has(make_plan(used, {.gateway = ""}).value().notes, note));
}

TEST(SetupGateway, RefusesABadAddressAndAPortInUse) {
  for (const char* wrong : {"gpu1:80", "0", "70000", "10.0.0.0/8:80", "http://x"}) {
    EXPECT_FALSE(check_options({.gateway = wrong})) << wrong;
  }
  EXPECT_EQ(to_string(spec::read_listen_option("", "localhost:81").value()), "127.0.0.1:81");
  EXPECT_EQ(to_string(spec::read_listen_option("", "[::]:81").value()), "[::]:81");
  EXPECT_TRUE(make_plan(host_with({"chat"}), {.gateway = "8080"})->obstacle.contains("in use"));
}

TEST(SetupGateway, ASecondRunKeepsItWithoutTheFlag) {
  Found found = host_with({"chat"});
  const Plan first = make_plan(found, {.gateway = "9000"}).value();
  for (const File& file : first.files) found.files[file.path] = file.text;
  const Plan second = make_plan(found, {}).value();
  EXPECT_EQ(second.obstacle, "");
  EXPECT_TRUE(std::ranges::none_of(second.files, &File::changes));
}

TEST(SetupGateway, LeavesTheServersOfARunningUpAlone) {
  for (Found found : {host_with({"chat"}), site()}) {
    found.ups = {"anna's `fettle up --name chat`"};
    for (auto& [address, asked] : found.servers) asked.is_of_up = true;
    const auto plan = make_plan(found, {});
    ASSERT_FALSE(plan);
    EXPECT_TRUE(plan.error().what.contains("runs here already, as anna's")) << plan.error().what;
    EXPECT_TRUE(plan.error().what.contains(kLeftToUp));
    const Words named{to_string(found.servers.begin()->first)};
    EXPECT_EQ(make_plan(found, {.nodes = named}).error().code, Code::Conflict);
  }
  Found found = host_with({"chat"});
  found.servers.begin()->second.is_of_up = true;
  EXPECT_EQ(make_plan(found, {}).value().services.at(0).nodes.size(), 1U);
}

TEST(SetupGateway, IsNotTakenForTheEngineBehindIt) {
  EXPECT_FALSE(may_be_engine({{"0.0.0.0", 8000}, {}, "/usr/sbin/fettle-gateway"}));
  Answers answers = recorded("vllm");
  answers["/props"] = {403, R"({"error":{"code":"path_not_allowed"}})"};
  const Identity is = identify(answers);
  EXPECT_TRUE(is.is_gateway);
  EXPECT_EQ(is.engine, "");
  EXPECT_FALSE(is.needs_key);
}

}  // namespace fettle::cli::setup::setup_gateway_test
