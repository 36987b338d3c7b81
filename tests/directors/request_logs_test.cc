// How requests end and how many run, by recordings of the real nginx and Traefik.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "directors/endpoints/endpoints_file.h"
#include "directors/nginx/request_log.h"
#include "directors/nginx/running_requests.h"
#include "directors/traefik/responses.h"

namespace fettle::directors::request_logs_test {

using core::Ending;
using Endings = std::map<std::string, std::vector<Ending>>;
using std::chrono::seconds;

/// By the `# case` lines of a recording.
template <typename Read>
Endings endings_in(const std::string& name, Read read) {
  std::ifstream file(FETTLE_SOURCE_DIR "/tests/directors/data/" + name);
  Endings endings;
  std::string title;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with("# ")) title = line.substr(2);
    for (const core::EndedRequest& request : read(line)) endings[title].push_back(request.ending);
  }
  return endings;
}

TEST(NginxLog, EachRecordedEndingIsToldApart) {
  nginx::RequestLogReader reader;
  const Endings expected{{"whole", {Ending::Whole}},
                         {"streamed", {Ending::Whole}},
                         {"500", {Ending::Failed}},
                         {"retry over two servers", {Ending::Repeated, Ending::Whole}},
                         {"retry after a 500", {Ending::Repeated, Ending::Whole}},
                         {"upstream broke off the stream", {Ending::Cut}},
                         {"upstream reset the stream", {Ending::Cut}},
                         {"upstream broke off a response with a length", {Ending::Cut}},
                         {"upstream closed before the header", {Ending::Failed}},
                         {"read timeout in stream", {Ending::Cut}},
                         {"read timeout before header", {Ending::Failed}},
                         {"client left before the header", {Ending::Left}},
                         {"client left after the header", {Ending::Left}},
                         {"connection refused", {Ending::Failed}},
                         {"no live upstreams", {Ending::Failed}},
                         {"GET", {Ending::Whole}}};
  EXPECT_TRUE(reader.may_keep_connections());
  EXPECT_EQ(endings_in("nginx-1.22-log.txt",
                       [&](const std::string& line) { return reader.read(line, 1); }),
            expected);
  EXPECT_FALSE(reader.may_keep_connections());
}

TEST(RequestLogs, TellTheSizeOfARequestWhereTheyHaveIt) {
  nginx::RequestLogReader reader;
  const std::string line = "fettle1|1.22.1|7|::1|502||0|a:1|502|-|0.344|chat|POST|/v1/x? size=9";
  const core::RequestOrigin plain = reader.read("nginx: " + line, 1).at(0).origin;
  EXPECT_EQ(plain.client, "::1");
  EXPECT_EQ(plain.target, "POST /v1/x");
  EXPECT_EQ(plain.bytes, std::nullopt);
  EXPECT_EQ(reader.read("nginx: size=512 " + line, 1).at(0).origin.bytes, 512U);
  const std::string_view access =
      R"({"ServiceName":"chat@file","ServiceURL":"http://a:1","RequestContentSize":512})";
  EXPECT_EQ(traefik::read_access_line(access, 1).value().origin.bytes, 512U);
  const std::string_view report = R"({"address":"a:1","status":0,"request_bytes":512})";
  EXPECT_EQ(endpoints::read_report(report, 1).value().origin.bytes, 512U);
}

TEST(NginxLog, AClientsTextIsNeitherARequestNorAnError) {
  nginx::RequestLogReader reader;
  const std::string line =
      "fettle1|1.29.7|7|::1|200|OK|40|a:1|200|0.012|0.344|chat|POST|/v1/completions";
  EXPECT_TRUE(reader
                  .read("[error] 1#1: *7 open() failed, client: x, request: \"GET /" + line +
                            " while reading upstream",
                        1)
                  .empty());
  const auto tries = reader.read(line + "?[error]: *7 while reading upstream", 1);
  ASSERT_EQ(tries.size(), 1U);
  EXPECT_EQ(tries.front().ending, Ending::Whole);
  EXPECT_EQ(tries.front().server, "a:1");
  EXPECT_EQ(tries.front().asks, core::RequestKind::Completions);
  EXPECT_TRUE(tries.front().streamed);
  EXPECT_TRUE(reader.may_keep_connections());
}

TEST(TraefikLog, AStreamThatDidNotEndSpeaksAgainstNobody) {
  const Endings endings = endings_in("traefik-3-log.txt", [](const std::string& line) {
    const auto request = traefik::read_access_line(line, 1);
    return request ? std::vector{*request} : std::vector<core::EndedRequest>{};
  });
  const Endings expected{{"streamed", {Ending::Whole}},
                         {"500", {Ending::Failed}},
                         {"connection refused", {Ending::Failed}},
                         {"client left before the header", {Ending::Left}},
                         {"client left after the header", {Ending::NoWord}},
                         {"upstream broke off the stream", {Ending::NoWord}}};
  for (const auto& [title, ending] : expected) EXPECT_EQ(endings.at(title), ending) << title;
  EXPECT_FALSE(endings.contains("no live upstreams"));
}

TEST(TraefikApi, ShowsWeightsAndChecks) {
  std::ifstream file(FETTLE_SOURCE_DIR "/tests/directors/data/traefik-3-service.json");
  std::string body;
  std::getline(file, body);
  const auto servers = traefik::read_service(body, "url").value();
  EXPECT_EQ(servers.at("127.0.0.1:8001").weight, 1U);
  EXPECT_EQ(servers.at("127.0.0.1:8002").weight, 0U);
  EXPECT_FALSE(servers.at("127.0.0.1:8002").check_fails);
  EXPECT_TRUE(servers.at("127.0.0.1:8003").check_fails);
  EXPECT_FALSE(traefik::read_service("{}", "url"));
}

class NginxConnections : public ::testing::Test {
 protected:
  /// One connection, which last sent and received so many seconds ago.
  Survey poll(std::uint64_t sent, std::uint64_t received, int sent_ago, int received_ago,
              bool kept) {
    Survey survey;
    survey.servers["a"];
    const io::TcpConnection tcp{.inode = 5,
                                .sent = sent,
                                .received = received,
                                .since_sent = seconds(sent_ago),
                                .since_received = seconds(received_ago)};
    running.take({{.tcp = tcp, .server = "a", .may_be_idle = kept}}, survey, now);
    return survey;
  }
  static core::RequestLook request_of(const Survey& survey) {
    return survey.requests.value_or(core::RequestsLook{}).running.at(0);
  }
  /// The next poll comes after `gap`, and finds no connection.
  core::ServerCounts vanishes_within(core::Duration gap) {
    Survey survey;
    survey.servers["a"] = {};
    now = now + gap;
    running.take({}, survey, now);
    return survey.servers.at("a").counts;
  }
  nginx::RunningRequests running;
  core::Time now;
};

TEST_F(NginxConnections, OneThatVanishesWasAnsweredOnlyIfItCannotHaveWaitedLong) {
  poll(100, 0, 0, 0, false);
  EXPECT_EQ(vanishes_within(seconds(1)).answers, 1U);
  poll(100, 0, 1, 1, false);
  EXPECT_EQ(vanishes_within(std::chrono::milliseconds(100)).given_up, 1U);
  poll(100, 0, 0, 0, false);
  const core::ServerCounts late = vanishes_within(seconds(2));
  EXPECT_EQ(late.answers, 1U) << "its client may have left a frozen server before the late poll";
  EXPECT_EQ(late.given_up, 2U);
  poll(100, 70, 9, 8, false);
  EXPECT_EQ(vanishes_within(seconds(2)).answers, 2U) << "its response had begun";
}

TEST_F(NginxConnections, WithoutKeepaliveAQuietOneIsAStreamThatStands) {
  const core::RequestLook waiting = request_of(poll(100, 0, 1, 1, false));
  EXPECT_EQ(waiting.answered, 0U);
  const core::RequestLook stands = request_of(poll(100, 70, 60, 50, false));
  EXPECT_EQ(stands.id, waiting.id);
  EXPECT_EQ(stands.answered, 70U);
  EXPECT_FALSE(stands.client_paced);
  EXPECT_TRUE(request_of(poll(130, 70, 0, 51, false)).client_paced) << "a WebSocket";
}

TEST_F(NginxConnections, WithKeepaliveAQuietOneMayBeIdleAndEachUseIsARequest) {
  const core::RequestLook first = request_of(poll(100, 70, 1, 0, true));
  const core::ServerLook quiet = poll(100, 70, 9, 8, true).servers.at("a");
  EXPECT_EQ(quiet.running, 0U);
  EXPECT_TRUE(quiet.may_run);
  EXPECT_EQ(quiet.counts.answers, 1U);
  const core::RequestLook second = request_of(poll(200, 70, 30, 40, true));
  EXPECT_NE(second.id, first.id);
  EXPECT_EQ(second.answered, 0U);
  EXPECT_FALSE(second.client_paced);
  EXPECT_EQ(poll(200, 90, 50, 20, false).servers.at("a").running, 1U) << "its worker retires";
}

}  // namespace fettle::directors::request_logs_test
