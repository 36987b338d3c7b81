#include "probes/canary/repetition.h"

#include <gtest/gtest.h>

#include <string>

namespace fettle::probes {
namespace repetition_test {

constexpr std::string_view kPrompt = "(17983000000 chat-a) Repeat exactly: 7 4 1";

/// Of a model that writes this text to both questions.
bool convicted(const std::string& text, std::size_t tokens = 8) {
  return loop_sign(text, tokens, kPrompt) != LoopSign::None && is_looping(text, tokens, kPrompt);
}

std::string times(const std::string& unit, int count) {
  std::string text;
  for (int i = 0; i < count; ++i) text += unit;
  return text;
}

TEST(Repetition, AWordThatComesTwiceIsOnlyAWeakSign) {
  EXPECT_EQ(loop_sign("The sea by the town is very very", 8, kPrompt), LoopSign::Weak);
  EXPECT_EQ(loop_sign("The very very very very very", 6, kPrompt), LoopSign::Strong);
  EXPECT_EQ(loop_sign("!!!!!!!!", 8, kPrompt), LoopSign::Strong);
}

TEST(Repetition, AnyTokenOrPhraseAgainAndAgainIsALoop) {
  for (const std::string& text :
       {times("!", 8), times("\xef\xbf\xbd", 8), times("\x1b", 8), times("0", 8), times("的", 8),
        times("G", 8), times(" the", 8), times("<unk>", 8), times(" 7", 8), times(" harbour.", 3),
        times("! ", 8), times("I am sorry. ", 3) + "I am"}) {
    EXPECT_TRUE(convicted(text)) << text;
  }
}

TEST(Repetition, AGoodBeginningDoesNotHideALoop) {
  for (const char* text : {" Sure!!!!!!!", " Sure, here is the the the the",
                           "The keeper harbour. harbour. harbour.", "好的的的的的的的"}) {
    EXPECT_TRUE(convicted(text)) << text;
  }
}

TEST(Repetition, APhraseThatFitsTwiceIsOnlyASuspicion) {
  const std::string text = times(" I do not know", 2);
  EXPECT_NE(loop_sign(text, 8, kPrompt), LoopSign::None);
  EXPECT_FALSE(is_looping(text, 8, kPrompt));
}

TEST(Repetition, OrdinaryAnswersAreNone) {
  for (const char* text : {"7 4 1",
                           "好的，谢谢你，让我想想",
                           "哈哈哈哈",
                           "好的，哈哈哈哈哈",
                           "1000000",
                           "3.33333333",
                           "1,000,000,000",
                           "[0, 0, 0, 0, 0, 0",
                           "# Title\n--------",
                           "========",
                           "|---|---|---|---|",
                           "* * * * *",
                           "```python\ndef f():\n        ",
                           "f(g(h(i(x))))",
                           "Hmm... Okay, okay, so",
                           "Let me think......",
                           "<think>\n\n</think>\n\n",
                           "\n\n\n\n\n\n\n\n",
                           "Wow!!!",
                           ""}) {
    EXPECT_FALSE(convicted(text)) << text;
  }
}

TEST(Repetition, AnEchoOfThePromptIsNone) {
  EXPECT_EQ(loop_sign(times(" 7 4 1", 6), 18, kPrompt), LoopSign::None);
  EXPECT_EQ(loop_sign(times(std::string(kPrompt) + "\n", 4), 64, kPrompt), LoopSign::None);
  EXPECT_FALSE(convicted("(17983000000"));
}

TEST(Repetition, ALongResponseOfOnlyRulesDigitsOrBlanksIsALoop) {
  for (const std::string& text : {times("-", 32), "It is 1" + times("0", 29), times("\n", 32)}) {
    EXPECT_TRUE(convicted(text, kConfirmationTokens)) << text;
  }
}

}  // namespace repetition_test
}  // namespace fettle::probes
