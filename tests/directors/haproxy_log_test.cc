// Requests that ended in each way, as HAProxy 2.6 writes it, read; and the same with random
// damage, for every byte comes from outside.
#include "directors/haproxy_log.h"

#include <gtest/gtest.h>

#include <fstream>

#include "base/rng.h"

namespace fettle::directors::haproxy {
namespace haproxy_log_test {

using core::Ending;
using std::chrono::milliseconds;

/// A line, and in our word how its request ended; `none`: it tells of none.
struct Line {
  std::string how;
  std::string text;
};

const std::vector<Line>& lines() {
  static const std::vector<Line> kLines = [] {
    std::ifstream file(FETTLE_SOURCE_DIR "/tests/directors/data/haproxy-2.6-log.txt");
    std::vector<Line> all;
    for (Line line; std::getline(file, line.how, '|') && std::getline(file, line.text);) {
      all.push_back(line);
    }
    return all;
  }();
  return kLines;
}

std::string word(const std::optional<core::EndedRequest>& request) {
  if (!request) return "none";
  switch (request->ending) {
    case Ending::Whole:
      return "whole";
    case Ending::Failed:
      return "failed";
    case Ending::Cut:
      return "cut";
    case Ending::Left:
      return "left";
    case Ending::Refused:
      return "refused";
    case Ending::NoWord:
    case Ending::Repeated:  // is in no log
      break;
  }
  return "noword";
}

TEST(HaproxyLog, TellsHowEachRequestEnded) {
  ASSERT_EQ(lines().size(), 12U);
  for (const Line& line : lines()) {
    const auto request = read_log_line(line.text, 1);
    EXPECT_EQ(word(request), line.how) << line.text;
    EXPECT_EQ(request ? request->backend : std::string("be"), "be");
  }
}

TEST(HaproxyLog, ACookieCannotTellHowItEnded) {
  const std::string before =
      "10.0.1.2:33317 [06/Feb/2009:12:14:14.655] in be/a 0/0/1/9/10 200 2750 ";
  const std::string after = R"( 1/1/1/1/0 0/0 {a b|c} "POST /v1/completions HTTP/1.1")";
  EXPECT_EQ(word(read_log_line(before + "SESS=x - SD-- - ----" + after, 1)), "whole");
  EXPECT_EQ(word(read_log_line(before + "SESS=x - ---- \"{} - SD--" + after, 1)), "cut");
}

TEST(HaproxyLog, TellsWhoAskedForWhatAndHowLongTheServerTook) {
  const auto one = *read_log_line(lines()[0].text, 1);
  EXPECT_EQ(one.server, "a");
  EXPECT_EQ(one.took, milliseconds(6)) << "from when it was connected";
  EXPECT_EQ(one.bytes, 119U);
  EXPECT_TRUE(one.speaks);
  EXPECT_FALSE(read_log_line(lines()[1].text, 1)->speaks);
  EXPECT_EQ(one.client, read_log_line(lines()[1].text, 1)->client) << "another port, one client";
  EXPECT_NE(one.client, read_log_line(lines()[0].text, 2)->client) << "no hash without its salt";
  EXPECT_NE(one.client, read_log_line(lines()[7].text, 1)->client);
  std::string other(lines()[0].text);
  other.replace(other.find("/v1/x"), 5, "/v1/x?a=1");
  EXPECT_EQ(one.kind, read_log_line(other, 1)->kind) << "a query is not what is asked for";
  EXPECT_NE(one.kind, read_log_line(lines()[5].text, 1)->kind);
}

/// A request of a client for something.
core::EndedRequest ask(const std::string& client, const std::string& asked, int status = 200) {
  return *read_log_line(client + ":5 [06/Feb/2009:12:14:14.655] in be/a 0/0/1/9/10 " +
                            std::to_string(status) + " 2750 - - ---- 1/1/1/1/0 0/0 \"" + asked +
                            " HTTP/1.1\"",
                        1);
}

TEST(HaproxyLog, APostThatNeedsNoEngineDoesNotSpeakForIt) {
  EXPECT_TRUE(ask("10.0.0.1", "POST /v1/chat/completions").speaks);
  EXPECT_TRUE(ask("10.0.0.1", "POST /own?tokenize").speaks);
  EXPECT_FALSE(ask("10.0.0.1", "POST /tokenize").speaks);
  EXPECT_FALSE(ask("10.0.0.1", "POST /v1/messages/count_tokens?a=1").speaks);
  EXPECT_EQ(ask("10.0.0.1", "POST /v1/x/", 307).ending, Ending::NoWord);
}

TEST(HaproxyLog, TellsWhatKindOfRequestAPathIs) {
  using core::RequestKind;
  EXPECT_EQ(ask("10.0.0.1", "POST /openai/v1/chat/completions?a=1").asks, RequestKind::Chat);
  EXPECT_EQ(ask("10.0.0.1", "POST /api/generate").asks, RequestKind::Completions);
  EXPECT_EQ(ask("10.0.0.1", "POST /v1/embeddings").asks, RequestKind::Embeddings);
  EXPECT_EQ(ask("10.0.0.1", "POST /v2/rerank").asks, RequestKind::Rerank);
  EXPECT_EQ(ask("10.0.0.1", "GET /v1/embeddings").asks, RequestKind::Unknown);
}

TEST(HaproxyLog, NamesARequestWithoutItsQueryOrControlCharacters) {
  const core::RequestOrigin origin = ask("10.0.0.1", "POST /v1/x\x1b`?key=secret").origin;
  EXPECT_EQ(origin.client, "10.0.0.1");
  EXPECT_EQ(origin.target, "POST /v1/x??");
  EXPECT_EQ(origin.bytes, std::nullopt);
  EXPECT_EQ(ask("10.0.0.1", "POST https://me:secret@chat/v1/x").origin.target, "POST /v1/x");
  EXPECT_EQ(ask("10.0.0.1", "POST /" + std::string(900, 'x')).origin.target.size(), 103U);
  EXPECT_EQ(ask("10.0.0.1", "POST /x size=7").origin.bytes, std::nullopt);
}

TEST(HaproxyLog, TellsASizeAndWhetherTheServerHadTheRequest) {
  const auto ended = [](const std::string& how) {
    return read_log_line("10.0.0.1:5 [06/Feb/2009:12:14:14.655] in be/a 0/0/1/-1/10 502 209 - - " +
                             how + R"( 1/1/1/1/0 0/0 "POST /v1/x HTTP/1.1" size=48213)",
                         1)
        .value();
  };
  EXPECT_EQ(ended("SH--").origin.bytes, 48213U);
  EXPECT_EQ(ended("SH--").origin.reached, true);
  EXPECT_EQ(ended("SC--").origin.reached, false);
  EXPECT_FALSE(ended("SH--").killed);
  EXPECT_TRUE(ended("KH--").killed);
  EXPECT_EQ(ended("KH--").ending, Ending::NoWord);
}

TEST(HaproxyLog, OneIpv6NetworkIsOneClient) {
  const std::string asked = "POST /v1/x";
  const std::uint64_t client = ask("2001:db8:1:2::7", asked).client;
  EXPECT_EQ(client, ask("2001:db8:1:2:ffff::8", asked).client);
  EXPECT_NE(client, ask("2001:db8:1:3::7", asked).client);
  EXPECT_NE(ask("::ffff:10.0.0.1", asked).client, ask("::ffff:10.0.0.2", asked).client);
}

TEST(HaproxyLog, ALineThatWasCutIsHeardAndTellsNothing) {
  const std::string line =
      "10.0.1.2:33317 [06/Feb/2009:12:14:14.655] in be/a 0/0/1/9/10 200 2750 - - ---- 1/1/1/1/0 "
      "0/0 {a SD-- x ";
  EXPECT_EQ(word(read_log_line(line, 1)), "noword");
}

TEST(HaproxyLog, WhatIsNoSuchLineTellsOfNoRequest) {
  for (const char* line : {"", " [", " [] a b/c", "[[[ ]]]", "a [b] c d/e 1/2/3/4/5"}) {
    EXPECT_FALSE(read_log_line(line, 1).has_value()) << line;
  }
}

TEST(HaproxyLog, AnyDamageIsReadOrRefused) {
  Rng rng(7);
  for (int round = 0; round < 20'000; ++round) {
    std::string line = lines()[rng.between(0, lines().size() - 1)].text;
    for (std::uint64_t hits = rng.between(1, 8); hits > 0 && !line.empty(); --hits) {
      const std::size_t at = rng.between(0, line.size() - 1);
      if (rng.chance(30)) {
        line.resize(at);
      } else if (rng.chance(30)) {
        line.insert(at, line.substr(rng.between(0, line.size() - 1)));
      } else {
        line[at] = static_cast<char>(rng.next());
      }
    }
    const auto request = read_log_line(line, 1);
    if (!request) continue;
    EXPECT_GE(request->took.count(), 0);
    EXPECT_LE(request->server.size(), 100U);
  }
}

}  // namespace haproxy_log_test
}  // namespace fettle::directors::haproxy
