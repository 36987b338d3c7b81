// What `fettle up` and setup make of a server that is no chat engine.
#include <gtest/gtest.h>

#include <filesystem>

#include "base/text.h"
#include "cli/setup/coverage.h"
#include "cli/up/config.h"
#include "spec/parse.h"
#include "tests/cli/site.h"

namespace fettle::cli::any_server_test {

using setup::Answers, setup::Identity;

Identity interview(const Answers& server, const spec::Engines& engines = spec::builtin_engines()) {
  Answers heard;
  for (const std::string& path : setup::questions(engines)) {
    if (setup::is_asked(path, heard, engines))
      heard[path] = server.contains(path) ? server.at(path) : setup::Answer{404, ""};
  }
  return setup::identify(heard, engines);
}

core::ServiceSpec service_of(const Answers& server, const std::string& file = "",
                             const char* listen = "127.0.0.1") {
  up::Settings settings{.listen = {listen, 8080}, .command = {"python", "app.py"}};
  if (!file.empty()) settings.file = {"own.yaml", "version: 2\n" + file};
  const up::Server node{"node", {"127.0.0.1", 8000}, false, interview(server, settings.engines())};
  const auto spec = up::spec_of(up::services_of({node}).value(), settings);
  EXPECT_TRUE(spec) << spec.error().what;
  return spec.value().services.at(0);
}

std::string coverage(const core::ServiceSpec& service) {
  return joined(setup::coverage_of(service, "there"), "\n");
}

const Answers kApp{{"/health", {200, "ok"}}};

TEST(AnyServer, GetsTheFirstHealthPathThatRespondsOrItsPort) {
  EXPECT_EQ(interview({{"/ping", {204, ""}}, {"/", {200, ""}}}).health_path, "/ping");
  EXPECT_EQ(interview({{"/health", {401, ""}}, {"/", {200, ""}}}).health_path, "/");
  EXPECT_TRUE(interview({{"/readyz", {503, ""}}, {"/", {200, ""}}}).starting);
  EXPECT_FALSE(interview({{"/", {500, ""}}, {"/v1/models", {500, ""}}}).starting);
  const core::ServiceSpec bare = service_of({});
  EXPECT_EQ(bare.probes.at(0).kind, "tcp");
  EXPECT_EQ(core::start_period_of(bare), std::chrono::minutes(15));
  EXPECT_TRUE(coverage(bare).contains("because no health path responds"));
}

TEST(AnyServer, IsJudgedByItsWorkAndAllItsPathsPassOnlyOnLoopback) {
  EXPECT_TRUE(service_of(kApp).judges_work);
  EXPECT_FALSE(service_of(kApp, "judge_by_work: false").judges_work);
  EXPECT_TRUE(core::flag_option(service_of(kApp).traffic.options, "transparent"));
  EXPECT_FALSE(core::flag_option(service_of(kApp, "", "0.0.0.0").traffic.options, "transparent"));
  EXPECT_FALSE(service_of(setup::recorded("vllm")).judges_work);
}

TEST(AnyServer, AChatEngineThatLoadsIsNone) {
  const setup::Answer loading{503, R"({"message":"Loading model","type":"unavailable_error"})"};
  const Identity is = interview({{"/v1/models", loading}, {"/props", loading}, {"/", {200, ""}}});
  EXPECT_EQ(is.engine, "llamacpp");
  EXPECT_TRUE(is.starting && !is.has_own_api);
}

TEST(AnyServer, ThePrintedLinesCloseItsGaps) {
  const std::string before = coverage(service_of(kApp));
  EXPECT_TRUE(before.contains("It does not find:"));
  const core::ServiceSpec after =
      service_of(kApp, before.substr(before.find("  probes:")).substr(2));
  EXPECT_FALSE(coverage(after).contains("It does not find:"));
  EXPECT_TRUE(coverage(after).contains("once it has passed"));
  EXPECT_EQ(after.probes.back().question(), core::kCanary);
}

TEST(Profiles, OneInTheFileOfUpIsRecognised) {
  const core::ServiceSpec service = service_of({{"/about", {200, R"({"app":"mine 2"})"}}}, R"(
engines:
  - name: mine
    recognize: [{path: /about, json: {/app: "mine*"}}]
    paths: [/work]
    probes: [{name: live, kind: http, path: /about}])");
  EXPECT_EQ(service.engine, "mine");
  EXPECT_EQ(core::list_option(service.traffic.options, "paths"), setup::Words{"/work"});
}

// So a new profile needs a capture, and no code.
TEST(Profiles, EachIsRecognisedByItsCaptureAndSuggestsAValidCanary) {
  for (const auto& [name, profile] : spec::builtin_engines()) {
    if (name == "generic") continue;
    const Answers server = setup::recorded(name);
    EXPECT_EQ(interview(server).engine, name);
    if (profile.canary.empty() || profile.canary == "none") continue;
    const core::ServiceSpec service =
        service_of(server, "probes: [{name: canary, kind: http, " + profile.canary + "}]");
    EXPECT_EQ(service.probes.back().question(), core::kCanary) << name;
  }
}

}  // namespace fettle::cli::any_server_test
