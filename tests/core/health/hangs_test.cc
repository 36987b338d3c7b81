// Stories of canaries that time out or fail: when that proves a hang, when a node that is down may
// be restarted, and when the canary itself is at fault.
#include <gtest/gtest.h>

#include "core/health/hang_limit.h"
#include "core/repair/next/next_act.h"
#include "tests/support/waiting_fleet.h"

namespace fettle::core::hangs_test {

using std::chrono::minutes;
using std::chrono::seconds;

class WaitingAlone : public Waiting {
 protected:
  WaitingAlone() : Waiting({"a"}) {}
};

class Draining : public Waiting {};

/// Node `a` serves its users, and its probes time out as they do at its peers.
class UnderLoad : public Waiting {
 protected:
  static constexpr Question kPort{FaultClass::Reachability, From::Each};
  UnderLoad() { requests_show(Evidence::Answers); }
  void requests_show(Evidence evidence) { story.shows("m1", {{"a", {.evidence = evidence}}}); }
  void queued(const Question& question) {
    say("a", question, Verdict::Down, Outcome::Timeout, {.queued = true});
  }
};

/// The only node comes back from a crash, and its canary waits behind the requests that piled up.
class Backlog : public WaitingAlone {
 protected:
  static constexpr Question kPort{FaultClass::Reachability, From::Each};
  void crashes_and_listens() {
    say("a", kPort, Verdict::Down, Outcome::Refused);
    say("a", kCanary, Verdict::Unknown, Outcome::CannotProbe);
    say("a", kPort, Verdict::Healthy, Outcome::Pass);
  }
  void serves(bool queue_moves = true) {
    users("a", Verdict::Healthy, Outcome::Pass);
    story.shows("m1", {{"a", {.evidence = Evidence::Answers, .queue_moves = queue_moves}}});
    story.live(Duration{0});
  }
};

TEST_F(Backlog, ResponsesEndTheFaultAndOnlyALastingOverloadIsANewOne) {
  story.acts[kRestartUnit] = TaskState::Done;
  crashes_and_listens();
  const auto crash = story.node("a").incident;
  ASSERT_TRUE(crash);
  serves(false);
  ASSERT_EQ(verdict("a"), Verdict::Down) << "something in front of the engine may respond";
  serves();
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
  times_out("a");
  story.live(minutes(29));
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
  EXPECT_FALSE(story.node("a").incident);
  story.live(minutes(2));
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  EXPECT_NE(story.node("a").incident, crash);
}

TEST_F(Backlog, ResponsesOutweighAHealthPathThatWaitsButNoClosedPort) {
  crashes_and_listens();
  say("a", kPort, Verdict::Down, Outcome::Timeout);
  serves();
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
  say("a", kPort, Verdict::Down, Outcome::Refused);
  EXPECT_EQ(verdict("a"), Verdict::Down);
}

TEST_F(Backlog, ResponsesOutweighNoWrongResultEvenOfTheProcessBefore) {
  say("a", kCanary, Verdict::Down, Outcome::Nonsense);
  serves();
  EXPECT_EQ(verdict("a"), Verdict::Down);
  crashes_and_listens();
  serves();
  EXPECT_EQ(verdict("a"), Verdict::Down);
  passes("a");
  crashes_and_listens();
  serves();
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
}

TEST_F(UnderLoad, ACanaryThatWaitsInAMovingQueueNeverOutweighsResponses) {
  story.shows("m1", {{"a", {.evidence = Evidence::Answers, .queue_moves = true}}});
  times_out("a");
  story.live(minutes(30));
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  EXPECT_FALSE(is_out("a"));
}

TEST_F(UnderLoad, ANodeThatServesStaysHealthyUntilItAloneIsLate) {
  queued(kCanary);
  story.live(minutes(5));
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
  EXPECT_TRUE(story.engine.director_watches("m1").front().late.contains("a"))
      << "the load balancer must go on showing that it serves";
  times_out("a");
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  queued(kCanary);
  EXPECT_EQ(verdict("a"), Verdict::Degraded) << "peers that get worse are no good news of it";
}

TEST_F(UnderLoad, RequestsAreWatchedUntilALateCanaryIsAskedAgain) {
  const auto canary = [&](bool late) {
    story.says("m2", "a", {.question = kCanary, .grade = Verdict::Healthy, .late = late});
    story.live(minutes(1));
    return story.engine.director_watches("m1").front().late.contains("a");
  };
  EXPECT_TRUE(canary(true)) << "the next one may complete a quorum";
  EXPECT_FALSE(canary(false));
}

TEST_F(UnderLoad, ANodeThatStopsServingIsDown) {
  queued(kPort);
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
  requests_show(Evidence::Waits);
  EXPECT_EQ(verdict("a"), Verdict::Down);
}

TEST_F(UnderLoad, WhatUsersFindStillCounts) {
  queued(kPort);
  users("a", Verdict::Degraded, Outcome::Slow);
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
}

TEST_F(UnderLoad, ANodeStaysHealthyWhileItsNextCanaryIsAwaited) {
  queued(kPort);
  say("a", kCanary, Verdict::Unknown, Outcome::CannotProbe);
  say("a", kPort, Verdict::Healthy, Outcome::Pass);
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
  say("a", kCanary, Verdict::Unknown, Outcome::Nothing);  // it is full
  say("a", kCanary, Verdict::Unknown, Outcome::CannotProbe);
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
}

TEST_F(UnderLoad, ANodeHasNoRoomForThePeerThatCrawls) {
  queued(kCanary);
  users("b", Verdict::Degraded, Outcome::Crawls);
  say("b", kCanary, Verdict::Degraded, Outcome::Crawls);
  EXPECT_EQ(verdict("b"), Verdict::Degraded);
}

TEST_F(Waiting, ANodeThatCrawlsIsNoBetterForBeingOutOfTraffic) {
  users("a", Verdict::Degraded, Outcome::Crawls);
  say("a", kCanary, Verdict::Degraded, Outcome::Crawls);
  ASSERT_TRUE(is_out("a"));
  users("b", Verdict::Degraded, Outcome::Slow);
  users("a", Verdict::Unknown, Outcome::Nothing);
  EXPECT_EQ(verdict("a"), Verdict::Down);
}

TEST_F(Waiting, ANodeStaysStalledWhenACanaryFailsOnceAtAPeer) {
  times_out("a");
  requests_at("a", Pending::Running);
  story.says("m2", "b", {.question = kCanary, .grade = Verdict::Healthy, .calls = true});
  EXPECT_TRUE(is_stalled(story.node("a")));
}

TEST_F(Waiting, OneLongResponseCostsItsNodeTheTrafficAndNothingElse) {
  users("a", Verdict::Degraded, Outcome::Crawls);
  times_out("a");
  requests_at("a", Pending::Running);
  story.live(minutes(9));
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  EXPECT_TRUE(is_out("a"));
  users("a", Verdict::Unknown, Outcome::Nothing);
  passes("a");
  story.live(minutes(30));
  EXPECT_FALSE(is_out("a"));
  EXPECT_EQ(restarted(), Names{});
  EXPECT_EQ(story.heard.size(), 0U);
}

TEST_F(Waiting, LongResponsesAreNoRelapses) {
  for (int i = 0; i < 5; ++i) {
    times_out("a");
    requests_at("a", Pending::Running);
    story.live(minutes(3));
    passes("a");
    EXPECT_FALSE(is_out("a")) << i;
  }
  EXPECT_EQ(story.heard.size(), 0U);
}

TEST_F(Waiting, AtEveryNodeTakesAtMostOneOutAndRestartsNone) {
  for (const char* node : {"a", "b", "c"}) times_out(node);
  const ServerView runs{.pending = Pending::Running};
  story.shows("m1", {{"a", runs}, {"b", runs}, {"c", runs}});
  story.live(minutes(9));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
  EXPECT_EQ(restarted(), Names{});
  EXPECT_EQ(story.heard.size(), 0U);
}

TEST_F(Waiting, ThatGoesOnIsToldAfterHangAfter) {
  times_out("a");
  requests_at("a", Pending::Running);
  story.live(minutes(60));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_GE(story.heard[0].after, minutes(10));
  EXPECT_LT(story.heard[0].after, minutes(11));
  EXPECT_EQ(restarted(), Names{}) << "its response still moves";
}

TEST_F(Waiting, WithoutAUsersRequestIsAHang) {
  times_out("a");
  EXPECT_EQ(story.engine.director_watches("m1").at(0).unfit.at("a"), Outcome::Timeout);
  requests_at("a", Pending::None);
  EXPECT_EQ(verdict("a"), Verdict::Down);
  if (EngineStory::level >= kGateNoDeadEnd) story.live(minutes(2));
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(Waiting, WhileItsCountersMoveIsBehindARequestThatPassedByTheLoadBalancer) {
  say("a", kProgress, Verdict::Healthy, Outcome::Pass);
  times_out("a");
  requests_at("a", Pending::None);
  story.live(minutes(9));
  EXPECT_EQ(restarted(), Names{});
  say("a", kProgress, Verdict::Unknown, Outcome::Nothing);
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(Waiting, WithAFrozenHeartbeatIsAHang) {
  times_out("a");
  requests_at("a", Pending::Running);
  say("a", kProgress, Verdict::Degraded, Outcome::NoProgress);
  EXPECT_EQ(verdict("a"), Verdict::Degraded) << "it may read a long prompt";
  say("a", kProgress, Verdict::Degraded, Outcome::NoProgress, {.frozen = true});
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(Waiting, BehindAMovingHeartbeatIsNoCrawl) {
  users("a", Verdict::Degraded, Outcome::Crawls);
  say("a", kCanary, Verdict::Degraded, Outcome::Crawls, {.queued = true});
  requests_at("a", Pending::Running);
  story.live(minutes(9));
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  EXPECT_TRUE(is_out("a"));
  EXPECT_EQ(story.heard.size(), 0U);
}

TEST_F(WaitingAlone, IsRestartedOnceNothingHasMovedForHangAfter) {
  times_out("a");
  requests_at("a", Pending::Running);
  story.live(minutes(9));
  EXPECT_FALSE(is_out("a"));
  EXPECT_EQ(restarted(), Names{});
  requests_at("a", Pending::Hung);
  EXPECT_TRUE(story.node("a").reason.ends_with(EngineStory::level < kGateNoDeadEnd
                                                   ? "nothing has moved there for `hang_after`"
                                                   : "have stood still for too long"));
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(WaitingAlone, IsRestartedAlsoIfItsUsersStillSeemServed) {
  users("a", Verdict::Healthy, Outcome::Pass);
  times_out("a");
  requests_at("a", Pending::Hung);
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(WaitingAlone, WithoutWordOfItsRequestsHasTheWholeOfHangAfter) {
  times_out("a");
  story.live(minutes(10) - seconds(1));
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  story.live(seconds(2));
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(WaitingAlone, WhoseHealthPathTimesOutIsNotRestartedSooner) {
  story.dies("a", Outcome::Timeout);
  requests_at("a", Pending::Running);
  story.live(minutes(9));
  EXPECT_EQ(restarted(), Names{});
  EXPECT_EQ(story.held_by("a").back(), "last_answers");
  requests_at("a", Pending::Hung);
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(Draining, ANodeThatIsDownEndsItsRequestsBeforeItsRestart) {
  say("a", kCanary, Verdict::Down, Outcome::Nonsense);
  requests_at("a", Pending::Running);
  story.live(minutes(4));
  EXPECT_TRUE(is_out("a"));
  EXPECT_EQ(restarted(), Names{});
  requests_at("a", Pending::None);
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(Draining, OneFrozenRankIsDownAndHasDrainTimeout) {
  say("a", kProgress, Verdict::Degraded, Outcome::NoProgress);
  requests_at("a", Pending::Running);
  EXPECT_FALSE(is_out("a"));
  say("a", kProgress, Verdict::Degraded, Outcome::NoProgress, {.rank_frozen = true});
  EXPECT_TRUE(is_out("a")) << "although its canary passes";
  story.live(minutes(5) - seconds(1));
  EXPECT_EQ(restarted(), Names{});
  story.live(seconds(2));
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(Draining, ARankWithoutAnyUsersRequestOnlyHasAnOldGauge) {
  say("a", kProgress, Verdict::Degraded, Outcome::NoProgress);
  requests_at("a", Pending::None);
  say("a", kProgress, Verdict::Degraded, Outcome::NoProgress, {.rank_frozen = true});
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
}

TEST_F(Draining, Status503AloneBringsNoRestart) {
  const Question health{FaultClass::Reachability, From::Each};
  say("a", health, Verdict::Down, Outcome::BadStatus, {.unavailable = true});
  requests_at("a", Pending::None);
  story.live(minutes(60));
  EXPECT_TRUE(is_out("a"));
  EXPECT_EQ(restarted(), Names{});
  say("a", health, Verdict::Down, Outcome::BadStatus);
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(Draining, ANodeThatHasLoadedIsNotRestartedWhileItAwaitsItsCanary) {
  const Question health{FaultClass::Reachability, From::Each};
  say("a", health, Verdict::Down, Outcome::BadStatus, {.unavailable = true});
  say("a", kCanary, Verdict::Unknown, Outcome::CannotProbe);
  requests_at("a", Pending::None);
  say("a", health, Verdict::Healthy, Outcome::Pass);
  story.live(minutes(1));
  EXPECT_EQ(verdict("a"), Verdict::Down);
  EXPECT_EQ(restarted(), Names{});
}

TEST_F(Waiting, ALoadBalancerThatCannotBeAskedMayHaveARequestThere) {
  Spec spec = story.engine.state().spec;
  spec.services.front().traffic.hosts = {"m1", "m3"};
  story.tell(command::ApplySpec{.spec = spec, .by = "test"});
  times_out("a");
  story.shows("m3", {{"a", ServerView{.pending = Pending::Running}}});
  requests_at("a", Pending::None);
  story.loses("m3");
  story.live(minutes(9));
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  EXPECT_EQ(restarted(), Names{});
}

class Status200 : public Waiting {};

TEST_F(Status200, IsNoProofOfAGoodResponse) {
  users("a", Verdict::Healthy, Outcome::Pass);
  say("a", kCanary, Verdict::Down, Outcome::BadBody);
  EXPECT_EQ(verdict("a"), Verdict::Degraded) << "only the probe's own `pass` does not hold";
  say("a", kCanary, Verdict::Down, Outcome::BadBody, {.bad_response = true});
  EXPECT_EQ(verdict("a"), Verdict::Down);
}

TEST_F(NewFleet, ABrokenStreamDegradesANodeWhoseCanaryHasNeverPassed) {
  say("a", kCanary, Verdict::Down, Outcome::BadBody, {.bad_response = true});
  EXPECT_EQ(verdict("a"), Verdict::Healthy) << "it may only refuse the request";
  say("a", kCanary, Verdict::Down, Outcome::BadBody, {.bad_response = true, .broken_stream = true});
  story.live(minutes(30));
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  EXPECT_FALSE(is_out("a"));
  EXPECT_EQ(restarted(), Names{});
}

TEST_F(NewFleet, ANodeWithoutTheModelLeavesOnceAPeerShowsThatTheSpecIsRight) {
  say("a", kCanary, Verdict::Down, Outcome::WrongModel);
  EXPECT_FALSE(is_out("a"));
  passes("b");
  EXPECT_TRUE(is_out("a"));
}

TEST_F(NewFleet, ASilentCanaryThatHasNeverPassedCountsWhereUsersWaitToo) {
  passes("b");
  times_out("a");
  EXPECT_FALSE(is_out("a"));
  story.shows("m1", {{"a", ServerView{.evidence = Evidence::Waits, .pending = Pending::Running}}});
  story.live(seconds(1));
  EXPECT_TRUE(is_out("a"));
}

TEST_F(NewFleet, AQuestionThatNoNodeHasEverTakenGivesNoVerdict) {
  for (const char* node : {"a", "b", "c"}) say(node, kCanary, Verdict::Down, Outcome::BadStatus);
  story.live(minutes(4));
  for (const char* node : {"a", "b", "c"}) EXPECT_EQ(verdict(node), Verdict::Healthy) << node;
  EXPECT_EQ(story.heard.size(), 0U);
  story.live(minutes(2));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], "cannot check")) << story.heard[0];
  passes("b");
  EXPECT_EQ(verdict("a"), Verdict::Degraded) << "b takes it";
}

TEST_F(NewFleet, ACanaryThatDeathsFollowStopsUntilTheSpecChanges) {
  const Question port{FaultClass::Reachability, From::Each};
  say("a", port, Verdict::Down, Outcome::Refused, {.after_canary = true});
  EXPECT_FALSE(hints().stopped) << "three observers saw one death";
  say("b", port, Verdict::Down, Outcome::Refused, {.after_canary = true});
  EXPECT_TRUE(hints().stopped);
  story.live(minutes(20));
  const auto of_canary = [](const auto& message) { return says(message, "after its canary"); };
  EXPECT_TRUE(std::ranges::any_of(story.heard, of_canary));
  Spec spec = story.engine.state().spec;
  spec.services.front().min_healthy = 2;
  story.tell(command::ApplySpec{.spec = spec, .by = "test"});
  EXPECT_FALSE(hints().stopped);
  EXPECT_TRUE(story.engine.state().troubles.empty());
}

class Hints : public Waiting {};

TEST_F(Hints, ACanaryThatHasPassedIsNotStoppedByDeaths) {
  const Question port{FaultClass::Reachability, From::Each};
  for (const char* node : {"a", "b"}) {
    say(node, port, Verdict::Down, Outcome::Refused, {.after_canary = true});
  }
  EXPECT_FALSE(hints().stopped);
}

TEST_F(Hints, EveryObserverLearnsWhatUsersAskFor) {
  const auto report = [this](RequestKind kind) {
    const DirectorView view{.process = "7", .seen = Index{story.index}, .kind = kind};
    return command::ReportDirectors{"m1", {{"chat", view}}};
  };
  story.tell(report(RequestKind::Embeddings));
  EXPECT_EQ(story.effects_of<effect::WatchesChanged>().size(), 1U);
  story.tell(report(RequestKind::Unknown));
  EXPECT_EQ(hints().kind, RequestKind::Embeddings) << "the director's host was only restarted";
}

TEST_F(Hints, OneObserversFailedCanaryMakesTheOthersAsk) {
  EXPECT_FALSE(hints().in_doubt);
  story.says("m1", "a", {.question = kCanary, .grade = Verdict::Healthy, .calls = true});
  EXPECT_TRUE(hints().in_doubt);
  passes("a");
  EXPECT_FALSE(hints().in_doubt);
}

TEST_F(Hints, OnlyANodeThatIsDownOrWhoseUsersFailMayHaveAModelLoaded) {
  EXPECT_FALSE(hints().must_prove);
  users("a", Verdict::Degraded, Outcome::BadStatus);
  EXPECT_TRUE(hints().must_prove);
  users("a", Verdict::Healthy, Outcome::Pass);
  EXPECT_FALSE(hints().must_prove);
  story.dies("a");
  EXPECT_TRUE(hints().must_prove);
}

TEST_F(WaitingAlone, ItsHostConfirmsAHangByStepsBeforeACanaryTimesOut) {
  const auto limit = [&] { return hang_limit_of(story.engine.state(), "a"); };
  EXPECT_EQ(limit(), (AppliedLimit{HangLimit::Silence, minutes(10)}));
  say("a", kProgress, Verdict::Healthy, Outcome::Pass);
  EXPECT_EQ(limit(), (AppliedLimit{HangLimit::Counters, minutes(2)}));
  const AppliedLimit steps{HangLimit::Steps, seconds(75)};
  say("a", kProgress, Verdict::Degraded, Outcome::NoProgress, {.limit = steps});
  requests_at("a", Pending::Running);
  story.live(minutes(1));
  EXPECT_EQ(restarted(), Names{});
  story.says("m2", "a",
             {.question = kProcess,
              .grade = Verdict::Down,
              .outcome = Outcome::NoProgress,
              .findings = {.frozen = true}});
  EXPECT_EQ(limit(), steps);
  story.live(seconds(1));
  EXPECT_EQ(restarted().size(), 1U);
}

TEST_F(WaitingAlone, NoRestartIsAnnouncedByCountersThatConfirmNoHang) {
  say("a", kProgress, Verdict::Degraded, Outcome::NoProgress, {.limit = AppliedLimit{}});
  times_out("a");
  requests_at("a", Pending::Running);
  EXPECT_EQ(next_act(story.engine.state(), "a").key, "hang_after");
}

}  // namespace fettle::core::hangs_test
