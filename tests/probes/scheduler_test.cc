// Who looks when: on slots of 10 ms, one look of a probe at a time, and ahead of the slot where a
// failure is to be confirmed or a kept connection closed.
#include "probes/scheduler.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "tests/probes/bad_server.h"

namespace fettle::probes::scheduler_test {
namespace {

using core::Outcome;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kNotInThisTest(100);

class Schedule : public ::testing::Test {
 protected:
  static core::ProbeSpec probe(const std::string& kind, core::Duration interval) {
    core::ProbeSpec spec;
    spec.name = kind;
    spec.kind = kind;
    spec.interval = interval;
    spec.timeout = milliseconds(250);
    return spec;
  }
  /// Runs until `enough` takes what was seen so far, each sample after `confirm` had its say.
  void run(std::uint16_t port, std::vector<core::ProbeSpec> probes,
           const std::function<bool()>& enough, bool confirm = false) {
    Scheduler scheduler({loop_, resolver_}, [&](const core::Sample& sample) {
      seen_[sample.probe].push_back(sample);
      if (enough()) loop_.stop();
      return core::Judgement{.confirm = confirm, .counted = sample.outcome};
    });
    core::Watch watch{.node = "a", .address = {"127.0.0.1", port}, .revision = 1};
    watch.confirm_gap = kGap;
    watch.probes = std::move(probes);
    EXPECT_TRUE(scheduler.watch({watch}).empty());
    loop_.run();
    missed_ = scheduler.counts().missed;
    too_late_ = scheduler.counts().too_late;
  }

  static constexpr milliseconds kGap{30};
  io::Loop loop_;
  io::Resolver resolver_{loop_};
  std::map<std::string, std::vector<core::Sample>> seen_;  // by probe
  std::uint64_t missed_ = 0;
  std::uint64_t too_late_ = 0;
};

TEST_F(Schedule, LooksComeOnTheSlotsOfOnePhaseAndLatenessDoesNotAddUp) {
  constexpr milliseconds kInterval(50);
  BadServer server([](BadServer::Peer& peer, int) { peer.hold(); });
  run(server.port(), {probe("tcp", kInterval)}, [this] { return seen_["tcp"].size() > 20; });
  // A busy machine makes looks late, never early; one that is in time shows the phase.
  std::map<std::int64_t, int> phases;
  for (const core::Sample& sample : seen_["tcp"]) {
    ++phases[(sample.at.ns + 1'000'000) % core::Duration(kInterval).count() / 5'000'000];
  }
  const auto most =
      std::ranges::max_element(phases, {}, [](const auto& one) { return one.second; });
  EXPECT_EQ(most->first % 2, 0) << "the first half of a slot";
  EXPECT_GE(most->second, 8) << "the same slot of the interval";
  EXPECT_LT(missed_, 5U) << "a slot is one look, also if its timer fires a little early";
}

TEST_F(Schedule, AtRestProbesKeepTheirIntervalsAndTrafficBringsBackTheQuickOnes) {
  BadServer server([](BadServer::Peer&, int) {});
  core::ProbeSpec traffic = probe("director", milliseconds(100));
  traffic.from = core::From::Director;
  core::Watch watch{.node = "a", .address = {"127.0.0.1", server.port()}, .revision = 1};
  watch.probes = {probe("tcp", milliseconds(500)), traffic};
  std::map<std::string, int> counts;
  Scheduler scheduler({loop_, resolver_}, [&](const core::Sample& sample) {
    ++counts[sample.probe];
    return core::Judgement{.counted = Outcome::Pass, .seen = Outcome::Pass};
  });
  const auto count_for = [&](core::Duration time) {
    counts.clear();
    io::Timer end(loop_);
    end.start(time, [this] { loop_.stop(); });
    loop_.run();
  };
  scheduler.watch({watch});
  count_for(milliseconds(3200));
  const std::uint64_t late_before = scheduler.counts().too_late;
  count_for(seconds(3));
  EXPECT_NEAR(counts["tcp"], 6, 1);
  EXPECT_LE(counts["director"], 12);
  EXPECT_LE(scheduler.counts().too_late - late_before, 2U) << "a rest is no delay";
  scheduler.stir();
  count_for(seconds(3));
  EXPECT_GE(counts["director"], 20);
}

TEST_F(Schedule, AProbeHasOneLookInFlightAndLetsItsSlotsPass) {
  BadServer server([](BadServer::Peer& peer, int) {
    if (peer.hear()) peer.hold();
  });
  run(server.port(), {probe("http", milliseconds(20))},
      [this] { return seen_["http"].size() == 2; });
  const auto& seen = seen_["http"];
  EXPECT_EQ(seen[0].outcome, Outcome::Timeout);
  EXPECT_GE(seen[1].at, seen[0].at + seen[0].latency);
  EXPECT_GT(missed_, 0U);
}

TEST_F(Schedule, ALookThatComesTooLateIsCountedAsOurOwnFault) {
  BadServer server([](BadServer::Peer& peer, int) { peer.hold(); });
  run(server.port(), {probe("tcp", milliseconds(400))},
      [this] { return seen_["tcp"].size() == 2; });
  const std::uint64_t before = too_late_;
  seen_.clear();
  run(server.port(), {probe("tcp", milliseconds(20))}, [this] {
    std::this_thread::sleep_for(milliseconds(50));  // somebody holds the loop
    return seen_["tcp"].size() == 10;
  });
  EXPECT_LT(before, 2U) << "a busy machine may hold it too";
  EXPECT_GE(too_late_, 8U);
}

TEST_F(Schedule, OneWhoLooksInTurnLooksAtOnceWhenAnotherCalls) {
  constexpr milliseconds kInterval(200);
  BadServer server([](BadServer::Peer& peer, int) { peer.hold(); });
  core::ProbeSpec canary = probe("tcp", kInterval);
  canary.from = core::From::Turn;
  core::Watch watch{.node = "a", .address = {"127.0.0.1", server.port()}, .revision = 1};
  watch.confirm_gap = kGap;
  watch.probes = {canary};
  watch.turn.of = 500;  // its next turn is out of this test's sight
  std::vector<core::Sample> seen;
  Scheduler scheduler({loop_, resolver_}, [&](const core::Sample& sample) {
    seen.push_back(sample);
    if (seen.size() == 1) {
      core::Watch called = watch;
      called.turn = {};
      loop_.post([&scheduler, called] { scheduler.watch({called}); });
    }
    if (seen.size() == 3) loop_.stop();
    return core::Judgement{.counted = sample.outcome};
  });
  scheduler.watch({watch});
  loop_.run();
  EXPECT_LT(seen[1].at - seen[0].at, kInterval) << "at once";
  EXPECT_LE(seen[2].at - seen[1].at, kInterval + milliseconds(100)) << "then with all the others";
}

TEST_F(Schedule, AServerThatClosesAfterEachAnswerIsNotAskedAllTheTime) {
  constexpr milliseconds kInterval(300);
  BadServer server([](BadServer::Peer& peer, int) {
    if (peer.hear()) peer.say("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
  });
  run(server.port(), {probe("http", kInterval)}, [this] { return seen_["http"].size() == 7; });
  EXPECT_GE(seen_["http"].back().at - seen_["http"].front().at, 2 * kInterval);
}

TEST_F(Schedule, ACanaryWaitsForTheHealthPathAndFollowsItAtOnce) {
  constexpr milliseconds kInterval(100);
  BadServer server([](BadServer::Peer& peer, int number) {
    if (peer.hear())
      peer.say(number < 3 ? "HTTP/1.1 503 No\r\nContent-Length: 0\r\n\r\n"
                          : "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
  });
  core::ProbeSpec canary = probe("tcp", kNotInThisTest);
  canary.from = core::From::Turn;
  canary.fault_class = core::FaultClass::Quality;
  run(server.port(), {probe("http", kInterval), canary}, [this] { return !seen_["tcp"].empty(); });
  const core::Sample& healthy = seen_["http"].back();
  EXPECT_EQ(healthy.outcome, Outcome::Pass);
  EXPECT_EQ(std::ranges::count(seen_["http"], Outcome::BadStatus, &core::Sample::outcome), 3);
  EXPECT_LT(seen_["tcp"].front().at - healthy.at, kInterval);
}

TEST_F(Schedule, ACanaryIsSentOnlyOnceTheEngineSaysThatItIsAwake) {
  BadServer server([](BadServer::Peer& peer, int number) {
    if (peer.hear())
      peer.say(number < 3 ? "HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\nrests 1\n"
                          : "HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\nrests 0\n");
  });
  core::ProbeSpec engine = probe("engine", milliseconds(100));
  engine.from = core::From::Turn;
  engine.fault_class = core::FaultClass::Progress;
  engine.options["asleep"] = std::vector<std::string>{"rests"};
  core::ProbeSpec canary = probe("tcp", milliseconds(20));
  canary.from = core::From::Turn;
  canary.fault_class = core::FaultClass::Quality;
  std::vector<core::Sample> seen;
  Scheduler scheduler({loop_, resolver_}, [&](const core::Sample& sample) {
    seen.push_back(sample);
    if (sample.probe == "tcp") loop_.stop();
    const auto rests = sample.readings.find("asleep");
    const bool asleep = rests != sample.readings.end() && rests->second == core::Value(1.0);
    return core::Judgement{.counted = asleep ? Outcome::Asleep : sample.outcome};
  });
  core::Watch watch{.node = "a", .address = {"127.0.0.1", server.port()}, .revision = 1};
  watch.probes = {canary, engine};
  scheduler.watch({watch});
  loop_.run();
  ASSERT_GE(seen.size(), 2U);
  const core::Sample& before = seen[seen.size() - 2];
  EXPECT_EQ(before.readings.at("asleep"), core::Value(0.0));
}

TEST_F(Schedule, AFailureIsConfirmedAfterTheGapAheadOfItsSlot) {
  std::uint16_t nobody = 0;
  {
    const BadServer server([](BadServer::Peer&, int) {});
    nobody = server.port();
  }
  run(nobody, {probe("tcp", kNotInThisTest)}, [this] { return seen_["tcp"].size() == 3; }, true);
  const auto& seen = seen_["tcp"];
  EXPECT_EQ(seen[0].outcome, Outcome::Refused);
  constexpr milliseconds kLeast = kGap - milliseconds(1);  // LookTimes::begin allows an early timer
  for (std::size_t i = 1; i < seen.size(); ++i) EXPECT_GE(seen[i].at, seen[i - 1].at + kLeast);
}

TEST_F(Schedule, AKeptConnectionThatClosesMakesEveryProbeOfTheNodeLook) {
  BadServer server([](BadServer::Peer& peer, int) {
    if (peer.hear()) peer.say("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
  });
  run(server.port(), {probe("http", kNotInThisTest), probe("tcp", kNotInThisTest)},
      [this] { return seen_["http"].size() > 1 && seen_["tcp"].size() > 1; });
  EXPECT_EQ(seen_["http"][0].outcome, Outcome::Pass);
}

TEST_F(Schedule, ARequestDoesNotKeepAServerFromExitingOnceItsPortHasClosed) {
  BadServer server([](BadServer::Peer& peer, int) {
    if (!peer.hear()) return;
    peer.close_port();
    peer.hold();
  });
  core::ProbeSpec waits = probe("http", milliseconds(50));
  waits.timeout = seconds(20);
  run(server.port(), {waits, probe("tcp", milliseconds(50))},
      [this] { return !seen_["http"].empty(); });
  EXPECT_EQ(seen_["http"][0].outcome, Outcome::Nothing);
  EXPECT_EQ(seen_["http"][0].detail, "its port has closed");
}

}  // namespace
}  // namespace fettle::probes::scheduler_test
