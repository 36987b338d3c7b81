// Stories of losses: each goes from a request that ends badly to the incident of its node.
#include "core/model/losses.h"

#include <gtest/gtest.h>

#include "core/detect/counted_requests.h"
#include "core/detect/requests/request_judge.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace losses_test {

/// What m1 tells of the losses at a.
void loses(EngineStory& story, const Losses& lost, const std::string& problem = "") {
  DirectorView view{.process = "7", .problem = problem, .seen = Index{story.index}};
  view.lost["a"] = lost;
  for (const auto& [name, node] : story.engine.state().nodes) view.servers[name];
  story.tell(command::ReportDirectors{"m1", {{"chat", std::move(view)}}});
}

TEST(Losses, TheIncidentAddsUpWhatEachHostTellsAndEachRequestOnce) {
  EngineStory story(story_spec({"a", "b", "c"}));
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  loses(story, {.failed = 2, .cut = 1});
  loses(story, {.failed = 2, .cut = 1});
  loses(story, {.failed = 3, .cut = 2}, "HAProxy cannot be asked");
  const Incident& incident = story.engine.state().incidents.at(*story.node("a").incident);
  EXPECT_EQ(incident.lost, (Losses{.failed = 3, .cut = 2}));
  loses(story, {.failed = 1});
  EXPECT_EQ(incident.lost, (Losses{.failed = 4, .cut = 2})) << "m1 was restarted";
}

TEST(Saves, InWords) {
  EXPECT_EQ(saved_text({.moved = 1}), "saved 1 request");
  EXPECT_EQ(saved_text({.moved = 1, .continued = 2}), "saved 3 requests (2 continued)");
  EXPECT_EQ(saved_text({.continued = 2, .waited = 1}), "saved 3 requests (2 continued, 1 waited)");
}

/// A director's look at one server.
DirectorLook look(const ServerCounts& counts, const std::string& process = "7") {
  DirectorLook look{.process = process};
  look.servers["a"].counts = counts;
  return look;
}

std::map<Ending, int> endings(const CountedRequests::Requests& requests) {
  std::map<Ending, int> ends;
  for (const auto& [server, request] : requests) ++ends[request.ending];
  return ends;
}

TEST(CountedRequests, WithoutALogTheCountersTellHowRequestsEnded) {
  CountedRequests counted;
  EXPECT_TRUE(counted.take(look({.not_connected = 5, .answers = 100}), false).empty())
      << "that was before Fettle looked";
  const ServerCounts later{.not_connected = 6,
                           .not_answered = 3,
                           .repeated = 1,
                           .moved = 1,
                           .broken_off = 2,
                           .answers = 110};
  EXPECT_EQ(endings(counted.take(look(later), false)),
            (std::map<Ending, int>{
                {Ending::Failed, 2}, {Ending::Cut, 2}, {Ending::Repeated, 2}, {Ending::Whole, 8}}));
  EXPECT_TRUE(counted.take(look(later), false).empty());
  EXPECT_TRUE(counted.take(look({.answers = 500}, "8"), false).empty()) << "another process";
}

TEST(CountedRequests, ALogTellsAllButWhatARetrySaved) {
  CountedRequests counted;
  counted.take(look({}), true);
  const ServerCounts later{.not_connected = 6, .repeated = 2, .moved = 1, .answers = 110};
  EXPECT_EQ(endings(counted.take(look(later), true)),
            (std::map<Ending, int>{{Ending::Repeated, 3}}));
}

TEST(CountedRequests, RetriesAtAllNodesAlikeSuspectNone) {
  CountedRequests counted;
  RequestJudge judge;
  judge.watch({.servers = {{"a", "a"}, {"b", "b"}, {"c", "c"}}, .diverts = true}, Time{});
  DirectorLook seen{.process = "7"};
  for (int second = 1; second < 300; ++second) {
    for (const char* name : {"a", "b", "c"}) {
      ServerCounts& counts = seen.servers[name].counts;
      counts.answers += 10;
      counts.repeated += 10;
    }
    const Time now{second * 1'000'000'000LL};
    for (const auto& [server, request] : counted.take(seen, false))
      judge.ended(server, request, false, now);
    for (const auto& [name, view] : judge.polled(seen, false, now)) {
      ASSERT_EQ(view.suspected, DivertCause::None);
    }
  }
}

TEST(CountedRequests, OfVeryManyTheSamePartFailsAndTheyComeMixed) {
  CountedRequests counted;
  counted.take(look({}), false);
  const auto requests =
      counted.take(look({.not_connected = 1'000'000, .answers = 9'000'000}), false);
  ASSERT_EQ(requests.size(), CountedRequests::kAtOnce);
  const CountedRequests::Requests tenth(requests.begin(), requests.begin() + 100);
  EXPECT_EQ(endings(requests)[Ending::Failed], 100);
  EXPECT_EQ(endings(tenth)[Ending::Failed], 10);
}

}  // namespace losses_test
}  // namespace fettle::core
