// `fettle up`, `setup` and `join` make the same service of the same server.
#include <gtest/gtest.h>

#include "base/text.h"
#include "cli/up/config.h"
#include "spec/edit/joining_host.h"
#include "tests/cli/site.h"

namespace fettle::cli::setup::new_service_test {

const core::Address kServer{"10.0.0.2", 8000};

Found host_with(const std::vector<Asked>& servers) {
  Found found{.host_name = "gpu1"};
  core::Address at = kServer;
  for (const Asked& asked : servers) {
    found.servers[at] = asked;
    found.loose.push_back(at);
    ++at.port;
  }
  return found;
}

core::ServiceSpec by_up(const Identity& is) {
  const up::Settings settings{.listen = {"127.0.0.1", 8080}};
  const up::Server server{"node", kServer, false, is};
  return up::spec_of(up::services_of({server}).value(), settings).value().services.at(0);
}

core::ServiceSpec by_setup(const Identity& is, const Options& options) {
  return make_plan(host_with({{is}}), options).value().spec.value().services.at(0);
}

core::ServiceSpec by_join(const Identity& is) {
  const core::HostOffer offer{
      .member = "gpu2", .servers = {{kServer, traits_of(is)}}, .gateway = true};
  return spec::edit::admit_host({{"s.yaml", "version: 2\n"}}, offer, {"gpu1"})
      .value()
      .spec.services.at(0);
}

/// Without the probe of the list of models, which only a file that the operator can edit has.
auto behaviour(core::ServiceSpec service) {
  std::erase_if(service.probes, [](const core::ProbeSpec& one) { return one.name == "models"; });
  return std::tuple(service.engine, service.probes, service.judges_work,
                    core::flag_option(service.traffic.options, "transparent"),
                    core::flag_option(service.traffic.options, "keep_alive"));
}

bool has_canary(const core::ServiceSpec& service) {
  return std::ranges::count(service.probes, "canary", &core::ProbeSpec::name) == 1;
}

const Answer kOneModel{200, R"({"object":"list","data":[{"id":"m"}]})"};

TEST(NewService, IsTheSameByEachWayIn) {
  std::map<std::string, Answers> servers{
      {"own API", {{"/ping", {200, ""}}}},
      {"no health path", {{"/", {404, ""}}}},
      {"unknown engine", {{"/v1/models", kOneModel}, {"/health", {404, ""}}}},
      {"LiteLLM", {{"/v1/models", kOneModel}, {kLiteLlmHealth, {200, "I'm alive"}}}}};
  for (const auto& [name, profile] : spec::builtin_engines()) {
    if (name != "generic") servers[name] = recorded(name);
  }
  for (const auto& [name, responses] : servers) {
    const Identity is = identify(responses);
    const core::ServiceSpec service = by_up(is);
    EXPECT_TRUE(core::flag_option(service.traffic.options, "keep_alive")) << name;
    EXPECT_TRUE(behaviour(service) == behaviour(by_join(is))) << name;
    EXPECT_TRUE(behaviour(service) ==
                behaviour(by_setup(is, {.nodes = {to_string(kServer)}, .gateway = ""})))
        << name;
  }
}

TEST(NewService, InPlaceHasAllOfTheEnginesAddressesAndPassesAllPaths) {
  const up::Settings settings{.listen = {"0.0.0.0", 1},
                              .in_place = InPlace{.listen = {{"0.0.0.0", 1}, {"::1", 1}}}};
  const up::Server server{"node", kServer, false, identify(recorded("vllm"))};
  const auto traffic =
      up::spec_of(up::services_of({server}).value(), settings).value().services.at(0).traffic;
  EXPECT_EQ(traffic.place, "0.0.0.0:1");
  EXPECT_EQ(core::list_option(traffic.options, "also_listen"), Words{"[::1]:1"});
  EXPECT_TRUE(core::flag_option(traffic.options, "transparent"));
}

TEST(NewService, SetupSendsPromptsToAnUnknownEngineOnlyBehindTheGatewayAndNeverToAProxy) {
  const Identity unknown = identify({{"/v1/models", kOneModel}});
  EXPECT_TRUE(has_canary(by_setup(unknown, {.gateway = ""})));
  EXPECT_FALSE(has_canary(by_setup(unknown, {.no_gateway = true})));
  const Identity proxy =
      identify({{"/v1/models", kOneModel}, {kLiteLlmHealth, {200, "I'm alive"}}});
  EXPECT_FALSE(has_canary(by_setup(proxy, {.gateway = ""})));
}

TEST(NewService, EnginesThatNothingJoinsStayApartAndAreNamedByWhatRunsThem) {
  const Identity ollama = identify(recorded("ollama"));
  const Found found =
      host_with({{ollama, true, "chat.service"}, {ollama, true, "anna/code.service"}});
  const auto names = [&](const Options& options) {
    Words notes;
    Words all;
    for (const Service& service : choose_services(found, options, notes))
      all.push_back(service.name);
    return all;
  };
  EXPECT_EQ(names({.no_gateway = true}), (Words{"chat", "code"}));
  EXPECT_EQ(names({.in_place = true}), (Words{"chat", "code"}));
  EXPECT_EQ(names({.gateway = ""}), Words{"ollama"});
  EXPECT_EQ(names({}), Words{"ollama"});
  const Plan plan = make_plan(found, {.no_gateway = true}).value();
  for (const File& file : plan.files)
    EXPECT_TRUE(file.path.starts_with("/etc/fettle/")) << file.path;
}

TEST(NewService, SetupPromisesNoRestartOfAContainerThatACrashRemoves) {
  const Asked asked{identify(recorded("ollama")), true, "", "", "ollama", "", true};
  const std::string notes = joined(make_plan(host_with({asked}), {}).value().notes);
  EXPECT_TRUE(notes.contains("started with --rm"));
  EXPECT_FALSE(notes.contains("restarts container"));
}

}  // namespace fettle::cli::setup::new_service_test
