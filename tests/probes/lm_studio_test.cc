// The canary makes LM Studio load, evict or keep no model, and finds one that has lost its model.
#include "probes/canary/model_reader.h"
#include "tests/probes/canary_fixture.h"

namespace fettle::probes::lm_studio_test {

using core::Outcome;

class LmStudio : public CanaryTest {
 protected:
  Node& studio(const std::string& state, Outcome users = Outcome::Pass) {
    Node& one = node("lmstudio", state);
    one.on(kChatRoute, chat_response("7 4 1"));
    users_[one.name] = {.outcome = users};
    return one;
  }
};

TEST_F(LmStudio, OnlyTheLoadedModelIsQueriedWhateverIsDeclared) {
  for (const char* declared : {"", "other"}) {
    declared_ = declared;
    Node& one = studio("ready");
    EXPECT_TRUE(ends(one, Outcome::Pass));
    EXPECT_EQ(one.last_body()["model"], "tiny");
  }
}

TEST_F(LmStudio, AnIdleModelIsLeftToExpireOnlyWithJustInTimeLoading) {
  EXPECT_TRUE(ends(studio("pinned", Outcome::Nothing), Outcome::Pass));
  EXPECT_TRUE(rests(studio("ready", Outcome::Nothing)));
}

TEST_F(LmStudio, ItsLastModelIsLoadedOnlyToEndAFault) {
  Node& one = studio("ready");
  EXPECT_TRUE(ends(one, Outcome::Pass));
  one.replay("lmstudio", "idle");
  EXPECT_TRUE(rests(one));
  hints_.must_prove = true;
  EXPECT_TRUE(ends(one, Outcome::Pass));
  EXPECT_EQ(one.last_body()["model"], "tiny");
}

TEST_F(LmStudio, AnEmptiedListIsAFaultUnlessAModelLoads) {
  Node& one = studio("pinned");
  EXPECT_TRUE(ends(one, Outcome::Pass));
  one.replay("lmstudio", "loading");
  EXPECT_TRUE(rests(one));
  one.replay("lmstudio", "empty");
  EXPECT_TRUE(ends(one, Outcome::WrongModel, "lists no model"));
}

TEST_F(LmStudio, NoModelIsGuessedIfItsStatesAreHidden) {
  Node& one = studio("ready");
  one.on("GET /api/v0/models", {.status = 200, .body = R"({"error":"Unexpected endpoint"})"});
  EXPECT_TRUE(ends(one, Outcome::CannotProbe, "`model: {id}`"));
  EXPECT_EQ(one.take_questions(), Lines{});
}

TEST_F(LmStudio, AnHttpProbeThatReadsTheFirstModelNamesAnEmptyList) {
  options_ = {{"path", std::string("/v1/models")}};
  EXPECT_TRUE(ends(node("lmstudio", "empty", "http"), Outcome::Pass));
  options_["json"] = core::Texts{{"model", "/data/0/id"}};
  EXPECT_TRUE(ends(node("lmstudio", "ready", "http"), Outcome::Pass));
  const Look empty = probe(node("lmstudio", "empty", "http"));
  EXPECT_EQ(empty.outcome, Outcome::WrongModel);
  EXPECT_EQ(empty.host.text, "it lists no model");
}

TEST_F(LmStudio, TheGatewayLearnsWhichModelIsLoaded) {
  const Target target{.address = {"127.0.0.1", studio("ready").port()}};
  std::optional<ModelReader> reader;
  const auto models = heard_once<Result<NodeModels>>(loop_, [&](const auto& done) {
    reader.emplace(target, context_, std::nullopt, false, done);
  });
  EXPECT_EQ(models.value().names.size(), 3U);
  EXPECT_EQ(models.value().loaded, std::set<std::string>{"tiny"});
}

}  // namespace fettle::probes::lm_studio_test
