// Stories of a director's looks and of its log, which tell how the users of a service fare.
#include "core/detect/user_requests.h"

#include <gtest/gtest.h>

namespace fettle::core {
namespace user_requests_test {

using std::chrono::seconds;

TEST(LogHearing, ALogThatTellsOfFewRequestsIsNoticedOnceTwentyWereMissed) {
  LogHearing hearing;
  EXPECT_FALSE(hearing.is_deaf("7", 1000)) << "before Fettle looked for the first time";
  EXPECT_FALSE(hearing.is_deaf("7", 1019));
  EXPECT_TRUE(hearing.is_deaf("7", 1020));
  for (int line = 0; line < 200; ++line) hearing.heard();
  EXPECT_FALSE(hearing.is_deaf("7", 1400)) << "some are lost on the way";
  EXPECT_FALSE(hearing.is_deaf("7", 1380)) << "twenty run";
  EXPECT_FALSE(hearing.is_deaf("7", 1400)) << "and end";
  hearing.heard();
  EXPECT_TRUE(hearing.is_deaf("7", 1500)) << "only errors are written there";
  EXPECT_FALSE(hearing.is_deaf("8", 2000)) << "another process counts anew";
}

TEST(LogHearing, WhatWasMissedForHoursIsForgivenAfterFortyLines) {
  LogHearing hearing;
  hearing.is_deaf("7", 0);
  EXPECT_TRUE(hearing.is_deaf("7", 230'000));
  for (int line = 0; line < 21; ++line) hearing.heard();
  EXPECT_FALSE(hearing.is_deaf("7", 230'021));
}

/// A director with two servers that each get a request a second.
class Service {
 public:
  Service() {
    DirectorWatch watch{.service = "chat"};
    for (const std::string name : {"a", "b"}) {
      watch.servers.emplace(name, "srv-" + name);
      look.servers["srv-" + name].view.sends = true;
    }
    requests.watch(watch, now);
  }

  /// For so many seconds; those of node `a` may fail.
  void serve(int length, bool fails = false) {
    for (int second = 0; second < length; ++second) {
      now = now + seconds(1);
      for (const std::string server : {"srv-a", "srv-b"}) {
        const bool well = !fails || server == "srv-b";
        ServerCounts& counts = look.servers[server].counts;
        ++(well ? counts.answers : counts.refusals);
        if (!well) ++counts.not_answered;
        EndedRequest request{.server = server, .client = std::uint64_t(second) % 7, .speaks = true};
        request.ending = well ? Ending::Whole : Ending::Failed;
        if (logs) requests.heard(request, now);
      }
      view = requests.take(look, log, now, now);
    }
  }

  UserRequests requests;
  UserRequests::Log log{.path = "/run/requests.sock", .problem = {}};
  bool logs = true;  // the director writes there
  DirectorLook look{.process = "7"};
  DirectorView view;
  Time now{1};
};

TEST(UserRequests, OnceTheLogIsSilentTheCountersTellOfANodeThatFails) {
  Service service;
  service.serve(60);
  EXPECT_EQ(service.requests.say("a", service.now).outcome, Outcome::Pass);
  service.logs = false;
  service.serve(30);
  EXPECT_TRUE(service.requests.is_deaf());
  EXPECT_EQ(service.requests.say("a", service.now).outcome, Outcome::CannotProbe);
  service.serve(30, true);
  EXPECT_EQ(service.requests.say("a", service.now).outcome, Outcome::BadStatus);
}

TEST(UserRequests, ALogOfErrorsAloneSpeaksAgainstNobody) {
  Service service;
  service.logs = false;
  service.serve(60);
  EXPECT_TRUE(service.requests.is_deaf());
  for (std::uint64_t client = 0; client < 40; ++client) {
    service.requests.heard(
        {.server = "srv-a", .client = client, .ending = Ending::Failed, .speaks = true},
        service.now);
    service.serve(30);
  }
  EXPECT_EQ(service.requests.say("a", service.now).outcome, Outcome::CannotProbe);
}

TEST(UserRequests, ALogThatCannotBeReadSaysWhyAndOneThatNobodyWantsIsNoProblem) {
  Service service;
  service.log = {.path = "", .problem = "HAProxy does not run beside this member"};
  service.serve(1);
  EXPECT_EQ(service.requests.unheard(), "HAProxy does not run beside this member");
  service.log = {};
  service.serve(60);
  EXPECT_EQ(service.requests.unheard(), "");
  EXPECT_EQ(service.requests.failed("no answer", service.now).problem, "no answer");
  EXPECT_EQ(service.requests.say("a", service.now).outcome, Outcome::CannotProbe);
}

using LossesByNode = std::map<std::string, Losses>;

LossesByNode losses_in(const DirectorView& view) {
  LossesByNode losses;
  for (const HarmSpell& spell : view.asked.spells) losses[spell.place] += spell.harm.lost;
  return losses;
}

TEST(UserRequests, WhatTheUsersLoseIsToldWithItsNode) {
  Service service;
  service.serve(10);
  DirectorWatch watch{.service = "chat", .servers = {{"a", "srv-a"}, {"b", "srv-b"}}};
  watch.bad["a"] = Outcome::BadStatus;
  service.requests.watch(watch, service.now);
  service.serve(5, true);
  EXPECT_EQ(losses_in(service.view), (LossesByNode{{"a", {.failed = 5}}}));
}

TEST(UserRequests, AClientThatGaveUpWithoutAByteHasLostItsRequest) {
  Service service;
  service.serve(10);
  const auto leaves = [&](Duration took) {
    service.requests.heard(
        {.server = "srv-a", .ending = Ending::Left, .speaks = true, .took = took}, service.now);
  };
  leaves(seconds(5));  // others were served meanwhile
  service.now = service.now + seconds(21);
  leaves(seconds(1));  // it changed its mind
  leaves(seconds(20));
  DirectorWatch watch{.service = "chat", .servers = {{"a", "srv-a"}, {"b", "srv-b"}}};
  watch.bad["a"] = Outcome::NoProgress;
  service.requests.watch(watch, service.now);
  service.serve(1);
  EXPECT_EQ(losses_in(service.view), (LossesByNode{{"a", {.failed = 1}}}));
}

TEST(UserRequests, RequestsThatWereEndedOnACommandAreLostOnceAndBlameNoNode) {
  Service service;
  service.serve(10);
  DirectorWatch watch{.service = "chat", .servers = {{"a", "srv-a"}, {"b", "srv-b"}}};
  watch.diverts = true;
  watch.bad["a"] = Outcome::Nonsense;
  service.requests.watch(watch, service.now);
  for (std::uint64_t client = 0; client < 5; ++client) {
    const std::uint16_t status = client == 0 ? 200 : 502;
    service.requests.heard(
        {.server = "srv-a", .client = client, .speaks = true, .status = status, .killed = true},
        service.now);
    ++service.look.servers["srv-a"].counts.not_answered;
  }
  service.serve(2);
  EXPECT_EQ(losses_in(service.view), (LossesByNode{{"a", {.failed = 4, .cut = 1}}}));
  for (const auto& [node, server] : service.view.servers) {
    EXPECT_EQ(server.suspected, DivertCause::None) << node;
  }
}

}  // namespace user_requests_test
}  // namespace fettle::core
