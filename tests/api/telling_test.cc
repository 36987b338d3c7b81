// Whom Fettle tells of what, over the API: a person's words on incidents, and silences.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "api/server/server.h"
#include "tests/api/example_state.h"
#include "tests/api/fake_backend.h"
#include "tests/api/raw_client.h"

namespace fettle::api {
namespace telling_test {

class Telling : public testing::Test {
 protected:
  void SetUp() override {
    server.on_loop([](FakeBackend& backend, Server&) {
      Snapshot snapshot = example_snapshot();
      core::State state = *snapshot.state;
      state.silences["chat-a"] = {core::Time{1}, kExampleTime, "anna", "a new disk"};
      state.spec.maintenance = {
          {.name = "patch", .nodes = {"chat-b"}, .weekdays = {"sunday"}, .times = "02:00-04:00"}};
      snapshot.state = std::make_shared<core::State>(std::move(state));
      backend.snapshot = std::move(snapshot);
    });
  }
  RawClient local() const { return RawClient::local(server.socket); }
  /// The newest command.
  template <typename T>
  T command() {
    std::vector<core::Command> commands;
    server.on_loop([&](FakeBackend& backend, Server&) { commands = backend.commands; });
    if (commands.empty() || !std::holds_alternative<T>(commands.back())) {
      ADD_FAILURE() << "another command";
      return {};
    }
    return std::get<T>(commands.back());
  }

  ApiServer server;
};

TEST_F(Telling, AWordOnAnIncidentBecomesACommand) {
  EXPECT_EQ(local().post("/v1/incidents/17/ack", R"({"reason":"I restart it"})").status, 200);
  const auto word = command<core::command::Acknowledge>();
  EXPECT_EQ(word.incident, IncidentId{17});
  EXPECT_EQ(word.by, "root");
  EXPECT_EQ(word.reason, "I restart it");
  EXPECT_EQ(local().post("/v1/incidents/17/resolve").status, 200);
  EXPECT_EQ(command<core::command::Resolve>().incident, IncidentId{17});
}

TEST_F(Telling, ASilenceIsAddedListedAndRemoved) {
  EXPECT_EQ(local().post("/v1/silences", R"({"name":"chat-b","for":"2h","reason":"r"})").status,
            200);
  const auto silence = command<core::command::Silence>();
  EXPECT_EQ(silence.name, "chat-b");
  EXPECT_EQ(silence.length, std::chrono::hours(2));
  EXPECT_EQ(local().get("/v1/silences").body,
            R"({"silences":[{"name":"chat-a","until":"2026-01-01T00:00:00.000Z","by":"anna",)"
            R"("reason":"a new disk"}]})"
            "\n");
  const RawAnswer gone =
      local().ask("DELETE /v1/silences/chat-a HTTP/1.1\r\nHost: localhost\r\n\r\n");
  EXPECT_EQ(gone.status, 200) << gone.body;
  EXPECT_EQ(command<core::command::EndSilence>().name, "chat-a");
}

TEST_F(Telling, MaintenanceWindowsAreListed) {
  EXPECT_EQ(local().get("/v1/maintenance").body,
            R"({"maintenance":[{"name":"patch","nodes":["chat-b"],"weekdays":["sunday"],)"
            R"("times":"02:00-04:00","location":"UTC","until":null}]})"
            "\n");
}

TEST_F(Telling, WhatIsWrongChangesNothing) {
  for (const char* body : {R"({"name":"chat-b"})", R"({"name":"chat-b","for":"31d"})",
                           R"({"for":"2h"})", R"({"name":"chat-b","for":"2h","until":"x"})"}) {
    EXPECT_EQ(local().post("/v1/silences", body).status, 400) << body;
  }
  EXPECT_EQ(local().post("/v1/incidents/x/ack").status, 400);
  EXPECT_EQ(local().post("/v1/incidents/17/explode").status, 404);
  EXPECT_EQ(local().post("/v1/silences/chat-a").status, 404);
  EXPECT_EQ(RawClient::tcp(server.port).post("/v1/silences", "{}").status, 403);
  server.on_loop([](FakeBackend& backend, Server&) { EXPECT_TRUE(backend.commands.empty()); });
}

}  // namespace telling_test
}  // namespace fettle::api
