// The proposals of `fettle setup`, as the daemon's parsers read them.
#include <gtest/gtest.h>

#include "base/text.h"
#include "cli/setup/deaths.h"
#include "cli/setup/services.h"
#include "site.h"

namespace fettle::cli::setup::plan_test {

const core::Address kA{"10.0.0.11", 8000}, kB{"10.0.0.12", 8000};
const Options kGroup{.cluster = "prod", .address = "10.0.0.11"};

Plan plan_for(const Found& found, const Options& options = {}) {
  auto plan = make_plan(found, options);
  EXPECT_TRUE(plan) << plan.error().what;
  return plan.value();
}

core::Spec spec_for(const Found& found, const Options& options = {}) {
  const Plan plan = plan_for(found, options);
  EXPECT_EQ(plan.obstacle, "");
  return plan.spec.value();
}

Found after_setup(Found found = site(), const Options& options = {}) {
  for (const File& file : plan_for(found, options).files) found.files[file.path] = file.text;
  return found;
}

std::string story(const Death& death) {
  Words steps;
  for (const Step& step : death.steps) steps.push_back(step.text);
  return joined(steps);
}

TEST(SetupPlan, ABackendBecomesAServiceWithADrill) {
  const core::Spec spec = spec_for(site());
  const core::ServiceSpec& chat = spec.services.at(0);
  EXPECT_EQ(chat.name + " " + chat.engine + " " + chat.model.id, "chat vllm Qwen/Qwen3-32B");
  EXPECT_EQ(core::text_option(chat.traffic.options, "requests"), "/var/lib/haproxy/fettle.sock");
  EXPECT_EQ(spec.drills.at(0).name, "chat-kill");
  EXPECT_EQ(spec.drills.at(0).schedule, "");
}

TEST(SetupPlan, OnlyWhatTheSpecUsesIsAllowed) {
  Found found = site();
  found.servers[kB].other_unit = std::exchange(found.servers[kB].unit, "");
  const std::map<std::string, Words> allowed{{"haproxy", {"/run/haproxy/admin.sock"}},
                                             {"units", {"vllm@chat-a.service"}}};
  EXPECT_EQ(plan_for(found).member.allow, allowed);
}

TEST(SetupPlan, ServersThatShareAUnitGetNoDrill) {
  Found found = site();
  found.servers[kB].unit = found.servers[kA].unit;
  EXPECT_TRUE(spec_for(found).drills.empty());
}

TEST(SetupPlan, WithoutAnAdminSocketThereIsNoTrafficAndNoDrill) {
  Found found = site();
  found.socket.clear();
  EXPECT_EQ(spec_for(found).services.at(0).traffic.kind, "");
  EXPECT_TRUE(spec_for(found).drills.empty());
}

TEST(SetupPlan, AFrontendWithItsOwnLogFormatGivesNoRequests) {
  const Found found = site(recommended() + "frontend f\n log-format %ci\n use_backend be_chat\n");
  EXPECT_EQ(plan_for(found).services.at(0).requests, "");
}

TEST(SetupPlan, ServersThatDifferGetNoModelAndTheGenericEngine) {
  Found found = site();
  found.servers[kB].identity.model = "another";
  EXPECT_EQ(spec_for(found).services.at(0).model.id, "");
  found.servers[kB].identity = {.answers = true, .engine = "ollama", .health_path = "/v1/models"};
  EXPECT_EQ(spec_for(found).services.at(0).engine, "generic");
}

TEST(SetupPlan, AServerThatIsDownStaysInItsService) {
  Found found = site();
  found.servers.erase(kA);
  EXPECT_EQ(spec_for(found).services.at(0).nodes.size(), 2U);
  EXPECT_EQ(spec_for(found).drills.at(0).node, "chat-b");
  EXPECT_EQ(plan_for(found).notes.at(0), "No response came from chat-a.");
}

TEST(SetupPlan, ANameIsKeptUnlessOnlyTheAddressThatHaproxyReportsAnswers) {
  Found found = site(recommended(),
                     "1\n2 be_chat 1 a 10.0.0.11 2 0 1 1 1 1 0 2 0 0 0 0 a.test 8000 -\n"
                     "2 be_chat 2 b 10.0.0.12 2 0 1 1 1 1 0 2 0 0 0 0 b.test 8000 -\n");
  const Asked answer = std::exchange(found.servers.at({"b.test", 8000}), {});
  EXPECT_EQ(addresses_of_silent_names(found).size(), 1U);
  EXPECT_TRUE(addresses_of_silent_names(found).contains(kB));
  const auto host = [&](std::size_t i) {
    return spec_for(found).services.at(0).nodes.at(i).address.host;
  };
  EXPECT_EQ(host(1), "b.test") << "it may only be down";
  found.servers[kB] = answer;
  EXPECT_EQ(host(0) + " " + host(1), "a.test 10.0.0.12");
}

TEST(SetupPlan, ABackendWithoutEnginesIsTakenOnlyByName) {
  Found found = site();
  found.servers.clear();
  EXPECT_FALSE(make_plan(found, {}));
  EXPECT_EQ(spec_for(found, {.backends = {"be_chat"}}).services.at(0).engine, "generic");
  EXPECT_FALSE(make_plan(found, {.backends = {"be_chat", "typo"}}));
}

TEST(SetupPlan, BackendsWithTheSameServersAreOneService) {
  const core::Spec spec = spec_for(site(
      recommended() + "backend b\n server chat-b 10.0.0.12:8000\n server chat-a 10.0.0.11:8000"));
  ASSERT_EQ(spec.services.size(), 1U);
  EXPECT_EQ(spec.services[0].traffic.within, "be_chat, b");
}

TEST(SetupPlan, NamesThatClashAreMadeUnique) {
  const Plan plan = plan_for(site(recommended() + "backend fettle\n server chat-a h:1\n"));
  const core::NodeSpec& node = plan.spec.value().services.at(1).nodes.at(0);
  EXPECT_EQ(node.name, "fettle-2-chat-a");
  EXPECT_EQ(node.server, "chat-a");
}

TEST(SetupPlan, EnginesWithoutHaproxyAreNamedAfterTheirModel) {
  const Found found{.host_name = "gpu1", .servers = site().servers, .loose = {kA, kB}};
  EXPECT_EQ(spec_for(found).services.at(0).name, "qwen3-32b");
  EXPECT_EQ(spec_for(found).services.at(0).nodes.size(), 2U);
}

TEST(SetupPlan, TheReceiversUrlIsOnlyInASecretFile) {
  const Plan plan = plan_for(site(), {.receiver = "https://hooks.slack.com/T0KEN"});
  EXPECT_EQ(plan.spec.value().receivers.at(0).kind, "slack");
  for (const File& file : plan.files) EXPECT_EQ(file.text.contains("T0KEN"), file.secret);
}

TEST(SetupPlan, AnEditedFileNeedsReplace) {
  Found found = after_setup();
  EXPECT_EQ(plan_for(found).obstacle, "");
  found.files[kSpecPath] += "# mine\n";
  EXPECT_TRUE(plan_for(found, {.yes = true}).obstacle.contains("--replace"));
  EXPECT_EQ(plan_for(found, {.replace = true}).obstacle, "");
}

TEST(SetupPlan, ReplaceDoesNotDropPaging) {
  const Found found = after_setup(site(), {.receiver = "http://pager/"});
  Options options;
  options.replace = true;
  EXPECT_TRUE(plan_for(found, options).obstacle.contains("Pass --receiver"));
  options.receiver = "http://pager/";
  EXPECT_EQ(plan_for(found, options).obstacle, "");
}

TEST(SetupPlan, ReplaceSeesARouteHoweverItIsWritten) {
  Found found = after_setup();
  for (const char* text : {"route: {receiver: oncall}\nversion: 1\n",
                           R"({"version": 1, "route": {"receiver": "oncall"}})",
                           "route: {receiver: oncall}\nservices: [\n"}) {
    found.files[kSpecPath] = text;
    EXPECT_TRUE(plan_for(found, {.replace = true}).obstacle.contains("Pass --receiver")) << text;
  }
  found.files[kSpecPath] = "version: 1\n# route: {receiver: oncall}\n";
  EXPECT_EQ(plan_for(found, {.replace = true}).obstacle, "");
}

TEST(SetupPlan, AReplacedMemberKeepsItsNameAndData) {
  Found found = site();
  found.files[kMemberPath] = "name: old\ndata_dir: /data\n";
  const Plan plan = plan_for(found, {.replace = true});
  EXPECT_EQ(plan.member.name + plan.member.data_dir, "old/data");
  EXPECT_FALSE(make_plan(found, {.replace = true, .name = "new"}));
}

TEST(SetupPlan, AServerOfTheUsersOwnSpecIsNotWatchedTwice) {
  Found found = site();
  found.files["/etc/fettle/conf.d/my.yaml"] =
      "version: 1\nservices: [{name: my, nodes: [{name: x, address: '10.0.0.11:8000'}]}]";
  EXPECT_TRUE(plan_for(found, {.replace = true}).obstacle.contains("already watches"));
}

TEST(SetupPlan, AGroupCanBeginOnAHostWithoutServers) {
  const Plan plan = plan_for({.host_name = "lb1"}, {.cluster = "prod", .address = "fd00::1"});
  EXPECT_EQ(plan.obstacle, "");
  EXPECT_EQ(to_string(plan.member.members.at(0).address), "[fd00::1]:7701");
  EXPECT_EQ(plan.member.tls_key, "/etc/fettle/tls/lb1.key");
}

TEST(SetupPlan, AStandAloneMemberKeepsItsEditsInAGroup) {
  Found found = after_setup();
  found.files[kMemberPath] += "zone: az1";
  const Plan plan = plan_for(found, kGroup);
  EXPECT_EQ(plan.files.size(), 1U);
  EXPECT_EQ(plan.member.zone + " " + plan.member.cluster, "az1 prod");
}

TEST(SetupPlan, AMemberOfAGroupNeverFoundsAnother) {
  const Found found = after_setup(site(), kGroup);
  EXPECT_FALSE(plan_for(found, kGroup).founds_group);
  EXPECT_FALSE(make_plan(found, {.cluster = "other", .address = "10.0.0.11"}));
  EXPECT_TRUE(plan_for(found, {.replace = true}).obstacle.contains("member of the cluster"));
}

TEST(SetupPlan, WrongOptionsAreRefused) {
  EXPECT_TRUE(check_options(kGroup));
  EXPECT_FALSE(check_options({.cluster = "prod"}));
  EXPECT_FALSE(check_options({.cluster = "prod", .address = "0.0.0.0"}));
  EXPECT_FALSE(check_options({.name = "../x"}));
  EXPECT_FALSE(check_options({.receiver = "example.com"}));
  EXPECT_FALSE(check_options({.nodes = {"host"}}));
}

TEST(SetupObserve, TheServicesOnlyObserveWithTheFlag) {
  const Plan acting = make_plan(site(), {}).value();
  EXPECT_FALSE(acting.spec.value().services.at(0).observes);
  const Plan observing = make_plan(site(), {.observe = true}).value();
  EXPECT_EQ(observing.obstacle, "");
  EXPECT_TRUE(observing.spec.value().services.at(0).observes);
  EXPECT_EQ(observing.spec.value().drills.size(), 2U);
  // The heading of the preview says that it is simulated without the mode.
  EXPECT_EQ(story(play_deaths(observing).at(0)), story(play_deaths(acting).at(0)));
}

TEST(SetupDeaths, OnlyANodeWithAUnitIsRestarted) {
  Found found = site();
  found.servers[kB].unit.clear();
  const auto deaths = play_deaths(plan_for(found, {.receiver = "http://pager/"}));
  EXPECT_EQ(
      story(deaths.at(0)),
      "chat-a is down, chat-a is taken out of traffic, chat-a is restarted, oncall is notified");
  EXPECT_EQ(story(deaths.at(1)),
            "chat-b is down, chat-b is taken out of traffic, oncall is notified");
}

TEST(SetupDeaths, TheOnlyNodeStaysInTraffic) {
  Found found = site();
  found.haproxy.proxies.back().servers.pop_back();
  const std::string told = story(play_deaths(plan_for(found)).at(0));
  EXPECT_TRUE(told.contains("last node") && !told.contains("is taken out")) << told;
}

}  // namespace fettle::cli::setup::plan_test
