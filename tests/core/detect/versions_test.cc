// VersionJudge: a new version beside the old one, by the requests of users.
#include "core/detect/versions.h"

#include <gtest/gtest.h>

#include "base/rng.h"

namespace fettle::core {
namespace versions_test {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

/// How a version serves: its answers take `pace` give or take a half, and of 100 `errors` fail.
struct Serving {
  Duration pace{milliseconds(400)};
  std::uint64_t errors = 0;
  std::uint64_t refusals = 0;
  std::uint64_t empty = 0;
};

/// Servers a, b and c; users ask one after the other, ten times a second.
class Versions : public testing::Test {
 protected:
  Versions() { begin_anew(); }
  void begin_anew() {
    judge = VersionJudge();
    servers = {{"a", false}, {"b", false}, {"c", false}};
    judge.watch(servers, compare, now);
  }
  void ask(const Serving& fresh) {
    std::string server;
    do {
      server = std::string(1, "abc"[rng.between(0, 2)]);
    } while (server == out);
    const Serving& how = servers[server] ? fresh : old;
    const bool fails = rng.between(1, 100) <= how.errors;
    const bool refuses = rng.between(1, 100) <= how.refusals;
    const bool empty = rng.between(1, 100) <= how.empty;
    const auto took = how.pace / 2 + how.pace / 1000 * std::int64_t(rng.between(0, 1000));
    judge.ended(server,
                {.client = rng.between(1, clients),
                 .kind = 7,
                 .ending = fails     ? Ending::Failed
                           : refuses ? Ending::Refused
                                     : Ending::Whole,
                 .speaks = true,
                 .took = Duration(took) * (server == "a" ? a_is_slower : 1),
                 .bytes = empty ? 300U : rng.between(2000, 6000)},
                now);
  }
  /// Answers whether the new version was ever found worse.
  bool serve(Duration lasts, const Serving& fresh = {}) {
    bool worse = false;
    for (const Time end = now + lasts; now < end;) {
      now = now + milliseconds(100);
      for (int i = 0; i < users; ++i) ask(fresh);
      for (const auto& [server, is_fresh] : servers) judge.serves(server, server != out, now);
      said = judge.said(now);
      worse = worse || is_worse(said);
    }
    return worse;
  }
  void change(const std::string& server) {
    servers[server] = true;
    judge.watch(servers, compare, now);
  }

  VersionJudge judge;
  CompareSpec compare{.warm_up = seconds(5)};
  std::map<std::string, bool> servers;  // and which have the new version
  std::string out;                      // of traffic
  int users = 1;                        // that ask at a time
  int a_is_slower = 1;                  // so many times, with any version
  Serving old;
  std::uint64_t clients = 20;
  Rng rng{3};
  Time now{1'000'000'000};
  Compared said = Compared::Quiet;
};

TEST_F(Versions, ThatAreAlikeAreFoundAlike) {
  for (const std::uint64_t errors : {0U, 1U, 20U}) {
    begin_anew();
    old.errors = errors;
    serve(minutes(2));
    EXPECT_EQ(said, Compared::Quiet) << "there is no new one yet";
    change("a");
    bool alike = false;
    for (int i = 0; i < 60; ++i) {
      EXPECT_FALSE(serve(seconds(5), old));
      alike = alike || said == Compared::Alike;
    }
    EXPECT_TRUE(alike) << errors << " of 100 requests fail everywhere";
  }
}

TEST_F(Versions, OneThatIsWorseIsFound) {
  const std::vector<std::pair<Serving, Compared>> ways{
      {{.errors = 20}, Compared::Fails},
      {{.refusals = 30}, Compared::Refuses},
      {{.pace = milliseconds(900)}, Compared::Slower},
      {{.empty = 70}, Compared::Shorter},
  };
  for (const auto& [way, found] : ways) {
    begin_anew();
    serve(minutes(2));
    change("a");
    serve(minutes(2), way);
    EXPECT_EQ(said, found);
  }
}

TEST_F(Versions, OneThatTurnsWorseLaterIsFoundToo) {
  serve(minutes(2));
  change("a");
  serve(minutes(3));
  ASSERT_EQ(said, Compared::Alike);
  serve(minutes(1), {.errors = 30});
  EXPECT_EQ(said, Compared::Fails);
}

TEST_F(Versions, WithoutTheOldOneItsPastIsComparedWith) {
  serve(minutes(2));
  for (const char* server : {"a", "b", "c"}) change(server);
  users = 2;
  EXPECT_FALSE(serve(minutes(2), {.pace = milliseconds(900)})) << "more users may explain that";
  serve(minutes(1), {.errors = 30});
  EXPECT_EQ(said, Compared::Fails);
}

TEST_F(Versions, WithoutTheOldOneLongerAnswersCountWhileNobodyHasMoreToDo) {
  serve(minutes(2));
  for (const char* server : {"a", "b", "c"}) change(server);
  EXPECT_FALSE(serve(minutes(2)));
  EXPECT_EQ(said, Compared::Alike);
  serve(minutes(2), {.pace = milliseconds(900)});
  EXPECT_EQ(said, Compared::Slower);
}

TEST_F(Versions, WithoutItsPastNothingIsSaid) {
  for (const char* server : {"a", "b", "c"}) change(server);
  EXPECT_FALSE(serve(minutes(5), {.errors = 10}));
  EXPECT_EQ(said, Compared::Unknown);
}

TEST_F(Versions, TheFirstAnswersDoNotCount) {
  serve(minutes(2));
  out = "a";
  change("a");
  serve(minutes(1));
  out.clear();
  EXPECT_FALSE(serve(seconds(5), {.pace = seconds(4), .errors = 50}));
  EXPECT_EQ(said, Compared::Unknown);
}

TEST_F(Versions, EachNewServerIsHeardBeforeTheyAreAlike) {
  serve(minutes(2));
  change("a");
  serve(minutes(3));
  ASSERT_EQ(said, Compared::Alike);
  change("b");
  serve(seconds(6));
  EXPECT_EQ(said, Compared::Unknown) << "b has answered for a second";
}

TEST_F(Versions, WhereNoRequestComesNothingIsHeldBack) {
  serve(minutes(2));
  now = now + seconds(1);
  change("a");
  EXPECT_EQ(judge.said(now + minutes(1)), Compared::Quiet);
}

TEST_F(Versions, AServerThatWasAlwaysSlowerIsNotWorse) {
  a_is_slower = 2;
  serve(minutes(3));
  change("a");
  EXPECT_FALSE(serve(minutes(5)));
  EXPECT_EQ(said, Compared::Alike);
}

TEST_F(Versions, FewerServersThatHaveMoreToDoAreNotWorse) {
  serve(minutes(2));
  change("a");
  change("b");
  serve(minutes(2));
  out = "c";  // the last with the old version
  EXPECT_FALSE(serve(minutes(3), {.pace = milliseconds(800)}));
}

TEST_F(Versions, WithoutTheOldOneTheyCanStillBeAlike) {
  serve(minutes(2));
  change("a");
  serve(minutes(1));
  for (const char* server : {"b", "c"}) change(server);
  serve(minutes(3));
  EXPECT_EQ(said, Compared::Alike);
}

TEST_F(Versions, OneAccidentProvesNothing) {
  serve(minutes(2));
  change("a");
  serve(minutes(2));
  EXPECT_FALSE(serve(seconds(8), {.pace = seconds(2), .errors = 80}));
  EXPECT_FALSE(serve(minutes(3)));
}

TEST_F(Versions, OneClientThatOnlyFailsProvesNothing) {
  serve(minutes(2));
  change("a");
  for (int i = 0; i < 200; ++i) {
    now = now + seconds(1);
    judge.ended("a", {.client = 99, .kind = 7, .ending = Ending::Failed, .speaks = true}, now);
  }
  EXPECT_EQ(judge.said(now + seconds(2)), Compared::Unknown);
}

TEST_F(Versions, WhatAnswersBesideABrokenEngineOutvotesNothing) {
  serve(minutes(2));
  change("a");
  for (int i = 0; i < 400; ++i) {
    now = now + milliseconds(100);
    judge.ended("a", {.client = std::uint64_t(i), .kind = 1, .ending = Ending::Whole}, now);
    if (i % 4 != 0) continue;
    judge.ended("a",
                {.client = std::uint64_t(i), .kind = 7, .ending = Ending::Failed, .speaks = true},
                now);
  }
  EXPECT_EQ(judge.said(now + seconds(2)), Compared::Fails);
}

/// Of many rollouts of a version that is alike hardly one is taken back.
TEST_F(Versions, ThatAreAlikeAreSeldomTakenForWorse) {
  constexpr int kRollouts = 3;
  old.errors = 5;
  int worse = 0;
  for (int i = 0; i < kRollouts; ++i) {
    begin_anew();
    serve(minutes(3));
    change("a");
    worse += serve(minutes(8), old) ? 1 : 0;
  }
  EXPECT_EQ(worse, 0) << "of " << kRollouts;
}

TEST_F(Versions, OneThatIsWorseIsFoundInABusyServiceToo) {
  users = 30;  // 100 requests a second at each server
  serve(seconds(20));
  change("a");
  EXPECT_TRUE(serve(seconds(40), {.refusals = 30}));
}

TEST_F(Versions, AreComparedOnlyAtAChangedServerInTrafficAfterItsWarmUp) {
  servers["a"] = true;
  judge.watch(servers, compare, now);
  judge.serves("a", false, now);
  now = now + minutes(10);
  EXPECT_FALSE(judge.is_compared("a", now));
  judge.serves("a", true, now);
  EXPECT_FALSE(judge.is_compared("a", now + compare.warm_up - seconds(1)));
  now = now + compare.warm_up;
  EXPECT_TRUE(judge.is_compared("a", now));
  EXPECT_FALSE(judge.is_compared("b", now));
  servers["a"] = false;  // the rollout has ended
  judge.watch(servers, compare, now);
  EXPECT_FALSE(judge.is_compared("a", now));
}

}  // namespace versions_test
}  // namespace fettle::core
