// A server without a canary or counters, which is judged by its users' work.
#include <gtest/gtest.h>

#include "core/detect/outage/outage_judge.h"
#include "tests/core/detect/requests/activity_rig.h"

namespace fettle::core::any_server_test {

using activity_test::Each, activity_test::Engine;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr Duration kIdle = milliseconds(3);

/// It owns its port, has never been seen to compute, and has served one request at /predict.
struct Server : Engine {
  explicit Server(Duration idle_cpu = kIdle, bool has_canary = false) : Engine(idle_cpu) {
    sight = Sight::Port;
    const ProbeSpec jobs{.name = "jobs", .options = {{"queue", std::string("n")}}};
    rule.watch({.probes = {jobs}, .hangs = {.has_canary = has_canary, .judges_work = true}});
    health(Outcome::Pass);
    serves();
    run(30, idle_cpu);
  }

  /// As Signals does it.
  void read_record() {
    record.elsewhere.follow(now.at);
    now.work = record.work();
    now.served_at = now.work.served_at;
  }
  void serves(const char* target = "POST /predict", Duration took = milliseconds(100)) {
    const EndedRequest request{
        .ending = Ending::Whole, .speaks = true, .took = took, .origin = {.target = target}};
    record.balancer.served.ended(request, now.at);
    record.balancer.progress.ended(request, now.at);
    read_record();
  }
  void waits(const char* target = "POST /predict") {
    const RequestLook request{.speaks = true, .target = stable_hash(target)};
    record.balancer.served.listed(std::array{&request});
    record.balancer.progress.listed(std::array{&request}, true, now.at);
    read_record();
  }
  /// One request a second, with these bodies, from `clients` clients in turn.
  Outcome fails(std::initializer_list<std::uint64_t> bodies, Duration cpu = kIdle,
                RescuedRequest request = {.status = 500}) {
    if (request.origin.target.empty()) request.origin.target = "POST /predict";
    for (const std::uint64_t body : bodies) {
      request.identity = body;
      request.origin.client = "10.0.0." + std::to_string(++sent % clients);
      record.balancer.served.rescued(request, now.at + milliseconds(500));
      read_record();
      run(1, cpu);
    }
    return sample.outcome;
  }
  /// Its processes have sent a request to another server then.
  void asks(Time at) {
    now.asked_at = at;
    now.asked_peer = "10.0.0.7:443";
  }
  void has_jobs(double jobs) {
    rule.probed({FaultClass::Service, From::Each},
                {.probe = "jobs", .at = now.at, .readings = {{"n", jobs}}}, Outcome::Pass);
  }

  int clients = 3;
  int sent = 0;
};

TEST(FailingWork, FiveDifferentRequestsOfThreeClientsEarnARestart) {
  Server server;
  EXPECT_EQ(server.fails({1, 2, 3, 4}), Outcome::Pass);
  EXPECT_EQ(server.fails({5}), Outcome::BadStatus);
  EXPECT_EQ(server.sample.host.remedy, Remedy::Restart);
  EXPECT_EQ(server.sample.detail,
            "five different requests in a row have failed (status 500 at `POST /predict`)");
}

TEST(DroppedJobs, AreThoseOfAQueueThatIsShorterAfterAStart) {
  const auto dropped = [](double after) {
    Server server;
    server.has_jobs(9);
    server.run(1, kIdle);
    ++server.life;
    server.run(1, kIdle);
    server.has_jobs(after);
    return server.record.activity.dropped_jobs;
  };
  EXPECT_EQ(dropped(0), 9U);
  EXPECT_EQ(dropped(2), 9U) << "new jobs have come already";
  EXPECT_EQ(dropped(9), 0U) << "the server keeps its queue";
}

TEST(FailingWork, BadInputEarnsNone) {
  Server server;
  for (int round = 0; round < 20; ++round) EXPECT_EQ(server.fails({1, 1, 2}), Outcome::Pass);
  server.fails({3, 4});
  server.serves("POST /other");
  EXPECT_EQ(server.fails({5, 6, 7, 8}), Outcome::Pass) << "other work has succeeded";
  EXPECT_EQ(
      server.fails({9, 10, 11, 12, 13}, kIdle, {.origin = {.target = "POST /new"}, .status = 500}),
      Outcome::Pass)
      << "that path has never served";
  EXPECT_EQ(server.fails({9, 10}, kIdle, {.status = 503}), Outcome::Pass) << "it is full";
  EXPECT_EQ(server.fails({9, 10}, kIdle, {.took = seconds(30), .status = 504}), Outcome::Pass)
      << "they timed out behind the good response";
}

TEST(FailingWork, ItWaitsForAJobAndThenForOneMoreFailure) {
  Server server;
  server.run(5, milliseconds(300));
  server.serves("POST /jobs");
  EXPECT_EQ(server.fails({1, 2, 3, 4, 5, 6}, milliseconds(300)), Outcome::Pass);
  server.run(60, kIdle);
  EXPECT_EQ(server.sample.outcome, Outcome::Pass) << "they may have failed because of the job";
  EXPECT_EQ(server.fails({7}), Outcome::BadStatus);
}

TEST(FailingWork, AfterAFatalGpuErrorOneFurtherFailureIsEnough) {
  Server server;
  server.fails({1}, milliseconds(900));
  EXPECT_FALSE(server.needs.gpu_error_since);
  server.fails({1}, milliseconds(900));
  EXPECT_TRUE(server.needs.gpu_error_since);
  server.rule.gpu_failed();
  server.run(1);
  EXPECT_EQ(server.sample.outcome, Outcome::BadStatus);
}

TEST(FailingWork, ARestartThatDidNotHelpIsToldAndNotRepeatedForADay) {
  Server server;
  const auto after_restart = [&] {
    server.restart();
    EXPECT_EQ(server.sample.outcome, Outcome::Pass);
    server.run(30, kIdle);
    return server.fails({1, 2, 3, 4, 5});
  };
  EXPECT_EQ(after_restart(), Outcome::BadStatus);
  EXPECT_EQ(after_restart(), Outcome::Warned);
  server.run(23 * 3600, kIdle);
  EXPECT_EQ(server.sample.outcome, Outcome::Warned);
  server.run(3600, kIdle);
  EXPECT_EQ(server.sample.outcome, Outcome::BadStatus);
  server.restart();
  server.serves();
  EXPECT_EQ(after_restart(), Outcome::BadStatus) << "that one has helped";
}

TEST(FailingWork, ACanaryDecidesOnlyOnceItHasPassed) {
  Server server(kIdle, true);
  EXPECT_EQ(server.fails({1, 2, 3, 4, 5}), Outcome::BadStatus);
  server.rule.probed(kCanary, {.at = server.now.at}, Outcome::Pass);
  EXPECT_EQ(server.fails({6}), Outcome::Pass);
}

/// The seconds until it is no longer healthy, with a different request each 10 s; 0: never.
int fails_for(Server& server, std::uint16_t status, const std::function<Duration(int)>& cpu) {
  for (int second = 0; second < 600; ++second) {
    const auto body = static_cast<std::uint64_t>(server.now.at.ns);
    second % 10 == 0 ? void(server.fails({body}, cpu(second), {.status = status}))
                     : void(server.run(1, cpu(second)));
    if (server.sample.outcome != Outcome::Pass) return second;
  }
  return 0;
}
Duration idles(int /*second*/) { return kIdle; }

TEST(LastingFailure, EarnsARestartAfterTwoMinutesAtANodeWithoutOtherWork) {
  for (const int status : {503, 200, 0}) {
    Server server;
    EXPECT_EQ(fails_for(server, std::uint16_t(status), idles), 120) << status;
    EXPECT_EQ(server.sample.host.remedy, Remedy::Restart);
  }
  Server respawns;
  const auto loads_after_each = [](int second) { return second % 10 < 4 ? seconds(1) : kIdle; };
  EXPECT_EQ(fails_for(respawns, 0, loads_after_each), 120);
}

TEST(LastingFailure, OfOneOrTwoClientsEarnsARestartOnlyIfItGoesOn) {
  for (const int clients : {1, 2}) {
    Server server;
    server.clients = clients;
    server.fails({1, 2, 3, 4, 5, 6});
    server.run(600, kIdle);
    EXPECT_EQ(server.sample.outcome, Outcome::Pass);
    server.serves();
    EXPECT_EQ(fails_for(server, 500, idles), 120);
    EXPECT_EQ(server.sample.outcome, Outcome::BadStatus);
    server.restart();
    server.serves();
    EXPECT_EQ(fails_for(server, 500, idles), 120);
    EXPECT_EQ(server.sample.outcome, Outcome::Warned) << "it has had its restart for today";
  }
}

TEST(LastingFailure, ThatKeepsTheProcessesBusyEarnsARestartAfterHangAfter) {
  Server server;
  server.clients = 1;
  server.run(5, seconds(1));
  const auto works = [](int /*second*/) -> Duration { return seconds(1); };
  EXPECT_EQ(fails_for(server, 500, works), 0);
  EXPECT_LT(fails_for(server, 500, works), 20);
  EXPECT_EQ(server.sample.outcome, Outcome::BadStatus);
}

TEST(LastingFailure, ALoadAFullQueueOrARefusalEarnsNone) {
  Server busy;
  EXPECT_EQ(fails_for(busy, 503, [](int second) { return second % 10 < 4 ? seconds(1) : kIdle; }),
            0);
  for (const int status : {400, 429, 501, 529}) {
    Server server;
    EXPECT_EQ(fails_for(server, std::uint16_t(status), idles), 0) << status;
  }
}

TEST(LastingFailure, EarnsOneRestartADayEvenIfThatHelps) {
  Server server;
  const auto fails_after = [&](int length) {
    server.restart();
    server.serves();
    server.run(length, kIdle);
    EXPECT_EQ(fails_for(server, 503, idles), 120);
    return server.sample.outcome;
  };
  EXPECT_EQ(fails_after(30), Outcome::BadStatus);
  EXPECT_EQ(fails_after(23 * 3600), Outcome::Warned);
  EXPECT_EQ(fails_after(3600), Outcome::BadStatus);
}

TEST(WaitingRequests, HangAfterTwoMinutesOrFiveTimesTheirPathsLongestResponse) {
  for (const auto& [target, limit] : {std::pair("POST /predict", 121), {"POST /slow", 301}}) {
    Server server;
    server.serves("POST /slow", seconds(60));
    server.waits(target);
    EXPECT_EQ(server.run(600, kIdle), limit);
  }
}

TEST(WaitingRequests, ProveNothingAtAWrapperOrWhileARemoteServiceSendsData) {
  Server proxy;
  proxy.waits();
  const Each hears = [](ProcessSample& one, int second) {
    one.loaded_bytes = second % 30 == 0 ? 100 : 0;
  };
  EXPECT_EQ(proxy.run(600, kIdle, hears), 0);

  Engine wrapper(kIdle);
  wrapper.rule.watch({.hangs = {.has_canary = false, .judges_work = true}});
  wrapper.now.work.waits_since = wrapper.now.at;
  EXPECT_EQ(wrapper.run(600, kIdle), 0);
}

TEST(AwaitedReply, IsAWarningAndTheJobHasItsLimitAnewAfterIt) {
  Server server;
  server.waits();
  server.asks(server.now.at);
  server.run(119, kIdle);
  EXPECT_EQ(server.sample.outcome, Outcome::Pass);
  EXPECT_EQ(server.run(3600, kIdle), 0);
  EXPECT_EQ(server.sample.outcome, Outcome::Warned);
  EXPECT_TRUE(server.sample.detail.starts_with("it still awaits a reply from 10.0.0.7:443. If"));
  EXPECT_EQ(server.rule.report().is, Activity::Idle);
  EXPECT_TRUE(server.rule.report().works);
  EXPECT_FALSE(server.rule.report().limit);
  server.now.asked_at.reset();
  EXPECT_EQ(server.run(600, kIdle), 121);
}

TEST(AwaitedReply, IsAHangAfterTheOperatorsHangAfter) {
  Server server;
  server.rule.watch({.hangs = {minutes(4), false, true, true}});
  server.waits();
  server.asks(server.now.at);
  EXPECT_EQ(server.run(600, kIdle), 241);
}

TEST(AwaitedReply, ExcusesNoWorkThatCameLaterAndNoNodeWithACanary) {
  Server later;
  later.asks(later.now.at - seconds(20));
  later.waits();
  EXPECT_EQ(later.run(600, kIdle), 121);

  Server probed(kIdle, true);
  probed.rule.probed(kCanary, {.at = probed.now.at}, Outcome::Pass);
  probed.waits();
  probed.asks(probed.now.at);
  EXPECT_EQ(probed.run(600, kIdle), 121);
}

// A real Gradio uses 95 ms a second without work, and up to 140 ms while 30 jobs wait.
TEST(WaitingRequests, AServerThatPollsIsIdleAtItsUsualCpu) {
  for (const auto& [cpu_ms, hangs] : {std::pair(140, true), {400, false}}) {
    Server server(milliseconds(95));
    server.waits();
    server.run(300, milliseconds(cpu_ms));
    EXPECT_EQ(server.is_hung(), hangs);
  }
  Server blocked(milliseconds(95));
  blocked.health(Outcome::Timeout);
  EXPECT_EQ(blocked.run(300, milliseconds(140)), 0) << "its event loop polls nothing now";
}

TEST(JobsInAQueue, HangAtIdleProcessesAlthoughTheServerAcceptsMore) {
  Server server;
  OutageJudge outages;
  int told_after = 0;
  const Each accepts = [&](ProcessSample& /*one*/, int second) {
    server.has_jobs(second);
    server.serves();
    if (told_after == 0 && !outages.judge(server.service, server.now.at).empty())
      told_after = second;
  };
  EXPECT_EQ(server.run(300, kIdle, accepts), 121);
  EXPECT_EQ(told_after, 63);
}

TEST(JobsInAQueue, StallNoLongerOnceNoProbeReadsThem) {
  Server server;
  server.run(90, kIdle, [&](auto&, int) { server.has_jobs(3); });
  ASSERT_TRUE(server.record.activity.queue_stalls);
  server.rule.watch({.hangs = {.has_canary = false, .judges_work = true}});
  server.run(1);
  EXPECT_FALSE(server.record.activity.queue_stalls);
}

TEST(JobsInAQueue, AtABusyNodeAreAWarningOrAHangIfTheOperatorHasSetHangAfter) {
  for (const bool is_set : {false, true}) {
    Server server;
    server.rule.watch({.probes = {{.name = "jobs", .options = {{"queue", std::string("n")}}}},
                       .hangs = {minutes(4), false, true, is_set}});
    const Each stands = [&](auto&, int) { server.has_jobs(3); };
    server.run(239, milliseconds(900), stands);
    EXPECT_EQ(server.sample.outcome, Outcome::Pass);
    server.run(3, milliseconds(900), stands);
    EXPECT_EQ(server.sample.outcome, is_set ? Outcome::NoProgress : Outcome::Warned);
    server.has_jobs(2);
    server.run(1, milliseconds(900));
    EXPECT_EQ(server.sample.outcome, Outcome::Pass);
  }
}

TEST(JobsInAQueue, MoveAtABusyNodeIfOneIsAddedAndTheyDoNotBecomeMore) {
  for (const bool grows : {false, true}) {
    Server server;
    server.run(700, milliseconds(900), [&](auto&, int second) {
      if (second % 60 == 0) server.serves();
      server.has_jobs(grows ? 3 + (second / 60) : 3);
    });
    EXPECT_EQ(server.sample.outcome, grows ? Outcome::Warned : Outcome::Pass);
  }
}

TEST(JobsInAQueue, MoveIfTheyBecomeFewerUnlessTheirClientsHaveLeft) {
  for (const bool leave : {false, true}) {
    Server server;
    server.run(300, kIdle, [&](ProcessSample& one, int second) {
      if (leave && second % 20 == 19) one.work.left_at = one.at;
      server.has_jobs(second % 20 == 0 ? 2 : 3);
    });
    EXPECT_EQ(server.is_hung(), leave);
  }
}

TEST(Uploads, AreNoPromptUnlessTheNodeIsALanguageModel) {
  const auto unread = [](std::uint64_t target, bool has_canary) {
    const CounterRecord none;
    Progress progress(none);
    const Time now = Time{} + seconds(100);
    if (has_canary) progress.probed({.outcome = Outcome::Pass, .at = now, .canary = true});
    const RequestLook request{.id = 1, .speaks = true, .request_bytes = 500'000, .target = target};
    progress.listed(std::array{&request}, true, now);
    return progress.unread_bytes(now);
  };
  EXPECT_EQ(unread(7, false), 0U);
  EXPECT_EQ(unread(7, true), 500'000U);
  EXPECT_EQ(unread(0, false), 500'000U) << "an API for text";
}

}  // namespace fettle::core::any_server_test
