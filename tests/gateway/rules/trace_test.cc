// What operators see of requests: their records, the bounds of the list, tokens and times.
#include "gateway/formats/reported_tokens.h"
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::trace_test {

using rig::Json;
using rig::Rig;
using std::chrono::milliseconds;

Json listed(Rig& gateway, const ListRequests& query = {}) {
  Json records = Json::array();
  const Reply reply = gateway.order(query);
  for (const std::string& text : reply.requests.value()) records.push_back(Json::parse(text));
  return records;
}

ServiceStatus measured(Rig& gateway) {
  return gateway.order(Survey{.service = "s", .traffic = true}).status.value();
}

/// It forgets the client, so that thousands cost little.
void serve(Rig& gateway, const std::string& body, const std::string& response = "{}") {
  gateway.ask(body);
  const rig::Call& call = gateway.calls.back();
  call.events->head({.status = 200,
                     .headers = {{"Content-Type", "application/json"}},
                     .length = response.size()});
  call.write(response);
  call.events->end();
  gateway.settle();
  gateway.clients.pop_back();
}

TEST(Trace, ARescueIsListedWhileItRunsAndCountsAsSavedAtItsEnd) {
  Rig gateway({"a", "b"});
  rig::begun(gateway, "a secret");
  EXPECT_TRUE(listed(gateway).empty());
  EXPECT_EQ(listed(gateway, {.results = {"running"}}).size(), 1U);
  gateway.kill("a");
  gateway.pass(milliseconds(300));
  EXPECT_EQ(listed(gateway).at(0)["result"], "rescuing");
  EXPECT_EQ(measured(gateway).traffic->rescuing, 1U);
  EXPECT_EQ(measured(gateway).servers[1].traffic->waiting, 1U);

  rig::finish(gateway.calls.back());
  Json record = listed(gateway).at(0);
  EXPECT_FALSE(record.dump().contains("secret")) << record;
  EXPECT_EQ(record["result"], "saved");
  EXPECT_EQ(record["reason"], "continued");
  EXPECT_EQ(record["output_tokens"], 2);
  EXPECT_EQ(record["output_tokens_estimated"], true);
  EXPECT_EQ(record["pause_ms"], 300);
  EXPECT_EQ(record["response_bytes"], gateway.clients.back().bytes.size());
  ASSERT_EQ(record["attempts"].size(), 2U);
  EXPECT_EQ(record["attempts"][0]["end"], "cut");
  EXPECT_EQ(record["attempts"][0]["cause"], "died");
  EXPECT_EQ(record["attempts"][1]["node"], "b");
  EXPECT_EQ(record["attempts"][1]["continues"], true);
  const ServiceStatus status = measured(gateway);
  EXPECT_EQ(status.traffic->rescuing, 0U);
  EXPECT_EQ(status.servers[0].traffic->saved, 1U);
  EXPECT_EQ(status.servers[1].traffic->waiting, 0U);
  for (const ServerStatus& server : status.servers) EXPECT_EQ(server.traffic->tokens.output, 1U);
}

TEST(Trace, NoFloodOfOtherRequestsDisplacesASavedOne) {
  Rig gateway({"a", "b"});
  rig::begun(gateway);
  gateway.kill("a");
  gateway.pass(milliseconds(300));
  rig::finish(gateway.calls.back());
  const auto flood = [&](std::size_t kept, const auto& one_more) {
    one_more();
    const std::string id = listed(gateway, {.limit = 1}).at(0)["id"];
    for (std::size_t i = 1; i < kept; ++i) one_more();
    EXPECT_EQ(listed(gateway, {.id = id}).size(), 1U);
    one_more();
    EXPECT_TRUE(listed(gateway, {.id = id}).empty());
  };
  flood(RequestList::kOthersMax, [&] { serve(gateway, "{}"); });
  flood(RequestList::kOfEachTroubleMax, [&] { gateway.ask("", "/closed"); });
  EXPECT_EQ(listed(gateway, {.server = "a"}).at(0)["result"], "saved");
  EXPECT_EQ(listed(gateway, {.limit = 100'000}).size(), ListRequests::kLimitMax);
}

TEST(Trace, ClientsCannotAddLabelsOrLongTexts) {
  Rig gateway({"a"});
  gateway.config.servers[0].models = {"m:latest"};
  gateway.order(Configure{gateway.config});
  serve(gateway, R"({"model":"m"})");
  for (int i = 0; i < 50; ++i) {
    serve(gateway, Json{{"model", "\x1b" + std::to_string(i) + std::string(900, 'x')}}.dump());
  }
  const std::string model = listed(gateway).at(0)["model"];
  EXPECT_TRUE(model.starts_with("\\x1b49x") && model.size() == Trace::kTextBytesMax) << model;
  const std::vector<RequestTimes> times = measured(gateway).traffic->times;
  ASSERT_EQ(times.size(), 2U);
  EXPECT_EQ(times[0].model, "m");
  EXPECT_EQ(times[1].model, "other");
}

TEST(Trace, TimesCountFromTheArrivalAndOnlyStreamsHaveAFirstToken) {
  Rig gateway({"a"});
  serve(gateway, "{}", R"({"usage":{"prompt_tokens":7,"completion_tokens":30}})");
  EXPECT_EQ(listed(gateway).at(0)["output_tokens_estimated"], false);
  EXPECT_FALSE(measured(gateway).traffic->tokens.cached);
  gateway.ask(rig::chat("q"));
  const rig::Call& call = gateway.calls.back();
  call.begin_stream();
  gateway.pass(milliseconds(400));
  for (const char* token : {" a", " b", " c"}) call.token(token), gateway.pass(milliseconds(100));
  call.end_stream();
  const ServiceTraffic traffic = measured(gateway).traffic.value();
  EXPECT_EQ(traffic.tokens.output, 33U);
  EXPECT_EQ(traffic.tokens.prompt, 7U);
  const RequestTimes& times = traffic.times.at(0);
  EXPECT_EQ(times.duration.sum_us, 700'000U);
  EXPECT_EQ(times.first_token.sum_us, 400'000U);
  EXPECT_EQ(kFirstTokenBounds.at(times.first_token.counts.size() - 1), 0.5);
  EXPECT_EQ(times.per_token.sum_us, 100'000U);
}

TEST(ReportedTokens, AreReadAtEachApi) {
  const auto counts = [](std::initializer_list<std::string_view> parts) {
    ReportedTokens tokens;
    for (const std::string_view part : parts) tokens.read(part);
    const auto text = [](auto count) { return count ? std::to_string(*count) : "-"; };
    return text(tokens.prompt()) + " " + text(tokens.cached()) + " " + text(tokens.output());
  };
  EXPECT_EQ(counts({R"({"usage": {"prompt_tokens": 9, "completion_tokens": 2,)"
                    R"( "prompt_tokens_details": {"cached_tokens": 4}}})"}),
            "9 4 2");
  EXPECT_EQ(counts({R"({"usage":{"cache_read_input_tokens":4,"input_tokens":5,"output_tokens":0}})",
                    R"({"usage":{"output_tokens":2}})"}),
            "9 4 2");
  EXPECT_EQ(counts({R"({"timings":{"cache_n":4,"prompt_n":5,"predicted_n":2}})"}), "9 4 2");
  EXPECT_EQ(counts({R"({"done":true,"prompt_eval_count":9,"eval_count":2})"}), "9 - 2");
  EXPECT_EQ(counts({R"({"content":"\"prompt_tokens\":9,","eval_count":-1,"prompt_n":1)"}), "- - -");
  EXPECT_EQ(counts({"", "\":1,", R"("prompt_tokens":)"}), "- - -");
}

TEST(GatewayTrace, NonsenseIsNamedAsTheCause) {
  Rig gateway;
  rig::begun(gateway);
  for (int i = 0; i < 40; ++i) gateway.calls.back().token("!");
  gateway.pass(kTick);
  rig::finish(gateway.calls.back());
  EXPECT_EQ(listed(gateway).at(0)["attempts"][0]["cause"], "nonsense");
}

}  // namespace fettle::gateway::trace_test
