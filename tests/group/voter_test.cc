// Stories of one voter: when it founds a group, whom it hears, and when it pages by itself.
#include <gtest/gtest.h>

#include "group/loaded_log.h"
#include "tests/group/one_voter.h"

namespace fettle::group {
namespace voter_test {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

bool founds(OneVoter& m1) {
  m1.pass(seconds(1));
  return m1.voter->acquaintance().in_group();
}

std::vector<Sending> pages_of(const OneVoter& m1, const std::string& trouble) {
  std::vector<Sending> pages = m1.sent;
  std::erase_if(pages, [&](const Sending& one) { return !one.alert.key.contains(trouble); });
  return pages;
}

/// Writes until the log has at least so many entries.
void fills_log(OneVoter& m1, std::uint64_t entries) {
  for (std::uint64_t at = m1.voter->applied().value; at < entries; ++at) {
    m1.voter->write(core::command::KvPut{"a", "1"}, "", [](const auto&) {});
    if (at % 20 == 0) m1.pass(milliseconds(50));
  }
  m1.pass(milliseconds(50));
}

TEST(Founding, NeedsAMajorityThatIsHere) {
  OneVoter m1;
  m1.links().on_failed("m2");
  m1.links().on_failed("m3");
  EXPECT_FALSE(founds(m1));
  m1.is_followed_by("m2");
  EXPECT_TRUE(founds(m1));
}

TEST(Founding, WaitsUntilEverybodyWasAsked) {
  OneVoter m1;
  m1.is_followed_by("m2");
  EXPECT_FALSE(founds(m1)) << "m3 may know a group";
  m1.links().on_failed("m3");
  EXPECT_TRUE(founds(m1));
}

TEST(Founding, IsOffOnceSomebodyKnowsAGroup) {
  OneVoter m1;
  m1.is_followed_by("m2");
  m1.links().on_refused("m3", {.why = "another incarnation", .in_group = true});
  m1.links().on_failed("m3");
  EXPECT_FALSE(founds(m1));
}

class Leader : public testing::Test {
 protected:
  Leader() {
    m1.is_followed_by("m2");
    m1.is_followed_by("m3");
    m1.pass(seconds(2));
    EXPECT_TRUE(m1.voter->leads());
  }
  OneVoter m1;
};

TEST_F(Leader, KnowsItsPeersByItsLogBeforeThatIsAppliedAgain) {
  m1.start();
  wire::Hello wiped = m1.hello_of("m2");
  EXPECT_TRUE(m1.links().on_hello(wiped));
  wiped.facts.incarnation = "another";
  EXPECT_FALSE(m1.links().on_hello(wiped));
}

/// Of a member that has joined while m1 was away, and whose log is newer.
wire::Hello joined(const OneVoter& m1, const std::string& name) {
  wire::Hello hello = m1.hello_of(name);
  hello.in_group = true;
  hello.generation = m1.links().hello().generation;
  hello.last_term = next(m1.voter->raft().term());
  hello.incarnations = {{"m1", "i-m1"}, {"m2", "i-m2"}, {name, "i-" + name}};
  return hello;
}

void changes(OneVoter& m1, const core::MemberChange& change) {
  bool done = false;
  m1.voter->change_members(change, [&](const auto& answer) { done = answer.has_value(); });
  m1.pass(seconds(1));
  ASSERT_TRUE(done);
}

TEST_F(Leader, ThatReturnsAnswersALeaderThatJoinedMeanwhile) {
  m1.start();
  const wire::Hello m4 = joined(m1, "m4");
  ASSERT_TRUE(m1.links().on_hello(m4));  // m4 has called
  m1.links().on_frame("m4", wire::Raft{{"m4", "m1", m4.last_term, raft::Append{}}});
  ASSERT_EQ(m1.voter->raft().leader(), "m4");
  EXPECT_TRUE(m1.links().on_hello(m4)) << "m1 has called back, and this link carries its answers";
  EXPECT_FALSE(m1.links().on_hello(joined(m1, "m5")));
  wire::Hello wiped = m1.hello_of("m4");
  wiped.facts.incarnation = "another";
  EXPECT_FALSE(m1.links().on_hello(wiped));
}

TEST_F(Leader, ThatWasRemovedAndAddedAgainHearsANewMemberOfItsOwnGroupOnly) {
  m1.start();
  wire::Hello m4 = joined(m1, "m4");
  m4.incarnations.erase("m1");  // the group has forgotten it
  wire::Hello stranger = m4;
  stranger.incarnations["m2"] = "of another group";
  stranger.incarnations["m9"] = "";
  EXPECT_FALSE(m1.links().on_hello(stranger));
  EXPECT_TRUE(m1.links().on_hello(m4));
}

TEST_F(Leader, ThatReturnsHearsAReplacedMemberWithTheSameLogButNotWithAnOlderOne) {
  m1.start();
  wire::Hello m3 = joined(m1, "m3");
  m3.facts.incarnation = m3.incarnations["m3"] = "another";
  m3.last_term = m1.voter->raft().log().last_term();
  m3.last_index = Index{m1.voter->raft().log().last_index().value - 1};
  EXPECT_FALSE(m1.links().on_hello(m3));
  m3.last_index = next(m3.last_index);
  m3.address = {"behind-nat", 7701};
  EXPECT_TRUE(m1.links().on_hello(m3)) << "without its vote nobody may ever commit that log";
  const std::vector<Peer> peers = m1.voter->acquaintance().peers();
  EXPECT_EQ(std::ranges::count(peers, core::Address{"m3", 7701}, &Peer::address), 1)
      << "the same log names the same address";
}

TEST_F(Leader, ThatReturnsFollowsAMemberBackToItsOldAddress) {
  m1.start();
  const auto dials = [&](const core::Address& address) {
    return std::ranges::count(m1.voter->acquaintance().peers(), address, &Peer::address) == 1;
  };
  const wire::Hello right = joined(m1, "m3");
  wire::Hello mistaken = right;
  mistaken.address = {"nowhere", 7701};
  ASSERT_TRUE(m1.links().on_hello(mistaken));
  ASSERT_TRUE(dials(mistaken.address));
  ASSERT_TRUE(m1.links().on_hello(right));
  EXPECT_TRUE(dials(right.address));

  wire::Hello successor = right;
  successor.facts.incarnation = successor.incarnations["m3"] = "another";
  successor.address = {"elsewhere", 7701};
  ASSERT_TRUE(m1.links().on_hello(successor));
  ASSERT_TRUE(m1.links().on_hello(right));
  EXPECT_TRUE(dials(successor.address)) << "the removed daemon still calls from the old address";
}

TEST_F(Leader, DoesNotTakeARemovedDaemonForTheNewMemberOfItsName) {
  using Kind = core::MemberChange::Kind;
  m1.loses("m3");
  changes(m1, {Kind::Remove, "m3"});
  changes(m1, {Kind::Add, "m3", "elsewhere:7701"});
  wire::Hello old = m1.hello_of("m3");
  old.facts.incarnation = "old";
  m1.links().on_frame("m3", old);
  m1.pass(seconds(1));
  EXPECT_EQ(m1.engine.state().members.at("m3").incarnation, "");
  m1.is_followed_by("m3");
  m1.links().on_frame("m3", old);
  EXPECT_EQ(m1.hello_heard("m3").facts.incarnation, "i-m3");
  m1.pass(seconds(1));
  EXPECT_EQ(m1.engine.state().members.at("m3").incarnation, "i-m3");
}

TEST_F(Leader, KnowsAReplacedMemberByItsLogAndNotByAnOlderSnapshot) {
  using Kind = core::MemberChange::Kind;
  changes(m1, {Kind::Add, "m4", "m4:7701"});
  changes(m1, {Kind::Remove, "m4"});
  const auto older = m1.disk.snapshot;
  m1.loses("m3");
  changes(m1, {Kind::Remove, "m3"});
  changes(m1, {Kind::Add, "m3", "m3:7701"});
  m1.disk.snapshot = older;  // it crashes before the next one is written
  m1.start();
  ASSERT_EQ(m1.engine.state().members.at("m3").incarnation, "i-m3");
  wire::Hello successor = m1.hello_of("m3");
  successor.facts.incarnation = "another";
  EXPECT_TRUE(m1.links().on_hello(successor));
}

TEST_F(Leader, SaysThatItIsAMemberUntilItsOwnRemovalIsCommitted) {
  m1.mute = {"m2", "m3"};
  m1.voter->change_members({core::MemberChange::Kind::Remove, "m1"}, [](const auto&) {});
  m1.pass(milliseconds(100));
  m1.start();
  ASSERT_FALSE(m1.voter->raft().is_self_voter());
  EXPECT_EQ(m1.links().hello().incarnations["m1"], "i-m1") << "or nobody hears it ask for votes";
  m1.mute.clear();
  m1.is_followed_by("m2");
  m1.is_followed_by("m3");
  m1.pass(seconds(2));
  EXPECT_FALSE(m1.links().hello().incarnations.contains("m1"));
}

TEST_F(Leader, KeepsNothingToSendInWhichARemovedMemberVotes) {
  const raft::Raft& raft = m1.voter->raft();
  changes(m1, {core::MemberChange::Kind::Add, "m4", "m4:7701"});
  EXPECT_EQ(raft.snapshot()->meta.index, Index{0});
  changes(m1, {core::MemberChange::Kind::Remove, "m3"});
  EXPECT_EQ(raft::find_server(raft.snapshot()->meta.configuration, "m3"), nullptr);
  EXPECT_EQ(raft.snapshot()->meta.configuration_index, raft.configuration_index());
}

TEST_F(Leader, ThatReturnsAloneAfterAPowerLossPagesThoughItHasAppliedNoSpec) {
  m1.start();
  m1.pass(Distress::kAfter - seconds(1));
  EXPECT_TRUE(pages_of(m1, "no_leader").empty());
  m1.pass(seconds(2));
  ASSERT_EQ(m1.engine.state().revision, 0U);
  ASSERT_EQ(pages_of(m1, "no_leader").size(), 1U);
  EXPECT_EQ(m1.sent.back().receiver.name, "oncall");

  m1.is_followed_by("m2");
  m1.pass(seconds(2));
  EXPECT_EQ(pages_of(m1, "no_leader").back().alert.status, core::AlertStatus::Resolved);
}

TEST_F(Leader, ThatReturnsAlonePagesByTheSpecInForceAndNotByARefusedOne) {
  core::Spec wrong = *m1.config.spec;
  wrong.receivers.front().name = wrong.route.receiver = "wrong";
  m1.voter->write(core::command::ApplySpec{.spec = wrong, .base = 9, .any_base = false}, "",
                  [](const auto& answer) { EXPECT_FALSE(answer.value().ok); });
  m1.pass(seconds(1));
  m1.start();
  m1.pass(minutes(2));
  EXPECT_EQ(pages_of(m1, "no_leader").at(0).receiver.name, "oncall");
}

TEST_F(Leader, ClientsOfAFollowerDoNotWaitOnForADeadLeader) {
  const raft::Raft& raft = m1.voter->raft();
  m1.links().on_frame("m3", wire::Raft{{"m3", "m1", next(raft.term()), raft::Append{}}});
  ASSERT_EQ(raft.leader(), "m3");
  bool read = false;
  std::optional<Code> written;
  m1.voter->read(true, [&](const Status& ready) { read = ready.has_value(); });
  m1.voter->write(core::command::KvPut{"a", "1"}, "",
                  [&](const auto& answer) { written = answer.error().code; });
  m1.loses("m3");
  m1.pass(seconds(1));
  EXPECT_TRUE(read);
  EXPECT_EQ(written, Code::InDoubt);
}

TEST_F(Leader, ThatWasRemovedMeanwhileWakesNobody) {
  m1.start();
  m1.links().on_refused("m2", {.why = "it is no member", .in_group = true, .no_member = true});
  m1.pass(minutes(2));
  EXPECT_TRUE(pages_of(m1, "no_leader").empty());
}

TEST_F(Leader, ForgetsHowSlowAVoterWasBeforeItDied) {
  m1.round_trips = {{"m2", milliseconds(1)}, {"m3", milliseconds(45)}};
  m1.pass(seconds(1));
  EXPECT_GT(m1.voter->timing().election_timeout, raft::TimingChooser::kElectionMin);
  m1.loses("m3");
  m1.pass(minutes(3));
  EXPECT_EQ(m1.voter->timing().election_timeout, raft::TimingChooser::kElectionMin);
}

TEST_F(Leader, ProposesAgainWhatWasRefusedDuringAHandOverThatFailed) {
  m1.voter->transfer("m2", [](const auto& answer) { EXPECT_FALSE(answer); });
  m1.voter->change_facts([](core::MemberFacts& facts) { facts.zone = "north"; });
  m1.pass(seconds(2));
  EXPECT_EQ(m1.engine.state().members.at("m1").zone, "north");
}

TEST_F(Leader, TellsAPeerTheFactsThatChangedWhileItsLinkWasDown) {
  m1.loses("m2");
  m1.voter->change_facts([](core::MemberFacts& facts) { facts.zone = "north"; });
  m1.is_followed_by("m2");
  EXPECT_EQ(m1.hellos_sent["m2"].facts.zone, "north");
}

TEST_F(Leader, CallsAVoterLostThatItReachesButDoesNotHear) {
  m1.mute = {"m3"};
  m1.pass(core::Contact::kSilentAfter + core::Contact::kLostAfter - seconds(1));
  EXPECT_TRUE(m1.engine.state().lost.empty());
  m1.pass(seconds(2));
  EXPECT_TRUE(m1.engine.state().lost.contains("m3"));
  m1.pass(seconds(10));
  EXPECT_TRUE(m1.engine.state().lost.contains("m3"));
  m1.mute.clear();
  m1.pass(seconds(1));
  EXPECT_TRUE(m1.engine.state().lost.empty());
}

TEST_F(Leader, DoesNotCallAVoterLostThatOnlyWaitsForItsDisk) {
  m1.mute = {"m3"};
  for (int i = 0; i < 20; ++i) {
    m1.links().on_frame("m3", wire::Ping{});
    m1.pass(seconds(1));
  }
  EXPECT_TRUE(m1.engine.state().lost.empty());
}

TEST_F(Leader, ProposesItsHashAgainThatWasRefusedDuringAHandOver) {
  const std::uint64_t every = core::Bounds{}.hash_every;
  fills_log(m1, every - 100);
  ASSERT_FALSE(m1.engine.newest_hash());
  for (int i = 0; i < 100; ++i) {
    m1.voter->write(core::command::KvPut{"a", "1"}, "", [](const auto&) {});
  }
  // The writes are in the log, and not committed, when the hand-over begins.
  m1.mute = {"m2", "m3"};
  m1.pass(milliseconds(50));
  m1.mute.clear();
  m1.voter->transfer("m2", [](const auto& answer) { EXPECT_FALSE(answer); });
  m1.pass(seconds(5));
  const auto own = m1.engine.newest_hash();
  ASSERT_TRUE(own);
  EXPECT_TRUE(m1.engine.state().hashes.at(own->index).contains("m1"));
}

/// A snapshot is due at the entry at which the state is hashed.
class Compaction : public testing::Test {
 protected:
  Compaction() {
    m1.config.compact_entries = every;
    m1.start();
    m1.is_followed_by("m2");
    m1.is_followed_by("m3");
    m1.pass(seconds(2));
    fills_log(m1, every + 10);
  }
  const raft::Snapshot& snapshot() const { return *m1.voter->raft().snapshot(); }

  const std::uint64_t every = core::Bounds{}.hash_every;
  OneVoter m1;
};

TEST_F(Compaction, TakesTheHashedStateOnceMostVotersAgreeOnIt) {
  EXPECT_EQ(snapshot().meta.index, Index{0});
  const auto own = m1.engine.newest_hash().value();
  m1.links().on_frame("m2", wire::Hashed{{"m2", own.index, own.hash}});
  m1.pass(seconds(1));
  EXPECT_EQ(snapshot().meta.index, own.index);
  core::Engine loaded;
  ASSERT_TRUE(loaded.load(snapshot().data));
  EXPECT_EQ(loaded.state().applied, own.index);
}

TEST_F(Compaction, WaitsNoLongerThanUntilTheLogIsTwiceAsLong) {
  fills_log(m1, 2 * every - 100);
  EXPECT_EQ(snapshot().meta.index, Index{0});
  fills_log(m1, 2 * every);
  EXPECT_GE(snapshot().meta.index.value, 2 * every);
}

TEST(LoneVoter, KeepsLittleToReplayUnlessItsLogHasOnlyKeys) {
  const std::uint64_t every = core::Bounds{}.hash_every;
  OneVoter m1({"m1"});
  m1.start();
  m1.pass(seconds(2));
  fills_log(m1, every + 10);
  m1.pass(seconds(1));
  EXPECT_EQ(m1.voter->raft().snapshot()->meta.index, Index{0});
  for (std::uint64_t i = 0; i < every; ++i) {
    m1.voter->write(core::command::Note{"a decision"}, "", [](const auto&) {});
    if (i % 20 == 0) m1.pass(milliseconds(50));
  }
  m1.pass(seconds(1));
  EXPECT_GE(m1.voter->raft().snapshot()->meta.index.value, 2 * every);
}

TEST(LoneVoter, ItsFilesAreNotTheSpecAgainAfterOthersHadJoined) {
  OneVoter m1({"m1"});
  m1.config.files_are_spec = true;
  m1.pass(seconds(2));
  m1.start();
  m1.pass(seconds(2));
  ASSERT_TRUE(m1.voter->files_are_spec());
  const Index joined = next(m1.engine.state().applied);
  m1.engine.configure(joined, {"m1", "m2"});
  const raft::Persist alone =
      go_on_alone(m1.engine, joined, m1.voter->raft().term(), {.survivor = "m1"}, {"m1", 7701});
  m1.disk = {};
  m1.disk.hard = *alone.hard;
  m1.disk.snapshot = alone.snapshot;
  m1.config.spec = core::story_spec({"a", "b", "stale"});
  m1.start();
  m1.pass(seconds(5));
  ASSERT_TRUE(m1.voter->leads());
  m1.voter->apply_files();  // a reload
  m1.pass(seconds(1));
  EXPECT_FALSE(m1.voter->files_are_spec());
  EXPECT_EQ(m1.engine.state().nodes.size(), 2U);
}

TEST(LoneVoter, PagesWithoutItsLogWhenItsDiskHangs) {
  OneVoter m1({"m1"});
  m1.pass(minutes(2));
  EXPECT_TRUE(pages_of(m1, "disk-m1").empty()) << "a disk with nothing to do does not hang";
  m1.disk_hangs = true;
  m1.voter->write(core::command::KvPut{"a", "1"}, "", [](const auto&) {});
  m1.pass(Distress::kAfter + seconds(1));
  ASSERT_EQ(pages_of(m1, "disk-m1").size(), 1U);
  EXPECT_EQ(m1.sent.back().alert.severity, core::Severity::Critical);
}

}  // namespace voter_test
}  // namespace fettle::group
