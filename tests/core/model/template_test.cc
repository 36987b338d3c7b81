#include "core/model/template.h"

#include <gtest/gtest.h>

namespace fettle::core {
namespace template_test {

const std::vector<ValueSpec> kKnown{{"node.name", ValueType::Text, ""},
                                    {"service.healthy", ValueType::Number, ""}};

Result<std::string> filled(std::string_view text, const Values& values) {
  return fill(text, lookup_in(values));
}

TEST(Templates, AnExpressionIsReplacedByItsValue) {
  const Values values{{"node.name", std::string("chat-a")}, {"service.healthy", 2.0}};
  EXPECT_EQ(*filled("${node.name}: ${service.healthy} serve", values), "chat-a: 2 serve");
  EXPECT_EQ(*filled("${service.healthy >= 2}", values), "true");
  EXPECT_EQ(*filled("${node.name == '}'}!", values), "false!") << "a brace within quotes";
}

TEST(Templates, AValueIsNeverLookedIntoAgain) {
  EXPECT_EQ(*filled("${a}", {{"a", std::string("${b} $$")}}), "${b} $$");
}

TEST(Templates, TwoDollarsAreOneAndALoneOneStandsForItself) {
  EXPECT_EQ(*filled("$${a} costs 5$ or $x, $$$", {}), "${a} costs 5$ or $x, $$");
}

TEST(Templates, WhatHasNoValueIsNamed) {
  const auto text = filled("${node.name} ${node.host}", {{"node.name", std::string("chat-a")}});
  ASSERT_FALSE(text);
  EXPECT_EQ(text.error().code, Code::NotFound);
  EXPECT_EQ(text.error().what, "`${node.host}` has no value now");
}

TEST(Templates, AreCheckedWithThePlaceOfWhatIsWrong) {
  EXPECT_FALSE(misread_in("$${x} ${node.name} and ${service.healthy}", kKnown));
  const auto unknown = misread_in("on ${node.nmae}", kKnown);
  ASSERT_TRUE(unknown);
  EXPECT_EQ(unknown->at, 5U);
  EXPECT_EQ(unknown->unknown, "node.nmae");
  const auto open = misread_in("on ${node.name", kKnown);
  ASSERT_TRUE(open);
  EXPECT_EQ(open->at, 3U);
  EXPECT_EQ(filled("on ${node.name", {}).error().code, Code::Invalid);
}

TEST(Templates, DoNotGrowWithoutEnd) {
  const Values values{{"a", std::string(kFilledBytesMax / 2, 'x')}};
  EXPECT_TRUE(filled("${a}${a}", values));
  EXPECT_EQ(filled("${a}${a}${a}", values).error().code, Code::Refused);
}

}  // namespace template_test
}  // namespace fettle::core
