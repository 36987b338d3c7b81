// The pure parts of `fettle up`: URLs, services, files and sentences.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "base/text.h"
#include "cli/up/engine_command.h"
#include "cli/up/sentences.h"
#include "cli/up/user_unit.h"
#include "core/model/unit_name.h"
#include "site.h"
#include "spec/advised_commands.h"
#include "spec/parse.h"
#include "spec/up_service.h"

namespace fettle::cli::up::up_test {

using setup::Words;

const Settings kSettings{
    .paths = {"/tmp/a b"}, .listen = {"127.0.0.1", 8080}, .web_ui = {"127.0.0.1", 7710}};

std::vector<Server> read_urls(const Words& arguments) {
  return named_servers(spec::read_server_urls(arguments).value());
}

/// `owner` names the engine.
Server serving(const std::string& url, const Words& models, const std::string& owner = "vllm") {
  nlohmann::json list{{"object", "list"}};
  for (const std::string& id : models) list["data"].push_back({{"id", id}, {"owned_by", owner}});
  Server server = read_urls({url}).at(0);
  server.identity = setup::identify({{"/v1/models", {200, list.dump()}}});
  server.numeric = server.address;
  return server;
}

core::Spec spec_for(const std::vector<Server>& servers, const Settings& settings = kSettings) {
  const auto spec = spec_of(services_of(servers).value(), settings);
  EXPECT_TRUE(spec) << spec.error().what;
  return spec.value();
}

TEST(UpUrls, AreReadAsClientsWriteThem) {
  const auto servers =
      read_urls({"http://gpu1:8000/v1/", "HTTPS://gpu2", "gpu3:1/", "gpu3:2", "http://[::1]:3"});
  Words seen;
  for (const Server& server : servers) seen.push_back(server.name + " " + server.url());
  EXPECT_EQ(seen, (Words{"gpu1 http://gpu1:8000", "gpu2 https://gpu2:443", "gpu3-1 http://gpu3:1",
                         "gpu3-2 http://gpu3:2", "ip6---1 http://[::1]:3"}));
}

TEST(UpAddresses, AnExposedEngineIsToldHowOtherHostsReachTheGateway) {
  Settings settings = kSettings;
  EXPECT_TRUE(why_not_exposed({"0.0.0.0", 17800}, settings).contains("--listen 0.0.0.0:8080"));
  settings.listen.host = "0.0.0.0";
  EXPECT_FALSE(why_not_exposed({"0.0.0.0", 17800}, settings).contains("--listen"));
}

TEST(UpAddresses, AWildcardIsNeverPrintedAsAUrl) {
  Settings settings = kSettings;
  settings.listen = {"0.0.0.0", 8080};
  settings.web_ui = {"::", 7710};
  const Words lines = about_addresses(settings, {});
  EXPECT_TRUE(lines.at(0).contains("http://127.0.0.1:8080/v1, or at any other address"));
  EXPECT_TRUE(lines.at(1).contains("https://[::1]:7710/, or at any other address"));
}

TEST(UpSentences, TheSetupCommandHasEveryOptionAndNoKey) {
  Settings settings = kSettings;
  settings.listen = {"::", 80};
  settings.urls = spec::read_server_urls({"gpu1:1,https://gpu2"}).value();
  settings.more_paths = {"/it's*"};
  settings.tls_ca = "/ca.pem";
  settings.api_key = "secret";
  EXPECT_EQ(setup_command(settings),
            R"(sudo --preserve-env=FETTLE_API_KEY fettle setup --listen '[::]:80' )"
            R"(--tls-ca /ca.pem --path '/it'\''s*' http://gpu1:1 https://gpu2:443)");
  settings.api_key_file = "/my key";
  EXPECT_TRUE(setup_command(settings).starts_with(
      "sudo fettle setup --listen '[::]:80' --api-key-file '/my key' --tls-ca"));
}

TEST(UpServers, AreAwaitedWhileSilentOrLoading) {
  Server server = read_urls({"gpu1:1"}).at(0);
  EXPECT_EQ(why_not_up(server), "its name has no address");
  server.numeric = {"10.0.0.1", 1};
  EXPECT_EQ(why_not_up(server), "it does not respond");
  server.identity.no_response = setup::NoResponse::Refused;
  EXPECT_EQ(why_not_up(server), "nothing listens at that port");
  server.identity = setup::identify({{"/v1/models", {503, "Loading model"}}});
  EXPECT_EQ(why_not_up(server), "it is starting");
  server.identity = setup::identify(setup::recorded("vllm"));
  EXPECT_EQ(why_not_up(server), "");
}

TEST(UpServers, AreRefusedIfWaitingWouldNotHelp) {
  Server server = read_urls({"gpu1:1"}).at(0);
  server.numeric = {"10.0.0.1", 1};
  server.identity = setup::identify({{"/v1/models", {404, ""}}});
  EXPECT_EQ(why_not_up(server), "") << "any HTTP server will do";
  server.identity.tls = setup::Tls{.problem = "self-signed"};
  EXPECT_TRUE(why_not_up(server).error().what.contains("Write https://gpu1:1"));
  server.https = true;
  EXPECT_TRUE(why_not_up(server).error().what.contains("(self-signed). Pass its CA"));
  server.identity = {.no_response = setup::NoResponse::NotTls};
  EXPECT_TRUE(why_not_up(server).error().what.ends_with("plain HTTP, write http://gpu1:1"));
}

TEST(UpServices, AreOneForEachModel) {
  const core::Spec spec = spec_for({serving("a:1", {"Qwen/Qwen3"}), serving("b:1", {"org/qwen3"}),
                                    serving("c:1", {"Qwen/Qwen3"}), serving("d:1", {"x", "y"})});
  Words seen;
  for (const core::ServiceSpec& one : spec.services) {
    seen.push_back(one.name + " " + one.model.id + " " + std::to_string(one.nodes.size()));
    EXPECT_EQ(one.traffic.kind, "gateway");
  }
  std::ranges::sort(seen);
  EXPECT_EQ(seen, (Words{"qwen3 Qwen/Qwen3 2", "qwen3-2 org/qwen3 1", "vllm  1"}));
}

TEST(UpServices, FilesOfOneNameInDifferentFoldersAreDifferentModels) {
  const auto with_files = [](const std::string& one, const std::string& other) {
    return services_of({serving("a:1", {one}, "llamacpp"), serving("b:1", {other}, "llamacpp")});
  };
  const core::Spec spec = spec_of(with_files("/a/m.gguf", "/b/m.gguf").value(), kSettings).value();
  ASSERT_EQ(spec.services.size(), 2U);
  EXPECT_EQ(spec.services[1].model.id, "/b/m.gguf");
  // No spec can name these.
  EXPECT_TRUE(with_files("../a/m.gguf", "../b/m.gguf").error().what.ends_with("--alias."));
  EXPECT_EQ(with_files("../a/m.gguf", "../a/m.gguf").value().size(), 1U);
}

TEST(UpServices, FilesOfOneNameAndDifferentSizesAreRefused) {
  const auto with_sizes = [](const std::string& id, int one, int other) {
    std::vector<Server> servers = read_urls({"a:1", "b:1"});
    for (Server& server : servers) {
      nlohmann::json model{{"id", id}, {"owned_by", "llamacpp"}};
      model["meta"]["size"] = std::exchange(one, other);
      const std::string list = R"({"object":"list","data":[)" + model.dump() + "]}";
      server.identity = setup::identify({{"/v1/models", {200, list}}});
    }
    return services_of(servers);
  };
  EXPECT_EQ(with_sizes("m.gguf", 1, 1).value().size(), 1U);
  EXPECT_EQ(with_sizes("chat", 1, 2).value().size(), 1U) << "the operator named them as one";
  const auto refused = with_sizes("m.gguf", 1, 2);
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().what.contains("the sizes differ"));
}

TEST(UpServices, ServersWithOneModelUnderSeveralNamesAreOneIfAFirstNameIsCommon) {
  const auto named = [](const std::string& url, const Words& names) {
    Server server = serving(url, {names.front()});
    server.identity.listed_ids.insert(names.begin(), names.end());
    return server;
  };
  const core::Spec spec = spec_for({named("a:1", {"phi-4", "Phi"}), named("b:1", {"Phi"})});
  ASSERT_EQ(spec.services.size(), 1U);
  EXPECT_EQ(spec.services[0].name + " " + spec.services[0].model.id, "phi-4 Phi");
  EXPECT_EQ(services_of({named("a:1", {"x", "default"}), named("b:1", {"y", "default"})})->size(),
            2U);
}

TEST(UpServices, ServersThatHideTheirModelAreRefusedUnlessTheyRefuseOtherModels) {
  const auto hidden = [](const std::string& url, const std::string& engine) {
    Server server = read_urls({url}).at(0);
    server.identity =
        setup::identify({{"/v1/models", {401, ""}}, {"/metrics", {200, engine + ":x 1"}}});
    return server;
  };
  EXPECT_EQ(services_of({hidden("a:1", "vllm"), hidden("b:1", "vllm")}).value().size(), 1U);
  EXPECT_TRUE(services_of({hidden("a:1", "llamacpp")}));
  const auto both = services_of({hidden("a:1", "llamacpp"), hidden("b:1", "llamacpp")});
  ASSERT_FALSE(both);
  EXPECT_TRUE(both.error().what.contains("Set FETTLE_API_KEY"));
}

TEST(UpServices, AnUnknownEngineGetsACanaryOnlyForItsOneModel) {
  const auto has_canary = [](const Words& models) {
    const core::Spec spec = spec_for({serving("a:1", models, "me")});
    return std::ranges::count(spec.services.at(0).probes, "canary", &core::ProbeSpec::name) == 1;
  };
  EXPECT_TRUE(has_canary({"m"}));
  EXPECT_FALSE(has_canary({"m", "paid"}));
}

TEST(UpServices, ThatTheGatewayCouldNotServeAreRefused) {
  EXPECT_TRUE(services_of({serving("http://a:1", {"m"}), serving("https://b:1", {"m"})})
                  .error()
                  .what.contains("both must use http or both https"));
  EXPECT_TRUE(services_of({serving("a:1", {"x", "y"}), serving("b:1", {"x", "z"}, "sglang")})
                  .error()
                  .what.contains("neither has one fixed model name"));
}

TEST(UpFiles, AreValidAndDoNotHoldTheKey) {
  Settings settings = kSettings;
  settings.api_key = "sk-secret";
  const auto services = services_of({serving("https://a:1", {R"(say "hi": {x})"})}).value();
  const std::string text = spec_of(services, settings).value().sources.front().text;
  EXPECT_TRUE(text.contains("bearer") && text.contains("ca-certificates.crt"));
  EXPECT_FALSE((text + member_text(settings)).contains("sk-secret"));
  const auto member = spec::parse_member({"up", member_text(settings)}, "host").member.value();
  EXPECT_TRUE(member.files_are_spec());
  EXPECT_EQ(member.listen_socket, "/tmp/a b/run/fettled.sock");
  EXPECT_EQ(member.allow.at("gateway"), Words{"127.0.0.1:8080"});
}

TEST(UpSentences, WarnOfServersThatCannotStandInForEachOther) {
  const auto about = [](const Server& first, const Server& second) {
    return joined(about_peers(second, services_of({first, second}).value()), "|");
  };
  EXPECT_EQ(about(serving("a:1", {"x", "y"}), serving("b:1", {"y", "x"})), "");
  EXPECT_TRUE(
      about(serving("a:1", {"/a/m.gguf"}), serving("b:1", {"/b/m.gguf"})).contains("--alias"));
  EXPECT_EQ(about(serving("a:1", {"x"}), serving("b:1", {"y"})),
            "b and a do not list the same model, so neither takes over the other's requests.");
  Server twin = serving("b:1", {"x"});
  twin.numeric = {"a", 1};
  EXPECT_TRUE(about(serving("a:1", {"x"}), twin).starts_with("b and a are both at a:1."));
}

TEST(UpSentences, AnEventIsOnePrintableLineOrNone) {
  const auto sentence = [](const char* json) {
    return event_sentence(nlohmann::ordered_json::parse(json));
  };
  EXPECT_EQ(sentence(R"({"kind":"verdict.changed","node":"a","value":"down","reason":"x\ny"})"),
            R"(a is down: x\x0ay)");
  EXPECT_EQ(sentence(R"({"kind":"node.admin_changed","node":"a","reason":"a is down"})"),
            "a is out of traffic");
  EXPECT_EQ(sentence(R"({"kind":"incident.opened","service":"s","incident":2,"reason":"r"})"),
            "Incident 2 of s: r");
  EXPECT_EQ(sentence(R"({"kind":"step.started","node":"a","incident":2,"reason":"r"})"), "");
}

TEST(UpSentences, TheRescuesOfOneFaultShareALine) {
  using std::chrono::milliseconds;
  RescueTally tally;
  tally.add({.server = "a", .result = gateway::Saved::Continued, .pause = milliseconds(40)});
  tally.add({.server = "a", .result = gateway::Saved::Continued, .pause = milliseconds(20)});
  tally.add({.result = gateway::Lost::NoServer});
  EXPECT_EQ(tally.take(),
            (Words{"Saved 2 requests that failed at a: continued in mid-response, after pauses of "
                   "up to 40 ms",
                   "Lost 1 request: nothing could serve in time"}));
  EXPECT_EQ(tally.take(), Words{});
}

TEST(UpSentences, RefusalsGetALineAtOnceAndThenOneInAWhile) {
  RefusalTally tally;
  const auto survey = [&](const char* process, std::uint64_t count) {
    tally.add("chat", {.process = process,
                       .status = gateway::ServiceStatus{.refused = {{"newer_reason", count}}}});
  };
  const core::Time start{1};
  survey("first", 1);
  EXPECT_EQ(tally.take(start), Words{"The gateway refused 1 request: newer_reason"});
  survey("first", 4);
  survey("restarted", 2);
  EXPECT_EQ(tally.take(start + std::chrono::seconds(1)), Words{});
  EXPECT_EQ(tally.take(start + RefusalTally::kEvery),
            Words{"The gateway refused 5 requests: newer_reason"});
  survey("restarted", 2);
  EXPECT_EQ(tally.take(start + 2 * RefusalTally::kEvery), Words{});
}

TEST(UpDoctor, ExcusesOnlyTheMissingReceiver) {
  auto doctor = nlohmann::ordered_json::parse(
      R"({"well":false,"checks":[{"well":false,"text":"…","cause":"no_route"}]})");
  adapt_checks(doctor);
  EXPECT_EQ(doctor["well"], true);
  doctor["checks"].push_back({{"well", false}, {"text", "it is down"}});
  adapt_checks(doctor);
  EXPECT_EQ(doctor["well"], false);
}

std::string asked_of(const std::vector<setup::Listener>& listeners) {
  std::string text;
  for (const core::Address& at : addresses_to_ask(listeners)) text += to_string(at) + " ";
  return text;
}

TEST(UpCommand, OnlyThePortOfTheApiIsAsked) {
  const setup::Listener worker{
      .address = {"::", 20123}, .pids = {"3"}, .command = "VLLM::EngineCore", .ancestors = {"2"}};
  EXPECT_EQ(asked_of({worker}), "");
  EXPECT_EQ(asked_of({worker, {{"0.0.0.0", 8000}, {"2"}, "python3 /bin/vllm serve m"}}),
            "127.0.0.1:8000 ");
  const setup::Listener runner{.address = {"127.0.0.1", 4000},
                               .pids = {"3"},
                               .command = "llama-server -m a",
                               .ancestors = {"2"}};
  EXPECT_EQ(asked_of({runner, {{"::", 11434}, {"2"}, "ollama serve"}}),
            "127.0.0.1:11434 [::1]:11434 ");
  EXPECT_EQ(asked_of({{{"0.0.0.0", 29500}, {"2"}, "python own.py"},
                      {{"10.0.0.1", 5001}, {"2"}, "python own.py"}}),
            "10.0.0.1:5001 ");
}

TEST(UpCommand, AFileChangesTheProbesAndMayBringItsOwnRoute) {
  Settings settings = kSettings;
  settings.command = {"vllm"};
  settings.engine_node = "engine-a";
  settings.receiver_url = "https://example.com/secret";
  settings.receiver_kind = "webhook";
  settings.file = {"own.yaml",
                   "version: 2\nkeep_trying: false\nprobes: [{name: canary, interval: "
                   "77s}]\nroute: {receiver: oncall, "
                   "warn_after: 5s}\n"};
  ASSERT_TRUE(check_own_spec(settings));
  Server engine{.name = "engine-a", .address = {"127.0.0.1", 8000}};
  engine.identity.engine = "vllm";
  engine.identity.answers = true;
  const core::Spec spec = spec_for({engine}, settings);
  const core::ServiceSpec& service = spec.services.at(0);
  EXPECT_EQ(service.nodes.at(0).unit, core::kUpUnit);
  EXPECT_EQ(
      std::ranges::count(service.probes, std::chrono::seconds(77), &core::ProbeSpec::interval), 1);
  EXPECT_FALSE(service.keep_trying);
  EXPECT_EQ(spec.route.warn_after, std::chrono::seconds(5));
  EXPECT_FALSE(spec.sources.front().text.contains("example.com"));
}

Settings named_with(const std::string& file) {
  Settings settings = kSettings;
  settings.paths.name = "code";
  settings.command = {"./start"};
  settings.engine_node = "code-a1";
  settings.receiver_url = "https://example.com/secret";
  settings.receiver_kind = "webhook";
  settings.file = {"own.yaml", file};
  return settings;
}

core::Spec spec_with(const std::string& file, const std::string& model = "m") {
  return spec_for({serving("127.0.0.1:9000", {model})}, named_with(file));
}

TEST(UpFile, TakesTheKeysOfAService) {
  const auto service = spec_with(
                           "version: 2\nmode: observe\nengine: sglang\nslo: {availability: 99%}\n"
                           "traffic: {hold_back: false}\n")
                           .services.at(0);
  EXPECT_TRUE(service.observes);
  EXPECT_EQ(service.engine, "sglang");
  EXPECT_EQ(service.slo.availability, "99%");
  EXPECT_TRUE(service.traffic.options.contains("hold_back"));
  EXPECT_TRUE(
      spec_with("version: 2\nservices: [{name: code, mode: observe}]").services.at(0).observes);
}

TEST(UpFile, AMistakeHasItsPlaceAndKeepsTheReceiver) {
  for (const std::string line :
       {"traffic: {hold_bak: false}", "services: [{name: code, mod: x}]"}) {
    const Settings settings = named_with("version: 2\n" + line);
    const Status checked = check_own_spec(settings);
    ASSERT_FALSE(checked) << line;
    EXPECT_TRUE(checked.error().what.starts_with("own.yaml:2:")) << checked.error().what;
    EXPECT_EQ(receivers_of(settings).size(), 1);
  }
}

TEST(UpFile, TheEngineTakesThePlaceOfARecipesNode) {
  int recipes = 0;
  for (const auto& file : std::filesystem::directory_iterator(FETTLE_SOURCE_DIR "/etc/cookbook")) {
    // The engine of that recipe runs in a virtual machine.
    if (file.path().extension() != ".yaml" || file.path().stem() == "start-vm") continue;
    SCOPED_TRACE(file.path());
    std::ifstream in(file.path());
    const std::string text(std::istreambuf_iterator<char>(in), {});
    Settings settings = named_with(text);
    settings.paths.name = "mine";
    const core::Spec spec = spec_for({serving("127.0.0.1:9000", {"m"})}, settings);
    EXPECT_EQ(std::ranges::count(spec.services, "chat", &core::ServiceSpec::name), 0);
    EXPECT_EQ(spec.services.at(0).nodes.at(0).unit, core::kUpUnit);
    EXPECT_EQ(spec.services.at(0).nodes.at(0).address.port, 9000);
    EXPECT_EQ(spec.playbooks.empty(), !text.contains("\nplaybooks:"));
    EXPECT_EQ(spec.receivers.at(0).kind, "webhook");
    ++recipes;
  }
  EXPECT_GT(recipes, 10);
}

TEST(UpFile, AnotherServiceStaysOne) {
  EXPECT_EQ(
      spec_with("version: 2\nservices: [{name: db, nodes: [{name: d, address: '127.0.0.1:1'}]}]")
          .services.size(),
      2);
}

TEST(UpCommand, ANewModelOrModeKeepsWhatTheProbesHaveShown) {
  const core::Spec first = spec_with("version: 2");
  EXPECT_TRUE(probes_alike(first, spec_with("version: 2\nmode: observe", "new\nmodel")));
  EXPECT_FALSE(probes_alike(first, spec_with("version: 2\nprobes: [{name: live, path: /x}]")));
}

TEST(UpName, IsInTheCommandsOfAnAlert) {
  EXPECT_EQ(
      spec::with_up_name(spec_with("version: 2"), "Under `fettle up`. More: fettle incidents 1"),
      "Under `fettle up`. More: fettle --name code incidents 1");
  EXPECT_EQ(spec::with_up_name({}, "More: fettle slo"), "More: fettle slo");
}

TEST(UpName, InAContainerEachCommandLeadsThereAndTheHostHasItsOwnName) {
  core::Spec spec;
  spec.sources = {
      {"up.yaml", std::string(spec::kUpHeading) +
                      "# name: code\n# host: gpu1\n# cli: docker exec c /.fettle/fettle\n"}};
  const std::string text = "Of `fettle up` on fettle-up: `fettle logs code`. More: fettle slo";
  EXPECT_EQ(spec::with_up_host(spec, spec::with_up_name(spec, text)),
            "Of `fettle up` on gpu1: `docker exec c /.fettle/fettle logs code`. More: docker exec "
            "c /.fettle/fettle slo");
}

TEST(UpName, ReplacesTheNodeInAdvisedCommands) {
  core::Spec spec = spec_with("version: 2");
  const std::string node = spec.services.at(0).nodes.at(0).name;
  const std::string text =
      node + " is down. See `fettle why " + node + "`, or: fettle restart " + node + ".";
  EXPECT_EQ(spec::with_up_name(spec, spec::with_engine_names(spec, text)),
            node + " is down. See `fettle why code`, or: fettle restart code.");
  spec.services.at(0).nodes.push_back({.name = "second"});
  EXPECT_EQ(spec::with_engine_names(spec, text), text);
}

TEST(UpCommand, IsShownWithoutSecrets) {
  const std::string shown =
      shown_command({"env", "HF_TOKEN=s3cret1", "vllm", "--api-key", "s3cret2", "s3cret3",
                     "--hf-token=s3cret4", "--x", "s3cret5", "--port", "1"},
                    "s3cret5");
  EXPECT_FALSE(shown.contains("s3cret")) << shown;
  EXPECT_TRUE(shown.ends_with("--port 1")) << shown;
}

TEST(UpCommand, AsksForAGpuOnlyInSoManyWords) {
  EXPECT_EQ(gpu_request_in({"-ngl", "99"}, {}), "-ngl");
  EXPECT_EQ(gpu_request_in({}, {"CUDA_VISIBLE_DEVICES=0"}), "CUDA_VISIBLE_DEVICES");
  EXPECT_EQ(gpu_request_in({"-ngl", "0"}, {"CUDA_VISIBLE_DEVICES=0"}), "");
  EXPECT_EQ(gpu_request_in({"-ngl", "auto"}, {"CUDA_VISIBLE_DEVICES=-1"}), "");
  EXPECT_EQ(gpu_request_in({"-ngl", "99", "--rpc", "gpu2:1"}, {}), "");
  EXPECT_TRUE(may_be_gpu("/dev/dri/renderD128"));
  EXPECT_FALSE(may_be_gpu("/dev/pts/1"));
}

TEST(UpCommand, ASecondServerThatIsUpFirstDoesNotBecomeTheEngine) {
  const Server before = serving("a:1", {"chat"});
  EXPECT_EQ(wait_for_earlier_port(before, {2}, serving("a:3", {"chat"})), core::Duration{0});
  EXPECT_EQ(wait_for_earlier_port(before, {2}, serving("a:2", {"embed"})),
            std::chrono::minutes(15));
}

TEST(UpUnit, QuotesPathsAndLeavesTheLoginOut) {
  EXPECT_TRUE(unit_text("/a \"b\"/$100%\n", "chat", "/s")
                  .contains(R"(/engine.sh"' "/a \"b\"/$$100%%\x0a")"));
  EXPECT_EQ(state_home_in(unit_text("/a", "chat", "/s \"%$\\")), "/s \"%$\\");
  EXPECT_EQ(name_of_unit("/u/" + unit_of_name("a.b")), "a.b");
  EXPECT_TRUE(script_text({"/a b", {"x", "it's\n"}, {{"A", "$1"}, {"f%%", "()"}}})
                  .ends_with(".\ncommand export A='$1'\ncd '/a b' &&\n  exec x 'it'\\''s\n'\n"));
  EXPECT_TRUE(is_session_variable("SSH_AUTH_SOCK"));
  EXPECT_FALSE(is_session_variable("XDG_CACHE_HOME"));
}

}  // namespace fettle::cli::up::up_test
