// Whoever waits for a voter is answered once.
#include "group/callers.h"

#include <gtest/gtest.h>

namespace fettle::group {
namespace callers_test {

using Told = std::vector<std::string>;

class Caller : public testing::Test {
 protected:
  void asks(const std::string& leader = "") {
    const auto done = [this](const Result<core::ClientAnswer>& answer) {
      told.emplace_back(answer ? "done" : to_string(answer.error().code));
    };
    callers.wait(1, {done, core::Time{}, "key", leader});
  }
  Callers callers;
  Told told;
};

TEST_F(Caller, IsAnsweredOnlyByTheMemberThatWasAsked) {
  asks("m2");
  EXPECT_FALSE(callers.answer(1, core::ClientAnswer{}, "m3"));
  EXPECT_TRUE(callers.answer(1, core::ClientAnswer{}, "m2"));
  EXPECT_FALSE(callers.answer(1, core::ClientAnswer{}, "m2"));
  EXPECT_EQ(told, Told{"done"});
}

TEST_F(Caller, IsNotToldTheAnswerOfAnEntryThatTookItsPlace) {
  asks();
  callers.accepted({1, Index{7}, Term{2}});
  callers.applied({Term{3}, Index{7}}, {});
  EXPECT_EQ(told, Told{"not_leader"});
}

TEST_F(Caller, ThatWaitedTooLongIsInDoubtAndHearsNoMore) {
  asks();
  callers.accepted({1, Index{7}, Term{2}});
  callers.give_up_overdue(core::Time{} + Callers::kPatience);
  callers.applied({Term{2}, Index{7}}, {});
  callers.leadership_lost();
  EXPECT_EQ(told, Told{"in_doubt"});
}

}  // namespace callers_test
}  // namespace fettle::group
