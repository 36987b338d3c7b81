// What the gateway reads in a response for the judges of fettled.
#include "gateway/formats/text_shape.h"

#include <gtest/gtest.h>

#include "gateway/formats/adapter.h"
#include "gateway/formats/failure.h"
#include "gateway/formats/token_run.h"

namespace fettle::gateway::text_shape_test {

using core::TextKind;

TEST(TextShape, ProseAndCodeAreWords) {
  for (const char* text : {"The keeper opened the door and saw a ship.",
                           "Große Schiffe liegen längst im Hafen, schreibt er.",
                           "for (int i = 0; i < n; ++i) { sumOfAll += getItem(i); }",
                           "SELECT name, city FROM customers WHERE id = 7;",
                           R"({"userId":17,"firstName":"Ann","isAdmin":false})"})
    EXPECT_EQ(kind_of_text(text), TextKind::Words) << text;
}

TEST(TextShape, RandomCharactersLettersAndTokensAreAJumble) {
  for (const char* text :
       {"k#Q9z&Lp[w@3Xv!cT~b)Rj=e", "xqzvk brtwm lpsdfa ghjkec nmwqz rtiplk vbxsd fgohz",
        "dentro.getLogger наход pillow 数据 Ernest مرة_suffix ourselves 있는 bracket"})
    EXPECT_EQ(kind_of_text(text), TextKind::Jumble) << text;
  EXPECT_EQ(kind_of_text_in(R"({"choices":[{"message":{"content":"k#Q9z&Lp[w@3Xv!cT~b)Rj=e"}}]})"),
            TextKind::Jumble);
}

TEST(TextShape, OtherScriptsSignsAndShortTextsHaveTheirOwnKinds) {
  EXPECT_EQ(kind_of_text("Смотритель открыл дверь и увидел корабль."), TextKind::OtherScript);
  EXPECT_EQ(kind_of_text("请用 Python 打开文件，然后用 JSON 保存 API 的结果。"),
            TextKind::OtherScript);
  EXPECT_EQ(kind_of_text("3,1;4-1 5.9(2)6 5:3 5"), TextKind::Signs);
  EXPECT_EQ(kind_of_text("Yes.\xff\x80"), TextKind::Unknown);
  EXPECT_EQ(kind_of_text_in(R"({"choices":[{"text":")"), TextKind::Unknown);
}

TEST(UnfinishedResponse, IsKnownAtOllamasOwnApiAndAtV1) {
  EXPECT_TRUE(adapter_of(Api::OllamaGenerate).is_aborted(R"({"response":"","done":false})"));
  EXPECT_FALSE(adapter_of(Api::OllamaChat).is_aborted(R"({"done":true,"done_reason":"load"})"));
  const auto is_aborted = [](const std::string& text) {
    return adapter_of(Api::Chat).is_aborted(
        R"({"choices":[{"message":{"role":"assistant","content":")" + text +
        R"("},"finish_reason":null}]})");
  };
  EXPECT_TRUE(is_aborted(""));
  EXPECT_FALSE(is_aborted("Hi"));
}

TEST(ErrorMessage, IsFoundInEachFormAndBounded) {
  for (const char* error : {R"({"error":"no room"})", R"({"detail":"no\nroom"})", "no room",
                            "data: {\"error\":{\"code\":500,\"message\":\"no room\"}}\n\n"})
    EXPECT_EQ(message_of_error(error), "no room") << error;
  EXPECT_EQ(message_of_error(std::string(5000, '\x1b')).size(), 200U);
}

}  // namespace fettle::gateway::text_shape_test
