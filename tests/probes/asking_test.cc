// Probes that ask an engine something: a canary, and its own counters. Against peers that answer
// well, badly, or without end.
#include "tests/probes/asking.h"

#include <gtest/gtest.h>

#include "base/rng.h"
#include "probes/counters.h"

namespace fettle::probes {
namespace asking_test {

using Wanted = std::map<std::string, std::vector<std::string>>;

using core::Outcome;
using std::chrono::milliseconds;
using std::chrono::seconds;

const std::string kModels = http(R"({"object":"list","data":[{"id":"qwen"},{"id":"lora"}]})");
const std::string kAnswer =
    http(R"({"model":"qwen","choices":[{"text":"7 4 1","finish_reason":"length"}]})");

TEST_F(Asking, ACanaryAsksTheModelThatIsThereAndReadsItsWords) {
  BadServer server(answers({kModels, kAnswer, kAnswer}));
  const Look seen = look(server, "inference");
  EXPECT_EQ(seen.outcome, Outcome::Pass) << seen.detail;
  EXPECT_EQ(seen.readings.at("text"), core::Value(std::string("7 4 1")));
  EXPECT_EQ(seen.readings.at("model"), core::Value(std::string("qwen")));
}

TEST_F(Asking, AnotherModelThanDeclaredIsFoundBeforeAQuestion) {
  BadServer server(answers({kModels}));
  const Look seen = look(server, "inference", {}, {"llama"});
  EXPECT_EQ(seen.outcome, Outcome::WrongModel);
  EXPECT_EQ(seen.detail, "it serves qwen, lora");
  EXPECT_EQ(seen.host.text, "it serves qwen, lora, but `model.id` is llama");
  EXPECT_EQ(server.requests(), 1);
}

TEST_F(Asking, AnotherRevisionThanDeclaredIsFoundBeforeAQuestion) {
  const core::Options where{{"revision.path", std::string("/info")},
                            {"revision.json", std::string("/sha")}};
  const core::ModelSpec model{.id = "qwen", .revision = "7ae5"};
  const auto sees = [&](const std::string& page) {
    BadServer server(answers({kModels, page, kAnswer, kAnswer}));
    return look(server, "inference", where, model);
  };
  const Look same = sees(http(R"({"sha":"7ae5"})"));
  EXPECT_EQ(same.outcome, Outcome::Pass);
  EXPECT_EQ(same.readings.at("revision"), core::Value(std::string("7ae5")));
  const Look other = sees(http(R"({"sha":"7ae6"})"));
  EXPECT_EQ(other.outcome, Outcome::WrongModel);
  EXPECT_EQ(other.detail, "it serves revision 7ae6");
  EXPECT_EQ(other.host.text, "it serves revision 7ae6, but `model.revision` is 7ae5");
  EXPECT_EQ(other.readings.at("revision"), core::Value(std::string("7ae6")));
  for (const std::string& page : {http("{}"), http(R"({"sha":null})"), http("no JSON"),
                                  http(R"({"sha":"7ae5"})", "404 Not Found")}) {
    const Look seen = sees(page);
    EXPECT_EQ(seen.outcome, Outcome::Pass) << "a hang must be seen all the same";
    EXPECT_EQ(seen.detail, "not there: a revision at /info");
  }
  BadServer server(answers({kModels, kAnswer, kAnswer}));
  EXPECT_EQ(look(server, "inference", {}, model).detail, "") << "another canary reads it";
}

TEST_F(Asking, KeepAlivesDoNotHideAnAnswerThatStandsStill) {
  BadServer server([](BadServer::Peer& peer, int) {
    if (!peer.hear() || !peer.say(kModels) || !peer.hear()) return;
    peer.say("HTTP/1.1 200 OK\r\n\r\ndata: {\"choices\":[{\"text\":\"7\"}]}\n\n");
    for (int i = 0; i < 100; ++i) {
      if (!peer.say(": ping\n\n")) return;
      std::this_thread::sleep_for(milliseconds(20));
    }
  });
  EXPECT_EQ(look(server, "inference").outcome, Outcome::Crawls);
}

TEST_F(Asking, AnEngineWithoutAListOfModelsIsAskedAllTheSame) {
  BadServer server(answers({http("", "404 Not Found"), kAnswer, kAnswer}));
  const Look seen = look(server, "inference", {}, {"llama"});
  EXPECT_EQ(seen.outcome, Outcome::Pass) << seen.detail;
}

TEST_F(Asking, AHungEngineListsItsModelsAndAnswersNothing) {
  BadServer server(answers({kModels}));
  EXPECT_EQ(look(server, "inference").outcome, Outcome::Timeout);
}

TEST_F(Asking, AnAnswerThatStopsAfterItsFirstWordCrawls) {
  BadServer server(
      answers({kModels, "HTTP/1.1 200 OK\r\n\r\ndata: {\"choices\":[{\"text\":\"7\"}]}\n\n"}));
  EXPECT_EQ(look(server, "inference").outcome, Outcome::Crawls);
}

TEST_F(Asking, WhatOnlyFailsAsAWholeIsFoundToo) {
  const std::string cut = "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{";
  BadServer server([&](BadServer::Peer& peer, int) {
    for (const std::string& answer : {kModels, kAnswer, cut}) {
      if (!peer.hear() || !peer.say(answer)) return;
    }
  });
  EXPECT_EQ(look(server, "inference").outcome, Outcome::BadBody);
}

TEST_F(Asking, AMissingSecretIsNotTheNodesFault) {
  BadServer server(answers({kModels, kAnswer, kAnswer}));
  const core::AccessSpec none{.auth = {core::AuthType::Bearer, "", "other"}};
  const Look seen = look(server, "inference", {}, {}, none);
  EXPECT_EQ(seen.outcome, Outcome::CannotProbe);
  EXPECT_EQ(seen.detail, "there is no secret other");
  EXPECT_EQ(server.requests(), 1) << "the list of models is open";
  EXPECT_EQ(
      look(server, "inference", {}, {}, {.auth = {core::AuthType::Bearer, "", "key"}}).outcome,
      Outcome::Pass);
}

const core::Options kNames{{"heartbeat", std::vector<std::string>{"steps_total", "more_total"}},
                           {"running", std::vector<std::string>{"running"}}};

TEST_F(Asking, TheCountersOfAnEngineAreReadings) {
  BadServer server(
      answers({http("# TYPE steps_total counter\nsteps_total{a=\"x y} 9\"} 5\n"
                    "steps_total{a=\"b\"} 2 1700000000\nrunning 3\nother 9\n")}));
  const Look seen = look(server, "engine", kNames);
  EXPECT_EQ(seen.outcome, Outcome::Pass);
  EXPECT_EQ(seen.readings, (core::Values{{"heartbeat", 7.0}, {"running", 3.0}}));
}

TEST_F(Asking, WithoutCountersThereIsNothingToSee) {
  for (const std::string& answer : {http("", "404 Not Found"), http("", "501 Not Implemented"),
                                    http("other 9\n"), http(""), std::string("")}) {
    BadServer server(answers({answer}));
    EXPECT_EQ(look(server, "engine", kNames).outcome, Outcome::Nothing);
  }
}

TEST(CountersText, LabelsChooseLines) {
  Counters counters(Wanted{{"errors", {"requests{code=\"500\"}"}}, {"all", {"requests"}}});
  counters.take(
      "requests{code=\"500\",path=\"/a b} 1\",} 3\nrequests{path=\"/\",code=\"500\"} 4\n");
  counters.take("requests{code=\"5000\"} 10\nrequests 20\nrequests_more{code=\"500\"} 40");
  EXPECT_EQ(counters.found(), (std::map<std::string, double>{{"errors", 7.0}, {"all", 37.0}}));
}

TEST(CountersText, AHistogramTellsTheHighestBoundThatWasExceeded) {
  const auto exceeded = [](const std::string& text) {
    Counters counters(Wanted{{Counters::kBuckets, {"b"}}});
    counters.take(text);
    EXPECT_TRUE(counters.found().empty());
    return counters.exceeded();
  };
  EXPECT_EQ(exceeded("b{le=\"+Inf\"} 3\nb{le=\"1e+03\"} 2\nb{le=\"2000.0\"} 3\n"), 1000.0);
  EXPECT_EQ(exceeded("b{le=\"10\"} 0\nb{le=\"+Inf\"} 0\n"), 0.0);
  EXPECT_FALSE(exceeded("other 1\n"));
  EXPECT_FALSE(exceeded("b{le=\"10\"} NaN\nb{le=\"+Inf\"} 1\n"));
}

TEST(CountersText, EachRankIsAlsoReadApart) {
  const auto ranks_of = [](const std::string& text) {
    Counters counters(Wanted{{"beat", {"steps"}}});
    counters.take(text);
    counters.found();
    return counters.ranks();
  };
  EXPECT_EQ(ranks_of("steps{engine=\"0\",model=\"a\"} 3\nsteps{engine=\"0\",model=\"b\"} 1\n"
                     "steps{engine=\"1\"} 9\n"),
            (std::map<std::string, core::Values>{{"0", {{"beat", 4.0}}}, {"1", {{"beat", 9.0}}}}));
  EXPECT_TRUE(ranks_of("steps{mode=\"prefill\"} 3\nsteps{mode=\"decode\"} 1\n").empty());
  std::string many;
  for (int i = 0; i < 1000; ++i) many += "steps{dp_rank=\"" + std::to_string(i) + "\"} 1\n";
  EXPECT_TRUE(ranks_of(many).empty());
}

TEST(CountersText, ALineBeyondTheBoundIsNotReadAsASmallerNumber) {
  const auto found_in = [](std::size_t line_bytes) {
    const std::string end = "\"} 123456";
    std::string line = "queue{m=\"";
    line.resize(line_bytes - end.size(), 'x');
    Counters counters(Wanted{{"queue", {"queue"}}});
    counters.take(line + end + "\n");
    return counters.found();
  };
  EXPECT_EQ(found_in(Counters::kLineMax), (std::map<std::string, double>{{"queue", 123456.0}}));
  EXPECT_TRUE(found_in(Counters::kLineMax + 3).empty());
}

TEST(CountersText, ASumWithAPartThatIsNoNumberIsNotKnown) {
  for (const char* part : {"NaN", "+Inf", "-Inf", "x", "", "1e999", "5x"}) {
    Counters counters(Wanted{{"queue", {"queue"}}});
    counters.take("queue{m=\"a\"} 3\nqueue{m=\"b\"} " + std::string(part) + "\nqueue{m=\"c\"} 4\n");
    EXPECT_EQ(counters.found(), (std::map<std::string, double>{})) << part;
  }
}

/// Whatever is sent, in whatever parts, it is read alike.
TEST(CountersText, AnyBytesInAnyPartsAreReadAlike) {
  const std::string text = "# TYPE a counter\na{x=\"y\\\"}\",b=\"\"} 1.5 1700000000\na 2\n";
  Rng rng(5);
  int known = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes = text;
    for (std::uint64_t changes = rng.between(0, 3); changes > 0; --changes) {
      bytes[rng.between(0, bytes.size() - 1)] = "a{}\"=,\\ \n0\xff"[rng.between(0, 10)];
    }
    Counters whole(Wanted{{"a", {"a"}}});
    Counters parts(Wanted{{"a", {"a"}}});
    whole.take(bytes);
    const std::size_t cut = rng.between(0, bytes.size());
    parts.take(std::string_view(bytes).substr(0, cut));
    parts.take(std::string_view(bytes).substr(cut));
    const auto found = whole.found();
    ASSERT_EQ(found, parts.found()) << bytes;
    known += found.empty() ? 0 : 1;
  }
  EXPECT_GT(known, 1000);
}

TEST(CountersText, NumbersThatAreNoneAndLinesWithoutEndAreLeftOut) {
  Counters counters(Wanted{{"one", {"one"}}, {"two", {"two"}}});
  counters.take("one NaN\none +Inf\none\none{\none{a=\"\\\"} 4\none 1e400\none x\n");
  counters.take("one{a=\"" + std::string(100'000, 'x') + "\"} 5\ntwo 6");
  EXPECT_EQ(counters.found(), (std::map<std::string, double>{{"two", 6.0}}));
}

/// What a peer may do after it has heard a request.
struct Peer {
  const char* name;
  BadServer::Treat treat;
};

BadServer::Treat endlessly(std::string head, std::string part) {
  return [head = std::move(head), part = std::move(part)](BadServer::Peer& peer, int) {
    if (!peer.hear() || !peer.say(head)) return;
    while (peer.say(part)) {
    }
  };
}
BadServer::Treat once(std::string answer) {
  return [answer = std::move(answer)](BadServer::Peer& peer, int) {
    if (peer.hear()) peer.say(answer);
  };
}

TEST_F(Asking, NoPeerGetsMoreThanOneOutcomeInTimeOrMuchOfOurMemory) {
  const std::string chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
  const std::string words = "data: {\"choices\":[{\"text\":\"7\"}]}\n\n";
  const std::string stream = "HTTP/1.1 200 OK\r\n\r\n";
  const std::vector<Peer> peers{
      {"headers without end", endlessly("HTTP/1.1 200 OK\r\n", "X-One: more\r\n")},
      {"a header of blanks", endlessly("HTTP/1.1 200 OK\r\nX:", std::string(65536, ' '))},
      {"the size of a chunk without end", endlessly(chunked + "4;", std::string(65536, 'x'))},
      {"chunks without end", endlessly(chunked, "4\r\nmore\r\n")},
      {"a gigabyte of metrics", endlessly(stream, std::string(65536, 'x') + " 1\n")},
      {"a stream without end", endlessly(stream, words)},
      {"a line without end", endlessly(stream, std::string(65536, '['))},
      {"gzip that nobody asked for",
       endlessly("HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\n\r\n", "\x1f\x8b\x08")},
      {"TLS", endlessly("\x16\x03\x01", std::string(512, '\xff'))},
      {"a byte now and then",
       [](BadServer::Peer& peer, int) {
         if (!peer.hear() || !peer.say("HTTP/1.1 200 OK\r\n\r\n")) return;
         while (peer.say("d")) std::this_thread::sleep_for(milliseconds(20));
       }},
      {"the end after nothing", once("")},
      {"the end in the status", once("HTTP/1.1 20")},
      {"the end in the headers", once("HTTP/1.1 200 OK\r\nX-On")},
      {"the end in a chunk", once(chunked + "40\r\n" + words)},
      {"the end before the length", once("HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n" + words)},
      {"no UTF-8", once(http("\xff\xfe\xfd"))}};
  for (const auto& [name, treat] : peers) {
    for (const char* kind : {"engine", "inference", "metrics", "http"}) {
      SCOPED_TRACE(std::string(kind) + ", " + name);
      BadServer server(treat);
      core::Options options = kNames;
      options["metrics"] = core::Texts{{"steps", "steps_total"}};
      options["json"] = core::Texts{{"state", "/state"}};
      options["request.path"] = std::string("/generate");  // no list of models before it
      const Look seen = look(server, kind, options);
      EXPECT_NE(seen.outcome, Outcome::Pass);
      EXPECT_LE(seen.detail.size(), kDetailBytesMax);
      EXPECT_LT(server.said(), std::size_t{24} << 20U);
    }
  }
}

}  // namespace asking_test
}  // namespace fettle::probes
