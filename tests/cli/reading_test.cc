// How setup reads HAProxy's configuration, the engines' answers and /proc.
#include <gtest/gtest.h>

#include "base/text.h"
#include "cli/setup/listeners.h"
#include "site.h"

namespace fettle::cli::setup::reading_test {

std::string addresses(const Proxy& proxy) {
  Words all;
  for (const Server& one : proxy.servers)
    all.push_back(one.address ? to_string(*one.address) : "-");
  return joined(all, " ");
}

std::string advice_for(const std::string& config) {
  const Found found = site(config);
  return joined(advise(found.haproxy, {"be_chat"}, found.socket), "\n");
}

TEST(SetupHaproxy, TheRecommendedFileNeedsNoAdvice) { EXPECT_EQ(advice_for(recommended()), ""); }

TEST(SetupHaproxy, TokensAreLateUnlessTheBackendOrEachOfItsFrontendsSaysOtherwise) {
  const auto is_late = [](const std::string& in_frontend, const std::string& in_backend,
                          const std::string& more = "") {
    return advice_for("defaults\n mode http\nfrontend fe\n default_backend be_chat\n" +
                      in_frontend + "backend be_chat\n server a a:1\n" + in_backend + more)
        .contains("`option http-no-delay`");
  };
  const std::string option = " option http-no-delay\n";
  EXPECT_TRUE(is_late("", ""));
  EXPECT_FALSE(is_late(option, ""));
  EXPECT_FALSE(is_late("", option));
  EXPECT_TRUE(is_late(option, "", "frontend other\n use_backend be_chat if TRUE\n"));
  EXPECT_FALSE(is_late("", " mode tcp\n"));
  EXPECT_TRUE(advice_for(recommended() + "no option abortonclose").contains("abortonclose`"));
}

TEST(SetupHaproxy, ABareFileIsToldEachLineThatItLacks) {
  const std::string advice = advice_for("listen be_chat\n server a 10.0.0.1:80\n");
  for (const char* line : {"level admin`", "`log /run/fettle/haproxy.sock ", "`option httplog`",
                           "`option redispatch 1`", "`check`"}) {
    EXPECT_TRUE(advice.contains(line)) << line << "\n" << advice;
  }
}

TEST(SetupHaproxy, HarmfulLinesAreNamed) {
  EXPECT_TRUE(advice_for(recommended() + "option httpchk").contains("Remove `option httpchk`"));
  EXPECT_TRUE(advice_for(recommended() + "server c c:1 check observe none").contains("mark-down"));
  EXPECT_TRUE(advice_for("backend be_chat\n server a a:1 observe layer4 on-error mark-down")
                  .contains("Remove `observe`"));
  EXPECT_TRUE(advice_for(recommended() + "no option redispatch").contains("redispatch 1"));
  EXPECT_TRUE(advice_for(recommended() + "retry-on 503").contains("twice"));
  const std::string cuts = "default-server on-marked-down shutdown-sessions\nserver c c:1 check";
  EXPECT_TRUE(advice_for(recommended() + cuts).contains("are cut"));
}

TEST(SetupVllm, SeveralNamesOfOneModelPinTheFirst) {
  const auto listing = [](const std::string& second_root) {
    const std::string body = R"({"data":[{"id":"chat","owned_by":"vllm","root":"/m/a"},)"
                             R"({"id":"other","owned_by":"vllm","root":")" +
                             second_root + R"("}]})";
    return identify({{"/v1/models", {200, body}}});
  };
  EXPECT_EQ(listing("/m/a").model, "chat");
  EXPECT_EQ(listing("/m/b").model, "");
  EXPECT_TRUE(listing("/m/b").several_models);
}

TEST(SetupVllm, BehindAKeyAndWithoutCountersItsCommandNamesIt) {
  const auto started_by = [](const std::string& command) {
    Identity identity = identify({{"/v1/models", {401, R"({"error":"Unauthorized"})"}},
                                  {"/metrics", {200, "python_info 1\n"}},
                                  {"/health", {200, ""}}});
    identify_by_command(command, identity);
    return identity;
  };
  const Identity vllm = started_by("/opt/env/bin/python /opt/env/bin/vllm serve m --api-key k");
  EXPECT_EQ(vllm.engine, "vllm");
  EXPECT_TRUE(vllm.needs_key && vllm.lacks_metrics);
  EXPECT_EQ(started_by("python3 -m sglang.launch_server --api-key k").engine, "sglang");
  EXPECT_EQ(started_by("/opt/vllm/bin/python my_proxy.py").engine, "");
}

TEST(SetupHaproxy, OnlySocketsWithLevelAdminCount) {
  const Haproxy haproxy = parse_haproxy(
      "global\n stats socket /a # level admin\n stats socket \"unix@/b\" level admin\r\n"
      " stats socket ipv4@*:99 level admin\n stats socket /${X}/c level admin\n");
  EXPECT_EQ(haproxy.admin_sockets, (Words{"/b", "127.0.0.1:99"}));
}

TEST(SetupHaproxy, ASectionInheritsTheNamedOrTheLatestDefaults) {
  const Haproxy haproxy =
      parse_haproxy("defaults web\n mode http\ndefaults\nbackend a\nbackend b from web\n");
  EXPECT_FALSE(haproxy.proxies.at(0).http);
  EXPECT_TRUE(haproxy.proxies.at(1).http);
}

TEST(SetupHaproxy, ServersOfOtherSectionsAreNotTheBackends) {
  const Haproxy haproxy = parse_haproxy(
      "backend a\n server a ipv6@::1:80\n server b /sock\n server c h:+1\nring r\n server d h:1\n");
  EXPECT_EQ(addresses(haproxy.proxies.at(0)), "[::1]:80 - -");
}

TEST(SetupHaproxy, TheRunningProcessKnowsTheServersBetterThanItsFile) {
  EXPECT_EQ(addresses(site(recommended(), kServersState).haproxy.proxies.back()),
            "127.0.0.1:1 [::1]:2 localhost:3 -");
  EXPECT_EQ(addresses(site(recommended(), "Permission denied\n").haproxy.proxies.back()),
            "10.0.0.11:8000 10.0.0.12:8000");
}

TEST(SetupHaproxy, HttpslogIsARequestLogToo) {
  std::string config = recommended();
  config.replace(config.find("  option httplog"), 16, "  option httpslog");
  EXPECT_EQ(advice_for(config), "");
}

TEST(SetupHaproxy, EachSlotOfATemplateHasItsOptionsAndTheAddressThatHaproxyReports) {
  const std::string config = "backend be\n server-template v 2-4 engines.test:8000 ssl backup\n";
  const std::string state =
      "1\n"
      "2 be 1 v2 10.0.0.2 2 0 1 1 1 1 0 2 0 0 0 0 engines.test 8000 - 1 0 - - 0\n"
      "2 be 2 v3 fd00::3 2 0 1 1 1 1 0 2 0 0 0 0 engines.test 8000 - 1 0 - - 0\n"
      "2 be 3 v4 - 0 32 1 1 1 1 0 0 0 0 0 0 engines.test 8000 - 1 0 - - 0\n";
  const Proxy backend = site(config, state).haproxy.proxies.at(0);
  EXPECT_EQ(addresses(backend), "10.0.0.2:8000 [fd00::3]:8000 -");
  EXPECT_TRUE(backend.servers.at(0).options.backup);
  EXPECT_EQ(backend.servers.at(0).options.server_name, "engines.test");
  EXPECT_EQ(addresses(site(config).haproxy.proxies.at(0)), "- - -") << "HAProxy was not asked";
}

TEST(SetupHaproxy, ATemplateIsBounded) {
  const auto slots = [](const std::string& line) {
    return parse_haproxy("backend be\nserver-template " + line).proxies.at(0).servers.size();
  };
  EXPECT_EQ(slots("v 3 a:1"), 3U);
  EXPECT_EQ(slots("v 4294967295 a:1"), kServersMax);
  EXPECT_EQ(slots("v many a:1") + slots("v 3-2 a:1") + slots(""), 0U);
}

class SetupEngine : public testing::TestWithParam<std::string> {};
TEST_P(SetupEngine, IsKnownWithAndWithoutItsMetrics) {
  Answers answers = recorded(GetParam());
  EXPECT_EQ(identify(answers).engine, GetParam());
  answers.erase("/metrics");
  EXPECT_EQ(identify(answers).engine, GetParam());
}
INSTANTIATE_TEST_SUITE_P(Each, SetupEngine,
                         testing::Values("vllm", "sglang", "tgi", "triton", "llamacpp", "ollama",
                                         "lmstudio"),
                         [](const auto& one) { return one.param; });

TEST(SetupEngines, TheModelIsNeitherAnAdapterNorOneOnOllamasDisk) {
  EXPECT_EQ(identify(recorded("vllm")).model, "tiny");
  const std::string with_adapter = R"({"data":[{"id":"base","owned_by":"vllm","root":"/m"},)"
                                   R"({"id":"sql","root":"/lora","parent":"base"}]})";
  EXPECT_EQ(identify({{"/v1/models", {200, with_adapter}}}).model, "base");
  EXPECT_EQ(identify(recorded("ollama")).model, "");
}

TEST(SetupEngines, AWebServerThatAnswersEveryPathIsNoEngine) {
  Answers answers;
  for (const std::string& path : questions()) answers[path] = {200, R"({"version":"1"})"};
  EXPECT_EQ(identify(answers).engine, "");
  EXPECT_EQ(identify({{"/info", {200, std::string(100'000, '[')}}}).engine, "");
}

TEST(SetupEngines, AnEngineBehindAKeyIsKnownByItsMetrics) {
  Answers answers = recorded("vllm");
  answers["/v1/models"] = {401, ""};
  EXPECT_EQ(identify(answers).engine, "vllm");
  EXPECT_TRUE(identify(answers).needs_key);
}

TEST(SetupListeners, OnlyListeningSocketsAreRead) {
  const std::map<std::string, core::Address> both{{"71", {"127.0.0.1", 8000}}, {"73", {"::1", 80}}};
  EXPECT_EQ(parse_listening(kTcpTable), both);
}

TEST(SetupListeners, AnExactAddressWinsOverEveryAddress) {
  const std::vector<Listener> all{{{"0.0.0.0", 80}}, {{"10.0.0.1", 80}}};
  EXPECT_EQ(listener_at(all, {"10.0.0.1", 80}), &all[1]);
  EXPECT_EQ(listener_at(all, {"10.0.0.2", 80}), all.data());
  EXPECT_EQ(listener_at(all, {"::1", 80}), nullptr);
}

TEST(SetupListeners, OnlySystemServicesAreUnits) {
  EXPECT_EQ(unit_in("1:cpu:/\n0::/system.slice/a.slice/vllm@a.service/x\n"), "vllm@a.service");
  EXPECT_EQ(unit_in("0::/user.slice/user-1.slice/user@1.service/app.slice/vllm.service\n"), "");
  EXPECT_EQ(user_unit_in("0::/user.slice/user-1.slice/user@1.service/app.slice/vllm.service\n"),
            "1/vllm.service");
  EXPECT_EQ(user_unit_in("0::/user.slice/user-1.slice/user@1.service/tmux-spawn-1.scope\n"), "");
  EXPECT_EQ(unit_in("0::/system.slice/docker-1.scope/system.slice/vllm.service\n"), "");
}

TEST(SetupListeners, AnEnginesInternalPortsAreNotAsked) {
  const std::string vllm = "python vllm serve --port=9000 --master-port 29500";
  EXPECT_TRUE(may_be_engine({{"::", 9000}, {}, vllm}));
  EXPECT_FALSE(may_be_engine({{"::", 29500}, {}, vllm}));
  EXPECT_FALSE(may_be_engine({{"::", 6379}, {}, "redis-server --port 6379"}));
  EXPECT_FALSE(may_be_engine({{"::", 8000}, {}, "/usr/sbin/haproxy -f vllm.cfg"}));
}

TEST(SetupListeners, AUnitThatRunsOtherProgramsIsNotRestarted) {
  EXPECT_TRUE(owns_unit({{}, {"7"}, "python app.py", "app.service"}, "7", "python app.py"));
  EXPECT_TRUE(owns_unit({{}, {"8"}, "python", "vllm.service"}, "7", "sh start.sh"));
  EXPECT_FALSE(owns_unit({{}, {"8"}, "docker-proxy", "docker.service"}, "7", "dockerd"));
  EXPECT_FALSE(owns_unit({{}, {"8"}, "vllm serve", "cron.service"}, "7", "cron -f"));
  EXPECT_FALSE(owns_unit({{}, {"7"}, "nginx: master", "nginx.service"}, "7", "nginx: master"));
}

TEST(SetupListeners, AGpuIsNamedByItsDriver) {
  EXPECT_EQ(gpu_model_in("Model: \t\t NVIDIA H100 PCIe\nIRQ:   \t\t 16\n"), "NVIDIA H100 PCIe");
}

}  // namespace fettle::cli::setup::reading_test
