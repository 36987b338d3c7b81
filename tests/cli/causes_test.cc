// Setup names a key, TLS and missing metrics, wakes no model, and pins a model only where it is
// safe.
#include <gtest/gtest.h>

#include "base/text.h"
#include "site.h"

namespace fettle::cli::setup::causes_test {

const core::Address kFirst{"10.0.0.11", 8000}, kSecond{"10.0.0.12", 8000};

// Shortened from llama.cpp build 9222.
const Answer kInvalidKey{
    401, R"({"error":{"message":"Invalid API Key","type":"authentication_error","code":401}})"};
const Answer kNoPath{404, ""};

Answer models(const std::string& entries) {
  return {200, R"({"object":"list","data":[)" + entries + "]}"};
}
std::string entry(const std::string& id, const std::string& owner, const std::string& more = "") {
  return R"({"id":")" + id + R"(","owned_by":")" + owner + "\"" + more + "}";
}
Answer props(const std::string& more) {
  return {200, R"({"default_generation_settings":{},"model_path":"tiny.gguf",)" + more + "}"};
}
const Answer kTiny = models(entry("tiny", "llamacpp"));

/// What setup hears of a server with these paths. Every other path gets `otherwise`.
Answers interview(const Answers& server, const Answer& otherwise = kNoPath) {
  Answers heard;
  for (const std::string& path : questions()) {
    if (is_asked(path, heard)) heard[path] = server.contains(path) ? server.at(path) : otherwise;
  }
  return heard;
}

Found fleet(const Answers& server, const Answer& otherwise = kNoPath) {
  Found found = site();
  for (auto& [address, asked] : found.servers) {
    asked.identity = identify(interview(server, otherwise));
  }
  return found;
}

/// The notes, or the error that ends setup.
std::string notes_for(const Found& found) {
  const auto plan = make_plan(found, {});
  return plan ? joined(plan->notes, "\n") : plan.error().what;
}

core::ServiceSpec service_for(const Found& found) {
  return make_plan(found, {}).value().spec.value().services.at(0);
}

bool names_key(const Found& found) {
  const std::string notes = notes_for(found);
  return notes.contains("`auth: {type: bearer, secret: chat_key}`") &&
         notes.contains("/etc/fettle/secrets/chat_key");
}

TEST(SetupKey, IsFoundWhereTheListOfModelsStaysOpen) {
  EXPECT_FALSE(names_key(fleet({{"/v1/models", kTiny}})));
  EXPECT_TRUE(names_key(fleet({{"/v1/models", kTiny}}, kInvalidKey)));
  Answers tgi = recorded("tgi");
  tgi["/v1/chat/completions"] = {401, ""};
  EXPECT_TRUE(names_key(fleet(tgi)));
}

TEST(SetupKey, AnEngineThatRefusesEverythingButHealthBecomesAService) {
  const Found found = fleet({{"/health", {200, ""}}}, {403, R"({"error":"Unauthorized"})"});
  EXPECT_TRUE(names_key(found));
  EXPECT_EQ(service_for(found).engine, "generic");
}

TEST(SetupKey, AnApplicationBehindALoginIsNamedButNotWatched) {
  const Found found = fleet({}, {401, "<h1>Log in</h1>"});
  EXPECT_FALSE(make_plan(found, {}));
  EXPECT_TRUE(names_key(found));
  EXPECT_TRUE(notes_for(found).contains("--backend be_chat"));
}

TEST(SetupKey, TheLineInTheSpecWorksOnceItIsUncommented) {
  Found found = fleet({{"/v1/models", kTiny}}, kInvalidKey);
  std::string text = make_plan(found, {}).value().files.at(0).text;
  text.erase(text.find("# auth:"), 2);
  const auto parsed = spec::parse({{kSpecPath, text}}, spec::Strictness::Apply);
  EXPECT_EQ(parsed.spec.value().services.at(0).access.auth.secret, "chat_key");
}

TEST(SetupTls, HaproxysCaAndServerNameAreRead) {
  const Haproxy haproxy = parse_haproxy(
      "backend b\n default-server ssl ca-file /ca.pem sni str(gpu.example)\n server a h:1\n"
      " server b h:2 ca-file @system-ca verifyhost b.example sni req.hdr(host)\n");
  const auto& servers = haproxy.proxies.at(0).servers;
  EXPECT_EQ(servers.at(0).options.ca_file + servers.at(0).options.server_name,
            "/ca.pemgpu.example");
  EXPECT_EQ(servers.at(1).options.ca_file + servers.at(1).options.server_name, "b.example");
}

TEST(SetupTls, WithoutAKnownCaTheSpecNamesTheFileToSupply) {
  Found found = site();
  found.servers[kFirst].identity.tls = Tls{.ca = "/ca.pem"};
  found.servers[kSecond].identity.tls = Tls{.problem = "self-signed\n\x1b"};
  EXPECT_EQ(service_for(found).access.tls.ca, "/etc/fettle/chat-ca.pem");
  EXPECT_TRUE(notes_for(found).contains("could not verify them (self-signed?\?)"));
}

TEST(SetupTls, ATlsServerAmongPlainOnesIsLeftOut) {
  Found found = site();
  found.servers[kSecond].identity.tls = Tls{};
  EXPECT_EQ(service_for(found).nodes.size(), 1U);
  EXPECT_EQ(service_for(found).access.tls.ca, "");
  EXPECT_TRUE(notes_for(found).contains("chat-b. They speak TLS"));
}

TEST(SetupTls, ServersThatCannotBeAskedAreStillSaidToSpeakIt) {
  Found found = site();
  for (auto& [address, asked] : found.servers) {
    asked.identity = {.tls = Tls{.needs_client_cert = true}};
  }
  EXPECT_TRUE(notes_for(found).contains("`tls.client_cert`")) << notes_for(found);
}

TEST(SetupMetrics, TheFlagOfEachEngineIsNamed) {
  const auto llama = [](const std::string& metrics, const std::string& slots) {
    const std::string on = R"("endpoint_metrics":)" + metrics + R"(,"endpoint_slots":)" + slots;
    return fleet({{"/v1/models", kTiny}, {"/props", props(on)}});
  };
  EXPECT_TRUE(notes_for(llama("false", "false")).contains("No metrics"));
  EXPECT_FALSE(notes_for(llama("true", "false")).contains("metrics"));
  EXPECT_FALSE(notes_for(llama("false", "true")).contains("metrics")) << "the default flags";
  EXPECT_FALSE(notes_for(fleet({{"/v1/models", kTiny}}, kInvalidKey)).contains("metrics"));
  for (const std::string flag : {"--no-slots", "--jinja"}) {
    const Answer router = models(entry("x", "llamacpp", R"(,"status":{"args":[")" + flag + "\"]}"));
    EXPECT_EQ(notes_for(fleet({{"/v1/models", router}})).contains("metrics"), flag == "--no-slots");
  }
  Answers sglang = recorded("sglang");
  EXPECT_FALSE(notes_for(fleet(sglang)).contains("metrics"));
  sglang.erase("/metrics");
  EXPECT_TRUE(notes_for(fleet(sglang)).contains("`--enable-metrics`"));
}

TEST(SetupHarm, NothingIsAskedThatWakesAModelOrMakesItCompute) {
  for (const Answer& told : {props(R"("is_sleeping":true)"), props(R"("role":"router")"),
                             props(R"("endpoint_metrics":true)"), kInvalidKey}) {
    EXPECT_FALSE(interview({{"/v1/models", kTiny}, {"/props", told}}).contains("/metrics"));
  }
  EXPECT_FALSE(interview(recorded("sglang")).contains("/health"));
}

TEST(SetupHarm, LiteLlmGetsTheHealthPathThatCallsNoModel) {
  const Answers proxy{{"/v1/models", models(entry("hosted", "openai"))},
                      {"/health/liveliness", {200, R"("I'm alive!")"}}};
  EXPECT_FALSE(interview(proxy).contains("/health"));
  const core::ServiceSpec service = service_for(fleet(proxy));
  EXPECT_EQ(core::text_option(service.probes.at(0).options, "path"), "/health/liveliness");
}

TEST(SetupModel, AListOfSeveralOrARoutersListIsNotPinned) {
  const auto pinned = [](const std::string& entries) {
    return service_for(fleet({{"/v1/models", models(entries)}})).model.id;
  };
  EXPECT_EQ(pinned(entry("x", "vllm")), "x");
  EXPECT_EQ(pinned(entry("x", "vllm") + "," + entry("y", "vllm")), "");
  EXPECT_EQ(pinned(entry("lora", "vllm", R"(,"parent":"x")") + "," + entry("x", "vllm")), "x");
  EXPECT_EQ(pinned(entry("x", "llamacpp", R"(,"status":{"value":"loaded"})")), "");
}

TEST(SetupModel, AFilePathIsPinnedOnlyIfEveryNodeNamesIt) {
  Found found = fleet({{"/v1/models", models(entry("/srv/a/tiny.gguf", "llamacpp"))}});
  EXPECT_EQ(service_for(found).model.id, "/srv/a/tiny.gguf");
  found.servers.erase(kSecond);
  EXPECT_EQ(service_for(found).model.id, "");
}

TEST(SetupModel, AnEmptyListStillTellsTheEngine) {
  const Answer router = props(R"("role":"router")");
  EXPECT_EQ(service_for(fleet({{"/v1/models", models("")}, {"/props", router}})).engine,
            "llamacpp");
  EXPECT_EQ(service_for(fleet({{"/v1/models", {200, R"({"object":"list","data":null})"}},
                               {"/api/version", {200, R"({"version":"0.24.0"})"}}}))
                .engine,
            "ollama");
}

TEST(SetupModel, LmStudioIsKnownWithoutAModelAndNoneIsPinned) {
  const Answer unexpected{200, R"({"error":"Unexpected endpoint or method."})"};
  for (const std::string& entries : {std::string(), entry("x", "organization_owner")}) {
    const auto service = service_for(fleet({{"/v1/models", models(entries)}}, unexpected));
    EXPECT_EQ(service.engine, "lmstudio");
    EXPECT_EQ(service.model.id, "");
  }
}

TEST(SetupModel, TheListOfAnUnknownEngineIsWatchedIfItHasAModel) {
  const auto watches = [](const std::string& entries) {
    const auto service = service_for(fleet({{"/v1/models", models(entries)}}));
    return std::ranges::count(service.probes, "models", &core::ProbeSpec::name) == 1;
  };
  EXPECT_TRUE(watches(entry("x", "koboldcpp")));
  EXPECT_FALSE(watches(""));
}

TEST(SetupHarm, ALlamaSwapThatHidesWhatIsLoadedGetsNoCanary) {
  const Answers swapper{{"/v1/models", models(entry("x", "llama-swap"))},
                        {"/api/version", {200, R"({"version":"180"})"}}};
  EXPECT_EQ(service_for(fleet(swapper)).engine, "generic");
}

TEST(SetupModel, AListOfAnyShapeIsRead) {
  const std::string deep = std::string(50'000, '[') + std::string(50'000, ']');
  for (const std::string& entries : {std::string("7"), deep, std::string(R"({"id":[],"status":1})"),
                                     R"({"status":{"args":[)" + deep + "]}}"}) {
    EXPECT_EQ(identify({{"/v1/models", models(entries)}}).model, "");
  }
}

}  // namespace fettle::cli::setup::causes_test
