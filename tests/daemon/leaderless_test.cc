// An agent with a gateway and no leader: its own view of the nodes, and its alerts.
#include <gtest/gtest.h>

#include "core/engine/engine.h"
#include "core/state/codec.h"
#include "daemon/work/leaderless/own_alerts.h"

namespace fettle::daemon::leaderless_test {

using core::Outcome;
using core::Verdict;
using std::chrono::seconds;
using Names = std::set<std::string>;

class WithoutALeader : public testing::Test {
 protected:
  WithoutALeader() {
    for (const char* node : {"a", "b", "c"}) {
      watch.gateway.nodes[node].healthy = true;
      probes(node, Verdict::Healthy);
    }
    fallback.told.receivers = {{.name = "oncall"}, {.name = "second"}};
  }

  void probes(const std::string& node, Verdict grade, Outcome outcome = Outcome::Pass) {
    std::erase_if(opinions, [&](const core::Opinion& one) { return one.node == node; });
    opinions.push_back(
        {.node = node,
         .classes = {
             {.question = {core::FaultClass::Service}, .grade = grade, .outcome = outcome}}});
  }
  /// The extract of gpu2, which probes the nodes that it has an opinion on, and runs none of them.
  [[nodiscard]] core::State extract() const {
    core::State state{.now = core::Time{1},
                      .level = core::kEngineLevel,
                      .on_its_own = core::OnItsOwn{.host = "gpu2"}};
    state.members["gpu2"] = {.name = "gpu2"};
    for (const core::Does does : {core::Does::TakeOut, core::Does::PutBack})
      state.spec.own[does].declared.means.does = does;
    core::ServiceSpec& chat = state.spec.services.emplace_back();
    chat.name = "chat";
    chat.probes = {{.name = "health"}};
    chat.traffic = {.kind = core::kGatewayKind, .hosts = {"gpu2"}};
    chat.builtin = core::BuiltIn::Isolate;
    for (const core::Opinion& one : opinions) {
      core::NodeState& node = state.nodes[one.node];
      node.service = "chat";
      node.place = static_cast<std::uint32_t>(chat.nodes.size());
      node.observers = {"gpu2"};
      node.proven = node.canary_passed = true;
      if (watch.gateway.nodes.at(one.node).out) node.admin = core::Admin::Isolated;
      chat.nodes.push_back({.name = one.node});
    }
    return state;
  }
  [[nodiscard]] OwnView view() const {
    core::DirectorView polled{.process = "7"};
    for (const core::Opinion& one : opinions) polled.servers[one.node].pending = pending;
    core::Engine engine;
    EXPECT_TRUE(engine.load(encode(extract())));
    core::command::Heard heard(core::command::ReportOpinions{"gpu2", "", opinions});
    for (core::Opinion& one : heard.opinions[0].opinions) one.sequence = 1;
    heard.directors = {{"gpu2", {{"chat", polled}}}};
    engine.apply(Index{1}, {.command = heard});
    return {{watch}, fallback.told.spare, &engine.state(), {{"chat", sight}}};
  }
  /// The messages of that time.
  std::vector<core::Alert> pass(int length, bool led = false) {
    std::vector<core::Alert> sent;
    const OwnView own = view();
    for (int i = 0; i < length; ++i) {
      now = now + seconds(1);
      const auto sending = alerts.due(now, led, fallback, own);
      if (!sending) continue;
      sent.push_back(sending->alert);
      const bool taken = sending->receiver.name != deaf;
      alerts.finished(now,
                      {sending->alert.key, "", sending->attempt,
                       taken ? core::DeliveryResult::Delivered : core::DeliveryResult::NotSent});
    }
    return sent;
  }

  core::DirectorWatch watch{.service = "chat", .kind = core::kGatewayKind};
  std::vector<core::Opinion> opinions;
  GatewaySight sight;
  core::Pending pending = core::Pending::None;
  AgentFallback fallback{.cluster = "site", .voters = {"gpu1"}, .index = Index{7}};
  core::Time now;
  OwnAlerts alerts{"site", "gpu2", 1, now};
  std::string deaf;
};

TEST_F(WithoutALeader, AnOldVerdictGivesWayToThisHostsProbes) {
  watch.bad = {{"a", Outcome::NoProgress}, {"c", Outcome::Refused}};
  watch.gateway.nodes["a"] = {.out = true, .hangs = true};
  fallback.told.spare = {"a"};
  probes("b", Verdict::Down, Outcome::Refused);
  std::erase_if(opinions, [](const core::Opinion& one) { return one.node == "c"; });
  const OwnView own = view();
  EXPECT_EQ(own.spare(), Names{"a"});
  EXPECT_EQ(own.avoided(), Names{"b"});
  own.revise(watch);
  EXPECT_EQ(watch.bad, (decltype(watch.bad){{"b", Outcome::Refused}, {"c", Outcome::Refused}}));
  EXPECT_FALSE(watch.gateway.nodes["a"].hangs);
  EXPECT_TRUE(watch.gateway.nodes["b"].may_return);
  EXPECT_TRUE(watch.gateway.recovering);
}

TEST_F(WithoutALeader, ANodeThatStillFailsOrThatAnOperatorKeepsOutIsNoSpare) {
  watch.gateway.nodes["a"].out = watch.gateway.nodes["b"].out = true;
  fallback.told.spare = {"a"};
  probes("a", Verdict::Down, Outcome::Timeout);
  probes("c", Verdict::Down, Outcome::Timeout);
  const OwnView own = view();
  EXPECT_EQ(own.spare(), Names{});
  EXPECT_EQ(own.capacity().at(0),
            "Its gateway goes on with 0 of 3 nodes of chat; kept out of traffic: b.");
  own.revise(watch);
  EXPECT_FALSE(watch.gateway.recovering);
}

TEST_F(WithoutALeader, ANodeWhoseReturnThisGatewayHasMissedMayServe) {
  EXPECT_EQ(view().spare(), (Names{"a", "b", "c"}));
}

TEST_F(WithoutALeader, AProbeThatWaitsBehindALongResponseIsNoFault) {
  probes("a", Verdict::Down, Outcome::Timeout);
  opinions.back().classes.at(0).findings.accepted = true;
  pending = core::Pending::Running;
  EXPECT_TRUE(view().faults().empty());
  EXPECT_EQ(view().avoided(), Names{});
  sight.stalled = {"a"};
  EXPECT_EQ(view().faults().size(), 1U);
  EXPECT_EQ(view().avoided(), Names{"a"});
}

TEST_F(WithoutALeader, APortThatTimesOutIsAFaultThoughItsPeersTimeOutToo) {
  opinions.at(0).classes.at(0) = {.question = {core::FaultClass::Service},
                                  .grade = Verdict::Down,
                                  .outcome = Outcome::Timeout,
                                  .findings = {.queued = true}};
  EXPECT_EQ(view().avoided(), Names{"a"});
}

TEST_F(WithoutALeader, AShortAbsenceAlertsNobody) {
  EXPECT_TRUE(pass(29).empty());
  EXPECT_TRUE(pass(1, true).empty());
  EXPECT_TRUE(pass(29).empty());
}

TEST_F(WithoutALeader, OneAlertSaysThatNothingIsRestartedAndEachNewFaultAddsOne) {
  probes("a", Verdict::Down, Outcome::Timeout);
  const auto first = pass(600);
  ASSERT_EQ(first.size(), 1U);
  EXPECT_EQ(first[0].text,
            "gpu2 has reached no leader for 30s. Fettle restarts NOTHING on gpu2 now. Its "
            "gateway goes on with 2 of 3 nodes of chat. a does not serve: no response in time. To "
            "do: start gpu1 and its fettled, or repair the network. If it is gone for good: "
            "fettle takeover (cluster.no_leader)");
  EXPECT_EQ(first[0].key, "site/no_leader-gpu2-7/firing/1000000");

  sight.stalled = {"b"};
  EXPECT_TRUE(pass(5).empty());
  sight.stalled = {};
  EXPECT_TRUE(pass(60).empty()) << "it was a pause";
  sight.stalled = {"b"};
  const auto second = pass(60);
  ASSERT_EQ(second.size(), 1U);
  EXPECT_TRUE(
      second[0].text.starts_with("b does not serve: takes requests and responds to none. gpu2"));
  EXPECT_EQ(second[0].key, "site/no_leader-gpu2-7/firing/1000001");
  sight.stalled = {};
  pass(60);
  sight.stalled = {"b"};
  EXPECT_TRUE(pass(60).empty()) << "it flaps";

  const auto last = pass(60, true);
  ASSERT_EQ(last.size(), 1U);
  EXPECT_EQ(last[0].key, "site/no_leader-gpu2-7/resolved/1000001");
  EXPECT_EQ(last[0].alarm, 2U);
}

TEST_F(WithoutALeader, AnOutageAndADeadGatewayAreAlertedAtTheReceiverThatTakesThem) {
  deaf = "oncall";
  ASSERT_EQ(pass(60).back().receiver, "second");
  sight = {.responds = false, .outage = "most requests fail"};
  const auto sent = pass(60);
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_EQ(sent[0].receiver, "second");
  EXPECT_TRUE(
      sent[0].text.starts_with("The gateway does not respond. chat is DOWN: most requests fail."));
  EXPECT_FALSE(sent[0].text.contains("goes on"));
}

}  // namespace fettle::daemon::leaderless_test
