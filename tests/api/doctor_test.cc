// Stories of `fettle doctor`: what somebody should know before relying on Fettle.
#include "api/views/doctor.h"

#include <gtest/gtest.h>

#include "api/views/cluster_findings.h"
#include "tests/api/example_state.h"

namespace fettle::api {
namespace doctor_test {

using nlohmann::ordered_json;

class Doctor : public testing::Test {
 protected:
  Doctor() {
    state.nodes.at("chat-b").observers = state.nodes.at("chat-a").observers = {"gpu1"};
    state.nodes.at("chat-b").proven = state.nodes.at("chat-a").proven = true;
  }

  /// The first check of this state that says this.
  ordered_json finds(const std::string& text) {
    Snapshot snapshot{std::make_shared<core::State>(state), {}, 0};
    snapshot.group.self = "gpu1";
    answer = doctor_view(snapshot, heard, [this](const std::string& node) {
      return node == "chat-b" ? looks : std::vector<core::ProbeLooks>{};
    });
    for (const ordered_json& check : answer["checks"]) {
      if (check["text"].get<std::string>().find(text) != std::string::npos) return check;
    }
    return {{"well", "it does not say that"}};
  }

  core::State state = example_state();
  std::map<std::string, RequestsHeard> heard;
  std::vector<core::ProbeLooks> looks;  // at chat-b
  ordered_json answer;
};

TEST_F(Doctor, AProfileThatNeverMetItsEngineSaysSo) {
  state.spec.services[0].engine = "tgi";
  EXPECT_EQ(finds("has not met a real one yet")["well"], nullptr);
  EXPECT_EQ(answer["well"], true) << "that is no fault";
  state.spec.services[0].engine = "vllm";
  EXPECT_EQ(finds("has not met a real one yet")["well"], "it does not say that");
}

TEST_F(Doctor, WarnsOfTwoVotersAndOfACaKeyThatExistsOnce) {
  state.members.clear();
  for (const char* name : {"gpu1", "gpu2", "gpu3"})
    state.members[name] = {.name = name, .level = core::kEngineLevel};
  EXPECT_TRUE(cluster_findings(state).empty()) << "the operator keeps the CA elsewhere";
  state.members["gpu1"].report.ca_key = core::CaKey::Missing;
  EXPECT_EQ(finds("no voter has the CA's key")["warning"], true);
  state.members["gpu1"].report.ca_key = core::CaKey::Present;
  EXPECT_EQ(finds("the CA's key is only on gpu1")["warning"], true);
  state.members["gpu2"] = state.members["gpu1"];
  EXPECT_TRUE(cluster_findings(state).empty());
  state.members["gpu3"].role = core::MemberRole::Agent;
  EXPECT_EQ(finds("Add a third: fettle member promote gpu3")["warning"], true);
}

TEST_F(Doctor, AServiceWithoutACanaryIsToldWhatThatMeans) {
  EXPECT_EQ(finds("only users would notice a hang")["well"], nullptr);
  core::ProbeSpec& probe = state.spec.services[0].probes[0];
  probe.from = core::From::Turn;
  probe.fault_class = core::FaultClass::Quality;
  EXPECT_EQ(finds("only users would notice a hang")["well"], "it does not say that");
}

TEST_F(Doctor, WarnsIfNobodyWouldHearOfTheDeathOfAGatewaysHost) {
  const char* warning = "if gpu1 goes off, you get no alert";
  state.level = core::kEngineLevel;
  state.spec.route.receiver = "oncall";
  state.members = {{"gpu1", {.name = "gpu1"}},
                   {"gpu2", {.name = "gpu2", .role = core::MemberRole::Agent}}};
  core::TrafficSpec& traffic = state.spec.services[0].traffic;
  traffic.kind = core::kGatewayKind;
  traffic.hosts = {"gpu1"};
  EXPECT_EQ(finds(warning)["warning"], true);
  state.spec.deadman.receiver = "monitor";
  EXPECT_EQ(finds(warning)["well"], "it does not say that");
  state.spec.deadman.receiver.clear();
  traffic.hosts = {"gpu1", "gpu2"};
  EXPECT_EQ(finds(warning)["well"], "it does not say that");
}

TEST_F(Doctor, AProbeThatCannotLookIsNamed) {
  EXPECT_EQ(finds("all its probes can run")["well"], true);
  core::ClassOpinion blind{.question = state.spec.services[0].probes[0].question(), .blind = true};
  state.nodes.at("chat-b").opinions["gpu1"].classes = {blind};
  EXPECT_EQ(finds("the probe port cannot run at chat-b")["well"], false);
  EXPECT_EQ(answer["well"], false);
}

TEST_F(Doctor, UsersRequestsAreHeardOrItSaysWhyNot) {
  EXPECT_EQ(finds("are at most counted")["well"], nullptr);
  state.spec.services[0].traffic.options["requests"] = std::string("/run/requests.sock");
  EXPECT_EQ(finds("knows whether the request log arrives")["well"], nullptr);
  heard["chat"] = {};
  EXPECT_EQ(finds("no request has come since gpu1 started")["well"], nullptr);
  heard["chat"] = {.count = 7};
  EXPECT_EQ(finds("log arrives (7 so far)")["well"], true);
  heard["chat"] = {.count = 7, .problem = "few are written there"};
  EXPECT_EQ(finds("does not arrive: few are written there")["well"], false);
}

TEST_F(Doctor, ANumberThatAProbeDoesNotFindIsNamed) {
  looks = {{.probe = "load", .detail = std::string(core::kNotThere) + "vllm:num_waiting"}};
  EXPECT_EQ(
      finds("the probe load misses what it is to read (not there: vllm:num_waiting), at chat-b")
          ["well"],
      nullptr);
}

TEST_F(Doctor, OfTheQuestionsThatWentThroughItTellsTheMark) {
  heard["chat"] = {.count = 7, .mark = "12"};
  finds("");
  EXPECT_EQ(answer["marks"], ordered_json::array({"12"}));
}

TEST_F(Doctor, SteeringIsGreenOnlyIfTheLoadBalancersHostHasProvenIt) {
  const auto checked = [this](const RequestsHeard& balancer) {
    heard["chat"] = balancer;
    finds("");
    return with_balancer_checks(answer.dump(), heard);
  };
  const auto is_well = [](const std::string& view) { return ordered_json::parse(view)["well"]; };
  const std::string green = "its nodes could be taken out of traffic now";
  EXPECT_TRUE(checked({}).contains(green));
  EXPECT_FALSE(checked({.confirmed = false}).contains(green));
  EXPECT_EQ(is_well(checked({.confirmed = false})), true) << "unknown is no fault";
  EXPECT_EQ(is_well(checked({.faults = {"no change can be written"}})), false);
  EXPECT_EQ(is_well(checked({.unreachable = "nginx is down"})), false);
}

TEST_F(Doctor, AServiceThatIsDownOrHasAnOpenOutageFails) {
  state.nodes.at("chat-b").verdict = core::Verdict::Down;
  EXPECT_EQ(finds("it is down")["well"], false);
  state.nodes.at("chat-b").verdict = core::Verdict::Healthy;
  state.outages["chat"] = IncidentId{17};
  state.incidents.at(IncidentId{17}).verdict = core::Verdict::Degraded;
  EXPECT_EQ(finds("its outage is open")["well"], false);
  state.incidents.at(IncidentId{17}).resolved_at = kExampleTime;
  finds("");
  EXPECT_EQ(answer["well"], true);
}

TEST_F(Doctor, WithoutARouteNobodyIsTold) {
  EXPECT_EQ(finds("alerts go to oncall")["well"], true);
  state.spec.route.receiver.clear();
  EXPECT_EQ(finds("nobody is alerted")["well"], false);
}

}  // namespace doctor_test
}  // namespace fettle::api
