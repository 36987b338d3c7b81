#include <gtest/gtest.h>

#include <algorithm>

#include "tests/core/act/executor_host.h"

namespace fettle::core {
namespace executor_test {

using Trace = std::vector<std::string>;
const std::string kLate = "deadline passed before it began";

TEST(Executor, ATaskIsJournaledActedJournaledAndAnswered) {
  Host host;
  host.performs(17, fence_of(10));
  EXPECT_EQ(host.did(), Trace{});  // nothing before begun is durable
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"act 17"});
  host.acted(17, TaskState::Done, "state maint");
  EXPECT_EQ(host.did(), Trace{});  // no answer before done is durable
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"answer 17 done: state maint"});
}

TEST(Executor, ADoneKeyIsAnsweredFromTheJournal) {
  Host host;
  host.performs(17, fence_of(10));
  host.syncs();
  host.acted(17, TaskState::Failed, "no such server");
  host.syncs();
  host.restart();
  host.did();
  host.performs(17, fence_of(10));
  EXPECT_EQ(host.did(), Trace{"answer 17 failed: no such server"});
}

TEST(Executor, ADuplicateOfAKeyInProgressIsAnsweredOnce) {
  Host host;
  host.performs(17, fence_of(10));
  host.performs(17, fence_of(10));
  host.syncs();
  host.performs(17, fence_of(10));
  host.acted(17);
  host.performs(17, fence_of(10));
  host.syncs();
  EXPECT_EQ(host.did(), (Trace{"act 17", "answer 17 done"}));
}

TEST(Executor, KilledBeforeBegunWasDurableItNeverHappened) {
  Host host;
  host.performs(17, fence_of(10));
  host.restart();
  host.performs(17, fence_of(10));
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"act 17"});
}

TEST(Executor, KilledBetweenBegunAndActItLooksAndThenActs) {
  Host host;
  host.performs(17, fence_of(10));
  host.sync_one(false);
  host.restart();
  host.performs(17, fence_of(10));
  EXPECT_EQ(host.did(), Trace{"inspect 17"});
  host.inspected(17, Finding::NotDone);
  EXPECT_EQ(host.did(), Trace{});  // begun once more, under the fence of now
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"act 17"});
}

TEST(Executor, KilledBetweenActAndDoneItLooksAndAnswersDone) {
  Host host;
  host.performs(17, fence_of(10));
  host.syncs();
  host.restart();
  host.performs(17, fence_of(10));
  host.inspected(17, Finding::WasDone);
  host.syncs();
  EXPECT_EQ(host.did(), (Trace{"act 17", "inspect 17", "answer 17 done"}));
}

TEST(Executor, KilledBetweenDoneAndAnswerItAnswersFromTheJournal) {
  Host host;
  host.performs(17, fence_of(10));
  host.syncs();
  host.acted(17);
  host.sync_one(false);
  host.restart();
  host.performs(17, fence_of(10));
  EXPECT_EQ(host.did(), (Trace{"act 17", "answer 17 done"}));
}

TEST(Executor, WhatItCannotTellIsInDoubtForEver) {
  Host host;
  host.performs(17, fence_of(10));
  host.syncs();
  host.restart();
  host.performs(17, fence_of(10));
  host.inspected(17, Finding::CannotTell);
  host.syncs();
  host.restart();
  host.performs(17, fence_of(10));
  const std::string doubt = "answer 17 in_doubt: begun before a restart; its state does not tell";
  EXPECT_EQ(host.did(), (Trace{"act 17", "inspect 17", doubt, doubt}));
}

TEST(Executor, WhatWasNotDoneBeforeItsDeadlineIsRefused) {
  Host host;
  host.performs(17, fence_of(10));
  host.sync_one(false);
  host.restart();
  host.performs(17, fence_of(10));
  host.wait(seconds(5));
  host.inspected(17, Finding::NotDone);
  host.syncs();
  EXPECT_EQ(host.did(), (Trace{"inspect 17", "answer 17 refused: " + kLate}));
}

TEST(Executor, AStaleLeaderIsToldAndChangesNothing) {
  Host host;
  host.says(ex::SawFence{1, Term{6}});
  host.syncs();
  EXPECT_EQ(host.persisted_term(), Term{6});
  host.performs(17, fence_of(10, 5));
  EXPECT_EQ(host.did(), Trace{"tell 17 refused: fence 1/5 is older than 1/6 seen here"});
  host.performs(17, fence_of(10, 6));  // the key is still open to the newer leader
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"act 17"});
}

TEST(Executor, AnOlderGenerationIsStaleWhateverItsTerm) {
  Host host;
  host.says(ex::SawFence{2, Term{1}});
  host.performs(17, fence_of(10, 99));
  EXPECT_EQ(host.did(), Trace{"tell 17 refused: fence 1/99 is older than 2/1 seen here"});
}

TEST(Executor, TheFenceSurvivesARestart) {
  Host host;
  host.performs(17, fence_of(10, 6));
  host.syncs();
  host.restart();
  host.did();
  host.performs(18, fence_of(11, 5));
  EXPECT_EQ(host.did(), Trace{"tell 18 refused: fence 1/5 is older than 1/6 seen here"});
}

TEST(Executor, ANewerFenceBeforeTheActStopsItAndTheNextLeaderGoesOn) {
  Host host;
  host.performs(17, fence_of(10, 5));
  host.says(ex::SawFence{1, Term{6}});
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"tell 17 refused: fence 1/5 is older than 1/6 seen here"});
  host.performs(17, fence_of(10, 6));
  host.inspected(17, Finding::NotDone);
  host.syncs();
  EXPECT_EQ(host.did(), (Trace{"inspect 17", "act 17"}));
}

TEST(Executor, TheNewerFenceOfADuplicateIsPersistedBeforeTheAct) {
  Host host;
  host.performs(17, fence_of(10, 5));
  host.performs(17, fence_of(10, 6));
  host.sync_one(true);
  EXPECT_EQ(host.did(), Trace{});
  host.sync_one(true);
  EXPECT_EQ(host.persisted_term(), Term{6});
  EXPECT_EQ(host.did(), Trace{"act 17"});
}

TEST(Executor, AnOlderIndexOnAResourceIsRefusedAnEqualOneIsNot) {
  Host host;
  host.does(17, fence_of(10));
  host.restart();
  host.did();
  host.performs(16, fence_of(9));
  host.performs(18, fence_of(10));
  host.syncs();
  EXPECT_EQ(host.did(),
            (Trace{"answer 16 refused: it was decided at index 9, and what was decided at 10 has "
                   "begun on be_chat/vllm1",
                   "act 18"}));
}

TEST(Executor, AGroupThatWasRestoredFromACopyCountsAnew) {
  Host host;
  host.does(17, fence_of(132));
  host.says(ex::Prune{Index{140}});
  host.syncs();
  host.did();
  const Fence later{.generation = 2, .term = Term{1}, .index = Index{28}};
  host.performs(18, later);
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"act 18"});
  host.says(ex::Prune{Index{28}});
  host.syncs();
  host.restart();
  host.performs(19, later);
  host.performs(16, {.generation = 2, .term = Term{1}, .index = Index{27}});
  host.syncs();
  EXPECT_EQ(host.did(),
            (Trace{"tell 16 refused: the leader finished everything before index 28", "act 19"}));
}

TEST(Executor, OneAtATimeOnAResourceInTheOrderOfArrival) {
  Host host;
  for (const std::uint64_t run : {17U, 18U, 19U}) host.performs(run, fence_of(run));
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"act 17"});
  host.acted(17);
  host.syncs();
  EXPECT_EQ(host.did(), (Trace{"answer 17 done", "act 18"}));
  host.acted(18);
  host.syncs();
  EXPECT_EQ(host.did(), (Trace{"answer 18 done", "act 19"}));
}

TEST(Executor, OtherResourcesDoNotWait) {
  Host host;
  Task other = task_of(18, fence_of(11));
  other.resource = "be_chat/vllm2";
  host.performs(17, fence_of(10));
  host.says(ex::Perform{other});
  host.syncs();
  EXPECT_EQ(host.did(), (Trace{"act 17", "act 18"}));
}

TEST(Executor, AFullQueueRefuses) {
  Host host;
  const std::uint64_t last = 1 + Executor::kQueuedPerResourceMax;
  for (std::uint64_t run = 1; run <= last; ++run) host.performs(run, fence_of(10));
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"act 1"});
  host.performs(99, fence_of(10));
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"answer 99 refused: queue full"});
}

TEST(Executor, AFullJournalRefusesUntilItIsPruned) {
  std::vector<JournalEntry> journal(Executor::kJournalMax);
  for (std::size_t i = 0; i < journal.size(); ++i) {
    journal[i].key = key_of(i + 1);
    journal[i].fence = fence_of(i + 1);
    journal[i].result = TaskResult{TaskState::Done, "", {}};
  }
  Executor executor(journal, 1, Term{5});
  const Task task = task_of(20000, fence_of(20000));
  const auto refused = executor.step(Time{}, ex::Perform{task});
  EXPECT_EQ(std::get<ex::Answer>(refused.at(0)).result.text, "journal full");
  EXPECT_FALSE(std::get<ex::Answer>(refused.at(0)).closes);
  EXPECT_TRUE(executor.wants_prune(task.fence)) << "though this process has written nothing";
  EXPECT_FALSE(executor.wants_prune({1, Term{4}, Index{20000}})) << "by a stale leader's word";
  executor.step(Time{}, ex::Prune{Index{5000}});
  EXPECT_FALSE(executor.wants_prune(task.fence));
  const auto begun = executor.step(Time{}, ex::Perform{task});
  EXPECT_EQ(std::get<ex::Journal>(begun.at(0)).entry->key, task.key);
}

TEST(Executor, WhatDoesNotBeginInTimeIsRefused) {
  Host host;
  host.performs(17, fence_of(10));
  host.syncs();
  host.wait(seconds(1));
  host.performs(18, fence_of(11));
  host.did();
  host.acted(17, TaskState::Done);  // its done entry takes the disk six seconds
  host.wait(seconds(6));
  host.syncs();
  EXPECT_EQ(host.did(), (Trace{"answer 17 done", "answer 18 refused: " + kLate}));
}

TEST(Executor, ATaskWhoseTimeWasOverWhenItWasSentIsRefused) {
  Host host;
  const Task task = task_of(17, fence_of(10));
  host.says(ex::Perform{task, task.deadline});
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"answer 17 refused: " + kLate});
}

TEST(Executor, WhoseTimeIsOverOnlyByThisHostsClockIsBegunWhenItIsAskedAgain) {
  Host host;
  host.wait(seconds(6));
  host.says(ex::Perform{task_of(17, fence_of(10)), Time{} + seconds(4)});
  host.syncs();
  EXPECT_EQ(host.did(), Trace{}) << "the group would take a refusal for the end of the attempt";
  EXPECT_EQ(host.deadline(), kNever);
  host.performs(17, fence_of(10));
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"act 17"});
}

TEST(Executor, BegunTooLateIsRefusedWithoutAnAct) {
  Host host;
  host.performs(17, fence_of(10));
  host.wait(seconds(5));
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"answer 17 refused: " + kLate});
}

TEST(Executor, ADeadlineWhileActingKillsAndAnswersHowItEnded) {
  Host host;
  host.performs(17, fence_of(10));
  host.syncs();
  host.wait(seconds(5));
  host.wait(seconds(1));
  EXPECT_EQ(host.did(), (Trace{"act 17", "kill 17"}));
  host.acted(17, TaskState::Cancelled);
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"answer 17 cancelled: deadline passed while acting"});
}

TEST(Executor, TheActIsToldHowMuchTimeIsLeftWithRoomForItsOwnAnswer) {
  Executor executor({}, 1, Term{5});
  executor.step(Time{}, ex::Perform{task_of(17, fence_of(10))});
  const auto effects = executor.step(Time{} + seconds(2), ex::Journaled{1});
  EXPECT_EQ(std::get<ex::Act>(effects.at(0)).within, seconds(3) - ex::kOwnEndMax);
}

TEST(Executor, ACancelOfAQueuedTaskKeepsItFromEverActing) {
  Host host;
  host.performs(17, fence_of(10));
  host.performs(18, fence_of(11));
  host.says(ex::Cancel{key_of(18), fence_of(11), "a person"});
  host.syncs();
  host.acted(17);
  host.syncs();
  host.performs(18, fence_of(11));
  EXPECT_EQ(host.did(), (Trace{"act 17", "answer 18 cancelled: a person", "answer 17 done",
                               "answer 18 cancelled: a person"}));
}

TEST(Executor, ACancelBeforeTheActMeansNoAct) {
  Host host;
  host.performs(17, fence_of(10));
  host.says(ex::Cancel{key_of(17), fence_of(10), "a person"});
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"answer 17 cancelled: a person"});
}

TEST(Executor, ACancelOfAnActKillsAndAcknowledgesItsEnd) {
  Host host;
  host.performs(17, fence_of(10));
  host.syncs();
  host.says(ex::Cancel{key_of(17), fence_of(10), "a person"});
  host.says(ex::Cancel{key_of(17), fence_of(10), "a person"});
  EXPECT_EQ(host.did(), (Trace{"act 17", "kill 17"}));
  host.acted(17, TaskState::Done, "too late to stop");
  host.syncs();
  EXPECT_EQ(host.did(), Trace{"answer 17 done: too late to stop"});
}

TEST(Executor, ACancelOfAnUnknownKeyIsRememberedOverARestart) {
  Host host;
  host.says(ex::Cancel{key_of(17), fence_of(10), "overtaken"});
  host.syncs();
  host.restart();
  host.performs(17, fence_of(10));
  host.syncs();
  EXPECT_EQ(host.did(),
            (Trace{"answer 17 cancelled: overtaken", "answer 17 cancelled: overtaken"}));
}

TEST(Executor, ACancelOfADoneKeyAnswersItsResult) {
  Host host;
  host.does(17, fence_of(10));
  host.did();
  host.says(ex::Cancel{key_of(17), fence_of(10), "a person"});
  EXPECT_EQ(host.did(), Trace{"answer 17 done"});
}

TEST(Executor, ACancelOfAKeyBegunBeforeARestartLooksFirst) {
  Host host;
  host.performs(17, fence_of(10));
  host.syncs();
  host.restart();
  host.says(ex::Cancel{key_of(17), fence_of(10), "a person"});
  host.performs(17, fence_of(10));
  host.inspected(17, Finding::NotDone);
  host.syncs();
  EXPECT_EQ(host.did(), (Trace{"act 17", "inspect 17", "answer 17 cancelled: a person"}));
}

TEST(Executor, AStaleCancelStopsNothing) {
  Host host;
  host.performs(17, fence_of(10, 6));
  host.syncs();
  host.says(ex::Cancel{key_of(17), fence_of(10, 5), "a person"});
  EXPECT_EQ(host.did(),
            (Trace{"act 17", "tell 17 refused: fence 1/5 is older than 1/6 seen here"}));
}

TEST(Executor, APrunedKeyNeverActsAgainNotEvenAfterARestart) {
  Host host;
  host.does(17, fence_of(10));
  host.says(ex::Prune{Index{11}});
  host.syncs();
  EXPECT_EQ(host.journal_size(), 1U);  // the executor's own entry
  host.restart();
  host.did();
  host.performs(17, fence_of(10));
  EXPECT_EQ(host.did(), Trace{"tell 17 refused: the leader finished everything before index 11"});
}

TEST(Executor, ALongTextIsCutAtABoundaryOfItsLetters) {
  Host host;
  host.performs(17, fence_of(10));
  host.syncs();
  std::string text = "x";
  while (text.size() <= kTaskTextBytesMax) text += "\u00e4";
  host.acted(17, TaskState::Failed, text);
  host.syncs();
  const std::string answer = host.did().back();
  EXPECT_EQ(answer.size(), std::string("answer 17 failed: ").size() + kTaskTextBytesMax - 1);
}

}  // namespace executor_test
}  // namespace fettle::core
