// Which failed and rejected requests divert a node, and which convict it.
#include "core/detect/requests/errors.h"

#include <gtest/gtest.h>

#include "tests/core/detect/requests/balanced_fleet.h"

namespace fettle::core::errors_test {

using balanced::Ask, balanced::Fault, balanced::Fleet, balanced::Reply;
using balanced::at_first_node, balanced::kFails, balanced::kHangs;
using balanced::for_users_of_first_node;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

TEST(Experiment, ABrokenClientConvictsNoNode) {
  for (const balanced::Setup& setup : {balanced::Setup{.clients = 2},
                                       {.sticky = true, .clients = 3},
                                       {.bound = true, .clients = 3},
                                       {.canary = false, .sticky = true, .clients = 3},
                                       {.canary = false, .bound = true, .clients = 3},
                                       {.logged = false, .sticky = true, .clients = 3},
                                       {.logged = false, .bound = true, .clients = 3},
                                       {.diverts = false, .sticky = true, .clients = 3}}) {
    Fleet fleet(setup);
    fleet.fault = [](const Ask& ask) { return ask.client == 0 && !ask.canary ? kFails : Reply{}; };
    fleet.run(minutes(5));
    SCOPED_TRACE(testing::Message() << setup.logged << setup.canary << setup.sticky << setup.bound);
    EXPECT_FALSE(fleet.ever_convicted);
    EXPECT_LE(fleet.diverted_for, seconds(30));
  }
}

TEST(Experiment, ADiversionForFailuresHasItsFigures) {
  Fleet fleet({.canary = false});
  fleet.fault = at_first_node(kFails);
  const ServerView& view = fleet.nodes[0].view;
  for (int i = 0; i < 600 && !view.measurement; ++i) fleet.run(milliseconds(100));
  const Measurement figures = view.measurement.value_or(Measurement{});
  EXPECT_EQ(figures.key, "outlier.errors");
  EXPECT_EQ(figures.measured, 1);
  EXPECT_LT(figures.usual.value_or(1), 0.05);
  EXPECT_GT(figures.limit, 0);
  EXPECT_LE(figures.limit, 1);
}

TEST(Experiment, ABrokenUserWhoSticksBehindAGatewayConvictsNoNode) {
  for (const bool diverts : {true, false}) {
    Fleet fleet(
        {.canary = false, .diverts = diverts, .bound = true, .gateway = true, .clients = 3});
    fleet.fault = [](const Ask& ask) { return ask.client == 0 ? kFails : Reply{}; };
    fleet.run(minutes(5));
    EXPECT_FALSE(fleet.ever_convicted) << diverts;
  }
}

TEST(Experiment, ANodeThatRefusesWhileItWritesOneLongResponseIsNotConvicted) {
  Fleet fleet({.canary = false});
  bool writes = false;
  fleet.fault = [&](const Ask& ask) {
    if (ask.node != 0) return Reply{};
    return ask.stream && !std::exchange(writes, true) ? Reply{.takes = minutes(2)}
                                                      : Reply{.status = 503};
  };
  fleet.run(seconds(110));
  EXPECT_FALSE(fleet.ever_convicted);
}

TEST(Experiment, ACanaryThatAFullNodeRefusesDoesNotConfirmAFewErrors) {
  Fleet fleet;
  std::size_t asked = 0;
  fleet.fault = [&](const Ask& ask) {
    if (ask.node != 0) return Reply{};
    if (ask.canary) return Reply{.status = 429};
    return ++asked == 1 ? Reply{.takes = seconds(30)} : asked <= 4 ? kFails : Reply{};
  };
  fleet.run(seconds(25));
  EXPECT_GT(fleet.diversions, 0U);
  EXPECT_FALSE(fleet.ever_convicted);
}

TEST(Experiment, ErrorsAmongRequestsThatStillRunOrFindTheQueueFullConvictNoNode) {
  for (const Reply others : {Reply{.takes = seconds(50)}, Reply{.status = 429}}) {
    for (const bool diverts : {true, false}) {
      Fleet fleet({.diverts = diverts});
      std::size_t asked = 0;
      fleet.fault = [&](const Ask& ask) {
        if (ask.node != 0 || ask.canary) return Reply{};
        if (++asked % 100 == 1) return Reply{.takes = seconds(50)};
        return asked % 5 == 0 ? kFails : others;
      };
      fleet.run(seconds(110));
      EXPECT_FALSE(fleet.ever_convicted) << others.status << " " << diverts;
    }
  }
}

TEST(Experiment, OldResponsesThatStillRunOnlyDelayAConviction) {
  Fleet fleet;
  fleet.fault = [](const Ask& ask) {
    return ask.stream && !ask.canary ? Reply{.takes = seconds(30)} : Reply{};
  };
  fleet.run(minutes(1));
  fleet.fault = for_users_of_first_node(kFails);
  fleet.bad = 0;
  fleet.run(seconds(35));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Errors);
  EXPECT_LE(fleet.bad, 12U);
}

TEST(Experiment, ANodeThatFailsOnlyItsUsersIsConvicted) {
  for (const balanced::Setup& setup : {balanced::Setup{},
                                       {.clients = 1},
                                       {.canary = false},
                                       {.diverts = false},
                                       {.sticky = true}}) {
    for (const int status : {500, 503, 404}) {
      SCOPED_TRACE(testing::Message() << status << setup.canary << setup.diverts << setup.sticky);
      Fleet fleet(setup);
      fleet.fault = for_users_of_first_node({.status = std::uint16_t(status)});
      fleet.run(seconds(25));
      EXPECT_EQ(fleet.nodes[0].view.convicted,
                status == 500 ? Conviction::Errors : Conviction::Unavailable);
      EXPECT_LE(fleet.bad, setup.diverts ? 12U : 21U);
    }
  }
}

TEST(Experiment, CountersAloneConvictTooButAskForNoRestart) {
  Fleet fleet({.logged = false});
  fleet.fault = for_users_of_first_node(kFails);
  fleet.run(seconds(25));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Unavailable);
}

TEST(Experiment, AConvictionLastsWhileTheCanaryFailsToo) {
  for (const int status : {503, 404}) {
    Fleet fleet;
    fleet.fault = at_first_node({.status = std::uint16_t(status)});
    fleet.run(minutes(30));
    EXPECT_LE(fleet.bad, 4U) << status;
    fleet.fault = nullptr;
    fleet.run(seconds(16));
    EXPECT_EQ(fleet.nodes[0].view, ServerView{});
  }
}

TEST(Experiment, WithoutACanaryAConvictedNodeIsTriedEverMoreRarely) {
  Fleet fleet({.canary = false});
  fleet.fault = at_first_node(kFails);
  fleet.run(minutes(30));
  EXPECT_LE(fleet.bad, 6U + (2 * 6));
  fleet.fault = nullptr;
  fleet.run(minutes(11));
  EXPECT_EQ(fleet.nodes[0].view, ServerView{});
}

TEST(Rejections, AnyStatusIsAFailureIfOneNodeGivesItToAll) {
  for (const int status : {400, 404, 424, 429, 529}) {
    Fleet fleet({.canary = false});
    fleet.fault = at_first_node({.status = std::uint16_t(status)});
    fleet.run(seconds(20));
    EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Unavailable) << status;
    EXPECT_LE(fleet.bad, 10U) << status;
  }
}

TEST(Rejections, WithoutALogConvictNoNodeThatWorksAndIsFullForItsCanary) {
  Fleet fleet({.logged = false});
  std::size_t asked = 0;
  fleet.fault = [&](const Ask& ask) {
    if (ask.node != 0) return Reply{};
    if (ask.canary) return Reply{.status = 429};
    return ++asked == 1 ? Reply{.takes = seconds(30)} : Reply{.status = 429};
  };
  fleet.run(seconds(25));
  EXPECT_GT(fleet.diversions, 0U);
  EXPECT_FALSE(fleet.ever_convicted);
}

TEST(Rejections, OfOneClientOrOfAllNodesDivertNone) {
  const std::array<Fault, 2> faults{
      [](const Ask& ask) { return Reply{.status = std::uint16_t(ask.client == 0 ? 400 : 200)}; },
      [](const Ask& ask) { return Reply{.status = std::uint16_t(ask.canary ? 200 : 401)}; }};
  for (const Fault& fault : faults) {
    Fleet fleet({.sticky = true, .clients = 3});
    fleet.fault = fault;
    fleet.run(minutes(5));
    EXPECT_EQ(fleet.diversions, 0U);
  }
}

TEST(Rejections, ANodeThatCompletesOtherRequestsIsOnlyFull) {
  Fleet fleet;
  std::size_t number = 0;
  fleet.fault = [&](const Ask& ask) {
    const bool full = ask.node == 0 && !ask.canary && ++number % 4 != 0;
    return Reply{.status = std::uint16_t(full ? 503 : 200)};
  };
  fleet.run(minutes(10));
  EXPECT_EQ(fleet.diversions, 0U);
}

TEST(Errors, AmongManyLongResponsesAFewByChanceDivertNone) {
  std::size_t number = 0;
  Fleet fleet({.clients = 200}, [&](const Ask& ask) {
    if (ask.canary) return Reply{};
    return ask.node == 0 && ++number % 15 == 0 ? kFails : Reply{.takes = seconds(50)};
  });
  fleet.run(minutes(2));
  EXPECT_EQ(fleet.diversions, 0U);
}

TEST(Errors, ThatComeLateAreSeenAmongManyQuickResponses) {
  RequestTable own, peer;
  Time now{1'000'000'000'000};
  for (std::uint64_t i = 0; i < 2000; ++i) {
    now = now + milliseconds(50);
    own.counted(360, now);
    const bool late = i % 3 == 0;
    own.ended({.client = i,
               .ending = late ? Ending::Failed : Ending::Whole,
               .took = late ? seconds(60) : milliseconds(10)},
              true, now);
    peer.ended({.client = i, .ending = Ending::Whole}, true, now);
  }
  const ErrorFinding found = find_errors(own, {&peer}, {});
  EXPECT_TRUE(found.shows(TestFinding::Proof));
  EXPECT_LT(found.failures * 2, found.rows) << "they did not fail in a row";
}

TEST(Errors, AfterAPauseStillConvict) {
  Fleet fleet({.canary = false, .diverts = false});
  fleet.fault = at_first_node(kHangs);
  fleet.run(seconds(3));
  fleet.fault = at_first_node(kFails);
  fleet.run(seconds(10));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Errors);
}

TEST(Errors, TwoFaultyNodesDoNotHideEachOther) {
  Fleet fleet({.canary = false});
  fleet.fault = [](const Ask& ask) { return ask.node < 2 ? kFails : Reply{}; };
  fleet.run(seconds(30));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Errors);
  EXPECT_EQ(fleet.nodes[1].view.convicted, Conviction::Errors);
}

TEST(Errors, AThirdOfTheRequestsDegradeANodeUntilTheyEnd) {
  Fleet fleet({.diverts = false});
  std::size_t number = 0;
  fleet.fault = [&](const Ask& ask) {
    return ask.node == 0 && !ask.canary && ++number % 3 == 0 ? kFails : Reply{};
  };
  fleet.run(seconds(20));
  EXPECT_EQ(fleet.requests.say("a", fleet.now).outcome, Outcome::BadStatus);
  EXPECT_EQ(fleet.requests.say("b", fleet.now).outcome, Outcome::Pass);
  EXPECT_FALSE(fleet.ever_convicted);
  fleet.fault = nullptr;
  fleet.run(seconds(10));
  EXPECT_EQ(fleet.requests.say("a", fleet.now).outcome, Outcome::Pass);
}

TEST(Errors, AtAllNodesAreSaidOfEach) {
  Fleet fleet;
  fleet.fault = [](const Ask&) { return kFails; };
  fleet.run(seconds(10));
  EXPECT_EQ(fleet.requests.say("b", fleet.now).why,
            "nearly all requests fail here, and at its peers too");
}

}  // namespace fettle::core::errors_test
