// Programs ask where the nodes of a service are; Prometheus in its own form. And which specs there
// were.
#include "api/views/discovery.h"

#include <gtest/gtest.h>

#include "api/routes/spec_routes.h"
#include "base/bytes.h"
#include "tests/api/example_state.h"
#include "tests/api/fake_backend.h"
#include "tests/api/raw_client.h"

namespace fettle::api {
namespace discovery_test {

using nlohmann::ordered_json;

TEST(Discovery, NamesEachNodeAndWhetherItServes) {
  const ordered_json view = discovery_view(*example_snapshot().state, "chat");
  ASSERT_EQ(view["nodes"].size(), 2U);
  EXPECT_EQ(view["nodes"][0]["address"], "10.0.0.11:8000");
  EXPECT_EQ(view["nodes"][0]["serving"], false) << "it is isolated";
  EXPECT_EQ(view["nodes"][1]["serving"], true);
}

TEST(Discovery, IsAListOfTargetsForPrometheus) {
  const ordered_json groups = http_sd_view(*example_snapshot().state, "");
  ASSERT_TRUE(groups.is_array());
  EXPECT_EQ(groups[1]["targets"], ordered_json({"10.0.0.12:8000"}));
  for (const auto& [label, value] : groups[1]["labels"].items()) {
    EXPECT_TRUE(label.starts_with("__meta_fettle_")) << label;
    EXPECT_TRUE(value.is_string()) << label;
  }
}

TEST(Discovery, AnswersOverTheApi) {
  ApiServer server;
  server.on_loop([](FakeBackend& backend, Server&) { backend.snapshot = example_snapshot(); });
  RawClient local = RawClient::local(server.socket);
  EXPECT_EQ(local.get("/v1/discovery/chat").status, 200);
  EXPECT_EQ(local.get("/v1/discovery").status, 200);
  EXPECT_EQ(local.get("/v1/discovery/other").status, 404);
  EXPECT_EQ(local.get("/v1/discovery/chat?format=xml").status, 400);
  EXPECT_TRUE(local.get("/v1/discovery/chat?format=http_sd").body.starts_with("[{\"targets\":"));
}

TEST(SpecHistory, TellsWhatARollbackWouldChange) {
  core::State state = *example_snapshot().state;
  core::Spec spec = state.spec;
  spec.services[0].max_isolated = 2;
  state.revisions = {{.number = 2, .by = "ann", .spec = encode_tagged(spec, state.level)}};
  EXPECT_EQ(revision_view(state, "history").value()["revisions"][0]["by"], "ann");
  EXPECT_EQ(revision_view(state, "2").value()["changes"],
            ordered_json({"~ service chat: max_isolated 1 → 2"}));
  EXPECT_FALSE(revision_view(state, "1").has_value());
  EXPECT_FALSE(revision_view(state, "x").has_value());
}

}  // namespace discovery_test
}  // namespace fettle::api
