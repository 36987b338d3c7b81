// What users' requests say of a node whose probes fail. The group trusts these meanings.
#include <gtest/gtest.h>

#include "core/detect/requests/request_judge.h"

namespace fettle::core::probe_check_test {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

/// Three nodes behind a load balancer with a log, which is polled every 200 ms.
class ProbesFail : public testing::Test {
 protected:
  ProbesFail() {
    judge.watch(watch, now);
    for (const auto& [node, server] : watch.servers) look.servers[server] = {};
    after(seconds(1));
  }
  void probe(Outcome outcome) {
    const Sample sample{.node = "a", .probe = "live", .outcome = outcome, .at = now};
    judge.record().probed(sample, outcome);
    judge.probed("a", sample, outcome);
  }
  void begin(const std::string& node) {
    look.requests->running.push_back({.id = ++ids, .server = node, .speaks = true});
    ++look.servers.at(node).running;
  }
  void complete(const std::string& node, Duration took = milliseconds(100), bool post = true) {
    judge.ended(node, {.ending = Ending::Whole, .speaks = post, .took = took}, true, now);
  }
  void read_counters() {
    const Sample sample{.node = "a",
                        .probe = "progress",
                        .outcome = Outcome::Pass,
                        .at = now,
                        .readings = {{kHeartbeat, heartbeat}, {kRunning, 1.0}, {kMemory, 0.5}},
                        .from = From::Turn};
    judge.record().nodes.find("a")->counters.take(sample);
    judge.probed("a", sample, Outcome::Pass);
  }
  /// The nodes in `serving` complete a request at each poll.
  ServerView after(Duration length, const std::string& serving = "") {
    ServerView view;
    for (const Time end = now + length; now < end;) {
      now = now + milliseconds(200);
      for (const char node : serving) complete({node});
      if (counters_move) ++heartbeat;
      if (counters_stand || counters_move) read_counters();
      view = judge.polled(look, true, now).at("a");
    }
    return view;
  }

  DirectorWatch watch{.servers = {{"a", "a"}, {"b", "b"}, {"c", "c"}}};
  RequestJudge judge;
  DirectorLook look{.process = "7", .requests = RequestsLook{}};
  Time now{Duration(minutes(60)).count()};
  std::uint64_t ids = 0;
  bool counters_stand = false, counters_move = false;  // of the first node
  double heartbeat = 7;
};

TEST_F(ProbesFail, ThereIsEvidenceOnlyWhileTheyDo) {
  EXPECT_EQ(after(seconds(1), "abc").evidence, Evidence::None);
  probe(Outcome::Timeout);
  EXPECT_EQ(after(seconds(1), "abc").evidence, Evidence::Answers);
  probe(Outcome::Pass);
  EXPECT_EQ(after(seconds(1), "abc").evidence, Evidence::None);
}

TEST_F(ProbesFail, NoPauseIsUsualOnceItsHostHasFoundItsProcessesStuck) {
  after(seconds(10), "abc");
  after(seconds(1), "bc");
  probe(Outcome::Timeout);
  begin("a");
  ASSERT_EQ(after(seconds(1), "bc").evidence, Evidence::Answers);
  watch.stuck = {"a"};
  judge.watch(watch, now);
  EXPECT_EQ(after(seconds(1), "bc").evidence, Evidence::None);
}

TEST_F(ProbesFail, ANodeThatHangsAnswersForFiveSecondsAndThenWaits) {
  after(seconds(10), "abc");
  probe(Outcome::Timeout);
  begin("a");
  EXPECT_EQ(after(seconds(4), "bc").evidence, Evidence::Answers);
  EXPECT_EQ(after(seconds(2), "bc").evidence, Evidence::Waits);
}

// An overloaded node still works on the requests of clients that have left. If its waits before and
// after a diversion added up, it would be isolated.
TEST_F(ProbesFail, ATrialAfterADiversionBeginsANewWait) {
  watch.diverts = true;
  judge.watch(watch, now);
  after(seconds(30), "abc");
  probe(Outcome::Timeout);
  const auto wait_in_vain = [this] {
    for (int i = 0; i < 8; ++i) begin("a");
    const ServerView view = after(seconds(3), "bc");
    for (int i = 0; i < 8; ++i)
      judge.ended("a", {.ending = Ending::Left, .speaks = true, .took = seconds(3)}, true, now);
    look.requests->running.clear();
    look.servers.at("a").running = 0;
    return view;
  };
  ASSERT_EQ(wait_in_vain().suspected, DivertCause::Waiting);
  look.servers.at("a").view.diverted = true;
  ASSERT_EQ(after(seconds(5), "bc").suspected, DivertCause::None);
  look.servers.at("a").view.diverted = false;
  EXPECT_EQ(wait_in_vain().evidence, Evidence::Answers);
}

TEST_F(ProbesFail, AnUnstreamedResponseWaitsOnlyOnceTheCountersStop) {
  counters_move = true;
  after(seconds(10), "abc");
  probe(Outcome::Timeout);
  begin("a");
  EXPECT_EQ(after(minutes(3), "bc").evidence, Evidence::None);
  counters_move = false;
  counters_stand = true;
  EXPECT_EQ(after(seconds(6), "bc").evidence, Evidence::Waits);
}

TEST_F(ProbesFail, AStreamThatStopsWaitsAlthoughTheCountersMove) {
  counters_move = true;
  after(seconds(10), "abc");
  begin("a");
  for (int i = 0; i < 10; ++i) {
    look.requests->running.back().answered += 1000;
    after(milliseconds(200), "bc");
  }
  probe(Outcome::Timeout);
  EXPECT_EQ(after(seconds(6), "bc").evidence, Evidence::Waits);
}

TEST_F(ProbesFail, WithoutAPeerThatServesAWaitProvesNothing) {
  after(seconds(10), "abc");
  probe(Outcome::Timeout);
  begin("a");
  EXPECT_EQ(after(seconds(10)).evidence, Evidence::None);
}

TEST_F(ProbesFail, ANodeWithLongResponsesIsGivenThatTime) {
  begin("a");
  for (int i = 0; i < 3; ++i) {
    after(seconds(10), "bc");
    complete("a", seconds(10));
  }
  after(seconds(1), "bc");
  probe(Outcome::Timeout);
  EXPECT_EQ(after(seconds(30), "bc").evidence, Evidence::Answers);
  EXPECT_EQ(after(seconds(30), "bc").evidence, Evidence::Waits);
}

TEST_F(ProbesFail, PeersThatWaitAsLongExplainItButNotWhileNobodyIsServed) {
  after(seconds(10), "abc");
  for (const char* node : {"a", "b", "c"}) begin(node);
  probe(Outcome::Timeout);
  EXPECT_EQ(after(seconds(40)).evidence, Evidence::Answers);
  EXPECT_EQ(after(seconds(30)).evidence, Evidence::None);
}

TEST_F(ProbesFail, ANodeIsNotConvictedWhileItsPeersPausesExplainItsOwn) {
  watch.diverts = true;
  judge.watch(watch, now);
  after(seconds(10), "abc");
  for (const char* node : {"b", "c"}) begin(node);
  // Their users wait, and their canaries pass meanwhile.
  for (int i = 0; i < 20; ++i) {
    for (const char* node : {"b", "c"}) {
      judge.probed(
          node,
          {.node = node, .probe = "canary", .outcome = Outcome::Pass, .at = now, .canary = true},
          Outcome::Pass);
    }
    after(seconds(1), "a");
  }
  after(seconds(5), "abc");
  probe(Outcome::Timeout);
  for (int i = 0; i < 3; ++i) {
    begin("a");
    after(seconds(10), "bc");
  }
  const ServerView busy = after(seconds(30), "bc");
  EXPECT_EQ(busy.evidence, Evidence::Answers);
  EXPECT_EQ(busy.convicted, Conviction::None);
  counters_stand = true;
  EXPECT_EQ(after(minutes(1), "bc").convicted, Conviction::Stalled);
}

TEST_F(ProbesFail, ABusyNodeGetsTimeToPassThemAfterItsLastClientHasLeft) {
  begin("a");
  for (int i = 0; i < 3; ++i) {
    after(seconds(10), "bc");
    complete("a", seconds(10));
  }
  probe(Outcome::Timeout);
  ASSERT_EQ(after(seconds(35), "bc").evidence, Evidence::Answers);
  look.requests->running.clear();
  look.servers.at("a").running = 0;
  EXPECT_EQ(after(seconds(10), "bc").evidence, Evidence::Answers);
  EXPECT_EQ(after(seconds(25), "bc").evidence, Evidence::None);
}

TEST_F(ProbesFail, ClientsThatLeftWhileThisHostStoodStillConvictNoNode) {
  counters_stand = true;
  watch.diverts = true;
  judge.watch(watch, now);
  begin("a");
  after(seconds(10), "abc");
  now = now + seconds(30);
  for (int i = 0; i < 3; ++i)
    judge.ended("a", {.ending = Ending::Left, .speaks = true, .took = seconds(35)}, true, now);
  EXPECT_EQ(after(seconds(5), "bc").convicted, Conviction::None);
  EXPECT_EQ(after(seconds(20), "bc").convicted, Conviction::Stalled);
}

TEST_F(ProbesFail, AHangIsFoundAlsoBeyondTheEndOfAListThatIsCutOff) {
  watch.diverts = true;
  judge.watch(watch, now);
  look.requests->whole = false;
  for (auto& [name, server] : look.servers) server.running = 8000;
  EXPECT_EQ(after(seconds(10), "abc").suspected, DivertCause::None);
  EXPECT_EQ(after(seconds(2), "bc").suspected, DivertCause::Waiting);
}

TEST_F(ProbesFail, FailuresCallForAtMostTenPollsASecond) {
  int polls = 0;
  for (int i = 0; i < 2000; ++i) {
    now = now + milliseconds(1);
    judge.ended("a", {.ending = Ending::Failed, .speaks = true}, true, now);
    if (judge.take_poll_now()) ++polls;
  }
  EXPECT_EQ(polls, 20);
}

TEST_F(ProbesFail, TheQueueMovesOnceTheNewProcessServesRequestsThatHaveWaited) {
  after(seconds(10), "abc");
  probe(Outcome::Refused);
  complete("a", seconds(5));
  EXPECT_FALSE(after(seconds(1)).queue_moves) << "that was the old process";
  after(seconds(40));
  EXPECT_FALSE(after(seconds(5), "a").queue_moves) << "a probe would not wait there";
  complete("a", seconds(3));
  EXPECT_TRUE(after(seconds(1)).queue_moves);
  begin("a");
  EXPECT_FALSE(after(seconds(10), "bc").queue_moves);
}

TEST_F(ProbesFail, RequestsThatReachANewProcessBeforeAnyProbeSpeakForIt) {
  watch.bad["a"] = Outcome::Exited;
  judge.watch(watch, now);
  probe(Outcome::Refused);
  after(seconds(5));
  probe(Outcome::Pass);
  after(seconds(3));
  complete("a", seconds(4));
  EXPECT_TRUE(after(seconds(1)).queue_moves);
}

TEST_F(ProbesFail, AGetSpeaksForNobody) {
  probe(Outcome::Timeout);
  complete("a", milliseconds(1), false);
  EXPECT_EQ(after(seconds(1)).evidence, Evidence::None);
}

TEST_F(ProbesFail, AServerThatStopsPolitelyFailsThoughItFinishesItsResponses) {
  after(seconds(10), "abc");
  probe(Outcome::Refused);
  ++look.servers.at("a").counts.not_connected;
  after(seconds(1));
  complete("a", seconds(5));
  EXPECT_EQ(after(seconds(1)).evidence, Evidence::Fails);
  EXPECT_EQ(after(seconds(1), "a").evidence, Evidence::Answers) << "it serves new ones";
}

TEST_F(ProbesFail, RequestsHangAfterTheLoadBalancersTimeoutUnlessTheSpecHasOne) {
  watch.unfit["a"] = Outcome::Timeout;
  judge.watch(watch, now);
  begin("a");
  look.requests->running.back().timeout = minutes(1);
  EXPECT_EQ(after(seconds(59)).pending, Pending::Running);
  EXPECT_EQ(after(seconds(1)).pending, Pending::Hung);
  watch.hang_after = minutes(2);
  judge.watch(watch, now);
  EXPECT_EQ(after(seconds(1)).pending, Pending::Running);
}

}  // namespace fettle::core::probe_check_test
