// An `http` probe that posts: what it sends, and how it judges the result.
#include <gtest/gtest.h>

#include <atomic>

#include "probes/canary/own_request.h"
#include "probes/host/host_context.h"
#include "tests/probes/asking.h"

namespace fettle::probes::own_canary_test {

using core::Outcome;
using namespace std::string_literals;

const Target kNode{"app", {"127.0.0.1", 8000}};

class OwnCanaries : public Asking {
 protected:
  Look gets(const std::string& response, core::Options options = {}) {
    options.insert({{"method", "POST"s}, {"path", "/predict"s}});
    BadServer server(answers({response}));
    const core::ProbeSpec spec{.name = "canary",
                               .kind = "http",
                               .from = core::kCanary.from,
                               .fault_class = core::kCanary.fault_class,
                               .options = options};
    return look(**make(spec, {"app", {"127.0.0.1", server.port()}}, context_));
  }
};

TEST_F(OwnCanaries, AStatusSaysWhoseFaultItIs) {
  EXPECT_EQ(gets(http(std::string(200'000, 'a'))).outcome, Outcome::Pass);
  EXPECT_EQ(gets(http("", "422 Unprocessable")).outcome, Outcome::CannotProbe);
  EXPECT_EQ(gets(http("", "307 Redirect")).outcome, Outcome::CannotProbe);
  EXPECT_EQ(gets(http("", "503 Busy")).outcome, Outcome::Full);
  const Look failed = gets(http("CUDA error", "500 Error"));
  EXPECT_EQ(failed.outcome, Outcome::BadStatus);
  EXPECT_EQ(failed.detail, "status 500: CUDA error");
}

TEST_F(OwnCanaries, ItsResultIsChecked) {
  const core::Options text{{"contains", "hello"s}}, numbers{{"finite", true}};
  EXPECT_EQ(gets(http(R"({"text":"Hello."})"), text).outcome, Outcome::Pass);
  EXPECT_EQ(gets(http("failed"), text).detail, "its body lacks `hello`: failed");
  EXPECT_EQ(gets(http("[0.5]"), numbers).outcome, Outcome::Pass);
  EXPECT_EQ(gets(http("[NaN]"), numbers).outcome, Outcome::BadBody);
}

TEST_F(OwnCanaries, AWrongResultIsNonsenseOnlyOnceItHasPassed) {
  std::atomic<int> asked = 0;
  BadServer server([&asked](BadServer::Peer& peer, int) {
    if (peer.hear()) peer.say(http(++asked == 2 ? "hello" : "failed"));
  });
  const core::ProbeSpec spec{.name = "canary",
                             .kind = "http",
                             .from = core::kCanary.from,
                             .fault_class = core::kCanary.fault_class,
                             .options = {{"method", "POST"s}, {"contains", "hello"s}}};
  const auto probe = make(spec, {"app", {"127.0.0.1", server.port()}}, context_);
  for (const Outcome expected : {Outcome::BadBody, Outcome::Pass, Outcome::Nonsense})
    EXPECT_EQ(look(**probe).outcome, expected);
}

TEST_F(OwnCanaries, AFileIsUploadedOnlyIfTheHostAllowsIt) {
  const core::Options upload{{"file", "/dev/null"s}};
  HostContext host(loop_, {});
  context_.host = &host;
  host.may_upload = [](const std::string& path) { return path != "/dev/null"; };
  EXPECT_EQ(gets(http(""), upload).detail, "`allow.uploads` of this member lacks /dev/null");
  EXPECT_EQ(gets(http(""), {{"file", "/no/such/file"s}}).outcome, Outcome::CannotProbe);
  EXPECT_EQ(gets(http(""), {{"file", FETTLE_SOURCE_DIR "/README.md"s}}).outcome, Outcome::Pass);
}

TEST(OwnRequest, IsJsonAFormOrTheFileItself) {
  io::HttpRequest request =
      own_request({{"body", R"({"n":"${node.name}"})"s}}, kNode, std::nullopt);
  EXPECT_EQ(request.body, R"({"n":"app"})");
  EXPECT_EQ(request.headers["Content-Type"], "application/json");

  request = own_request({{"file", "/a/b.wav"s}, {"body", R"({"model":"m"})"s}}, kNode, "RIFF");
  EXPECT_EQ(request.body,
            "--fettle-canary\r\nContent-Disposition: form-data; name=\"model\"\r\n\r\nm\r\n"
            "--fettle-canary\r\nContent-Disposition: form-data; name=\"file\"; filename=\"b.wav\""
            "\r\nContent-Type: application/octet-stream\r\n\r\nRIFF\r\n--fettle-canary--\r\n");
  request = own_request({{"file", "/a/b"s}}, kNode, "--fettle-canary");
  EXPECT_FALSE(request.headers["Content-Type"].ends_with("=fettle-canary"));

  request = own_request({{"file", "/a/b.wav"s}, {"content_type", "audio/wav"s}}, kNode, "RIFF");
  EXPECT_EQ(request.body, "RIFF");
}

TEST(FiniteNumbers, AreThoseOfItsListsOrElseAny) {
  for (const char* good : {R"({"v":[[0,0],[0,1e-9]],"error":null})", R"({"label":"a","score":0})"})
    EXPECT_EQ(why_not_finite(good), "") << good;
  EXPECT_EQ(why_not_finite(R"({"index":1,"v":[0.5,null]})"), "its numbers are not finite");
  EXPECT_EQ(why_not_finite(R"({"index":1,"v":[0,0.0]})"), "its numbers are all zero");
  EXPECT_EQ(why_not_finite(R"({"score":null})"), "its body has no number");
  EXPECT_EQ(why_not_finite("RIFF"), "its body is not JSON");
  EXPECT_EQ(why_not_finite(std::string(100'000, '[') + std::string(100'000, ']')),
            "its body has no number");
}

}  // namespace fettle::probes::own_canary_test
