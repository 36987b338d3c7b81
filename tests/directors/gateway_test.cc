// The list that the gateway is given, and what its replies mean.
// tests/system/e2e/own_gateway.test.js has the real program.
#include <gtest/gtest.h>

#include <array>

#include "directors/gateway/crash_witness.h"
#include "directors/gateway/drain_deadlines.h"
#include "directors/gateway/gateway_director.h"
#include "directors/gateway/repair_outlook.h"
#include "directors/gateway/starting_nodes.h"
#include "directors/gateway/status_reader.h"
#include "directors/held.h"
#include "gateway/protocol/json_lines.h"
#include "tests/probes/bad_server.h"
#include "tests/store/temp_folder.h"

namespace fettle::directors::gateway_test {

const core::Options kOptions{{"listen", "127.0.0.1:80"}, {"service_name", "chat"}};

ServiceList two_nodes() {
  ServiceList list{.options = kOptions, .servers = {{"a", "srv-a"}, {"b", "srv-b"}}};
  list.watch.nodes = {{"a", {.address = {"10.0.0.1", 81}}}, {"b", {.address = {"gpu2", 82}}}};
  return list;
}

bool same_version(const gateway::ServiceConfig& config) {
  return gateway::is_same_version(config.servers.at(0).version, config.servers.at(1).version);
}

TEST(GatewayList, ANodeStartsFromItsFailureUntilALaterCanaryGetsAResponseOrRests) {
  using enum core::Outcome;
  for (const core::Outcome last : {Pass, Nothing}) {
    StartingNodes starting;
    starting.watch(two_nodes().watch, core::Time{1});
    const auto after = [&](core::Outcome outcome, std::int64_t at, bool canary) {
      starting.probed({.node = "a", .outcome = outcome, .at = core::Time{at}, .canary = canary});
      return starting.contains("a");
    };
    EXPECT_FALSE(after(Timeout, 2, true));
    EXPECT_TRUE(after(Refused, 4, false));
    EXPECT_TRUE(after(Pass, 3, true)) << "of the old process";
    EXPECT_TRUE(after(Pass, 5, false));
    EXPECT_TRUE(after(Timeout, 6, true));
    EXPECT_FALSE(after(last, 7, true));
  }
}

TEST(GatewayList, HasTheSpecsAddressesModelAndTls) {
  ServiceList list = two_nodes();
  list.watch.model.id = "m";
  list.watch.tls = {.ca = "/ca", .server_name = "llm", .client_cert = "/c", .client_key = "/k"};
  list.options["wait"] = core::Duration(std::chrono::seconds(7));
  list.options["last_node"] = false;
  list.options["hold_back"] = false;
  const gateway::ServiceConfig config = list.config({});
  EXPECT_EQ(config.models, std::vector<std::string>{"m"});
  EXPECT_EQ(config.wait, std::chrono::seconds(7));
  EXPECT_FALSE(config.last_node);
  EXPECT_FALSE(config.hold_back);
  const gateway::ServerConfig& b = config.servers.at(1);
  EXPECT_EQ(std::tuple(b.name, b.host, b.port), std::tuple("srv-b", "gpu2", 82));
  EXPECT_EQ(b.tls, (gateway::TlsConfig{"/ca", "/c", "/k", "llm"}));
}

TEST(GatewayList, AListOfModelsThatIsTooLargeIsUnknownAndNotCut) {
  ServiceList list = two_nodes();
  list.models = {{"srv-a", {"m"}}, {"srv-b", {"m", std::string(ServiceList::kModelBytesMax, 'n')}}};
  EXPECT_EQ(list.config({}).servers.at(0).models.size(), 1U);
  EXPECT_TRUE(list.config({}).servers.at(1).models.empty());
}

TEST(GatewayOutlook, ASupervisorHasTheTimeOfAStartUnlessTheOperatorWroteWait) {
  using std::chrono::minutes;
  const core::Time down{1};
  RepairOutlook outlook;
  outlook.watch({.nodes = {{"a", {.healthy = true}}}}, minutes(4), down);
  EXPECT_EQ(outlook.takes(down), minutes(0));
  EXPECT_FALSE(outlook.may_return({}, down));
  core::GatewayWatch watch{.engine = "vllm", .nodes = {{"a", {.may_return = true}}}};
  outlook.watch(watch, minutes(4), down);
  EXPECT_EQ(outlook.takes(down), minutes(4));
  EXPECT_FALSE(outlook.takes(down + minutes(5))) << "it is overdue";
  EXPECT_TRUE(outlook.may_return({}, down + minutes(5)));
  EXPECT_FALSE(outlook.may_return({.wait_is_fixed = true}, down + minutes(3)));
  EXPECT_FALSE(outlook.may_return({}, down + minutes(7)));
  watch.engine = "generic";
  outlook.watch(watch, minutes(1), down + minutes(7));
  EXPECT_TRUE(outlook.may_return({}, down + minutes(14)));
  EXPECT_FALSE(outlook.may_return({}, down + minutes(15)));
  outlook.watch({.nodes = {{"a", {.healthy = true}}}}, minutes(4), down + minutes(15));
  EXPECT_FALSE(outlook.takes(down + minutes(15))) << "the gateway may not have seen it return";
  EXPECT_EQ(outlook.takes(down + minutes(16)), minutes(0));
}

TEST(GatewayDrains, AServerIsVacatedBeforeTheDeadlineOfItsPresentDrain) {
  DrainDeadlines drains;
  const auto is_due = [&](int second, gateway::Admin admin = gateway::Admin::Maint) {
    const core::Time now = core::Time{1} + std::chrono::seconds(second);
    const gateway::ServerStatus server{.name = "a", .admin = admin, .running = 1};
    drains.polled({.status = gateway::ServiceStatus{.servers = {server}}}, now);
    return drains.take_due(std::chrono::minutes(5), now).has_value();
  };
  EXPECT_FALSE(is_due(0));
  EXPECT_FALSE(is_due(269));
  EXPECT_TRUE(is_due(270));
  EXPECT_FALSE(is_due(271));
  EXPECT_TRUE(is_due(272));
  EXPECT_FALSE(is_due(280, gateway::Admin::Ready));
  EXPECT_FALSE(is_due(290));
}

TEST(GatewayList, ANodeThatIsOutStartsOutAndThatAloneIsNoNews) {
  ServiceList list = two_nodes();
  const gateway::ServiceConfig saved = list.config({});
  list.watch.nodes.at("b").out = true;
  EXPECT_EQ(list.config(saved), saved);
  EXPECT_EQ(list.with_states(saved).servers.at(0).starts_as, gateway::Admin::Ready);
  EXPECT_EQ(list.with_states(saved).servers.at(1).starts_as, gateway::Admin::Maint);
}

TEST(GatewayList, ARolloutOrAnotherServedModelIsAnotherVersion) {
  ServiceList list = two_nodes();
  const gateway::ServiceConfig first = list.config({});
  list.served = {{"a", "m"}, {"b", "m"}};
  const gateway::ServiceConfig agreed = list.config(first);
  EXPECT_TRUE(gateway::is_same_version(first.servers.at(0).version, agreed.servers.at(1).version));
  list.served["b"] = "other";
  const gateway::ServiceConfig mixed = list.config(agreed);
  EXPECT_EQ(mixed.servers.at(0), agreed.servers.at(0)) << "its streams can still continue";
  EXPECT_FALSE(same_version(mixed));
  EXPECT_EQ(two_nodes().config(mixed), mixed) << "a new fettled has seen no canary yet";
  list.served["b"] = "m";
  EXPECT_EQ(list.config(mixed), agreed);
  list.watch.nodes.at("b").rollout = 9;
  EXPECT_FALSE(same_version(list.config(first)));
}

TEST(GatewayList, KeepsTheProofAndAContainersAddressUntilItKnowsBetter) {
  ServiceList list = two_nodes();
  gateway::ServiceConfig saved = list.config({});
  saved.continuation.proven["m"]["chat"] = {"text"};
  list.watch.nodes.at("a") = {.address = {"llm-a", 81}, .follows_container = true};
  EXPECT_EQ(list.config(saved), saved);
  list.containers = ServerContainers{{"srv-a", {.addresses = {"172.17.0.2:81"}}}};
  EXPECT_EQ(list.config(saved).servers.at(0).host, "172.17.0.2");
  list.containers = ServerContainers{{"srv-a", {}}};
  EXPECT_EQ(list.config(saved).servers.at(0).host, "");
}

TEST(GatewayList, ANewReplicaWaitsForItsCanaryUnlessNoOtherRuns) {
  ServiceList list = two_nodes();
  for (auto& [name, node] : list.watch.nodes) node.follows_container = true;
  ServerContainers containers{{"srv-a", {.addresses = {"172.17.0.2:81"}}},
                              {"srv-b", {.addresses = {"172.17.0.3:82"}, .admitted = false}}};
  list.containers = containers;
  EXPECT_EQ(list.config({}).servers.at(1).host, "");
  containers.at("srv-a").addresses.clear();
  list.containers = containers;
  EXPECT_EQ(list.config({}).servers.at(1).host, "172.17.0.3");
}

TEST(GatewayList, OtherLimitsAreStillTheSameLoadBalancer) {
  core::Options other = kOptions;
  other["wait"] = core::Duration(1);
  EXPECT_EQ(director_key("gateway", other), DirectorKey("gateway", kOptions));
}

TEST(GatewayStatus, SaysWhyAServerGetsNothing) {
  gateway::ServiceStatus status{.listen = "127.0.0.1:80",
                                .servers = {{.name = "well", .ended = {{"whole", 5}, {"cut", 2}}},
                                            {.name = "out", .admin = gateway::Admin::Maint},
                                            {.name = "diverted", .weight = 0},
                                            {.name = "dead", .check_fails = "refused"}},
                                .requests = 9,
                                .lost = {{"attempts", 2}, {"client_left", 1}}};
  const Survey survey = survey_of({.process = "p", .status = status});
  EXPECT_TRUE(survey.servers.at("well").view.sends);
  EXPECT_EQ(survey.servers.at("well").counts,
            (core::ServerCounts{.not_answered = 2, .broken_off = 2, .answers = 7}));
  EXPECT_EQ(survey.servers.at("out").view.admin, ServerAdmin::Maint);
  EXPECT_TRUE(survey.servers.at("diverted").out_by_weight);
  EXPECT_EQ(survey.servers.at("dead").view.why_not, "its check fails: refused");
  EXPECT_EQ(std::pair(survey.asked, survey.unanswered), std::pair(9UL, 3UL))
      << "a client that gave up during a rescue has lost its request too";
  status.listen_fails = "in use";
  const Survey deaf = survey_of({.process = "p", .status = status});
  EXPECT_EQ(deaf.servers.at("well").view.why_not,
            "the gateway cannot listen on 127.0.0.1:80: in use");
  EXPECT_EQ(deaf.faults.size(), 1U);
  EXPECT_TRUE(survey_of({.save_fails = "disk full"}).faults.at(0).ends_with(": disk full"));
}

TEST(GatewayStatus, AnAttemptEndsAsTheJudgeKnowsIt) {
  using End = gateway::AttemptEnd;
  using core::Ending;
  const auto ended = [](End end, std::uint16_t status, const char* client = "10.0.0.7") {
    return ended_request_of({.end = end,
                             .origin = {client, "POST", "/v1/chat/completions", 912, ""},
                             .inference = true,
                             .status = status},
                            1);
  };
  for (const auto& [end, status, ending] :
       {std::tuple(End::Whole, 200, Ending::Whole), std::tuple(End::Whole, 302, Ending::NoWord),
        std::tuple(End::Failed, 500, Ending::Failed), std::tuple(End::Failed, 529, Ending::Refused),
        std::tuple(End::Cut, 200, Ending::Cut), std::tuple(End::Refused, 429, Ending::Refused),
        std::tuple(End::NotConnected, 0, Ending::Failed),
        std::tuple(End::Overtaken, 0, Ending::Left), std::tuple(End::Dropped, 0, Ending::NoWord)}) {
    EXPECT_EQ(ended(end, static_cast<std::uint16_t>(status)).ending, ending) << name_of(end);
  }
  const core::EndedRequest unsent = ended(End::NotConnected, 0);
  EXPECT_TRUE(unsent.is_attempt);
  EXPECT_EQ(unsent.origin.reached, false);
  EXPECT_EQ(unsent.request_bytes, 912U);
  EXPECT_EQ(unsent.asks, core::RequestKind::Chat);
  EXPECT_EQ(ended(End::Whole, 200, "10.0.0.7:4711").client, unsent.client);
}

TEST(GatewayStatus, ARequestThatItsNodeOnlyRelayedSaysNothing) {
  for (const auto end : {gateway::AttemptEnd::Whole, gateway::AttemptEnd::Failed,
                         gateway::AttemptEnd::Left, gateway::AttemptEnd::Overtaken}) {
    const core::EndedRequest request = ended_request_of({.end = end, .remote = true}, 1);
    EXPECT_EQ(request.ending, core::Ending::NoWord) << name_of(end);
    EXPECT_FALSE(request.speaks || request.overtaken) << name_of(end);
  }
  EXPECT_TRUE(rescued_request_of({.result = gateway::Lost::ServerError}));
  EXPECT_FALSE(rescued_request_of({.result = gateway::Lost::ServerError, .remote = true}));
  const gateway::ServerStatus server{.name = "a",
                                     .ended = {{"whole", 5}, {"failed", 2}},
                                     .ended_remote = {{"whole", 1}, {"failed", 2}}};
  EXPECT_EQ(survey_of({.status = {{.servers = {server}}}}).servers.at("a").counts,
            core::ServerCounts{.answers = 4});
}

/// Reads one order and sends `reply`.
void reply_once(BadServer::Peer& peer, const gateway::Reply& reply) {
  std::array<char, 4096> order{};
  if (peer.read(order.data(), order.size()) > 0) peer.say(gateway::to_line(reply));
}

class GatewayControl : public ::testing::Test {
 protected:
  Result<Survey> survey() {
    Result<Survey> result;
    director.survey(true, std::chrono::minutes(1), [&](Result<Survey> survey) {
      result = std::move(survey);
      loop.stop();
    });
    loop.run();
    return result;
  }

  store::TempFolder folder;
  std::string socket = folder.file("control.sock");
  io::Loop loop;
  io::Resolver resolver{loop};
  io::Worker files{"files"};
  GatewayDirector director{
      kOptions, {.loop = loop, .resolver = resolver, .files = files, .gateway_socket = &socket}};
};

TEST_F(GatewayControl, AGatewayThatDoesNotRunIsNamedWithTheCommandThatStartsIt) {
  const Result<Survey> result = survey();
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().what, "the gateway is down: nothing listens at " + socket +
                                     ". To start it: systemctl enable --now fettle-gateway");
}

TEST_F(GatewayControl, AnOrderOutlivesTheEndOfItsKeptConnection) {
  const BadServer server(
      [](BadServer::Peer& peer, int number) {
        reply_once(peer, {.process = std::to_string(number)});
        std::array<char, 4096> unanswered{};
        peer.read(unanswered.data(), unanswered.size());
      },
      socket);
  EXPECT_EQ(survey().value().process, "0");
  EXPECT_EQ(survey().value().process, "1");
}

TEST_F(GatewayControl, TenThousandAttemptsAreParsedOffTheLoop) {
  gateway::ServiceStatus status;
  status.running.emplace(10'000, gateway::RunningAttempt{.server = "a", .progress = 7});
  const BadServer server(
      [&](BadServer::Peer& peer, int) { reply_once(peer, {.process = "p", .status = status}); },
      socket);
  // The worker is held until the loop has turned after the whole reply.
  std::atomic<bool> released = false;
  files.submit(loop, [&] { released.wait(false); }, [] {});
  io::Timer timer(loop);
  int turns = 0;
  timer.start_repeating(std::chrono::milliseconds(1), [&] {
    if (server.said() < gateway::to_line(gateway::Reply{}).size() || ++turns < 200) return;
    released = true;
    released.notify_one();
  });
  const Result<Survey> result = survey();
  EXPECT_TRUE(released.exchange(true));
  released.notify_one();
  const core::RequestsLook requests = result.value().requests.value_or(core::RequestsLook{});
  ASSERT_EQ(requests.running.size(), 10'000U);
  EXPECT_EQ(requests.running.back().answered, 7U);
}

TEST(CrashWitness, ReportsOnlyTheCrashOfAKnownProcessAndGathersFurtherOnes) {
  CrashWitness witness;
  const auto meets = [&](const char* process, bool after_crash) {
    witness.polled("chat", {.process = process,
                            .after_crash = after_crash,
                            .status = gateway::ServiceStatus{.open = 3}});
  };
  const auto report_at = [&](core::Duration after) {
    const auto report = witness.report("gpu1", core::Time{} + after);
    return report.empty() ? std::string() : report.begin()->second;
  };
  meets("after a power cut", true);
  meets("upgraded", false);
  meets("after a power cut", true);
  EXPECT_EQ(report_at({}), "");
  meets("a", true);
  const std::string first = report_at({});
  EXPECT_TRUE(first.contains("about 3 requests")) << first;
  meets("b", true);
  meets("c", true);
  EXPECT_EQ(report_at(CrashWitness::kReportedFor / 2), first);
  EXPECT_TRUE(report_at(CrashWitness::kReportedFor).contains("2 times"));
  EXPECT_EQ(report_at(2 * CrashWitness::kReportedFor), "");
}

}  // namespace fettle::directors::gateway_test
