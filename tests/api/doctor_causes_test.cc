// `fettle doctor` names why a probe does not pass, and fails only for nodes in use.
#include <gtest/gtest.h>

#include "api/views/doctor.h"
#include "api/views/probe_causes.h"
#include "core/detect/signals.h"
#include "tests/api/example_state.h"

namespace fettle::api::doctor_causes_test {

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

  void never_passed(const std::string& probe, Outcome outcome, const std::string& detail) {
    node().canary_passed = false;
    node().proven = probe == "canary";
    results = {{probe, {{outcome}}, detail}};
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
    never_passed("canary", outcome, "status 501: this server only embeds");
    EXPECT_EQ(findings(), "BAD canary request");
    EXPECT_TRUE(text.contains("only embeds") && text.contains("`request.kind`")) << text;
  }
}

TEST_F(DoctorCauses, AKeyIsMissingUnreadableOrRefused) {
  never_passed("canary", Outcome::CannotProbe, "status 401: Invalid API Key");
  EXPECT_EQ(findings(), "BAD canary auth");
  EXPECT_TRUE(text.contains("`auth: {type: bearer, secret: chat_key}`")) << text;
  service().access.auth = {.type = core::AuthType::Bearer, .secret = "mine"};
  never_passed("live", Outcome::CannotProbe, "status 403");
  EXPECT_EQ(findings(), "BAD live auth");
  EXPECT_TRUE(text.contains("no API key that it accepts") && text.contains("file mine")) << text;
  never_passed("canary", Outcome::CannotProbe, "the secret mine cannot be read here");
  EXPECT_EQ(findings(), "BAD canary auth");
}

TEST_F(DoctorCauses, AKeyThatIsRefusedAfterAPassFailsOnceTheCanaryIsBlind) {
  results = {{"canary", {{Outcome::CannotProbe}}, "status 401"}};
  EXPECT_EQ(findings(), "warn canary auth");
  observer_says({.question = core::kCanary, .blind = true});
  EXPECT_EQ(findings(), "BAD canary auth");
}

TEST_F(DoctorCauses, PlainHttpAtATlsPortIsNamed) {
  for (const ProbeResult& one :
       {ProbeResult{Outcome::Reset, "closed"}, ProbeResult{Outcome::BadStatus, "status 400"},
        ProbeResult{Outcome::BadBody, "not HTTP: HPE_INVALID_CONSTANT"}}) {
    never_passed("live", one.outcome, one.detail);
    EXPECT_EQ(findings(), "BAD live tls") << one.detail;
    EXPECT_TRUE(text.contains("add `tls: {ca: FILE}`")) << text;
  }
}

TEST_F(DoctorCauses, EachFaultOfTlsHasItsOwnAdvice) {
  service().access.tls.ca = "/ca.pem";
  const std::map<std::string, std::string> advice{
      {"error:0A00010B:SSL routines::wrong version number", "remove `tls`"},
      {"the other side's certificate is refused: self-signed certificate", "`tls.ca`"},
      {"the other side's certificate is refused: IP address mismatch", "`tls.server_name`"},
      {"the other side's certificate is refused: certificate has expired", "Renew"},
      {"error:0A00045C:SSL routines::tlsv13 alert certificate required", "`tls.client_cert`"},
      {"the other side refuses this host's certificate", "`tls.client_cert`"},
      {"open /ca.pem: No such file or directory", "on each member"}};
  for (const auto& [detail, step] : advice) {
    never_passed("live", Outcome::Reset, detail);
    EXPECT_EQ(findings(), "BAD live tls") << detail;
    EXPECT_TRUE(text.contains(step)) << text;
  }
}

TEST_F(DoctorCauses, MissingMetricsOnlyWarnAndNameTheEnginesFlag) {
  results = {{"progress", {{Outcome::Nothing}}, "status 501"}};
  EXPECT_EQ(findings(), "warn progress metrics");
  EXPECT_TRUE(text.contains("`--metrics`")) << text;
  service().engine = "sglang";
  results[0].detail = "status 404";
  EXPECT_EQ(findings(), "warn progress metrics");
  EXPECT_TRUE(text.contains("`--enable-metrics`")) << text;
}

TEST_F(DoctorCauses, AnOptionalProbeThatCannotProbeOnlyWarnsAlsoAsAnIncident) {
  observer_says({.question = service().probes[2].question(), .blind = true});
  state.troubles[{.trouble = core::Trouble::Blind, .node = "chat-b"}] = IncidentId{17};
  EXPECT_EQ(findings(), "warn progress ");
}

TEST_F(DoctorCauses, ACanaryThatAffectsNothingOnlyWarns) {
  service().probes[3].affects = core::Affects::None;
  never_passed("canary", Outcome::CannotProbe, "status 404");
  EXPECT_EQ(findings(), "warn canary request");
}

TEST_F(DoctorCauses, ACanaryThatRestsOnlyWarnsButAFullServerHasNotPassed) {
  never_passed("canary", Outcome::Nothing, "resting: no model is loaded");
  EXPECT_EQ(findings(), "warn canary resting");
  never_passed("canary", Outcome::Full, "status 429");
  observer_says({.question = core::kCanary, .outcome = Outcome::Nothing});
  EXPECT_EQ(findings(), "BAD canary ");
}

TEST_F(DoctorCauses, AnEngineThatWasToldToSleepGetsNoCanaryAndOnlyWarns) {
  node().canary_passed = false;
  node().verdict = core::Verdict::Degraded;
  node().cause = Outcome::Asleep;
  EXPECT_EQ(findings(), "warn canary resting");
}

TEST_F(DoctorCauses, ANodeThatLoadsFailsOnlyIfItNeverPassed) {
  never_passed("live", Outcome::BadStatus, "status 503");
  EXPECT_EQ(findings(), "BAD live loading");
  node().proven = node().canary_passed = true;
  EXPECT_EQ(findings(), "");
}

TEST_F(DoctorCauses, StandbysAndNodesOutOfTrafficOnlyWarn) {
  never_passed("port", Outcome::Refused, "connection refused");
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

TEST_F(DoctorCauses, AServersTextCannotSteerTheTerminal) {
  never_passed("canary", Outcome::BadStatus, "status 500: \x1b[2J\n  ok");
  findings();
  EXPECT_TRUE(text.contains("\\x1b[2J") && !text.contains('\n')) << text;
}

}  // namespace fettle::api::doctor_causes_test
