// What a director's host makes of its requests and probes for the proof of a hang, and of the
// kinds of request in its log.
#include "core/detect/requests/pending.h"

#include <gtest/gtest.h>

#include "core/detect/activity/assess_requests.h"
#include "core/detect/usual_kind.h"

namespace fettle::core::pending_test {

using std::chrono::minutes;
using std::chrono::seconds;

/// One node, whose verdict is bad from the start.
class Sick {
 public:
  explicit Sick(Outcome cause, Duration hang_after = kHangAfter) {
    record.balancer.pauses.hang_after = hang_after;
    requests.judged(cause, now);
  }
  Pending look(bool runs, Duration later = seconds(1)) {
    now = now + later;
    ServerView view;
    if (moved != Time{})
      record.balancer.progress.ended({.ending = Ending::Whole, .speaks = true}, moved);
    RequestPauses& pauses = record.balancer.pauses;
    pauses.in_all = seconds_in(now - std::min(now, last_work));
    pauses.stands_since = stands_since;
    pauses.is_singled_out = true;
    pauses.given_up_after = clients_give_up ? minutes(2) : minutes(0);
    pauses.missed_at = missed;
    requests.describe({.at = now, .runs = runs, .has_peers = has_peers}, view);
    return view.pending;
  }
  void probe(Outcome outcome, Duration took, From from = From::Turn) {
    record.probes.count(
        {.node = "a", .probe = "p", .at = now + -took, .latency = took, .from = from}, outcome);
  }

  WorkRecord record;
  PendingRequests requests{record};
  Time moved, missed;
  Time stands_since = kNever;
  Time last_work = kNever;
  bool clients_give_up = false;
  bool has_peers = false;
  Time now{Duration(minutes(60)).count()};
};

TEST(PendingRequests, ACanaryThatWaitedBehindAResponseProvesNothingOnceThatHasEnded) {
  Sick node(Outcome::Timeout);
  EXPECT_EQ(node.look(true), Pending::Running);
  node.probe(Outcome::Timeout, seconds(10));
  EXPECT_EQ(node.look(false, seconds(30)), Pending::Running);
  node.probe(Outcome::Timeout, seconds(10), From::Director);
  EXPECT_EQ(node.look(false), Pending::Running) << "that is of the requests before";
  node.probe(Outcome::Timeout, seconds(10));
  EXPECT_EQ(node.look(false), Pending::None);
}

TEST(PendingRequests, ACanaryThatCameLateDoesNotPostponeHangAfter) {
  Sick node(Outcome::Timeout);
  node.last_work = node.now - minutes(6);
  EXPECT_EQ(node.look(true, minutes(4) - seconds(1)), Pending::Running);
  EXPECT_EQ(node.look(true), Pending::Hung);
}

TEST(PendingRequests, HangAfterGoesOnWhenTheCanaryConfirmsCountersThatStand) {
  Sick node(Outcome::NoProgress);
  EXPECT_EQ(node.look(true, minutes(8)), Pending::Running);
  node.requests.judged(Outcome::Timeout, node.now);
  EXPECT_EQ(node.look(true, minutes(2)), Pending::Hung);
}

TEST(PendingRequests, ANodeHasTimeToDropTheWorkOfAClientThatGaveUp) {
  for (const bool served : {false, true}) {
    Sick node(Outcome::Timeout);
    node.look(true);
    if (served) node.moved = node.now;
    node.look(false, seconds(11));
    node.probe(Outcome::Timeout, seconds(10));
    EXPECT_EQ(node.look(false), served ? Pending::None : Pending::Running);
  }
}

TEST(PendingRequests, ItHasThatTimeAlsoIfNoPollSawTheRequest) {
  Sick node(Outcome::Timeout);
  node.requests.left_between_polls(node.now);
  node.look(false, seconds(11));
  node.probe(Outcome::Timeout, seconds(10));
  EXPECT_EQ(node.look(false), Pending::Running);
}

TEST(PendingRequests, TheLastClientThatGivesUpProvesNoHangUntilALaterCanaryHasTimedOut) {
  Sick node(Outcome::Timeout);
  node.stands_since = node.now;
  node.look(true, seconds(135));
  node.probe(Outcome::Timeout, minutes(1));
  node.clients_give_up = true;
  EXPECT_EQ(node.look(false), Pending::Running);
  EXPECT_EQ(node.look(true, minutes(1)), Pending::Running);
  node.probe(Outcome::Timeout, minutes(1));
  EXPECT_EQ(node.look(true, minutes(1)), Pending::Running) << "it began before the node was free";
  node.probe(Outcome::Timeout, minutes(1));
  EXPECT_EQ(node.look(true), Pending::Hung);
}

TEST(PendingRequests, WithoutACanaryClientsThatGiveUpProveAHangOnceTheNodeHadItsTime) {
  Sick node(Outcome::NoProgress);
  node.stands_since = node.now;
  node.look(true, seconds(135));
  node.clients_give_up = true;
  EXPECT_EQ(node.look(false, kDropsWorkWithin), Pending::Running);
  EXPECT_EQ(node.look(false), Pending::Hung);
}

TEST(PendingRequests, ThatStandStillWhileTheCanaryCrawlsAreHungAfterHangAfter) {
  Sick node(Outcome::Crawls);
  EXPECT_EQ(node.look(true, kHangAfter - seconds(1)), Pending::Running);
  EXPECT_EQ(node.look(true), Pending::Hung);
}

TEST(PendingRequests, ANewProcessIsNeitherHungNorConfirmedByEarlierProbes) {
  Sick node(Outcome::Timeout);
  node.probe(Outcome::Timeout, minutes(1));
  ASSERT_EQ(node.look(true, kHangAfter), Pending::Hung);
  node.requests.restarted(node.now);
  EXPECT_EQ(node.look(false), Pending::Running);
  EXPECT_EQ(node.look(true), Pending::Running);
}

TEST(PendingRequests, ANodeWithPeersWorksOffItsQueueBeforeItIsCalledHung) {
  Sick node(Outcome::Timeout);
  node.stands_since = node.now;
  node.clients_give_up = node.has_peers = true;
  node.probe(Outcome::Timeout, minutes(1));
  node.look(true, minutes(3));
  node.probe(Outcome::Timeout, minutes(1));
  EXPECT_EQ(node.look(false), Pending::Running);
  node.look(false, minutes(2));
  node.probe(Outcome::Timeout, minutes(1));
  EXPECT_EQ(node.look(false), Pending::Hung);
  EXPECT_EQ(node.look(true), Pending::Hung) << "the proof lasts";
}

TEST(PendingRequests, HangAfterDoesNotEndWhileANodeDropsItsWork) {
  Sick node(Outcome::Timeout, seconds(60));
  node.probe(Outcome::Timeout, seconds(0));
  node.look(true, seconds(59));
  EXPECT_EQ(node.look(false, seconds(5)), Pending::Running);
}

TEST(PendingRequests, ACanaryThatPassesBetweenAClientsRetriesEndsTheSilence) {
  Sick node(Outcome::Timeout);
  for (int attempt = 0; attempt < 3; ++attempt) {
    EXPECT_EQ(node.look(true, minutes(5)), Pending::Running) << attempt;
    node.probe(Outcome::Timeout, minutes(1));
    node.probe(Outcome::Pass, seconds(1));
  }
}

TEST(PendingRequests, AHostThatIsNoObserverLeavesTheOthersTimeToAskAgain) {
  Sick node(Outcome::Timeout);
  EXPECT_EQ(node.look(true), Pending::Running);
  EXPECT_EQ(node.look(false, seconds(119)), Pending::Running);
  EXPECT_EQ(node.look(false), Pending::None);
}

TEST(PendingRequests, AreNotKnownWhileTheDirectorShowsOnlyAPartOfThem) {
  Sick node(Outcome::Timeout);
  node.missed = node.now;
  EXPECT_EQ(node.look(true), Pending::Unknown);
  node.moved = node.now;
  EXPECT_EQ(node.look(true), Pending::Running);
}

TEST(PendingRequests, ANodeWithErrorsOnlyHasToEndItsRequests) {
  Sick node(Outcome::BadStatus);
  node.probe(Outcome::BadStatus, seconds(1));
  EXPECT_EQ(node.look(true, minutes(30)), Pending::Running);
  EXPECT_EQ(node.look(false), Pending::None);
}

TEST(PendingRequests, HangAfterBeginsAnewWithEachMove) {
  Sick node(Outcome::Timeout, seconds(20));

  EXPECT_EQ(node.look(true, seconds(19)), Pending::Running);
  node.moved = node.now;
  EXPECT_EQ(node.look(true, seconds(19)), Pending::Running);
  node.missed = node.now;
  EXPECT_EQ(node.look(true, seconds(19)), Pending::Running);
  EXPECT_EQ(node.look(true), Pending::Hung);
}

TEST(UsualKind, FollowsMostRequestsThatWereAnsweredAndDoesNotFlap) {
  UsualKind usual;
  usual.ended({.ending = Ending::Refused, .asks = RequestKind::Rerank});
  EXPECT_EQ(usual.kind(), RequestKind::Unknown);
  const auto answered = [&](RequestKind kind, int count) {
    for (int i = 0; i < count; ++i) usual.ended({.ending = Ending::Whole, .asks = kind});
  };
  for (int round = 0; round < 20; ++round) {
    answered(RequestKind::Chat, 5);
    answered(RequestKind::Embeddings, 8);
    EXPECT_EQ(usual.kind(), RequestKind::Chat);
  }
  answered(RequestKind::Embeddings, 64);
  EXPECT_EQ(usual.kind(), RequestKind::Embeddings);
}

}  // namespace fettle::core::pending_test
