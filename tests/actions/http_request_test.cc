// http.request against a real server: what is sent, what its answer means, and whom a host asks.
#include <gtest/gtest.h>

#include "actions/action.h"
#include "tests/probes/bad_server.h"
#include "tests/support/heard_once.h"

namespace fettle::actions::http_request_test {
namespace {

using core::TaskState;

struct HttpRequest : ::testing::Test {
  /// One request with this input, to a server that gives this answer.
  core::TaskResult ask(core::Options input, const std::string& answer = "200 OK") {
    const BadServer server([&](BadServer::Peer& peer, int) {
      if (!peer.hear(&heard)) return;
      if (answer.empty()) return;
      peer.say("HTTP/1.1 " + answer + "\r\nContent-Length: 9\r\n\r\nkey=s3cr3");
    });
    core::Task task;
    task.action = "http.request";
    task.input = std::move(input);
    task.input.try_emplace("method", std::string("GET"));
    task.input["url"] = "http://127.0.0.1:" + std::to_string(server.port()) + "/v1/pool?a=b";
    const auto action = *make("http.request", context);
    return heard_once<core::TaskResult>(
        loop, [&](auto done) { action->start(task, kContractTime, std::move(done)); });
  }

  std::string heard;
  io::Loop loop;
  io::Worker files{"files"};
  io::Resolver resolver{loop};
  core::AllowList allow{{"http", {"127.0.0.0/8"}}};
  Door door{loop, files, allow};
  ActionContext context{loop, allow, door, resolver, files, [](const std::string& name) {
                          return name == "lb" ? Result<std::string>("s3cr3")
                                              : fail(Code::NotFound, "no secret " + name);
                        }};
};

TEST_F(HttpRequest, SendsWhatItsStepSays) {
  const auto done = ask({{"method", std::string("POST")},
                         {"headers", core::Texts{{"content-type", "text/plain"}}},
                         {"body", std::string("drain")},
                         {"secret", std::string("lb")}});
  EXPECT_EQ(done.state, TaskState::Done);
  EXPECT_EQ(done.text, "status 200");
  EXPECT_TRUE(heard.starts_with("POST /v1/pool?a=b HTTP/1.1\r\n")) << heard;
  EXPECT_NE(heard.find("uthorization: Bearer s3cr3\r\n"), std::string::npos) << heard;
  EXPECT_NE(heard.find("text/plain\r\n"), std::string::npos) << heard;
}

TEST_F(HttpRequest, AnotherStatusIsAFailureAndShowsNoSecret) {
  const auto failed = ask({{"secret", std::string("lb")}}, "503 Busy");
  EXPECT_EQ(failed.state, TaskState::Failed);
  EXPECT_EQ(failed.text.substr(0, 15), "status 503: key");
  EXPECT_EQ(failed.text.find("s3cr3"), std::string::npos);
  EXPECT_EQ(ask({{"status", std::int64_t{404}}}, "404 Gone").state, TaskState::Done);
  EXPECT_EQ(ask({{"status", std::int64_t{404}}}).state, TaskState::Failed);
}

TEST_F(HttpRequest, WithoutAnAnswerItMayHaveBeenDone) {
  EXPECT_EQ(ask({}, "").state, TaskState::InDoubt);
  EXPECT_FALSE(heard.empty());
}

TEST_F(HttpRequest, AsksOnlyWhomItsHostAllows) {
  allow["http"] = {"10.0.0.0/8"};
  EXPECT_EQ(ask({{"in_spec", true}}).state, TaskState::Refused);
  allow.clear();
  EXPECT_EQ(ask({}).state, TaskState::Refused);
  EXPECT_EQ(ask({{"in_spec", true}}).state, TaskState::Refused) << "the host's own services";
  EXPECT_TRUE(heard.empty());
}

TEST_F(HttpRequest, IsNotSentWithoutItsSecretOrWithAHeaderOfTwoLines) {
  EXPECT_EQ(ask({{"secret", std::string("other")}}).text, "no secret other");
  const auto broken = ask({{"headers", core::Texts{{"x-node", "a\r\nHost: b"}}}});
  EXPECT_EQ(broken.text, "the header x-node has a line break");
  EXPECT_TRUE(heard.empty());
}

}  // namespace
}  // namespace fettle::actions::http_request_test
