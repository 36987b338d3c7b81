// What requests say of a node that is suspected: stories of a director with three servers.
#include "tests/core/detect/evidence_story.h"

namespace fettle::core {
namespace evidence_test {

TEST(Evidence, OfANodeThatNobodySuspectsThereIsNone) {
  Director director;
  director.counts("a").not_connected = 5;
  director.begin(1, "a");
  director.answer(1, 10);
  EXPECT_EQ(director.look(seconds(5)), Evidence::None);
  EXPECT_FALSE(director.judge.needs_requests());
}

TEST(Evidence, ASuspicionBeginsOnceAndEndsWithTheProbeThatFailed) {
  Director director;
  EXPECT_TRUE(director.probed(Outcome::Timeout));
  EXPECT_TRUE(director.judge.suspects());
  EXPECT_TRUE(director.judge.needs_requests());
  EXPECT_FALSE(director.probed(Outcome::Timeout));
  EXPECT_FALSE(director.probed(Outcome::Pass, "port"));
  EXPECT_FALSE(director.probed(Outcome::CannotProbe));
  EXPECT_TRUE(director.judge.suspects()) << "another probe passed";
  director.probed(Outcome::Pass);
  EXPECT_FALSE(director.judge.suspects());
}

TEST(Evidence, AProbeWithNothingToSeeIsNoSuspicion) {
  Director director;
  EXPECT_FALSE(director.probed(Outcome::Nothing, "traffic"));
  EXPECT_FALSE(director.judge.suspects()) << "else what it answered before it hung would speak";
}

TEST(Evidence, AProbeThatIsSentNoMoreSuspectsNobodyForLong) {
  Director director;
  director.probed(Outcome::BadBody, "renamed");
  director.look(EvidenceJudge::kOver);
  EXPECT_TRUE(director.judge.suspects());
  director.look();
  EXPECT_FALSE(director.judge.suspects());
}

TEST(Evidence, ABadVerdictIsASuspicionTooUntilItIsGood) {
  Director director;
  director.judge.judged({{"a", Outcome::Refused}}, director.now);
  director.probed(Outcome::Refused, "port");
  director.probed(Outcome::Pass, "port");
  EXPECT_TRUE(director.judge.suspects());
  director.judge.judged({}, director.now);
  EXPECT_FALSE(director.judge.suspects());
}

TEST(Evidence, ABusyNodeSpeaksUntilItPausesFiveTimesAsLongAsBefore) {
  Director director;
  director.begin(1, "a");
  director.probed(Outcome::Timeout);
  EXPECT_EQ(director.look(), Evidence::None);
  for (int piece = 0; piece < 5; ++piece) {
    director.answer(1, 10);
    EXPECT_EQ(director.look(seconds(4)), Evidence::Answers);
  }
  EXPECT_EQ(director.look(seconds(15)), Evidence::Answers);
  EXPECT_EQ(director.look(seconds(3)), Evidence::None);
}

TEST(Evidence, ANodeThatAnsweredJustBeforeItHungIsKnownAfterFiveSeconds) {
  Director director;
  director.probed(Outcome::Timeout);
  director.begin(1, "a");
  director.begin(2, "a");
  director.look();
  director.answer(1, 10);
  EXPECT_EQ(director.look(), Evidence::Answers);
  EXPECT_EQ(director.look(seconds(5)), Evidence::None);
}

TEST(Evidence, AWholeAnswerInTheLogSpeaksAlsoWhereMostRequestsAreGivenUp) {
  Director director;
  director.probed(Outcome::Timeout);
  director.look(seconds(3));
  EndedRequest request{.ending = Ending::Left, .speaks = true, .took = seconds(1)};
  director.judge.ended("srv-a", request, director.now);
  EXPECT_EQ(director.look(), Evidence::None);
  request.ending = Ending::Whole;
  director.judge.ended("srv-a", request, director.now);
  EXPECT_EQ(director.look(), Evidence::Answers);
}

TEST(Evidence, AnEngineThatTakesSecondsForEachAnswerIsGivenThatTime) {
  Director director;
  director.begin(1, "a");
  for (int answer = 0; answer < 3; ++answer) {
    director.look(seconds(4));
    director.serve("a");
    director.serve("b");
  }
  director.look();
  director.probed(Outcome::Timeout);
  for (int second = 0; second < 18; ++second) {
    director.serve("b");
    EXPECT_EQ(director.look(seconds(1)), Evidence::Answers) << second;
  }
  director.serve("b");
  director.look(seconds(3));
  EXPECT_EQ(director.look(), Evidence::Waits);
}

/// Node `a` takes 4 s for each of three answers.
void answer_slowly(Director& director) {
  director.begin(1, "a");
  for (int answer = 0; answer < 3; ++answer) {
    director.look(seconds(4));
    director.serve("a");
  }
  director.look();
}

TEST(Evidence, ManyQuickAnswersDoNotHideThatSomeTakeLong) {
  Director director;
  answer_slowly(director);
  for (int answer = 0; answer < 1000; ++answer) {
    director.serve("a");
    director.look();
  }
  director.probed(Outcome::Timeout);
  EXPECT_EQ(director.look(seconds(15)), Evidence::Answers);
  EXPECT_NE(director.look(seconds(5)), Evidence::Answers);
}

TEST(Evidence, AnAnswerThatMovedUntilJustNowWasNoSilence) {
  Director director;
  answer_slowly(director);
  director.probed(Outcome::Timeout, "live", "b");
  director.begin(2, "a");
  for (int piece = 0; piece < 30; ++piece) {
    director.look(seconds(1));
    director.answer(2, 10);
  }
  director.look();
  director.probed(Outcome::Timeout);
  EXPECT_EQ(director.look(seconds(15)), Evidence::Answers);
}

TEST(Evidence, TimeWithoutRequestsOrUnderASuspicionIsNoRhythm) {
  Director director;
  director.probed(Outcome::Timeout);
  director.look(std::chrono::hours(1));  // nobody asks it anything
  director.serve("a");
  director.look();
  director.probed(Outcome::Pass);
  director.serve("a");
  director.look(seconds(60));
  director.probed(Outcome::Timeout);
  director.begin(1, "a");
  director.look();
  director.answer(1, 10);
  EXPECT_EQ(director.look(), Evidence::Answers);
  EXPECT_EQ(director.look(seconds(6)), Evidence::None) << "it hangs";
}

TEST(Evidence, WhileNobodyLookedNoNodeWasSilent) {
  Director director;
  director.probed(Outcome::Timeout);
  director.begin(1, "a");
  director.look();
  director.answer(1, 10);
  EXPECT_EQ(director.look(seconds(2)), Evidence::Answers);
  director.now = director.now + seconds(20);  // the host of the director stood still
  EXPECT_EQ(director.look(), Evidence::Answers);
  EXPECT_EQ(director.look(seconds(6)), Evidence::None) << "now it is silent";
}

TEST(Evidence, WhatWasAnsweredBeforeTheSuspicionDoesNotSpeak) {
  for (const bool earlier : {true, false}) {
    Director director;
    director.begin(1, "a");
    director.begin(2, "a");
    director.probed(Outcome::Timeout, "live", earlier ? "b" : "c");
    director.look();
    if (earlier) director.probed(Outcome::Pass, "live", "b");
    director.answer(1, 10);
    director.end(2);
    director.now = director.now + milliseconds(50);
    director.probed(Outcome::Timeout);
    EXPECT_EQ(director.look(seconds(2)), Evidence::None);
  }
}

TEST(Evidence, ANodeThatIsAskedNothingSpeaksByItsLastAnswerForThirtySeconds) {
  Director director;
  director.begin(1, "a");
  director.probed(Outcome::Timeout);
  director.look();
  director.answer(1, 10);
  director.look();
  director.end(1);
  EXPECT_EQ(director.look(seconds(29)), Evidence::Answers);
  EXPECT_EQ(director.look(seconds(2)), Evidence::None);
}

TEST(Evidence, ARequestThatEndsWholeSpeaksForTheNode) {
  Director director;
  director.ask_late_node();
  EXPECT_EQ(director.look(seconds(2)), Evidence::None) << "one that ends at once may be refused";
  director.end(1);
  EXPECT_EQ(director.look(), Evidence::None) << "a failure may still be counted";
  EXPECT_EQ(director.look(), Evidence::Answers);
}

TEST(Evidence, ARequestThatEndsWithAFailureDoesNot) {
  using Count = std::uint64_t ServerCounts::*;
  for (const Count count : {&ServerCounts::not_answered, &ServerCounts::broken_off,
                            &ServerCounts::given_up, &ServerCounts::refusals}) {
    for (const bool early : {true, false}) {
      Director director;
      director.ask_late_node();
      director.look();
      if (early) ++(director.counts("a").*count);  // counted just before it was gone, or after
      director.end(1);
      director.look();
      if (!early) ++(director.counts("a").*count);
      EXPECT_NE(director.look(seconds(2)), Evidence::Answers);
    }
  }
}

TEST(Evidence, AFailureIsNoAnswerHoweverLateItsRequestIsSeenToBeGone) {
  Director director;
  director.ask_late_node();
  director.look();
  const auto requests = std::exchange(director.seen.requests, std::nullopt);  // a long table
  ++director.counts("a").given_up;
  director.look(seconds(3));
  director.seen.requests = requests;
  director.end(1);
  director.look();
  EXPECT_NE(director.look(), Evidence::Answers);
}

TEST(Evidence, AGetSpeaksForNobody) {
  Director director;
  director.probed(Outcome::Timeout);
  director.look();
  director.begin(1, "a", false);
  director.look();
  director.answer(1, 500);
  EXPECT_EQ(director.look(), Evidence::None);
  director.end(1);
  EXPECT_EQ(director.look(seconds(1)), Evidence::None);
}

TEST(Evidence, FailedRepeatedAndMovedRequestsAndAFailedCheckSpeakAgainstTheNode) {
  using Count = std::uint64_t ServerCounts::*;
  for (const Count count : {&ServerCounts::not_connected, &ServerCounts::not_answered,
                            &ServerCounts::repeated, &ServerCounts::moved}) {
    Director director;
    director.probed(Outcome::Refused);
    EXPECT_EQ(director.look(), Evidence::None);
    ++(director.counts("a").*count);
    EXPECT_EQ(director.look(), Evidence::Fails);
    EXPECT_EQ(director.look(seconds(60)), Evidence::Fails);
  }
  Director director;
  director.probed(Outcome::Refused);
  director.at("a").check_fails = true;
  EXPECT_EQ(director.look(), Evidence::Fails);
}

TEST(Evidence, OneThatWasSentAfterAFailureAndAnsweredOutweighsIt) {
  Director director;
  director.probed(Outcome::Timeout);
  ++director.counts("a").repeated;
  EXPECT_EQ(director.look(), Evidence::Fails);
  director.begin(1, "a");
  director.answer(1, 10);
  EXPECT_EQ(director.look(), Evidence::Answers);
  EXPECT_EQ(director.look(seconds(31)), Evidence::None);
}

TEST(Evidence, AServerThatStopsPolitelyFinishesItsAnswersAndTakesNoNewOnes) {
  Director director;
  director.begin(1, "a");
  director.probed(Outcome::Refused, "port");
  director.look();
  director.answer(1, 10);
  EXPECT_EQ(director.look(), Evidence::Answers);
  ++director.counts("a").moved;
  director.answer(1, 10);
  EXPECT_EQ(director.look(), Evidence::Fails);
}

TEST(Evidence, WhatDiesAfterItWasSlowIsASuspicionOfItsOwn) {
  Director director;
  director.begin(1, "a");
  director.probed(Outcome::Timeout);
  director.look();
  director.answer(1, 10);
  ASSERT_EQ(director.look(), Evidence::Answers);
  EXPECT_TRUE(director.probed(Outcome::Refused, "port"));
  ++director.counts("a").not_connected;
  EXPECT_EQ(director.look(), Evidence::Fails);
}

TEST(Evidence, OfANodeThatWasHardlyAskedOneLongAnswerTellsLittle) {
  Director director;
  director.ask_late_node();
  for (int second = 0; second < 10; ++second) {
    director.serve("b");
    EXPECT_EQ(director.look(seconds(1)), Evidence::None) << second;
  }
  EXPECT_EQ(director.look(seconds(1)), Evidence::Waits);
}

TEST(Evidence, ARequestWaitsThreeTimesAsLongAsItsPeersTake) {
  Director director;
  director.serve_on("a");
  director.ask_late_node();
  director.begin(2, "b");
  director.look(milliseconds(1800));
  director.answer(2, 10);
  EXPECT_EQ(director.look(seconds(4)), Evidence::None) << "6 s, and b took 2 s";
  EXPECT_EQ(director.look(seconds(1)), Evidence::Waits);
  EXPECT_EQ(director.look(seconds(60)), Evidence::Waits) << "until something is answered";
  director.answer(1, 10);
  EXPECT_EQ(director.look(), Evidence::Answers);
}

TEST(Evidence, ARequestWaitsAtLeastASecondHoweverQuickThePeersAre) {
  Director director;
  director.serve_on("a");
  director.ask_late_node();
  director.serve("b");
  EXPECT_EQ(director.look(seconds(1)), Evidence::None);
  EXPECT_EQ(director.look(milliseconds(400)), Evidence::Waits);
}

TEST(Evidence, WhereEveryPeerLetsRequestsWaitNobodyIsToldApart) {
  Director director;
  director.serve("b");
  director.probed(Outcome::Timeout);
  for (std::uint64_t id = 1; const char* node : {"a", "b", "c"}) director.begin(id++, node);
  EXPECT_EQ(director.look(seconds(9)), Evidence::None);
}

TEST(Evidence, WithoutAPeerThatAnswersThereIsNothingToCompare) {
  Director director;
  for (const char* node : {"a", "b", "c"}) director.probed(Outcome::Timeout, "live", node);
  director.begin(1, "a");
  director.serve("b");
  EXPECT_EQ(director.look(seconds(30)), Evidence::None);
}

TEST(Evidence, ANewProcessOfTheDirectorProvesNothingByItsCountersAndItsMissingRequests) {
  Director director;
  director.counts("a") = {.not_connected = 3, .given_up = 9};
  director.look();
  director.ask_late_node();
  director.look();
  director.seen.process = "8";
  director.end(1);
  director.counts("a") = {};
  EXPECT_EQ(director.look(seconds(2)), Evidence::None);
}

TEST(Evidence, WhatALongTableDidNotShowHasNotEnded) {
  Director director;
  director.ask_late_node();
  director.look();
  director.end(1);
  director.seen.requests->whole = false;
  EXPECT_EQ(director.look(seconds(2)), Evidence::None);
}

TEST(Evidence, RequestsAreOnlyAskedForWhileTheyMayTellSomething) {
  Director director;
  director.probed(Outcome::Timeout);
  EXPECT_TRUE(director.judge.needs_requests());
  director.look();
  EXPECT_FALSE(director.judge.needs_requests()) << "it has none";
  director.begin(1, "a");
  director.look();
  EXPECT_TRUE(director.judge.needs_requests());
  director.probed(Outcome::Refused, "port");
  ++director.counts("a").not_connected;
  director.look();
  EXPECT_FALSE(director.judge.needs_requests()) << "it refuses, and requests failed";
}

TEST(Evidence, ANodeIsIdleOnceNoProcessOfTheDirectorHasARequestThere) {
  Director director;
  const auto idle = [&] {
    return director.judge.take(director.seen, director.now, false).at("a").idle;
  };
  EXPECT_FALSE(idle()) << "it is in service";
  director.at("a").view.admin = ServerAdmin::Maint;
  director.at("a").running = 1;
  EXPECT_FALSE(idle());
  director.at("a").running = 0;
  director.seen.older_runs = true;
  EXPECT_FALSE(idle()) << "after a reload the old process still ends its answers";
  director.seen.older_runs = false;
  EXPECT_TRUE(idle());
}

TEST(Evidence, ABackupThatIsNoNodeTakesOverOnlyIfItCould) {
  Director director;
  EXPECT_FALSE(director.judge.has_backup(director.seen));
  ServerLook& sorry = director.seen.servers["sorry"];
  sorry.view.backup = true;
  EXPECT_TRUE(director.judge.has_backup(director.seen));
  sorry.check_fails = true;
  EXPECT_FALSE(director.judge.has_backup(director.seen));
  director.seen.servers["srv-a"].view.backup = true;
  EXPECT_FALSE(director.judge.has_backup(director.seen)) << "it is a node itself";
}

TEST(Evidence, AServerThatTheDirectorLacksHasNoView) {
  Director director;
  director.seen.servers.erase("srv-a");
  EXPECT_FALSE(director.judge.take(director.seen, director.now, false).contains("a"));
}

}  // namespace evidence_test
}  // namespace fettle::core
