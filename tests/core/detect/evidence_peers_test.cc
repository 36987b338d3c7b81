// Load or a fault? Stories of a node that is silent while its peers are late, too.
#include "tests/core/detect/evidence_story.h"

namespace fettle::core {
namespace evidence_peers_test {

/// The director's log tells of an answer to a user.
void tell(Director& director, const std::string& node) {
  const EndedRequest whole{.ending = Ending::Whole, .speaks = true, .took = seconds(9)};
  director.judge.ended("srv-" + node, whole, director.now);
  director.logged = true;
}

/// Each node has a request, answers one more, and is late for its probe.
void rush(Director& director) {
  std::uint64_t id = 0;
  for (const char* node : {"a", "b", "c"}) {
    director.begin(++id, node);
    director.probed(Outcome::Timeout, "live", node);
    tell(director, node);
  }
}

TEST(EvidenceOfPeers, AmongPeersThatAreAsLateANodeIsSilentOnceEachGaveTwentyAnswers) {
  Director director;
  rush(director);
  for (int i = 0; i < 18; ++i) {
    EXPECT_EQ(director.look(seconds(2)), Evidence::Answers) << i;
    for (const char* node : {"b", "c"}) tell(director, node);
  }
  EXPECT_EQ(director.look(), Evidence::Answers) << "36 seconds";
  for (const char* node : {"b", "c"}) tell(director, node);
  EXPECT_EQ(director.look(), Evidence::None);
  EXPECT_EQ(director.look(milliseconds(200), "b"), Evidence::Answers);
}

TEST(EvidenceOfPeers, ARushLastsHalfAMinuteLongerThanItsPeersAreLate) {
  Director director;
  rush(director);
  director.look(seconds(2));
  for (const char* node : {"b", "c"}) director.probed(Outcome::Pass, "live", node);
  for (int i = 0; i < 14; ++i) {
    for (const char* node : {"b", "c"}) tell(director, node);
    EXPECT_EQ(director.look(seconds(2)), Evidence::Answers) << i;
  }
  for (const char* node : {"b", "c"}) tell(director, node);
  director.look(seconds(3));
  EXPECT_NE(director.look(), Evidence::Answers);
}

TEST(EvidenceOfPeers, ANodeThatIsOutOfTrafficIsNoPeer) {
  Director director;
  rush(director);
  director.at("c").view.sends = false;
  director.probed(Outcome::Pass, "live", "c");
  for (int i = 0; i < 5; ++i) {
    tell(director, "b");
    EXPECT_EQ(director.look(seconds(2)), Evidence::Answers) << i;
  }
}

TEST(EvidenceOfPeers, PeersThatAreLateAndGiveNothingEitherAreNoExcuse) {
  Director director;
  rush(director);
  EXPECT_EQ(director.look(seconds(14)), Evidence::Answers);
  EXPECT_EQ(director.look(seconds(2)), Evidence::None) << "nobody answers: an outage";
}

TEST(EvidenceOfPeers, PeersThatAreDeadAreNoExcuseEither) {
  Director director;
  std::uint64_t id = 0;
  for (const char* node : {"a", "b", "c"}) director.begin(++id, node);
  director.look();
  for (const char* node : {"a", "b"}) tell(director, node);
  for (const char* node : {"a", "b"}) director.probed(Outcome::Timeout, "live", node);
  for (int i = 0; i < 10; ++i) tell(director, "c");
  for (int i = 0; i < 5; ++i) {
    tell(director, "c");
    EXPECT_EQ(director.look(seconds(1)), Evidence::None);
  }
}

TEST(EvidenceOfPeers, AFailedRequestOutweighsLatePeers) {
  Director director;
  rush(director);
  director.look(seconds(4));
  for (const char* node : {"b", "c"}) tell(director, node);
  EXPECT_EQ(director.look(seconds(2)), Evidence::Answers);
  ++director.counts("a").not_answered;
  EXPECT_EQ(director.look(), Evidence::Fails);
}

TEST(EvidenceOfPeers, AmongLatePeersAnAnswerIsCountedWithoutALogToo) {
  Director director;
  std::uint64_t id = 0;
  for (const char* node : {"a", "b", "c"}) {
    director.begin(++id, node);
    director.probed(Outcome::Timeout, "live", node);
  }
  director.look();
  for (std::uint64_t one = 1; one <= id; ++one) director.answer(one, 10);
  for (int i = 0; i < 6; ++i) {
    for (const char* node : {"b", "c"}) director.serve(node);
    for (const std::uint64_t one : {2U, 3U}) director.answer(one, 10);
    EXPECT_EQ(director.look(seconds(3)), Evidence::Answers) << i;
  }
}

TEST(EvidenceOfPeers, WhereAnswersAreRareASilentNodeIsExcusedForTwoMinutes) {
  Director director;
  std::uint64_t id = 0;
  for (const char* node : {"a", "b", "c"}) director.begin(++id, node);
  director.look();
  for (const char* node : {"a", "b", "c"}) tell(director, node);
  director.look(seconds(20));
  director.probed(Outcome::Timeout);
  for (int i = 0; i < 4; ++i) {
    tell(director, "b");
    EXPECT_EQ(director.look(seconds(24)), Evidence::Answers) << i;
  }
  tell(director, "b");
  EXPECT_EQ(director.look(seconds(10)), Evidence::None);
}

TEST(EvidenceOfPeers, WhileMostPeersAreWellANodeIsNotExcusedByThem) {
  Director director;
  director.begin(1, "a");
  director.probed(Outcome::Timeout);
  for (int i = 0; i < 5; ++i) {
    tell(director, "b");
    EXPECT_EQ(director.look(), Evidence::None);
  }
}

}  // namespace evidence_peers_test
}  // namespace fettle::core
