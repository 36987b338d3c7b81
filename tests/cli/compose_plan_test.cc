// `fettle setup --compose`: the example is its proposal, and it overwrites nothing unasked.
#include "cli/setup/compose/compose_plan.h"

#include <gtest/gtest.h>

#include "base/text.h"
#include "site.h"

namespace fettle::cli::setup::compose_plan_test {

const Options kOptions{.receiver = "https://hooks.example.com/x"};

Result<Plan> plan_for(const Found& found, const Options& options, const ComposeFiles& existing) {
  const Words cmake = split(spec::read_whole(FETTLE_SOURCE_DIR "/CMakeLists.txt"), " \n()");
  const auto project = std::ranges::find(cmake, "project");
  const std::string version = *(std::find(project, cmake.end(), "VERSION") + 1);
  return make_compose_plan(found, options, {"fettle", version}, existing);
}

/// The host of etc/compose/compose.yaml.
Found two_engines() {
  Found found{.host_name = "gpu1"};
  for (const std::string service : {"engine-a", "engine-b"}) {
    const core::Address address{"172.18.0." + std::to_string(2 + found.loose.size()), 8000};
    found.containers.push_back({.name = "llm-" + service + "-1",
                                .spec_name = "llm/" + service,
                                .project = "llm",
                                .service = service,
                                .networks = {{"llm_default", {.ip = address.host}}},
                                .socket = "/run/docker.sock",
                                .number = 1});
    found.servers[address] = {
        .identity = identify({{"/v1/models", {200, R"({"object":"list","data":[{"id":"chat"}]})"}},
                              {"/metrics", {200, "vllm:num_requests_running 0"}}}),
        .local = true,
        .container = "llm/" + service};
    found.loose.push_back(address);
  }
  return found;
}

ComposeFiles files_of(const Plan& plan) {
  ComposeFiles files;
  for (const File& file : plan.files) files[file.path.substr(file.path.find('/') + 1)] = file.text;
  return files;
}

TEST(ComposePlan, TheExampleIsWhatSetupWrites) {
  const Plan plan = plan_for(two_engines(), kOptions, {}).value();
  EXPECT_EQ(plan.obstacle, "");
  ASSERT_EQ(plan.files.size(), 4U);
  for (const File& file : plan.files) {
    EXPECT_EQ(file.secret, file.path == "fettle/config/secrets/oncall_url");
    if (file.secret) continue;
    EXPECT_EQ(spec::read_whole(FETTLE_SOURCE_DIR "/etc/compose/" + file.path), file.text)
        << "put this text into etc/compose/" << file.path << ":\n"
        << file.text;
  }
}

TEST(ComposePlan, ASecondRunChangesNothingWhileTheContainersRun) {
  const ComposeFiles written = files_of(plan_for(two_engines(), kOptions, {}).value());
  Found found = two_engines();
  found.ports = {7700, 8080};
  std::ranges::reverse(found.loose);
  const Plan plan = plan_for(found, kOptions, written).value();
  EXPECT_EQ(plan.obstacle, "");
  EXPECT_TRUE(std::ranges::none_of(plan.files, &File::changes));
  EXPECT_TRUE(plan_for(found, kOptions, {})->obstacle.contains("Port 7700 is in use"));
}

TEST(ComposePlan, AnEditedFileNeedsReplaceAndAnotherProjectIsRefused) {
  ComposeFiles written = files_of(plan_for(two_engines(), kOptions, {}).value());
  written["compose.yaml"] += "# mine\n";
  EXPECT_TRUE(plan_for(two_engines(), kOptions, written)
                  ->obstacle.contains("differ from the proposal: fettle/compose.yaml. Pass"));
  Options replacing = kOptions;
  replacing.replace = true;
  EXPECT_EQ(plan_for(two_engines(), replacing, written)->obstacle, "");
  for (const char* name : {"compose.yaml", "docker-compose.yml"}) {
    EXPECT_TRUE(plan_for(two_engines(), replacing, {{name, "services: {}"}})
                    .error()
                    .what.contains("of another project"));
  }
}

TEST(ComposePlan, AUnitIsNotRestartedAndGetsNoSocket) {
  Found found = two_engines();
  found.containers.clear();
  for (auto& [address, asked] : found.servers) {
    asked.container.clear();
    asked.unit = "vllm.service";
  }
  const Plan plan = plan_for(found, kOptions, {}).value();
  EXPECT_FALSE(plan.member.allow.contains("units"));
  EXPECT_FALSE(files_of(plan).at("compose.yaml").contains("docker.sock"));
  EXPECT_TRUE(joined(plan.notes).contains("172.18.0.2:8000 will not be restarted"));
}

TEST(ComposePlan, TheServersCaIsMounted) {
  Found found = two_engines();
  for (auto& [address, asked] : found.servers) asked.identity.tls = Tls{.ca = "/srv/$a: b.pem"};
  const Plan plan = plan_for(found, kOptions, {}).value();
  EXPECT_TRUE(files_of(plan).at("compose.yaml").contains("source: \"/srv/$$a: b.pem\", target:"));
}

}  // namespace fettle::cli::setup::compose_plan_test
