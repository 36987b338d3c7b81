// The history of users' traffic, and its routes.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "api/routes/traffic_routes.h"
#include "tests/api/fake_backend.h"
#include "tests/api/raw_client.h"

namespace fettle::api::traffic_test {

using nlohmann::ordered_json;
using std::chrono::seconds;

Quantities requests(double count) {
  Quantities reading;
  reading.set(Quantity::Requests, count);
  return reading;
}

TEST(TrafficHistory, CountsFromItsFirstReadingAndAcrossRestarts) {
  ServiceHistory history;
  core::Time now = core::Time{} + seconds(100);
  const auto read = [&](const char* process, double count) {
    history.read({.process = process, .all = requests(count)}, now = now + seconds(1));
    return history.all.last_hour(now).sums[Quantity::Requests];
  };
  EXPECT_EQ(read("first", 1000), 0);
  EXPECT_EQ(read("first", 1005), 5);
  EXPECT_EQ(read("second", 2000), 2005);
  EXPECT_EQ(read("second", 3), 2008);
  EXPECT_FALSE(history.all.last_hour(now).sums[Quantity::Tokens]);
  now = now + std::chrono::minutes(61);
  EXPECT_FALSE(history.all.last_hour(now).sums[Quantity::Requests]);
}

TEST(TrafficHistory, ForgetsWhatIsOlderThanItsCharts) {
  TrafficHistory history;
  const core::Time began = core::Time{} + seconds(100);
  for (int second = 0; second <= 7200; ++second) {
    history.read(requests(3 * second), false, began + seconds(second));
  }
  const core::Time now = began + seconds(7200);
  EXPECT_EQ(history.fine.sum(now, 5).per_second(Quantity::Requests), 3);
  EXPECT_LE(history.fine.sum(now, 100'000).seconds, 320);
  EXPECT_NEAR(history.coarse.sum(now, 100'000).seconds, 3600, 20);
}

TEST(TrafficHistory, AQuantileIsOfTheFirstTokensInItsTime) {
  TrafficHistory history;
  Quantities reading;
  reading.first_tokens = {{9000, 500}};
  history.read(reading, false, core::Time{});
  reading.first_tokens = {{100, 90}, {800, 10}, {9000, 500}};
  history.read(reading, false, core::Time{} + seconds(1));
  const TrafficSpan span = history.last_hour(core::Time{} + seconds(1));
  EXPECT_EQ(span.first_token_quantile(0.5), 100);
  EXPECT_EQ(span.first_token_quantile(0.95), 800);
}

TEST(TrafficRoutes, ShowNoZeroForWhatIsNotKnownAndAreBounded) {
  io::Loop loop;
  FakeBackend backend(loop);
  ServiceReading reading{.all = requests(0)};
  for (std::size_t i = 0; i < kTrafficNodesMax + 2; ++i) reading.nodes["n" + std::to_string(i)];
  backend.book.services["chat"].read(reading, io::Loop::now() - seconds(1));
  reading.all = requests(4);
  backend.book.services["chat"].read(reading, io::Loop::now());
  const auto get = [&](const std::string& path, std::map<std::string, std::string> query = {}) {
    return ordered_json::parse(
        traffic_response({.path = path, .query = std::move(query)}, backend).body);
  };
  ordered_json all = get("/v1/traffic");
  EXPECT_EQ(all["services"][0]["last_hour"]["requests"], 4);
  EXPECT_TRUE(all["services"][0]["last_hour"].at("lost").is_null());
  EXPECT_TRUE(all["services"][0]["now"].at("running").is_null());
  EXPECT_EQ(all["nodes_left_out"], 2);
  EXPECT_EQ(get("/v1/traffic", {{"nodes", "n3,none"}})["nodes"].size(), 1U);
  EXPECT_EQ(get("/v1/traffic/chat")["series"]["requests_per_second"].size(), 180U);
  EXPECT_EQ(get("/v1/traffic/chat", {{"range", "2h"}})["error"]["code"], "invalid");
  EXPECT_EQ(get("/v1/traffic/chat", {{"node", "none"}})["error"]["code"], "not_found");
  backend.book.services["chat"].problem = "the gateway is down";
  EXPECT_TRUE(get("/v1/traffic")["services"][0].at("now").is_null());
}

TEST(TrafficRoutes, OnlyAnOperatorSeesWhoSentARequest) {
  ApiServer server;
  server.on_loop([](FakeBackend& backend, Server&) {
    backend.records = {R"({"id":"r1","client":"192.0.2.7","user_agent":"curl"})", "no JSON"};
  });
  EXPECT_TRUE(RawClient::local(server.socket).get("/v1/requests").body.contains("192.0.2.7"));
  const std::string seen = RawClient::tcp(server.port).get("/v1/requests").body;
  EXPECT_EQ(ordered_json::parse(seen)["requests"].dump(), R"([{"id":"r1"}])");
  for (const std::string query : {"limit=0", "limit=201", "limit=x", "result=saved,fine"}) {
    EXPECT_EQ(RawClient::tcp(server.port).get("/v1/requests?" + query).status, 400) << query;
  }
}

}  // namespace fettle::api::traffic_test
