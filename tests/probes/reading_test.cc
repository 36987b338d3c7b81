// Stories of the probes `http` and `metrics`: they read an answer, and judge the node by it.
#include "base/rng.h"
#include "core/model/look_rules.h"
#include "probes/json_place.h"
#include "tests/probes/asking.h"

namespace fettle::probes {
namespace reading_test {

using core::Outcome;
using core::Texts;

/// What a look means by the `pass` of its probe.
Outcome judged(const Look& look, const std::string& pass) {
  const core::ProbeSpec spec{.pass = pass};
  return core::LookRules(spec).outcome({.outcome = look.outcome, .readings = look.readings});
}

const core::Options kState{{"json", Texts{{"state", "/status/state"}, {"loaded", "/0~1a/1"}}},
                           {"header", Texts{{"build", "X-Build"}}}};
const std::string kBody = R"({"status":{"state":"ready"},"0/a":[1,true]})";

TEST_F(Asking, AnHttpProbeReadsOffJsonAndHeadersWhatItIsTold) {
  BadServer server(answers({http(kBody, "200 OK", "X-BUILD: 7\r\n")}));
  const Look seen = look(server, "http", kState);
  EXPECT_EQ(seen.outcome, Outcome::Pass) << seen.detail;
  EXPECT_EQ(seen.readings, (core::Values{{"status", 200.0},
                                         {"text", kBody},
                                         {"state", "ready"},
                                         {"loaded", true},
                                         {"build", "7"}}));
  EXPECT_EQ(judged(seen, "state == 'ready' && loaded"), Outcome::Pass);
  EXPECT_EQ(judged(seen, "state == 'loading'"), Outcome::BadBody);
}

TEST_F(Asking, AnHttpProbeKeepsNoConnectionToLlamaCpp) {
  for (const std::string name : {"llama.cpp", "uvicorn"}) {
    const std::string response = http(kBody, "200 OK", "Server: " + name + "\r\n");
    BadServer server(answers(std::vector(4, response)));
    auto probe =
        make({.name = "live", .kind = "http"}, {"chat-a", {"127.0.0.1", server.port()}}, context_);
    for (int i = 0; i < 4; ++i) EXPECT_EQ(look(**probe).outcome, Outcome::Pass);
    EXPECT_EQ(server.connections(), name == "uvicorn" ? 1 : 3);
  }
}

TEST_F(Asking, AnAnswerThatLacksWhatIsToBeReadIsAFailureThatSaysSo) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {http(R"({"status":"ready"})", "200 OK", "X-Build: 7\r\n"),
       "its body has no value at /status/state"},
      {http(kBody), "its response has no header x-build"},
      {http("<html>ready</html>", "200 OK", "X-Build: 7\r\n"), "its body is not JSON"},
      {http("{\"a\":\"\xff\xfe\"}", "200 OK", "X-Build: 7\r\n"), "its body is not JSON"}};
  for (const auto& [answer, detail] : cases) {
    BadServer server(answers({answer}));
    const Look seen = look(server, "http", kState);
    EXPECT_EQ(seen.outcome, Outcome::BadBody);
    EXPECT_EQ(seen.detail, detail);
  }
}

TEST_F(Asking, AStatusAboutTheQuestionIsNoFailureUnlessItIsExpected) {
  BadServer server(answers({http("", "404 Not Found")}));
  const Look seen = look(server, "http", kState);
  EXPECT_EQ(seen.outcome, Outcome::CannotProbe);
  EXPECT_EQ(judged(seen, "status in [200, 204]"), Outcome::CannotProbe);
  EXPECT_EQ(judged(seen, "status == 404"), Outcome::Pass);
}

TEST_F(Asking, ABodyIsJudgedToItsEnd) {
  BadServer server(answers({http(std::string(60'000, ' ') + "ready")}));
  EXPECT_EQ(judged(look(server, "http"), "text.endsWith('ready')"), Outcome::Pass);
}

const core::Options kLoad{{"metrics", Texts{{"queue", "queue"}, {"errors", "all{code=\"500\"}"}}}};

TEST_F(Asking, MetricsAreReadingsForPassAndWarn) {
  BadServer server(answers({http("queue 312\nall{code=\"500\"} 2\nall{code=\"200\"} 9\n")}));
  const Look seen = look(server, "metrics", kLoad);
  EXPECT_EQ(seen.outcome, Outcome::Pass);
  EXPECT_EQ(seen.readings, (core::Values{{"queue", 312.0}, {"errors", 2.0}}));
  EXPECT_EQ(judged(seen, "queue < 100"), Outcome::BadBody);
}

TEST_F(Asking, AMetricThatIsMissingOrNoNumberIsNeitherZeroNorAFailure) {
  BadServer server(answers({http("queue 312\nall{code=\"500\"} NaN\n")}));
  const Look seen = look(server, "metrics", kLoad);
  EXPECT_EQ(seen.detail, "not there: all{code=\"500\"}");
  EXPECT_EQ(judged(seen, "errors == 0"), Outcome::Nothing);
  EXPECT_EQ(judged(seen, "errors > 0"), Outcome::Nothing);
  EXPECT_EQ(judged(seen, "queue < 100 && errors == 0"), Outcome::BadBody) << "the rest decides";
}

TEST_F(Asking, WithoutAPageOfMetricsTheProbeCouldNotLook) {
  for (const std::string& answer : {http("", "404 Not Found"), http("", "500 No"), std::string()}) {
    BadServer server(answers({answer}));
    EXPECT_EQ(look(server, "metrics", kLoad).outcome, Outcome::CannotProbe);
  }
}

TEST(JsonPlace, IsAnswered) {
  const auto whole = nlohmann::json::parse(R"({"a.b":{"~":1.5},"":[{"x":"y"}],"n":null,"o":{}})");
  EXPECT_EQ(value_at(whole, "/a.b/~0"), core::Value(1.5));
  EXPECT_EQ(value_at(whole, "//0/x"), core::Value("y"));
  for (const char* place :
       {"/n", "/o", "//1", "//-1", "//0x", "//", "/a.b/~0/z", "//99999999999999999999999/x"}) {
    EXPECT_EQ(value_at(whole, place), std::nullopt) << place;
  }
}

/// Whatever a node sends, and whatever place is asked for, there is an answer within its bounds.
TEST(JsonPlace, TakesAnyBytes) {
  Rng rng(7);
  const std::string signs = "{}[]\":,/~01aetrufls.-\\ \xff";
  const auto some = [&](std::string text) {
    for (std::uint64_t i = rng.between(0, 3); i > 0; --i) {
      text.insert(rng.between(0, text.size()), 1, signs[rng.between(0, signs.size() - 1)]);
    }
    return text;
  };
  int found = 0;
  for (int i = 0; i < 20'000; ++i) {
    const auto whole = nlohmann::json::parse(some(kBody), nullptr, false);
    found += value_at(whole, "/" + some("status/state")).has_value() ? 1 : 0;
  }
  EXPECT_GT(found, 100) << "some are still right";
  EXPECT_EQ(value_at(nlohmann::json::parse(std::string(60'000, '['), nullptr, false), "/0/0"),
            std::nullopt);
}

}  // namespace reading_test
}  // namespace fettle::probes
