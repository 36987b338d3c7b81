// `fettle doctor` names why a probe does not pass, and fails only for nodes in use.
#include <gtest/gtest.h>

#include "api/questions.h"
#include "api/views/doctor.h"
#include "api/views/doctor_results.h"
#include "core/detect/signals.h"
#include "tests/api/example_state.h"
#include "tests/api/fake_backend.h"

namespace fettle::api::doctor_causes_test {

using core::Obstacle;
using core::Outcome;
using nlohmann::ordered_json;

/// A llama.cpp service at which everything has passed. The tests change what chat-b has shown.
class DoctorCauses : public testing::Test {
 protected:
  DoctorCauses() {
    service().engine = "llamacpp";
    service().probes = {
        {.name = "live", .kind = "http"},
        {.name = "port", .kind = "tcp", .fault_class = core::FaultClass::Reachability},
        {"progress", "engine", core::From::Turn, core::FaultClass::Progress},
        {"canary", "inference", core::From::Turn, core::FaultClass::Quality}};
    for (const char* name : {"chat-a", "chat-b"}) {
      core::NodeState& one = state.nodes.at(name);
      one.observers = {"gpu1"};
      one.proven = one.canary_passed = true;
      one.opinions["gpu1"].classes = {{service().probes[2].question(), core::Verdict::Healthy}};
    }
  }

  core::ServiceSpec& service() { return state.spec.services[0]; }
  core::NodeState& node() { return state.nodes.at("chat-b"); }

  void never_passed(const std::string& probe, Outcome outcome, core::ProbeCause cause,
                    const std::string& detail = "any words") {
    node().canary_passed = false;
    node().proven = probe == "canary";
    newest(probe, outcome, cause, detail);
  }
  void newest(const std::string& probe, Outcome outcome, core::ProbeCause cause,
              const std::string& detail = "any words") {
    results = {{.probe = probe, .looks = {{outcome}}, .detail = detail, .cause = cause}};
  }
  void observer_says(const core::ClassOpinion& opinion) {
    auto& classes = node().opinions["gpu1"].classes;
    std::erase_if(classes, [&](const auto& one) { return one.question == opinion.question; });
    classes.push_back(opinion);
  }

  /// `BAD live auth`, for each check about a probe. `text` gets their texts.
  std::string findings() {
    answer = doctor_view({std::make_shared<core::State>(state), {}, 0}, {}, [this](const auto& at) {
      return at == "chat-b" ? results : std::vector<core::ProbeLooks>{};
    });
    std::string all;
    text.clear();
    for (const ordered_json& check : answer["checks"]) {
      if (!check.contains("probe")) continue;
      all += std::string(check["well"] == false ? "BAD " : "") +
             (check["warning"] == true ? "warn " : "") + check.value("probe", "") + " " +
             (check["pending"] == true ? "pending" : check.value("cause", ""));
      text += check.value("text", "");
    }
    EXPECT_EQ(answer["well"], !all.contains("BAD"));
    return all;
  }

  core::State state = example_state();
  std::vector<core::ProbeLooks> results;  // at chat-b
  ordered_json answer;
  std::string text;
};

TEST_F(DoctorCauses, AHealthyNodeWhoseCanaryNeverPassedFails) {
  EXPECT_EQ(findings(), "");
  for (const Outcome outcome : {Outcome::CannotProbe, Outcome::BadStatus}) {
    never_passed("canary", outcome, {.status = 501}, "status 501: this server only embeds");
    EXPECT_EQ(findings(), "BAD canary request");
    EXPECT_TRUE(text.contains("only embeds") && text.contains("`request.kind`")) << text;
  }
}

TEST_F(DoctorCauses, AKeyIsMissingUnreadableOrRefused) {
  never_passed("canary", Outcome::CannotProbe, {Obstacle::Request, 401});
  EXPECT_EQ(findings(), "BAD canary auth");
  EXPECT_TRUE(text.contains("`auth: {type: bearer, secret: chat_key}`")) << text;
  service().access.auth = {.type = core::AuthType::Bearer, .secret = "mine"};
  never_passed("live", Outcome::CannotProbe, {.status = 403});
  EXPECT_EQ(findings(), "BAD live auth");
  EXPECT_TRUE(text.contains("no API key that it accepts") && text.contains("file mine")) << text;
  never_passed("canary", Outcome::CannotProbe, {Obstacle::Secret});
  EXPECT_EQ(findings(), "BAD canary auth");
}

TEST_F(DoctorCauses, AKeyThatIsRefusedAfterAPassFailsOnceTheCanaryIsBlind) {
  newest("canary", Outcome::CannotProbe, {.status = 401});
  EXPECT_EQ(findings(), "warn canary auth");
  observer_says({.question = core::kCanary, .blind = true});
  EXPECT_EQ(findings(), "BAD canary auth");
}

TEST_F(DoctorCauses, PlainHttpAtATlsPortIsNamed) {
  const std::map<Outcome, core::ProbeCause> reactions{
      {Outcome::Reset, {}},
      {Outcome::BadStatus, {.status = 400}},
      {Outcome::BadBody, {.obstacle = Obstacle::NotHttp}}};
  for (const auto& [outcome, cause] : reactions) {
    never_passed("live", outcome, cause);
    EXPECT_EQ(findings(), "BAD live tls") << to_string(outcome);
    EXPECT_TRUE(text.contains("add `tls: {ca: FILE}`")) << text;
  }
}

TEST_F(DoctorCauses, EachFaultOfTlsHasItsOwnAdvice) {
  service().access.tls.ca = "/ca.pem";
  const std::map<Obstacle, std::string> advice{
      {Obstacle::None, "remove `tls`"},           {Obstacle::TlsUntrusted, "`tls.ca`"},
      {Obstacle::TlsName, "`tls.server_name`"},   {Obstacle::TlsExpired, "Renew"},
      {Obstacle::TlsClient, "`tls.client_cert`"}, {Obstacle::TlsFiles, "on each member"}};
  for (const auto& [obstacle, step] : advice) {
    never_passed("live", Outcome::Reset, {obstacle});
    EXPECT_EQ(findings(), "BAD live tls") << step;
    EXPECT_TRUE(text.contains(step)) << text;
  }
}

TEST_F(DoctorCauses, MissingMetricsOnlyWarnAndNameTheEnginesFlag) {
  newest("progress", Outcome::Nothing, {Obstacle::NoMetrics, 501});
  EXPECT_EQ(findings(), "warn progress metrics");
  EXPECT_TRUE(text.contains("`--metrics`")) << text;
  service().engine = "sglang";
  EXPECT_EQ(findings(), "warn progress metrics");
  EXPECT_TRUE(text.contains("`--enable-metrics`")) << text;
}

TEST_F(DoctorCauses, AServerThatRefusesConnectionsLacksNoFlag) {
  newest("progress", Outcome::Nothing, {Obstacle::NoMetrics});
  results.push_back({.probe = "port", .looks = {{Outcome::Refused}}});
  EXPECT_EQ(findings(), "warn progress ");
  EXPECT_FALSE(text.contains("--metrics")) << text;
}

TEST_F(DoctorCauses, AnOptionalProbeThatCannotProbeOnlyWarnsAlsoAsAnIncident) {
  observer_says({.question = service().probes[2].question(), .blind = true});
  state.troubles[{.trouble = core::Trouble::Blind, .node = "chat-b"}] = IncidentId{17};
  EXPECT_EQ(findings(), "warn progress ");
}

TEST_F(DoctorCauses, ACanaryThatAffectsNothingOnlyWarns) {
  service().probes[3].affects = core::Affects::None;
  never_passed("canary", Outcome::CannotProbe, {.status = 404});
  EXPECT_EQ(findings(), "warn canary request");
}

TEST_F(DoctorCauses, ACanaryThatRestsOnlyWarnsButAFullServerHasNotPassed) {
  never_passed("canary", Outcome::Nothing, {Obstacle::Resting});
  EXPECT_EQ(findings(), "warn canary resting");
  never_passed("canary", Outcome::Full, {.status = 429});
  observer_says({.question = core::kCanary, .outcome = Outcome::Nothing});
  EXPECT_EQ(findings(), "BAD canary ");
}

TEST_F(DoctorCauses, AnEngineThatWasToldToSleepGetsNoCanaryAndOnlyWarns) {
  state.nodes.at("chat-a").verdict = core::Verdict::Healthy;  // else the service is down
  node().canary_passed = false;
  node().verdict = core::Verdict::Degraded;
  node().cause = Outcome::Asleep;
  EXPECT_EQ(findings(), "warn canary resting");
}

TEST_F(DoctorCauses, ANodeThatLoadsFailsOnlyIfItNeverPassed) {
  never_passed("live", Outcome::BadStatus, {.status = 503});
  EXPECT_EQ(findings(), "BAD live loading");
  node().proven = node().canary_passed = true;
  EXPECT_EQ(findings(), "");
}

TEST_F(DoctorCauses, StandbysAndNodesOutOfTrafficOnlyWarn) {
  never_passed("port", Outcome::Refused, {});
  EXPECT_EQ(findings(), "BAD port ");
  node().admin = core::Admin::Maintenance;
  EXPECT_EQ(findings(), "warn port ");
  node().admin = core::Admin::InService;
  node().role = core::NodeRole::Standby;
  EXPECT_EQ(findings(), "warn port ");
  EXPECT_TRUE(text.contains("chat-b (standby)")) << text;
}

TEST_F(DoctorCauses, AProbeWithoutAResultIsPending) {
  node().canary_passed = false;
  EXPECT_EQ(findings(), "BAD canary pending");
}

TEST_F(DoctorCauses, AMemberThatDoesNotObserveTheNodeGoesByTheObservers) {
  node().canary_passed = false;
  observer_says({core::kCanary, core::Verdict::Down, Outcome::BadStatus});
  node().opinions["gpu1"].classes.back().probe = "canary";
  EXPECT_EQ(findings(), "BAD canary ");
  EXPECT_TRUE(text.contains("fettle nodes chat-b, on gpu1")) << text;
  observer_says({.question = core::kCanary, .outcome = Outcome::Nothing});
  EXPECT_EQ(findings(), "warn canary resting");
}

TEST_F(DoctorCauses, TheWordsOfAResultChangeNoCause) {
  never_passed("canary", Outcome::CannotProbe, {}, "resting: status 401, no model, no text");
  EXPECT_EQ(findings(), "BAD canary ");
}

TEST_F(DoctorCauses, AResultOfAnOlderAgentIsJudgedByItsOutcome) {
  node().canary_passed = false;
  Question question;
  question.misses["chat-b"] = {{.probe = "canary", .detail = "nothing: resting: no model"}};
  results = unpack_results(question, "chat-b");
  EXPECT_EQ(findings(), "warn canary resting");
  EXPECT_TRUE(text.contains("no model")) << text;
}

TEST_F(DoctorCauses, ACauseTravelsFromAnAgentToItsVoter) {
  io::Loop loop;
  const FakeBackend backend(loop);
  Question question;
  question.misses = pack_results(backend);
  const auto arrived = question_in(to_bytes(question));
  ASSERT_TRUE(arrived);
  results = unpack_results(*arrived, "chat-a");
  ASSERT_EQ(results.size(), 1U);
  EXPECT_EQ(results[0].looks.back().outcome, Outcome::Timeout);
  EXPECT_EQ(results[0].detail, "no answer in time");
  EXPECT_TRUE(results[0].cause == backend.looks("chat-a")[0].cause);
}

TEST_F(DoctorCauses, AServersTextCannotSteerTheTerminal) {
  never_passed("canary", Outcome::BadStatus, {.status = 500}, "status 500: \x1b[2J\n  ok");
  findings();
  EXPECT_TRUE(text.contains("\\x1b[2J") && !text.contains('\n')) << text;
}

}  // namespace fettle::api::doctor_causes_test
