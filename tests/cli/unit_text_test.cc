// Units and environment files as editors save them, which systemd reads.
#include "core/model/unit_text.h"

#include <gtest/gtest.h>

namespace fettle::core::unit_text_test {

using Words = std::vector<std::string>;

Words command_in(const std::string& text) {
  const UnitFiles unit{"chat.service", {{"/etc/systemd/system/chat.service", text}}};
  return expand_command(start_line_of(unit).value(), unit.name, {}).value();
}

UnitVariables variables_in(const std::string& text) {
  const UnitFiles unit{"chat.service", {{"/chat.service", "[Service]\nEnvironmentFile=/e\n"}}};
  return variables_of(unit, [&](const std::string&) { return text; });
}

TEST(SavedUnit, MayHaveAnyLineEndAndAByteOrderMark) {
  for (const char* text :
       {"[Service]\rExecStart=/x \\\r a\rUser=u\r", "[Service]\r\nExecStart=/x \\\r\n a\r\nUser=u",
        "\xEF\xBB\xBF[Service]\nExecStart=/x a\n"}) {
    EXPECT_EQ(command_in(text), (Words{"/x", "a"})) << text;
  }
}

TEST(SavedUnit, HasItsUnicodeEscapesDecoded) {
  EXPECT_EQ(unit_words("caf\\u00e9 \\u0041\\u07ff\\u0800\\u20ac \\U0001F600 \\u00 \\u0000"),
            (Words{"café", "A\xDF\xBF\xE0\xA0\x80€", "\xF0\x9F\x98\x80", "\\u00", "\\u0000"}));
}

TEST(SavedEnvironmentFile, MayHaveAnyLineEnd) {
  for (const char* text : {"# A=no\rA=1\rB=2\r", "\r\n A = 1 \r\n;B=no\r\nB='2'\r\n"})
    EXPECT_EQ(variables_in(text), (UnitVariables{{"A", "1"}, {"B", "2"}})) << text;
}

TEST(SavedEnvironmentFile, HasTheQuotesAndBackslashesOfSystemd) {
  EXPECT_EQ(variables_in("A=\"x\n  --y\"\nB='a\\b'\nC=a\\ b\\\nc \"d\"\nD=\"\\\"\\n\"\nE=\n"),
            (UnitVariables{
                {"A", "x\n  --y"}, {"B", "a\\b"}, {"C", "a bc \"d\""}, {"D", "\"\\n"}, {"E", ""}}));
}

}  // namespace fettle::core::unit_text_test
