// What members tell their leader, until an entry carries it.
#include "core/driver/hearing.h"

#include <gtest/gtest.h>

namespace fettle::core {
namespace hearing_test {

command::ReportOpinions opinion(const std::string& node, std::uint64_t sequence) {
  return {"m1", "i-m1", {{.node = node, .watch_revision = 1, .sequence = sequence, .classes = {}}}};
}
command::TaskFinished answer(std::uint64_t run) {
  return {{.run = RunId{run}, .host = "m1"}, {TaskState::Done, "", {}}};
}
std::size_t opinions_in(const command::Heard& heard) {
  std::size_t count = 0;
  for (const auto& report : heard.opinions) count += report.opinions.size();
  return count;
}

TEST(Hearing, WhatComesWhileAnEntryIsOnItsWaySharesTheNextOne) {
  Hearing hearing;
  hearing.take(opinion("a", 1));
  ASSERT_TRUE(hearing.next());
  hearing.take(opinion("b", 2));
  hearing.take(opinion("c", 3));
  hearing.take(answer(1));
  EXPECT_FALSE(hearing.next()) << "one is on its way";
  hearing.applied();
  const auto second = hearing.next();
  ASSERT_TRUE(second);
  EXPECT_EQ(opinions_in(*second), 2U);
  EXPECT_EQ(second->opinions.size(), 1U) << "one observer, one report";
  EXPECT_EQ(second->answers.size(), 1U);
  hearing.applied();
  EXPECT_FALSE(hearing.next()) << "each is told once";
}

TEST(Hearing, WhatIsOnItsWayIsNotTakenAgainButANewerWordIs) {
  Hearing hearing;
  hearing.take(opinion("a", 1));
  hearing.take(answer(1));
  ASSERT_TRUE(hearing.next());
  hearing.take(opinion("a", 1));
  hearing.take(answer(1));
  hearing.applied();
  EXPECT_FALSE(hearing.is_due());
  hearing.take(opinion("a", 1));
  ASSERT_TRUE(hearing.next());
  hearing.take(opinion("a", 2));
  hearing.applied();
  EXPECT_TRUE(hearing.is_due());
}

TEST(Hearing, WhatWasRefusedGoesOnceMoreUnlessANewerWordCame) {
  Hearing hearing;
  hearing.take(opinion("a", 1));
  hearing.take(opinion("b", 2));
  ASSERT_TRUE(hearing.next());
  hearing.take(opinion("a", 3));
  hearing.refused();
  const auto again = hearing.next();
  ASSERT_TRUE(again);
  ASSERT_EQ(opinions_in(*again), 2U);
  EXPECT_EQ(again->opinions[0].opinions[0].sequence, 3U);
}

TEST(Hearing, AnEntryIsBoundedAndTheRestComesWithTheNext) {
  Hearing hearing;
  constexpr std::size_t kMax = Hearing::kWordsMax;
  for (std::size_t i = 0; i < kMax + 1; ++i) hearing.take(opinion("n" + std::to_string(i), i + 1));
  const auto first = hearing.next();
  ASSERT_TRUE(first);
  EXPECT_EQ(opinions_in(*first), kMax);
  hearing.applied();
  const auto rest = hearing.next();
  ASSERT_TRUE(rest);
  EXPECT_EQ(opinions_in(*rest), 1U);
}

TEST(Hearing, OpinionsOfANodeLeaveTogetherHoweverManyAnswersWait) {
  Hearing hearing;
  for (std::size_t i = 1; i <= Hearing::kWordsMax; ++i) {
    hearing.take(answer(i));
    command::ReportOpinions report = opinion("n" + std::to_string(i), i);
    hearing.take(report);
    report.observer = "m2";
    hearing.take(report);
  }
  const auto first = hearing.next();
  ASSERT_TRUE(first);
  EXPECT_EQ(opinions_in(*first), Hearing::kWordsMax / 2);
  EXPECT_EQ(first->opinions.size(), 2U);
}

DirectorView view_of(std::size_t servers) {
  DirectorView view;
  view.seen = Index{9};
  for (std::size_t i = 0; i < servers; ++i) view.servers["n" + std::to_string(i)] = {};
  return view;
}

TEST(Hearing, AWholeViewIsOneWordHoweverLargeAndFillsAnEntry) {
  Hearing hearing;
  const DirectorView large = view_of(Hearing::kWordsMax * 3);
  hearing.take(command::ReportDirectors{"m1", {{"chat", large}, {"code", large}}});
  for (int entry = 0; entry < 2; ++entry) {
    const auto heard = hearing.next();
    ASSERT_TRUE(heard);
    ASSERT_EQ(heard->directors.size(), 1U);
    ASSERT_EQ(heard->directors[0].views.size(), 1U);
    EXPECT_EQ(heard->directors[0].views.begin()->second.servers.size(), large.servers.size());
    hearing.applied();
  }
  EXPECT_FALSE(hearing.is_due());
}

TEST(Hearing, ManyServersThatDifferComeInPartsAndOnlyTheLastIsAsNewAsTheLook) {
  Hearing hearing;
  DirectorView changes = view_of(Hearing::kWordsMax * 2 + 1);
  changes.since = Index{5};
  hearing.take(command::ReportDirectors{"m1", {{"chat", changes}}});
  std::map<std::string, ServerView> servers;
  std::vector<std::uint64_t> seen;
  while (const auto heard = hearing.next()) {
    if (seen.empty()) {  // the first one is not taken, and goes once more
      seen.push_back(0);
      hearing.refused();
      continue;
    }
    const DirectorView& part = heard->directors.at(0).views.at("chat");
    EXPECT_EQ(part.since, Index{5});
    seen.push_back(part.seen.value);
    servers.insert(part.servers.begin(), part.servers.end());
    hearing.applied();
  }
  EXPECT_EQ(seen, (std::vector<std::uint64_t>{0, 5, 5, 9}));
  EXPECT_EQ(servers, changes.servers);
}

}  // namespace hearing_test
}  // namespace fettle::core
