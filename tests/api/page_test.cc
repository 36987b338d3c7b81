// The daemon's side of the web page: its files, the overview and the trends.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "api/routes/page_routes.h"
#include "api/routes/trends.h"
#include "api/views/overview.h"
#include "tests/api/example_state.h"
#include "tests/api/fake_backend.h"
#include "tests/api/raw_client.h"

namespace fettle::api {
namespace page_test {

using core::Outcome;
using nlohmann::ordered_json;

ordered_json overview_of(const core::State& state) {
  return overview_view({std::make_shared<core::State>(copy_of(state, StateParts::Nodes)), {}, 0});
}

TEST(Page, ComesWithAStrictPolicy) {
  const ApiServer server;
  const RawAnswer answer = RawClient::tcp(server.port).get("/");
  EXPECT_TRUE(answer.body.starts_with("<!doctype html>"));
  EXPECT_TRUE(answer.head.contains("content-security-policy: default-src 'none';"));
  EXPECT_TRUE(answer.head.contains("x-content-type-options: nosniff"));
  EXPECT_FALSE(answer.head.contains("unsafe"));
}

TEST(Page, OnlyItsOwnFilesAreServed) {
  EXPECT_EQ(page_response("/page/main.js").content_type, "text/javascript; charset=utf-8");
  EXPECT_EQ(page_response("/page/").status, 404);
  EXPECT_EQ(page_response("/page/../v1/status").status, 404);
}

TEST(Overview, AnOldOutageComesFirstAndTheHistoryIsBounded) {
  core::State state;
  for (std::uint64_t id = 1; id <= 400; ++id) {
    core::Incident& incident = state.incidents[IncidentId{id}] = example_incident();
    incident.id = IncidentId{id};
    if (id > 200) incident.resolved_at = kExampleTime;
  }
  state.incidents[IncidentId{1}].node.clear();
  state.incidents[IncidentId{1}].severity = core::Severity::Critical;
  const ordered_json list = overview_of(state)["incidents"];
  ASSERT_EQ(list.size(), kOverviewOpenMax + kOverviewEndedMax);
  EXPECT_EQ(list[0]["id"], 1);
  EXPECT_EQ(list[1]["id"], 200);
  EXPECT_EQ(list[kOverviewOpenMax]["id"], 400);
}

TEST(Overview, AVoteIsTheWorstOpinionOfALivingObserver) {
  core::State state = *example_snapshot().state;
  core::NodeState& node = state.nodes.at("chat-a");
  node.observers = {"lost", "silent", "sure"};
  for (const char* member : {"former", "lost", "sure"}) {
    node.opinions[member].classes = {{.grade = core::Verdict::Down},
                                     {.grade = core::Verdict::Healthy}};
  }
  state.lost["lost"] = {};
  EXPECT_EQ(overview_of(state)["services"][0]["nodes"][0]["votes"].dump(),
            R"({"lost":"unknown","silent":"unknown","sure":"down"})");
}

TEST(Trends, AFailingProbeComesBeforeTheCanary) {
  std::vector<core::ProbeLooks> probes{{"a", {{Outcome::Pass, 1}}},
                                       {"canary", {{Outcome::Pass, 9}}}};
  EXPECT_EQ(trend_view("n", probes)["probe"], "canary");
  probes.push_back({"port", {{Outcome::Refused, 0}}});
  EXPECT_EQ(trend_view("n", probes)["probe"], "port");
}

TEST(Trends, ALookThatSawNothingIsNeitherFastNorFailed) {
  EXPECT_TRUE(trend_view("n", {{"live", {{Outcome::Nothing, 0}}}}).is_null());
  EXPECT_EQ(trend_view("n", {{"live", {{Outcome::CannotProbe, 1}, {Outcome::Full, 2}}}}).dump(),
            R"({"node":"n","probe":"live","took_ms":[null,2],"failed":[]})");
}

TEST(Trends, AreOfAllWatchedNodesOrOfTheNamedOnes) {
  const ApiServer server;
  const auto get = [&](const std::string& query) {
    return RawClient::local(server.socket).get("/v1/trends" + query);
  };
  EXPECT_TRUE(get("").body.contains(R"("took_ms":[3,5000],"failed":[1])"));
  EXPECT_EQ(get("?nodes=chat-b,chat-a").body, get("").body);
  EXPECT_FALSE(get("?nodes=chat-b").body.contains("chat-"));
  EXPECT_EQ(get("?nodes=a,,b").status, 400);
}

TEST(Trends, SayHowManyNodesAreLeftOut) {
  io::Loop loop;
  Request request;
  for (std::size_t i = 0; i < kTrendNodesMax + 2; ++i) request.query["nodes"] += "chat-a,";
  const auto answer = ordered_json::parse(trends_response(request, FakeBackend(loop)).body);
  EXPECT_EQ(answer["trends"].size(), kTrendNodesMax);
  EXPECT_EQ(answer["left_out"], 2);
}

}  // namespace page_test
}  // namespace fettle::api
